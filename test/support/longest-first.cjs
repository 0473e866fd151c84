// This file is JavaScript because jest loads it without a transform.
'use strict'

const Sequencer = require('@jest/test-sequencer').default

/** The slowest integration files, slowest first. Jest starts them first, so its workers finish close together. */
const longest = [
  'long/measured-weights',
  'long/three-brokers',
  'suite/examples',
  'suite/testing-example',
  'suite/engine',
  'suite/group-per-topic',
  'membership',
  'suite/java',
  'containers',
  'suite/secured',
  'suite/postgres',
]
const rank = (/** @type {{ path: string }} */ { path }) => {
  const i = longest.findIndex(name => path.endsWith(`/integration/${name}.test.ts`))
  return i < 0 ? longest.length : i
}

module.exports = class LongestFirst extends Sequencer {
  /** @override @param {Parameters<InstanceType<typeof Sequencer>['sort']>[0]} tests */
  async sort(tests) {
    return (await super.sort(tests)).sort((a, b) => rank(a) - rank(b))
  }
}
