import { dirname } from 'node:path'

/** The project's root folder. `__dirname` would be wrong when compile.ts bundles this file into a program. */
export const root = dirname(require.resolve('kafkajs-sticky-assignor/package.json'))
