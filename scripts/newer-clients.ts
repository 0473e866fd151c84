/** Fails if npm has a newer release of a client than the benchmarks pin, because their figures may then be outdated. */
import { run } from '../test/support/cache'
import { downloadEnvironment } from '../test/support/environment.cjs'
import { versions } from '../test/support/other-clients'
import { runMain } from '../test/support/run-main'

const pinned = {
  '@confluentinc/kafka-javascript': versions.confluent,
  '@platformatic/kafka': versions.platformatic,
  'kafka-ts': versions.kafkaTs,
}

runMain(async () => {
  let status = 0
  for (const [name, version] of Object.entries(pinned)) {
    const newest = (await run('npm', ['view', name, 'version'], { env: downloadEnvironment() })).stdout.trim()
    if (newest === version) console.log(`${name} ${version} is the newest`)
    else {
      console.log(`${name} ${newest} is out: pin it in test/support/other-clients.ts for ${version}, and measure again`)
      status = 1
    }
  }
  return status
})
