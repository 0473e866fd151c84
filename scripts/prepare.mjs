// Builds the package when npm installs it from a git URL, where npm runs `prepare` but not `prepack`. npm also runs this
// after `npm ci --omit=dev`, which must not fail for lack of the compiler.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'

if (existsSync('node_modules/tsx'))
  process.exitCode = spawnSync(process.execPath, ['--import=tsx', 'scripts/build.ts'], { stdio: 'inherit' }).status ?? 1
