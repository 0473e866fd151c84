/**
 * OpenTelemetry's kafkajs instrumentation wraps `kafka.consumer`, `run` and the handlers, and this package replaces the
 * consume loop that calls those handlers. These tests check that the records are still traced.
 */
import { expect, test } from '@jest/globals'
import { SpanStatusCode } from '@opentelemetry/api'
import { compile } from '../../test/support/compile'
import { recordKey } from '../../test/support/ledger'
import { kafkajsMember } from '../../test/support/member-process'
import { startGroup } from '../../test/support/shared-kafka'
import { until } from '../../test/support/wait'

const traced = [process.execPath, '--require', compile('integration/suite/tracing.ts'), kafkajsMember()]

test.each(['eachMessage', 'eachBatch'] as const)(
  '%s: each record has a span, across a join and a leave',
  async mode => {
    const topic = `traced-${mode}`
    const group = await startGroup({ topics: { [topic]: 6 }, mode })
    const handledBy = (name: string) => group.ledger.handlings.filter(({ member }) => member === name).map(recordKey)
    const a = await group.addWith('a', {}, traced)
    const b = await group.visit({}, traced)

    for (const { name, logs, events } of [a, b]) {
      expect(logs.filter(({ level }) => level === 'WARN' || level === 'ERROR')).toEqual([])
      const spans = () => events.map(({ payload }) => payload).filter(span => span.name === `process ${topic}`)
      const tracedRecords = () =>
        spans().map(span => `${topic}-${span['messaging.destination.partition.id']}@${span['messaging.kafka.offset']}`)
      await until(`a span for each record of ${name}`, () =>
        handledBy(name).every(key => tracedRecords().includes(key)),
      )
      if (mode === 'eachMessage') expect(tracedRecords().sort()).toEqual(handledBy(name).sort())
      // No span may have failed, with one exception: as in stock kafkajs, `heartbeat()` inside `eachBatch` rejects if a
      // rebalance revokes the batch's partition at that moment.
      const isInterrupted = (error: unknown) => mode === 'eachBatch' && /The group is rebalancing/.test(String(error))
      const failed = events.filter(({ payload }) => payload.status === SpanStatusCode.ERROR)
      expect(failed.filter(({ payload }) => !isInterrupted(payload.error))).toEqual([])
      // The instrumentation reads the cluster id from kafkajs' internals, which the package must leave intact.
      expect(spans()[0]!['messaging.kafka.cluster.id']).toEqual(expect.any(String))
    }
  },
)
