/** Runs a program's `main` with the command-line arguments. What `main` returns is the exit status. */
export function runMain(main: (args: string[]) => Promise<number>): void {
  // `fork` would pass these options on, and so load tsx into child processes whose time and memory are measured.
  process.execArgv = []
  // The process is ended explicitly, because a kafkajs connection that has outlived its client polls for ever.
  const exit = (status: number) => process.stdout.write('', () => process.exit(status))
  main(process.argv.slice(2)).then(exit, error => {
    const isForUser = error?.name === 'KafkaUnavailable' || String(error?.code).startsWith('ERR_PARSE_ARGS')
    console.error(isForUser ? error.message : error)
    exit(1)
  })
}
