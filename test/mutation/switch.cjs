// Decides which mutants of the instrumented code are active, and notes which ones a test reaches. It is JavaScript
// because the instrumented package loads it, in jest and in the simulation.
'use strict'
const { appendFileSync } = require('node:fs')

let active = new Set(process.env.ACTIVE_MUTANTS?.split(','))
const reached = new Set()

/** @param {string[]} ids */
exports.activate = ids => {
  active = new Set(ids)
  reached.clear()
}

/** @param {string} id */
exports.isActive = id => {
  // A file keeps the notes even if the process is killed in an endless loop.
  if (!reached.has(id)) appendFileSync(String(process.env.REACHED_MUTANTS_FILE), `${id}\n`)
  reached.add(id)
  return active.has(id)
}
