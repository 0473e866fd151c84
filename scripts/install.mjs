// Installs the packages of the lock file if they are missing, or were installed before the lock file last changed. This
// file is JavaScript because it runs on a fresh clone, before tsx is there.
import { spawn } from 'node:child_process'
import { existsSync, readFileSync, statSync } from 'node:fs'

if (Number.parseInt(process.versions.node, 10) < 20) {
  console.error(`node is version ${process.versions.node}; this project needs 20 or newer`)
  process.exit(1)
}

const flags = [
  // No package needs its install script. Those of testcontainers' dependencies would compile optional native code.
  '--ignore-scripts',
  // These override NODE_ENV=production and the user's npm settings. The compilers' binaries are optional packages.
  '--include=dev --include=optional --bin-links --package-lock --engine-strict=false',
  '--install-links=false --install-strategy=hoisted',
  '--no-audit --no-fund --no-progress --loglevel=error',
]

function reasonToInstall() {
  const installed = statSync('node_modules/.package-lock.json', { throwIfNoEntry: false })
  const { devDependencies = {} } = JSON.parse(readFileSync('package.json', 'utf8'))
  if (!installed || Object.keys(devDependencies).some(name => !existsSync(`node_modules/${name}`)))
    return 'not installed'
  return installed.mtimeMs < statSync('package-lock.json').mtimeMs && 'older than package-lock.json'
}

const reason = reasonToInstall()
if (reason) {
  console.error(`npm ci, because the packages are ${reason}`)
  setInterval(() => console.error(`    npm ci: still running after ${Math.round(process.uptime())} s`), 20_000).unref()
  // npm 11 passes the user's `allow-scripts` to a script in this variable, and then refuses to install while it is set.
  const env = { ...process.env, npm_config_allow_scripts: undefined }
  const npm = spawn(`npm ci ${flags.join(' ')}`, { shell: true, stdio: 'inherit', env })
  npm.once('close', status => (process.exitCode = status ?? 1))
}
