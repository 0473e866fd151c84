// Installs the packages of the lock file if they are missing, or were installed before the lock file last changed. This
// file is JavaScript because it runs on a fresh clone, before tsx is there.
import { spawn } from 'node:child_process'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { checkForBuild } from './check-platform.cjs'
import { installFlags, installVariables } from './npm-settings.cjs'

checkForBuild()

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
  const env = { ...process.env, ...installVariables }
  const npm = spawn(`npm ci ${installFlags.join(' ')}`, { shell: true, stdio: 'inherit', env })
  npm.once('close', status => (process.exitCode = status ?? 1))
}
