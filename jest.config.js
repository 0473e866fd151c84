'use strict'

require('./test/support/environment.cjs').cleanEnvironment()
const { workerCount } = require('./test/support/workers.cjs')

const swc = { jsc: { target: 'es2022', parser: { syntax: 'typescript' } }, module: { type: 'commonjs' } }
/** @type {import('jest').Config['transform']} */
const transform = { '^.+\\.ts$': ['@swc/jest', swc] }
const testEnvironment = '<rootDir>/test/support/jest-environment.cjs'
const common = { testEnvironment, transform, moduleFileExtensions: ['ts', 'js', 'cjs', 'json'] }
/** The settings of a project whose tests can need tools. Every test of the project needs these `tools`. */
const needing = (/** @type {string[]} */ ...tools) => ({
  ...common,
  testEnvironment: '<rootDir>/test/support/skipping-environment.ts',
  testEnvironmentOptions: { tools },
})
const withKafka = {
  ...needing('Kafka'),
  roots: ['<rootDir>/integration'],
  setupFilesAfterEnv: ['<rootDir>/test/support/setup.ts'],
}
const beyondVerify = '**/integration/{suite,long}/**/*.test.ts'
const withoutBroker = '**/lab/{edits,fake-group,forms,page,presets,reasons}.test.ts'

/** @type {import('jest').Config} */
module.exports = {
  testSequencer: '<rootDir>/test/support/longest-first.cjs',
  testResultsProcessor: '<rootDir>/test/support/drop-failure-details.cjs',
  maxWorkers: workerCount(),
  // Otherwise jest would use Watchman wherever that is installed, and fail if it does not work.
  watchman: false,
  // A worker that has nothing left to do still has to free its heap. When four do so at once on two busy cores, that
  // can take longer than the default of 500 ms, after which jest kills them and warns of a leak.
  workerGracefulExitTimeout: 5000,
  projects: [
    // Unit tests, which need no broker and take seconds.
    {
      ...common,
      displayName: 'unit',
      restoreMocks: true,
      roots: ['<rootDir>/src', '<rootDir>/test', '<rootDir>/lab/model'],
      testMatch: ['**/*.test.ts'],
      testPathIgnorePatterns: ['/test/commands/', '/test/packaging/', '/test/simulation/'],
      // Looking up a global is slow in jest's sandbox. The inner loops of the planner and of fast-check use these
      // globals, so jest is told to pass them to each module as local variables.
      sandboxInjectedGlobals: ['Array', 'JSON', 'Map', 'Math', 'Number', 'Object', 'Set'],
    },
    // Tests of the tarball that `npm pack` makes, installed into an empty project.
    { ...common, displayName: 'packaging', roots: ['<rootDir>/test/packaging'], testMatch: ['**/*.test.ts'] },
    // Tests of the project's commands and examples that need no broker.
    {
      ...needing(),
      displayName: 'commands',
      roots: ['<rootDir>/test/commands'],
      testMatch: ['**/*.test.ts'],
      setupFilesAfterEnv: ['<rootDir>/test/support/setup.ts'],
    },
    // Tests of the `lab` command's web pages in a real Chromium.
    { ...needing('Chromium'), displayName: 'browser', roots: ['<rootDir>/integration'], testMatch: [withoutBroker] },
    // The tests of `verify` with a real Kafka broker, and with consumers in separate processes or containers.
    {
      ...withKafka,
      displayName: 'integration',
      testMatch: ['**/*.test.ts', `!${beyondVerify}`],
      globalSetup: '<rootDir>/test/support/global-setup.ts',
    },
    // The other tests with a real broker, which may need further tools.
    {
      ...withKafka,
      displayName: 'suite',
      testMatch: [beyondVerify, `!${withoutBroker}`],
      globalSetup: '<rootDir>/test/support/suite-setup.ts',
    },
  ],
}
