// How the project's programs let npm install packages, whatever the user's own settings are.
'use strict'

const installFlags = [
  // The user's npm may forbid install scripts. Those of testcontainers' dependencies only compile optional native code.
  '--ignore-scripts',
  // These override NODE_ENV=production and the user's npm settings. The compilers' binaries are optional packages.
  ...['--include=dev', '--include=optional', '--bin-links', '--package-lock', '--engine-strict=false'],
  ...['--install-links=false', '--install-strategy=hoisted'],
  ...['--no-audit', '--no-fund', '--no-progress', '--loglevel=error'],
]

// npm 11 passes the user's `allow-scripts` to a script in this variable, and then refuses to install while it is set.
const installVariables = { npm_config_allow_scripts: undefined }

module.exports = { installFlags, installVariables }
