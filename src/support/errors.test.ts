import { runInNewContext } from 'node:vm'
import { expect, jest, test } from '@jest/globals'
import { describeError, StickyAssignorError } from './errors'

test('instanceof works across copies of the package', () => {
  let copy: unknown
  jest.isolateModules(() => {
    copy = new (require('./errors').StickyAssignorError)('STICKY_ERR_INVALID_OPTION', 'x', 'x')
  })
  expect(copy instanceof StickyAssignorError).toBe(true)
  expect(new Error('other') instanceof StickyAssignorError).toBe(false)
})

const revoked = Proxy.revocable({}, {})
revoked.revoke()

test.each<[string, () => unknown]>([
  ['TypeError: no', () => new TypeError('no')],
  ['RangeError: of another realm', () => runInNewContext('new RangeError("of another realm")')],
  ['Error: two lines', () => new Error('two\n  lines')],
  ['Error', () => new Error()],
  ['AggregateError: code ECONNREFUSED', () => Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' })],
  ['Internal server error', () => ({ status: 'error', message: 'Internal server error' })],
  ['statusCode 400', () => ({ statusCode: 400, message: ['secret'] })],
  ['Error: status 503', () => Object.assign(new Error(), { message: { status: 503, body: 'secret' } })],
  ['a value of type Object without a message', () => ({ name: 'secret', toString: () => 'secret' })],
  ['a value of type Object without a message', () => Object.create(null)],
  ['a value of type Array without a message', () => ['secret']],
  ['a value of type Buffer without a message', () => Buffer.from('secret')],
  ['a value of type Function without a message', () => () => 'secret'],
  ['a value that cannot be shown', () => revoked.proxy],
  ['no', () => 'no'],
  ['an empty string', () => ''],
  ['undefined', () => undefined],
  ['Symbol(no)', () => Symbol('no')],
])('a thrown value is described without its data (%#): %s', (text, thrown) => {
  expect(describeError(thrown())).toBe(text)
})

test('a long message is cut', () => {
  expect(describeError(new Error('x'.repeat(100_000)))).toMatch(/^Error: x{100,1000}…$/)
})
