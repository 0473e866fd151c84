import { basename } from 'node:path'
import { expect, jest } from '@jest/globals'
import { sayAs } from './wait'

// Longer than the timeout of `until` (wait.ts), because the error of `until` says what the test was waiting for.
jest.setTimeout(900_000)
sayAs(basename(expect.getState().testPath ?? '', '.test.ts'))
