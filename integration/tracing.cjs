'use strict'
// Preloaded into the members of opentelemetry.test.ts. Instruments kafkajs, and reports each finished span as an event.
const { KafkaJsInstrumentation } = require('@opentelemetry/instrumentation-kafkajs')
const { NodeTracerProvider } = require('@opentelemetry/sdk-trace-node')
const { report } = require('../testkit/member-process.cjs')

const onEnd = ({ name, status, attributes }) =>
  report('event', { payload: { name, status: status.code, error: status.message, ...attributes } })
new NodeTracerProvider({ spanProcessors: [{ onStart() {}, onEnd }] }).register()
new KafkaJsInstrumentation()
