'use strict'
// Stands for two clients of a mail service, in the examples of back-pressure.
const { setTimeout: sleep } = require('node:timers/promises')

// A slow API. It has taken a mail when deliver() resolves.
async function deliver(mail) {
  await sleep(50)
  console.log(`Delivered ${mail}`)
}

// An API that takes 20 mails a minute, and then refuses them as with HTTP status 429.
let quota = 20
setInterval(() => (quota = 20), 60_000).unref()
async function send(mail) {
  if (quota === 0) return { retryAfterMs: 5000 }
  quota--
  console.log(`Sent ${mail}`)
  return {}
}

module.exports = { deliver, send }
