// Makes the `sasl` option of `new Kafka()` for a password in a file that changes, such as a mounted Kubernetes Secret.
const { readFileSync } = require('node:fs')

exports.saslOf = (username, passwordFile) => ({
  mechanism: 'scram-sha-512',
  username,
  // The getter runs whenever a socket signs in or renews its session, so a new password needs no restart.
  get password() {
    return readFileSync(passwordFile, 'utf8').trim()
  },
})
