// On a terminal, Deno asks the user for each permission that a program lacks, and blocks the process until the answer.
// So what this package needs beyond kafkajs, it uses only if the permission is there already.

interface Permission {
  readonly name: 'read' | 'write' | 'net' | 'env' | 'sys' | 'run' | 'ffi' | 'import'
  /** For `env`, the one variable that is meant. */
  readonly variable?: string
  /** For `sys`, the one function that is meant. */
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
