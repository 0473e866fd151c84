// How many worker processes the simulation and jest may start. This file is JavaScript because jest.config.js loads it.
'use strict'

const { availableParallelism, totalmem } = require('node:os')

/** A busy worker needs about 240 MB. The rest is for what runs beside it: compilers, tests and brokers. */
const bytesPerWorker = 2 ** 30

/**
 * Returns `wanted`, or fewer if this process may use too little memory for that many workers, but at least 1. A
 * container on a shared host sees all the host's cores, and may use only a small part of its memory.
 * @param {number} [wanted] by default the number of cores.
 */
function workerCount(wanted = availableParallelism()) {
  // Without a limit, `constrainedMemory()` is 0, undefined or huge, depending on the version of Node.
  const bytes = Math.min(totalmem(), process.constrainedMemory() || Infinity)
  return Math.max(1, Math.min(wanted, Math.round(bytes / bytesPerWorker)))
}

module.exports = { workerCount }
