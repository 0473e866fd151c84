// Ends a command that cannot work on this system, before it installs anything. The tests and the demo need a POSIX
// shell and signals. The package itself, and the commands that build it, need neither.
'use strict'

if (process.platform === 'win32') {
  console.error('This command needs Linux, macOS or WSL 2. On Windows, clone the project in WSL 2 and run it there.')
  process.exit(1)
}
