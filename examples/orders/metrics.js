'use strict'
// Serves this instance's metrics at http://…:METRICS_PORT/metrics, if METRICS_PORT is set.
const { createServer } = require('node:http')
const { prometheusMetrics } = require('kafkajs-sticky-assignor/metrics')
const { logger } = require('./settings')

/** Starts the server and returns the value for the assignor's `metrics` option. */
exports.serveMetrics = port => {
  if (!port) return undefined
  const client = require('prom-client')
  const server = createServer(async (request, response) => {
    if (request.url !== '/metrics') return response.writeHead(404).end()
    response.setHeader('content-type', client.register.contentType)
    response.end(await client.register.metrics())
  })
  server.on('error', error => logger.warn({ err: error }, 'metrics cannot be served'))
  // unref() lets the process exit after the consumer has disconnected, although this server is still listening.
  server.listen(Number(port)).unref()
  return prometheusMetrics({ client })
}
