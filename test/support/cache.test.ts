import { randomUUID } from 'node:crypto'
import { rmSync } from 'node:fs'
import { expect, jest, test } from '@jest/globals'
import { cached } from './cache'
import { sleep } from './wait'

test('two simultaneous requests for a missing entry build it once', async () => {
  const name = `test-${randomUUID()}`
  const build = jest.fn(() => sleep(1))
  const [first, second] = await Promise.all([cached(name, build), cached(name, build)])
  rmSync(first, { recursive: true })
  expect(second).toBe(first)
  expect(build).toHaveBeenCalledTimes(1)
})
