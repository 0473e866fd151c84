// Ends a command that cannot work on this system, before it installs anything. The tests and the demo need a POSIX
// shell, signals, and a Node that can require ES modules. The package itself needs none of that.
'use strict'

if (process.platform === 'win32') {
  console.error('This command needs Linux, macOS or WSL 2. On Windows, clone the project in WSL 2 and run it there.')
  process.exit(1)
}
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
if (!(major > 22 || (major === 22 && minor >= 12) || (major === 20 && minor >= 19))) {
  console.error(`This command needs Node 20.19, 22.12 or newer, but node is version ${process.versions.node}.`)
  process.exit(1)
}
