/**
 * Preloaded into an example, replaces its handler with one that throws a SyntaxError, after which kafkajs does not
 * restart a consumer. The consumer also gets a group of its own, so that it disturbs no other test of that example.
 */
import { randomUUID } from 'node:crypto'
import { patchConsumers } from './patch-consumers'

patchConsumers(randomUUID, () => ({ eachMessage: async () => JSON.parse('no JSON') }))
