'use strict'
// opentelemetry.test.ts loads this file into its consumer processes with `node --require`. The file turns on OpenTelemetry's
// kafkajs instrumentation, and sends each finished span to the test, which finds it in `Member.events`.
const { KafkaJsInstrumentation } = require('@opentelemetry/instrumentation-kafkajs')
const { NodeTracerProvider } = require('@opentelemetry/sdk-trace-node')
const { report } = require('../test/support/member-process.cjs')

const onEnd = ({ name, status, attributes }) =>
  report('event', { payload: { name, status: status.code, error: status.message, ...attributes } })
new NodeTracerProvider({ spanProcessors: [{ onStart() {}, onEnd }] }).register()
new KafkaJsInstrumentation()
