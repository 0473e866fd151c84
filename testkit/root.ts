import { dirname } from 'node:path'

/**
 * The project's root folder. It is found through the package's name and not through `__dirname`, because scripts/main.mjs
 * bundles this file into `.cache/`, where `__dirname` differs.
 */
export const root = dirname(require.resolve('kafkajs-sticky-assignor/package.json'))
