// Keeps a process's stock kafkajs clients from checking an empty queue a thousand times a second, which saves much of
// the tests' CPU time. Members never load this file, because a stock member has to stay stock.
const { prototype } = require('kafkajs/src/network/requestQueue')
const schedule = prototype.scheduleCheckPendingRequests
prototype.scheduleCheckPendingRequests = function () {
  if (this.pending.length > 0) schedule.call(this)
}
