'use strict'
// Stands for a database pool in the examples of a shutdown. Like a real pool, it refuses queries as soon as it begins
// to close.
const { setTimeout } = require('node:timers/promises')

let isOpen = true

exports.pool = {
  async query() {
    if (!isOpen) throw new Error('Cannot use the pool after its end')
    await setTimeout(5)
  },
  async end() {
    isOpen = false
    await setTimeout(200)
    console.log('The pool has closed')
  },
}
