'use strict'
const connect = require('kafkajs/src/network/socketFactory')()

/** Returns a kafkajs `socketFactory` that sends connections through proxies. `routes` maps a broker's port to its proxy's port. */
exports.routedSockets = routes => options => connect({ ...options, port: routes[options.port] })
