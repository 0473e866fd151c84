/** Saves the events and broker logs of a chaos test to files, so that a failure can be investigated afterwards. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RunningKafka } from '../kafka'
import { recordKey } from '../ledger'
import { root } from '../root'
import type { ChaosResult, GroupResult } from './run'

type Line = [at: number, text: string]

/** Writes one file for each consumer group, with its events in order of time, and one for each broker's log. Returns the folder. */
export async function saveEvidence(kafka: RunningKafka, seed: number, result: ChaosResult): Promise<string> {
  const directory = join(root, 'build/chaos', String(seed))
  mkdirSync(directory, { recursive: true })
  for (const node of kafka.nodes) writeFileSync(join(directory, `broker-${node.id}.log`), await node.log())
  for (const group of result.groups) {
    const lines = [...timeline(result, group)]
      .sort(([a], [b]) => a - b)
      .map(([at, text]) => `${((at - result.start) / 1000).toFixed(3)} ${text}\n`)
    writeFileSync(join(directory, `${group.service.group.groupId}.log`), lines.join(''))
  }
  return directory
}

function* timeline({ faults }: ChaosResult, { service, history, violations }: GroupResult): Iterable<Line> {
  for (const { at, text } of faults) yield [at, `FAULT ${text}`]
  for (const { at, rule, detail } of violations) yield [at, `VIOLATION ${rule}: ${detail}`]
  for (const record of history.acknowledged) yield [record.at, `acknowledged ${recordKey(record)}`]
  for (const call of history.handlings) {
    const took = call.end === undefined ? 'unfinished' : `${Math.round(call.end - call.start)} ms`
    yield [call.start, `handled ${recordKey(call)} by ${call.member}, ${took}`]
  }
  for (const { at, ...entry } of history.log) yield [at, JSON.stringify(entry)]
  for (const { name, logs, crashes, failures } of service.group.members) {
    for (const { at, level, message, fields } of logs)
      yield [at, `${level} ${name}: ${message} ${JSON.stringify(fields)}`]
    for (const { at, error } of failures) yield [at, `START FAILED ${name}: ${error}`]
    for (const { at, error, restart } of crashes) yield [at, `CRASH ${name}: ${JSON.stringify({ restart, error })}`]
  }
}
