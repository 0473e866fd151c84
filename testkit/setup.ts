import { basename } from 'node:path'
import { expect, jest } from '@jest/globals'
import { sayAs } from './wait'

// Jest's timeout is 15 minutes, so that the 3-minute timeout of `until` (wait.ts) expires first: its error says what the test
// was waiting for. Jest's timeout only ends a test that hangs somewhere else.
jest.setTimeout(900_000)
sayAs(basename(expect.getState().testPath ?? '', '.test.ts'))
