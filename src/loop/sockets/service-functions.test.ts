import { expect, test } from '@jest/globals'
import { kindOf } from '../../cluster/failures'
import { after, block, never, timed, useFakeTimers } from '../group/testing/fake-timers'
import { ServiceFunctions } from './service-functions'

const guarded = (sasl: object) => new ServiceFunctions(() => true, { warn() {} }).guardSasl(sasl, 0)

test('a password that a service renews in its own object is used for the next connection', () => {
  const sasl = { mechanism: 'plain', username: 'orders', password: 'old' }
  const used = guarded(sasl)
  sasl.password = 'new'
  expect(used).toHaveProperty('password', 'new')
})

test("the service's sasl object is never written to, so it may be frozen", async () => {
  const used = guarded(Object.freeze({ mechanism: 'oauthbearer' }))
  used.authenticationProvider = () => ({ authenticate: () => Promise.reject(new TypeError('fetch failed')) })
  expect(await used.authenticationProvider({}).authenticate().catch(kindOf)).toBe('unreachable')
})

test.each<[string, () => Promise<string>, string]>([
  ['outlasts a block of the process', () => after(5000, 'signed in'), 'signed in'],
  ['that hangs is given up after a block too', never, 'unreachable'],
])('a sign-in %s', async (_, signIn, expected) => {
  useFakeTimers()
  const outcome = new ServiceFunctions(() => true, undefined).call('sasl', signIn).catch(kindOf)
  block(60_000)
  expect((await timed(outcome))[0]).toBe(expected)
})
