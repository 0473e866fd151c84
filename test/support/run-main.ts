/** Runs a program's `main` with the command-line arguments. What `main` returns is the exit status. */
export function runMain(main: (args: string[]) => Promise<number>): void {
  // `fork` would pass these options on, and so load tsx into child processes whose time and memory are measured.
  process.execArgv = []
  main(process.argv.slice(2)).then(
    status => (process.exitCode = status),
    error => {
      console.error(error?.name === 'KafkaUnavailable' ? error.message : error)
      process.exitCode = 1
    },
  )
}
