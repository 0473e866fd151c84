'use strict'

const transform = {
  '^.+\\.ts$': [
    '@swc/jest',
    { jsc: { target: 'es2022', parser: { syntax: 'typescript' } }, module: { type: 'commonjs' } },
  ],
}
const common = { testEnvironment: 'node', transform, moduleFileExtensions: ['ts', 'js', 'cjs', 'json'] }

/** @type {import('jest').Config} */
module.exports = {
  testSequencer: '<rootDir>/scripts/lib/longest-first.cjs',
  projects: [
    // Tests that need no broker and take seconds.
    {
      ...common,
      displayName: 'unit',
      roots: ['<rootDir>/src', '<rootDir>/test', '<rootDir>/testkit', '<rootDir>/lab/model'],
      testMatch: ['**/*.test.ts'],
      testPathIgnorePatterns: ['/test/packaging/'],
      // Looking up a global is slow in jest's sandbox, and the planner's and fast-check's inner loops use these.
      sandboxInjectedGlobals: ['Array', 'JSON', 'Map', 'Math', 'Number', 'Object', 'Set'],
    },
    // The tarball as its users get it.
    { ...common, displayName: 'packaging', roots: ['<rootDir>/test/packaging'], testMatch: ['**/*.test.ts'] },
    // The lab's pages in a real Chromium; skipped if Chromium is missing.
    { ...common, displayName: 'e2e', roots: ['<rootDir>/lab/e2e'], testMatch: ['**/*.test.ts'] },
    // A real broker and real consumer processes.
    {
      ...common,
      displayName: 'integration',
      roots: ['<rootDir>/integration'],
      testMatch: ['**/*.test.ts'],
      globalSetup: '<rootDir>/testkit/global-setup.ts',
      setupFilesAfterEnv: ['<rootDir>/testkit/setup.ts'],
    },
  ],
}
