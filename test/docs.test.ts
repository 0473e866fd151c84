/** Checks the docs' links, and that they name exactly the existing options, functions, errors, metrics and log lines. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { inspect } from 'node:util'
import { expect, test } from '@jest/globals'
import * as client from 'prom-client'
import { isPlainByDefault } from '../src/consumer/fallback'
import { ReportedGroup } from '../src/loop/group/testing/reported-group'
import { ownLoopOptions, partitionCallbacks } from '../src/options'
import { memberOptions } from '../src/options/defaults'
import type { Strategy } from '../src/planner/types'
import { handOverLine } from '../src/report/log-lines'
import { prometheusMetrics } from '../src/report/prometheus'
import { now } from '../src/support/timing'
import { projectFiles } from './support/project-files'
import { root } from './support/root'

const read = (path: string) => readFileSync(join(root, path), 'utf8')
const source = (name: string) => read(`src/${name}`)
const found = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, name]) => name!).sort()

/** Finds the Markdown table under `heading` in `text`, and returns the names in backticks in its first column. */
function column(text: string, heading: string): string[] {
  const section = text.split(`## ${heading}\n`)[1]!.split('\n##')[0]!
  const rows = section.split('\n').filter(line => line.startsWith('| `'))
  return rows.flatMap(row => [...row.split(' | ')[0]!.matchAll(/`([^`]+)`/g)].map(([, name]) => name!))
}

const api = read('docs/api.md')
const monitoring = read('docs/monitoring.md')

// A fake group produces the reports and log lines of three rebalances: `a` starts, `b` joins, `b` leaves.
const group = new ReportedGroup('sticky', { weights: { orders: 2 } })
group.round(['a'], { orders: 4 })
group.round(['a', 'b'], { orders: 4 }, { stableAt: 1 })
group.round(['a'], { orders: 4 }, { stableAt: 1 })

const registry = new client.Registry()
const metrics = prometheusMetrics({ client, registry })
const metricNames = registry.getMetricsAsArray().map(({ name }) => name)

const options = found(source('options/index.ts'), /^ {2}readonly (\w+)\?:/gm)

const optionRows = [
  ...api
    .split('## Options\n')[1]!
    .split('\n##')[0]!
    .matchAll(/^\| `(\w+)`( †)? \| (?:`(.+?)`)?/gm),
]

test('every option has a doc comment', () => {
  expect(options).toContain('keepKafkaJSLoop')
  expect(found(source('options/index.ts'), /\*\/\n {2}readonly (\w+)\?:/g)).toEqual(options)
})

test('the table of options has every option, with the default value of the code', () => {
  expect(optionRows.map(([, name]) => name).sort()).toEqual(options)

  const stormLimits = source('report/storm-watch.ts').matchAll(/(\w+)(?:: \w+)? = ([\d_]+)(?=.*\} = limits)/g)
  const defaults: Record<string, unknown> = {
    ...memberOptions({}, { heartbeatInterval: 3000, sessionTimeout: 30_000 }),
    keepKafkaJSLoop: isPlainByDefault('cooperative-sticky'),
    evenTopics: JSON.parse(found(source('planner/index.ts'), /evenTopics = (\w+) \}/g)[0]!),
    stormWatch: Object.fromEntries(
      [...stormLimits].map(([, name, value]) => [name, Number(value!.replaceAll('_', ''))]),
    ),
  }
  // These depend on the environment or on the group, so the page describes them in words.
  const described = ['version', 'stateDirectory', 'maxPollIntervalMs']
  for (const [, name = '', , value] of optionRows)
    if (!described.includes(name)) expect({ [name]: value ?? 'undefined' }).toEqual({ [name]: inspect(defaults[name]) })
})

test("the table of assignors says which of them keep kafkajs' loop", () => {
  const rows = [...api.matchAll(/^\| `\w+Assignor` \| `([\w-]+)`.*? \| (.+?) \|/gm)]
  expect(rows).toHaveLength(4)
  for (const [, strategy, loop] of rows)
    expect([strategy, loop]).toEqual([strategy, isPlainByDefault(strategy as Strategy) ? "kafkajs'" : "the package's"])
})

test("the table of options marks those that need the package's loop", () => {
  const marked = optionRows.flatMap(([, name, mark]) => (mark ? name : []))
  expect(marked.sort()).toEqual([...ownLoopOptions, ...partitionCallbacks].sort())
})

test('every exported function and class is named in docs/api.md', () => {
  const entries = ['index.ts', 'planner-entry.ts', 'metrics-entry.ts'].map(source).join('')
  const exported = found(entries, /^export \{(.*?)\}/gms).flatMap(list =>
    found(list.replace(/type \w+/g, ''), /(\w+)/g),
  )
  expect(exported).toEqual(expect.arrayContaining(['stickyAssignor', 'plan', 'prometheusMetrics']))
  const named = found(api, /`(\w+)[`(]/g)
  expect(exported.filter(name => !named.includes(name))).toEqual([])
})

test('the table of docs/api.md has the error codes', () => {
  expect(column(api, 'Errors').sort()).toEqual(found(source('support/errors.ts'), /'(STICKY_\w+)'/g))
})

test('every field of the log lines has the name of a field of the report', () => {
  const report = group.reports.at(-1)!
  const named = [report, report.finished!, report.plan!].flatMap(Object.keys)
  for (const { fields } of group.lines)
    for (const field of Object.keys(fields)) if (field !== 'event') expect(named).toContain(field)
})

const loggedEvent = /(?:\bevent: |reporter\??\.(?:warn|warnOnce|error)\(\s*|this\.(?:warn|error)\(\s*)'([a-z-]+)'/g

test('every event that is logged is in the table of docs/monitoring.md, and nothing else is', () => {
  const files = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  const code = files.flatMap(file => (/(?<!\.test)\.ts$/.test(file) ? source(file) : [])).join('\n')
  const events = code.matchAll(loggedEvent)
  const logged = new Set([...events].map(([, name]) => name))
  expect(column(monitoring, 'Log lines').sort()).toEqual([...logged].sort())
})

test("the second table of log lines has each event that only the package's loop logs, and none of a plain assigner", () => {
  const eventsIn = (folders: RegExp) =>
    projectFiles().flatMap(file =>
      folders.test(file) && !file.endsWith('.test.ts') ? found(read(file), loggedEvent) : [],
    )
  const ofBoth = eventsIn(/^src\/(plain|assignment|consumer|kafkajs)\//)
  const ofLoop = eventsIn(/^src\/loop\//).filter(event => !ofBoth.includes(event))
  const second = column(monitoring.replace("Only the package's loop logs these:", '## Second'), 'Second')
  expect(ofLoop).toContain('stall')
  expect(ofLoop.filter(event => !second.includes(event))).toEqual([])
  expect(second.filter(event => ofBoth.includes(event))).toEqual([])
})

test("no advice for a user of stickyAssignor() needs the package's loop", () => {
  const limits = found(read('docs/guarantees.md'), /^With any Kafka consumer:\n(.*?)^Only on the package's loop:/gms)
  expect(limits).toHaveLength(3)
  const advice = [/^## Adding `stickyAssignor\(\)`\n.*?^## /ms.exec(read('docs/migrating.md'))![0], ...limits].join('')
  expect([...ownLoopOptions, ...partitionCallbacks].filter(name => advice.includes(`\`${name}`))).toEqual([])
})

