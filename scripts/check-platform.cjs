// Ends a command that cannot work on this system, before it installs anything.
'use strict'

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)

function refuse(/** @type {string} */ need) {
  console.error(`This command needs ${need}.`)
  process.exit(1)
}

/** The build needs no more than the package itself. */
function checkForBuild() {
  if (major < 20) refuse(`Node 20 or newer, but node is version ${process.versions.node}`)
}

/** The tests and the demo need a POSIX shell, signals, and a Node that can require ES modules. */
function checkForTests() {
  if (process.platform === 'win32')
    refuse('Linux, macOS or WSL 2. On Windows, clone the project in WSL 2 and run it there')
  if (!(major > 22 || (major === 22 && minor >= 12) || (major === 20 && minor >= 19)))
    refuse(`Node 20.19, 22.12 or newer, but node is version ${process.versions.node}`)
}

module.exports = { checkForBuild, checkForTests }
if (require.main === module) checkForTests()
