// Installs the packages of the lock file if they are missing, or were installed before the lock file last changed. This
// file is JavaScript because it runs on a fresh clone, before tsx is there.
import { spawnSync } from 'node:child_process'
import { statSync } from 'node:fs'

if (Number.parseInt(process.versions.node, 10) < 20) {
  console.error(`node is version ${process.versions.node}; this project needs 20 or newer`)
  process.exit(1)
}
const installed = statSync('node_modules/.package-lock.json', { throwIfNoEntry: false })
if (!installed || installed.mtimeMs < statSync('package-lock.json').mtimeMs) {
  console.error(`npm ci, because the packages are ${installed ? 'older than package-lock.json' : 'not installed'}`)
  // No package needs its install script. Those of testcontainers' dependencies would compile optional native code.
  const command = 'npm ci --ignore-scripts --no-audit --no-fund --loglevel=error'
  process.exitCode = spawnSync(command, { shell: true, stdio: 'inherit' }).status ?? 1
}
