import { expect, test } from '@jest/globals'
import { Kafka, type LogEntry } from 'kafkajs'
import pino from 'pino'
import { stickyAssignor } from '../assignors'
import { ReportedGroup } from '../loop/group/testing/reported-group'
import type { Logger } from './logger'
import { Reporter } from './reporter'

const message = 'a%s joined'
const line = { event: 'rebalance', groupId: 'g', moved: 2, message }

function logTo(logger: Logger): void {
  const reporter = new Reporter('g', console)
  reporter.configure({ logger })
  reporter.log('info', { event: 'rebalance', moved: 2, message })
}

const kafkaThatLogsTo = (lines: object[]) =>
  new Kafka({ brokers: ['localhost:1'], logCreator: () => (entry: LogEntry) => void lines.push(entry.log) })

/** Treats its arguments as winston 3 does: fields that follow a message with a token such as `%s` are dropped. */
function winstonThatLogsTo(lines: object[]) {
  const log = (...[first, meta]: unknown[]) => {
    if (meta === undefined) lines.push(Object(first).message ? Object(first) : { message: first })
    else lines.push({ ...(typeof meta === 'object' && !/%[scdjifoO%]/.test(String(first)) && meta), message: first })
  }
  return { transports: [], add() {}, log, info: log, warn: log, error: log }
}

const wrapper = (lines: object[]) => ({
  info: (fields: object, message: string) => void lines.push({ ...fields, message }),
})

test.each<[string, (lines: object[]) => Logger]>([
  ['kafka.logger()', lines => kafkaThatLogsTo(lines).logger()],
  ['a namespace of it', lines => kafkaThatLogsTo(lines).logger().namespace('Orders')],
  [
    'the logger of a consumer with this package',
    lines =>
      kafkaThatLogsTo(lines)
        .consumer({ groupId: 'g', partitionAssigners: [stickyAssignor()] })
        .logger(),
  ],
  ['winston', winstonThatLogsTo],
  ['a child of winston', lines => Object.create(winstonThatLogsTo(lines))],
  ['pino', lines => pino({ messageKey: 'message' }, { write: text => void lines.push(JSON.parse(text)) })],
  ['a wrapper that copies kafka.logger()', lines => ({ ...kafkaThatLogsTo([]).logger(), ...wrapper(lines) })],
  ['a wrapper that extends winston', lines => Object.assign(Object.create(winstonThatLogsTo([])), wrapper(lines))],
  [
    'a wrapper without declared parameters',
    lines => ({ info: (...line) => wrapper(lines).info(...line), warn() {}, error() {} }),
  ],
])('%s gets the message and the fields', (_, create) => {
  const lines: object[] = []
  const logger = create(lines)
  expect(() => stickyAssignor({ logger })).not.toThrow()
  logTo(logger)
  expect(lines).toMatchObject([line])
})

test("another member's id can neither begin a line nor steer a terminal", () => {
  const group = new ReportedGroup('sticky')
  group.round(['a'], { t: 2 })
  group.takeLines()
  group.round(['a', 'b\nERROR \x1b[2J\u202e'], { t: 2 })
  const joined = String.raw`b\u{a}ERROR \u{1b}[2J\u{202e}`
  expect(group.takeLines()[0]).toMatchObject({ fields: { joined }, message: expect.stringContaining(joined) })
})

test('a stack keeps its lines', () => {
  const { reporter, lines } = new ReportedGroup('sticky')
  reporter.internalError(new Error('\x1b'))
  expect(lines[0]!.fields.stack).toMatch(/^Error: \\u\{1b\}\n +at /)
})
