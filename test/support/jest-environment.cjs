// jest's usual environment for Node, in a process with clean variables. jest adds variables to those of its workers,
// such as FORCE_COLOR in a terminal. A setup file could not remove them, because it sees only a copy of `process.env`.
'use strict'

require('./environment.cjs').cleanEnvironment()

module.exports = require('jest-environment-node')
