'use strict'
// Stands for two clients of a mail service, in the examples of back-pressure.
const { EventEmitter } = require('node:events')

// An outbox that has stored a mail when add() resolves. It sends one mail a second, and emits 'drain' when it is empty.
const outbox = new EventEmitter()
let waiting = 0
outbox.isFull = () => waiting >= 10
outbox.add = async mail => {
  console.log(`Queued ${mail}`)
  waiting++
}
setInterval(() => waiting > 0 && --waiting === 0 && outbox.emit('drain'), 1000).unref()

// An API that takes 20 mails a minute, and then refuses them as with HTTP status 429.
let quota = 20
setInterval(() => (quota = 20), 60_000).unref()
async function send(mail) {
  if (quota === 0) return { retryAfterMs: 5000 }
  quota--
  console.log(`Sent ${mail}`)
  return {}
}

module.exports = { outbox, send }