test('alert rules and dashboard query only existing metrics', () => {
  for (const file of ['prometheus/alerts.yml', 'grafana/dashboard.json'])
    for (const [name] of read(`examples/monitoring/${file}`).matchAll(/kafka_\w+/g))
      expect(metricNames).toContain(name!.replace(/_(bucket|count|sum)$/, ''))
})

test('every metric is in the table of docs/monitoring.md, with its labels, and nothing else is', () => {
  const named = column(monitoring, 'Metrics')
  expect(named.sort()).toEqual(metricNames.toSorted())
  for (const name of metricNames) {
    const { labelNames } = registry.getSingleMetric(name) as unknown as { labelNames: string[] }
    const row = monitoring.split('\n').find(line => line.startsWith(`| \`${name}\``))!
    for (const label of labelNames.slice(2)) expect(row.split(' | ')[2]).toContain(`\`${label}\``)
  }
})

test('all counters exist after the first rebalance, even on a follower', async () => {
  new ReportedGroup('sticky', { metrics }).round(['a', 'b'], { orders: 4 }, { leaderId: 'b' })
  const counters = (await registry.getMetricsAsJSON()).filter(({ type }) => String(type) === 'counter')
  expect(counters.filter(({ values }) => values.length === 0).map(({ name }) => name)).toEqual([])
})

