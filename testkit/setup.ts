import { basename } from 'node:path'
import { expect, jest } from '@jest/globals'
import { sayAs } from './wait'

// `until` (wait.ts) has its own timeout, with a better message. Jest's timeout only ends a test that hangs.
jest.setTimeout(900_000)
sayAs(basename(expect.getState().testPath ?? '', '.test.ts'))
