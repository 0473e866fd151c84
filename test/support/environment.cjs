// Keeps the developer's environment away from the tests, the simulation and the demo. They get only the variables that
// are listed here, so that no other variable can change a result. Programs that download something still get them all.
// This file is JavaScript because jest loads it without a transform.
'use strict'

const { realpathSync } = require('node:fs')

require('../../scripts/check-platform.cjs').checkForTests()

/** The variables that keep their values. A name that ends in `_` stands for all names that begin with it. */
const kept = [
  // Where programs and their files are, also under a version manager, Nix or WSL.
  ...['PATH', 'HOME', 'USER', 'JAVA_HOME', 'LD_LIBRARY_PATH', 'XDG_', 'FONTCONFIG_'],
  ...['ASDF_', 'JENV_', 'MISE_', 'NIX_', 'NODENV_', 'VOLTA_', 'WSL_'],
  // Which container engine to use.
  ...['DOCKER_HOST', 'DOCKER_CONTEXT', 'DOCKER_CONFIG', 'DOCKER_CERT_PATH', 'DOCKER_TLS_VERIFY', 'TESTCONTAINERS_'],
  // The project's own switches, and what its programs tell each other.
  ...['STICKY_TEST_', 'KAFKA_IMAGE', 'NODE_IMAGE', 'CHROMIUM', 'FULL', 'ORACLE_GROUPS', 'ORACLE_SEED', 'SIM_TIMERS'],
  ...['ACTIVE_MUTANTS', 'REACHED_MUTANTS_FILE'],
  // What the test runners need. TERM affects only their own output, because the programs under test write to pipes.
  ...['JEST_WORKER_ID', 'NODE_TEST_', 'NODE_V8_COVERAGE', 'TERM'],
]

/** The variables that are the same on every machine. */
const fixed = {
  // Without UTF-8, Java cannot open a path that has an accent.
  LC_ALL: process.platform === 'darwin' ? 'en_US.UTF-8' : 'C.UTF-8',
  TZ: 'UTC',
  // The path of a Unix socket can have only 103 bytes, and the temporary folder of macOS takes 56 of them.
  TMPDIR: realpathSync('/tmp'),
}

/** kafkajs sets a timer with a negative delay on every connection, and newer versions of Node warn of that. */
const nodeOptions = '--disable-warning=TimeoutNegativeWarning'

/** This process' variables, without the NODE_OPTIONS that `testEnvironment` has put in place of the developer's. */
const variables = () =>
  Object.entries(process.env).filter(([name, value]) => name !== 'NODE_OPTIONS' || value !== nodeOptions)

/** Every other variable gets this prefix, so that no program finds it, but `downloadEnvironment` can restore it. */
const hidden = 'STICKY_TEST_HIDDEN_'

const isKept = (/** @type {string} */ name) =>
  name in fixed || kept.some(each => (each.endsWith('_') ? name.startsWith(each) : name === each))

/**
 * Returns this process' environment as a test may see it.
 * @returns {NodeJS.ProcessEnv}
 */
function testEnvironment() {
  const renamed = variables().map(([name, value]) => [isKept(name) ? name : hidden + name, value])
  return { ...Object.fromEntries(renamed), ...fixed, NODE_OPTIONS: nodeOptions }
}

/** Gives this process, and so all its children, the `testEnvironment` and the usual umask. */
function cleanEnvironment() {
  const clean = testEnvironment()
  for (const name of Object.keys(process.env)) if (!(name in clean)) delete process.env[name]
  Object.assign(process.env, clean)
  process.umask(0o022)
}

/**
 * Returns the environment for a program that downloads, such as npm or Maven. It has all the developer's variables,
 * because the settings of a proxy or a private registry can refer to any of them.
 * @returns {NodeJS.ProcessEnv}
 */
function downloadEnvironment() {
  const restored = variables().map(([name, value]) => [name.replace(hidden, ''), value])
  return { ...Object.fromEntries(restored), ...fixed }
}

module.exports = { cleanEnvironment, downloadEnvironment, testEnvironment }