const pages = projectFiles().filter(file => file.endsWith('.md'))
const usersPages = pages.filter(page => dirname(page) === 'docs')

/** The links of `text` into the project, with their targets as paths from the root. `text` is a part of `page`. */
const linksOf = (page: string, text = read(page)) =>
  [...text.matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]+))?\)/g)].map(([link, path, anchor]) => ({
    link: `${page}: ${link}`,
    target: path ? join(dirname(page), path) : page,
    anchor,
  }))

/** The anchors that GitHub gives the headings of a page. */
const anchorsOf = (page: string) =>
  found(read(page).toLowerCase(), /^#+ (.+)/gm).map(heading => heading.replace(/[^\w -]/g, '').replaceAll(' ', '-'))

test('every link leads to a file of the project, and to a heading that it has', () => {
  expect(pages).toEqual(
    expect.arrayContaining(['README.md', 'docs/maintainers/protocol.md', 'test/mutation/README.md']),
  )
  const broken = pages
    .flatMap(page => linksOf(page))
    .filter(({ target, anchor }) => !existsSync(join(root, target)) || (anchor && !anchorsOf(target).includes(anchor)))
  expect(broken.map(({ link }) => link)).toEqual([])
})

test("no user's page links to a maintainer's page, except in the README's list of pages", () => {
  const readme = read('README.md').replace(/^## Documentation\n.*?(?=^## )/ms, '')
  const links = [...linksOf('README.md', readme), ...usersPages.flatMap(page => linksOf(page))]
  expect(links.filter(({ target }) => target.startsWith('docs/maintainers')).map(({ link }) => link)).toEqual([])
})

test("the README links to every user's page", () => {
  const linked = linksOf('README.md').map(({ target }) => target)
  expect(usersPages).toContain('docs/api.md')
  expect(usersPages.filter(page => !linked.includes(page))).toEqual([])
})

test('every page of docs/ that a message, a comment or a configuration names exists, with the heading named', () => {
  const named = projectFiles().flatMap(file =>
    // A path that follows a host name belongs to a URL.
    found(read(file).replace(/https?:\S+/g, ''), /\b(docs\/[\w/-]+\.md\b(?:#[\w-]+)?)/g).map(link => ({ file, link })),
  )
  expect(named).toContainEqual({ file: 'src/assignors.ts', link: 'docs/monitoring.md' })
  expect(named).toContainEqual({ file: 'src/consumer/fallback.ts', link: 'docs/migrating.md#rolling-back' })
  const exists = ([page = '', anchor]: string[]) =>
    pages.includes(page) && (!anchor || anchorsOf(page).includes(anchor))
  expect(named.filter(({ link }) => !exists(link.split('#')))).toEqual([])
})

/** The code blocks of all pages. `path` is the file that a line `<!-- source: PATH -->` above the block names. */
const codeBlocks = pages.flatMap(page =>
  [...read(page).matchAll(/^(?: *<!-- source: (\S+) -->\n)? *```(\w*)\n(.*?)^ *```$/gms)].map(
    ([, path, language, code = '']) => ({ page, path, language, code }),
  ),
)

/** Removes the indentation of `text`, and puts a line break before and after each line. */
const unindented = (text: string) => `\n${text.trim().replace(/^[ \t]+/gm, '')}\n`

/** Returns the first part of `code` that `file` does not have in its place. A line `// …` or `# …` ends a part. */
function missingPart(code: string, file: string): string | undefined {
  let rest = unindented(file)
  for (const part of code.split(/^ *(?:\/\/|#) …$/m).filter(part => part.trim())) {
    const lines = unindented(part)
    if (!rest.includes(lines)) return part
    rest = rest.slice(rest.indexOf(lines) + lines.length - 1)
  }
  return undefined
}

test('every code block that names its source is an excerpt of that file', () => {
  const differing = codeBlocks.flatMap(({ page, path, code }) => {
    const missing = path && missingPart(code, read(path))
    return missing ? { page, path, missing } : []
  })
  expect(differing).toEqual([])
})

test("every block of JavaScript or TypeScript on the users' pages names its source", () => {
  const withoutSource = codeBlocks.filter(
    ({ page, path, language = '' }) =>
      ['README.md', ...usersPages].includes(page) && /^([cm]?[jt]s|javascript|typescript)$/.test(language) && !path,
  )
  expect(withoutSource).toEqual([])
})

test('every line that names a source stands directly above a code block', () => {
  const named = pages.flatMap(page => found(read(page), /^ *<!-- source: (.*)/gm).map(() => page))
  expect(codeBlocks.flatMap(({ page, path }) => (path ? page : []))).toEqual(named)
})

test('every source file that docs/maintainers/architecture.md names exists', () => {
  const files = projectFiles().map(file => `/${file}`)
  const named = found(read('docs/maintainers/architecture.md'), /([\w-][\w/.-]*\.ts)\b/g)
  expect(named).toContain('src/plain/assigner.ts')
  const isNamed = (file: string, name: string) =>
    file === `/${name}` || (file.startsWith('/src/') && file.endsWith(`/${name}`))
  expect(named.filter(name => !files.some(file => isNamed(file, name)))).toEqual([])
})

test("the README's example is the whole of examples/consumer.mts", () => {
  const { code } = codeBlocks.find(({ page, language }) => page === 'README.md' && language === 'ts')!
  expect(code).toBe(read('examples/consumer.mts').replace(/^\/\/.*\n/, ''))
})

const withoutTimes = (text: string) => text.replace(/\d+\.\d s/g, '…')

/** The leader's line when a third pod joins. With `noticedAt: null`, as for a plain assigner, it has no duration. */
function lineOfThirdPod(times: { stableAt: number } | { noticedAt: null }) {
  const three = new ReportedGroup('sticky')
  three.round(['orders-1', 'orders-2'], { orders: 12 })
  three.round(['orders-1', 'orders-2', 'orders-3'], { orders: 12 }, times)
  return three.lines.findLast(({ fields }) => fields.event === 'rebalance')!
}

test('the README shows the line that a rebalance logs, as text and as a record of pino', () => {
  expect(read('README.md')).toContain(`[StickyAssignor] ${lineOfThirdPod({ noticedAt: null }).message}\n`)

  const { message, fields } = lineOfThirdPod({ stableAt: now() })
  const { code } = codeBlocks.find(({ page, language }) => page === 'README.md' && language === 'json')!
  const { level, time, pid, hostname, msg, ...shown } = JSON.parse(code)
  const varying = { groupId: expect.any(String), generation: expect.any(Number), durationMs: expect.any(Number) }
  expect(shown).toEqual({ ...fields, ...varying, strategy: 'cooperative-sticky' })
  expect(withoutTimes(msg)).toBe(withoutTimes(message))
})

test('the page on deploys shows the line that a hand-over logs', () => {
  const at = now()
  const arrived = Array(9).fill({ from: 'orders-5f6c8-q9w4z', announcedAt: at, readyAt: at, revokedAt: at })
  const { message } = handOverLine({ memberId: 'orders-7d4b9-x2k8p', generation: 1 }, arrived)
  expect(withoutTimes(read('docs/deploys.md'))).toContain(`[StickyAssignor] ${withoutTimes(message)}\n`)
})
