import { expect, test } from '@jest/globals'
import { kindOf } from '../../cluster/failures'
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
