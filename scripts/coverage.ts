// Line coverage of src, from V8's own counters: those of the unit tests and of the simulation together.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../test/support/root'
import { run } from './run'

export const coverageFolder = join(root, 'build/verify/coverage')
const end = 'end_of_record\n'

/** The environment in which the simulation writes its counters. */
export const counting = { NODE_V8_COVERAGE: join(coverageFolder, 'counters') }
/** The arguments with which jest writes its counters. */
export const jestCoverage = [
  '--collectCoverageFrom=src/**/*.ts',
  '--coverage',
  '--coverageProvider=v8',
  '--coverageReporters=lcovonly',
  `--coverageDirectory=${coverageFolder}/unit`,
  // Reading V8's counters after a test file gets slower as a worker's heap grows, so it pays to restart the workers.
  '--workerIdleMemoryLimit=110MB',
]

/** Prints the share of lines that ran, by folder, and writes all counts to one lcov.info. Returns an exit status. */
export async function reportCoverage(): Promise<number> {
  const c8 = ['node_modules/c8/bin/c8.js', 'report', '--merge-async', '--include=dist/**', '--reporter=lcovonly']
  const folderFlags = [`--reports-dir=${coverageFolder}/simulation`, `--temp-directory=${counting.NODE_V8_COVERAGE}`]
  const status = await run(process.execPath, [...c8, ...folderFlags])
  if (status !== 0) return status
  const files = mergeLcov(
    ['unit', 'simulation'].map(part => readFileSync(join(coverageFolder, part, 'lcov.info'), 'utf8')),
  )
  const lines = [...files].flatMap(([file, hits]) => [`SF:${file}`, ...[...hits].map(pair => `DA:${pair}`), end])
  writeFileSync(join(coverageFolder, 'lcov.info'), lines.join('\n'))

  const folders = new Set([...files.keys()].flatMap(file => file.match(/^src\/[^/]+\//) ?? []))
  for (const prefix of [...folders, 'src/']) {
    const hits = [...files].flatMap(([file, lines]) => (file.startsWith(prefix) ? [...lines.values()] : []))
    const percent = (100 * hits.filter(Boolean).length) / hits.length
    console.log(`${percent.toFixed(1).padStart(7)} % of ${String(hits.length).padStart(5)} lines in ${prefix}`)
  }
  return 0
}

/** For each file of src that ships, how often each of its lines has run. */
function mergeLcov(reports: string[]) {
  const files = new Map<string, Map<number, number>>()
  for (const record of reports.flatMap(report => report.split('end_of_record'))) {
    const file = /^SF:(src\/.+)$/m.exec(record)?.[1]
    if (!file || /\/testing\/|\.test\.ts$/.test(file)) continue
    const hits = files.get(file) ?? new Map<number, number>()
    for (const [, line, count] of record.matchAll(/^DA:(\d+),(\d+)/gm))
      hits.set(Number(line), (hits.get(Number(line)) ?? 0) + Number(count))
    files.set(file, hits)
  }
  return files
}
