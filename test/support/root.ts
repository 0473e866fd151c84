import { dirname } from 'node:path'

/** The project's root folder. `__dirname` would be wrong when scripts/main.mjs bundles this file into `.cache/`. */
export const root = dirname(require.resolve('kafkajs-sticky-assignor/package.json'))
