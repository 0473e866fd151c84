// opentelemetry.test.ts loads this file into its consumer processes with `node --require`. The file turns on
// OpenTelemetry's kafkajs instrumentation, and sends each finished span to the test, which finds it in `Member.events`.
import { KafkaJsInstrumentation } from '@opentelemetry/instrumentation-kafkajs'
import { NodeTracerProvider, type ReadableSpan } from '@opentelemetry/sdk-trace-node'
import { report } from '../../test/support/member/serve'

const onEnd = ({ name, status, attributes }: ReadableSpan) =>
  report('event', { payload: { name, status: status.code, error: status.message, ...attributes } })
const processor = { onStart() {}, onEnd, async forceFlush() {}, async shutdown() {} }
new NodeTracerProvider({ spanProcessors: [processor] }).register()
new KafkaJsInstrumentation()
