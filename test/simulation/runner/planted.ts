// Bugs that random runs have to find. `--planted` puts each into a copy of the build, and so tests the checks.
import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { rules } from '../../support/checker'
import { root } from '../../support/root'

/** Replaces the one match of a pattern in the built files. */
export interface Edit {
  pattern: RegExp
  replacement: string
}

/** Each bug has to cause a violation of that `kind`: in a scenario, or with `inServices` in a differential test. */
export const plantedBugs: Record<string, Edit & { kind: string; inServices?: true }> = {
  'the session is ignored': {
    pattern: /get hasLease\(\) \{/,
    replacement: '$& return true;',
    kind: 'record after the lease',
  },
  'every rebalance is eager': {
    pattern: /get keepsPartitions\(\) \{/,
    replacement: '$& return false;',
    kind: 'a partition that stays is revoked',
  },
  'commitOffsets() does nothing in a stop': {
    pattern: /runner\.commitOffsets = async \(offsets\) =>/,
    replacement: '$& !loop.run.isRunning ? undefined :',
    kind: 'commit resolved too early',
  },
  'onPartitionsRevoked is not awaited after a loss': {
    pattern: /await (this\.group\.callbacks\.partitions\('onPartitionsRevoked'.*?\}\));(.*?\n {4}lose\(\) \{)/s,
    replacement: 'const called = $1; if (!this.hasLost) await called;$2 this.hasLost = true;',
    kind: 'callbacks',
  },
  'a turn that ends within a batch skips a record': {
    pattern: /open\.rest = \{ \.\.\.rest, size: left,/,
    replacement: 'open.rest = { ...rest, size: Math.max(1, left - 1),',
    kind: 'skipped',
  },
  'the leader withholds no partition': {
    pattern: /function isWithheld\(.*\) \{/,
    replacement: '$& return false;',
    kind: 'twoOwners',
  },
  'a rewind does not wait for the markers of a transaction': {
    pattern: /awaitsTransaction\(shown\) \{/,
    replacement: '$& return false;',
    kind: rules.repeatedWithoutCause,
    inServices: true,
  },
  'an interrupted transaction goes on at its position': {
    pattern: /get isInDoubt\(\) \{/,
    replacement: '$& return false;',
    kind: 'the transactional loop',
    inServices: true,
  },
  'a transaction does not name its member': {
    pattern: /function senderOf\(.*\) \{/,
    replacement: '$& return undefined;',
    kind: 'the transactional loop',
    inServices: true,
  },
  'no request borrows a connection': {
    pattern: /lenderFor\(sender\) \{/,
    replacement: '$& return undefined;',
    kind: 'no recovery',
  },
}

/** Copies the build in the folder `module`, plants the bug, and returns the copy's folder. */
export function plant(bug: string, module: string, { pattern, replacement }: Edit = plantedBugs[bug]!) {
  const folder = join(root, 'build/planted', bug.replace(/\W+/g, '-'))
  rmSync(folder, { recursive: true, force: true })
  for (const name of ['dist', 'package.json']) cpSync(join(module, name), join(folder, name), { recursive: true })
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  const files = readdirSync(join(folder, 'dist'), { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.js'))
    .map(file => join(folder, 'dist', file))
    .filter(file => pattern.test(readFileSync(file, 'utf8')))
  if (files.length !== 1) throw new Error(`${files.length} built files match ${pattern}; update the bug "${bug}"`)
  for (const file of files) writeFileSync(file, readFileSync(file, 'utf8').replace(pattern, replacement))
  return folder
}
