// On a terminal, Deno asks the user for each permission that a program lacks, and blocks the process until the answer.
// To avoid such prompts, this package uses a permission that kafkajs does not need only if it is already granted.

interface Permission {
  readonly name: 'read' | 'write' | 'net' | 'env' | 'sys' | 'run' | 'ffi' | 'import'
  /** For `env`, the name of the environment variable to read. */
  readonly variable?: string
  /** For `sys`, the name of the function to call, such as `hostname`. */
  readonly kind?: string
}

interface Deno {
  readonly permissions: { querySync(permission: Permission): { readonly state: string; readonly partial?: boolean } }
}

/** False if this process runs under Deno, and lacks `permission` wholly or in part. */
export function isGranted(permission: Permission): boolean {
  const status = (globalThis as { Deno?: Deno }).Deno?.permissions.querySync(permission)
  return !status || (status.state === 'granted' && !status.partial)
}

/** False if this process runs under Deno without `--allow-all`, which Deno demands for reading /proc. */
export const isAllGranted = (): boolean =>
  (['read', 'write', 'net', 'env', 'sys', 'run', 'ffi', 'import'] as const).every(name => isGranted({ name }))

/** The value of an environment variable; undefined if it is not set, or this process may not read it. */
export const environment = (variable: string): string | undefined =>
  isGranted({ name: 'env', variable }) ? process.env[variable] : undefined
