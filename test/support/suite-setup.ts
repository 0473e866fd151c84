/** Prepares what the tests in integration/suite and integration/long share, or several files would do that at once. */
import globalSetup from './global-setup'
import { javaMember } from './java-member'
import { KafkaUnavailable } from './kafka/types'
import { installExample } from './program'
import { isMissing, recordAttempt } from './tools'

/** Without Kafka's jars, Java counts as missing. After a compiler's error, the tests try again and fail. */
export async function buildJavaMember(): Promise<void> {
  if (isMissing('Java')) return
  await javaMember().catch(error => {
    if (error instanceof KafkaUnavailable) recordAttempt('Java', error)
  })
}

export default async function suiteSetup(): Promise<void> {
  await globalSetup()
  if (isMissing('Kafka')) return
  await buildJavaMember()
  if (!isMissing('PostgreSQL')) await installExample('postgres')
}
