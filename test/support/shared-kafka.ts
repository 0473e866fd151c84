/** What integration tests share. Importing it registers the jest hooks that close the groups and the admin clients. */
import { afterAll, afterEach, beforeAll } from '@jest/globals'
import type { Admin } from 'kafkajs'
import { adminOf } from './broker-view'
import { GroupDriver, type GroupOptions } from './driver'
import type { KafkaAddress } from './kafka'

/**
 * The broker that all test files share. A test that kills or configures brokers calls `startKafka` instead. Without a
 * broker, the test files are still loaded, so that their tests count as skipped.
 */
export const sharedKafka: KafkaAddress = JSON.parse(process.env.STICKY_TEST_SHARED_KAFKA ?? '{ "brokers": [] }')

/** For tests that run one after another. A concurrent test, and any helper that it may call, needs `connectAdmin`. */
export const sharedAdmin = adminOf(sharedKafka)
const admins = [sharedAdmin]
beforeAll(() => sharedAdmin.connect())
afterAll(() => Promise.all(admins.map(admin => admin.disconnect())))

/**
 * Connects an admin client for one test, which is closed after the file's last test. Concurrent tests cannot share a
 * client: one test's `fetchTopicMetadata()` replaces the metadata that another test's `fetchTopicOffsets()` is using.
 */
export async function connectAdmin(): Promise<Admin> {
  const admin = adminOf(sharedKafka)
  admins.push(admin)
  await admin.connect()
  return admin
}

const groups: GroupDriver[] = []
afterEach(() => Promise.all(groups.splice(0).map(group => group.close())))

/** Starts a group that is closed at the end of the test. */
export async function startGroup(options: GroupOptions, kafka = sharedKafka): Promise<GroupDriver> {
  groups.push(await GroupDriver.start(kafka, options))
  return groups.at(-1)!
}
