/** What integration tests share. Importing it registers the jest hooks that close the groups and the admin client. */
import { afterAll, afterEach, beforeAll } from '@jest/globals'
import { adminOf } from './broker-view'
import { GroupDriver, type GroupOptions } from './driver'
import type { KafkaAddress } from './kafka'

/**
 * The broker that all test files share. A test that kills or configures brokers calls `startKafka` instead. Without a
 * broker, the test files are still loaded, so that their tests count as skipped.
 */
export const sharedKafka: KafkaAddress = JSON.parse(process.env.STICKY_TEST_SHARED_KAFKA ?? '{ "brokers": [] }')

export const sharedAdmin = adminOf(sharedKafka)
beforeAll(() => sharedAdmin.connect())
afterAll(() => sharedAdmin.disconnect())

const groups: GroupDriver[] = []
afterEach(() => Promise.all(groups.splice(0).map(group => group.close())))

/** Starts a group that is closed at the end of the test. */
export async function startGroup(options: GroupOptions, kafka = sharedKafka): Promise<GroupDriver> {
  groups.push(await GroupDriver.start(kafka, options))
  return groups.at(-1)!
}
