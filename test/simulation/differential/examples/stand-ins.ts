// Stand-ins that both the scripts and the lives give to examples.

type Functions = Record<string, (...values: never[]) => unknown>
/** A call of something outside the process. It decides when the call takes effect. */
export type Call = (effect: () => unknown, name: string, values: unknown[]) => Promise<unknown>

export const remote = (functions: Functions, call: Call) =>
  Object.fromEntries(
    Object.entries(functions).map(([name, run]) => [
      name,
      (...values: never[]) => call(() => run(...values), name, values),
    ]),
  )

/** The part of `node:fs/promises` with which examples imitate a database. All processes share the `files`. */
export function fileSystem(files: Map<string, string>) {
  function readFile(path: string, { flag }: { flag?: string } = {}) {
    if (!files.has(path) && flag !== 'a+') throw Object.assign(new Error(path), { code: 'ENOENT' })
    return files.get(path) ?? ''
  }
  return {
    readFile,
    writeFile: (path: string, text: string) => void files.set(path, text),
    appendFile: (path: string, text: string) => void files.set(path, (files.get(path) ?? '') + text),
    rename(from: string, to: string) {
      files.set(to, readFile(from))
      files.delete(from)
    },
  }
}

/** A module of SQL in examples/postgres. The SQL itself is tested in integration/suite/postgres.test.ts. */
export const sqlModule = (queries: Functions, call: Call) => ({
  ...remote({ createTables() {}, ...queries }, call),
  async close() {},
})
