/**
 * Tests the package as users get it. `npm pack` runs in an unbuilt copy of the project, and npm installs the tarball into an
 * empty project. The tests use that installation from CommonJS, an ES module, TypeScript and the command line. They also
 * check the tarball with the package linters publint and "Are the types wrong?" (attw).
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, jest, test } from '@jest/globals'
import { temporaryDirectory } from '../../test/support/watchdog'

jest.setTimeout(300_000)

const root = join(__dirname, '../..')
const bin = (name: string) => join(root, 'node_modules', name)

let directory: string
/** The path of a temporary copy of the project's source files, in which `npm pack` runs. */
let clone: string
let app: string
let tarball: string
let files: string[]

/** Runs a program and returns its stdout. If the program fails, throws an error that contains its stdout and stderr. */
function run(command: string, args: string[], cwd: string): string {
  try {
    return execFileSync(command, args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
  } catch (error) {
    const { stdout, stderr } = error as { stdout: string; stderr: string }
    throw new Error(`${command} ${args.join(' ')}\n${stdout}\n${stderr}`)
  }
}

function node(file: string, source: string): string {
  writeFileSync(join(app, file), source)
  return run(process.execPath, [file], app)
}

beforeAll(() => {
  directory = temporaryDirectory('tarball')
  app = join(directory, 'app')
  mkdirSync(app)
  clone = join(directory, 'clone')
  const tracked = run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], root).split('\0')
  for (const file of tracked)
    if (file !== '' && existsSync(join(root, file)))
      cpSync(join(root, file), join(clone, file), { preserveTimestamps: true })
  // Each package is symlinked separately. Through a symlink to the whole folder, npm could change the real node_modules.
  const packages = join(root, 'node_modules')
  mkdirSync(join(clone, 'node_modules'))
  for (const name of readdirSync(packages)) symlinkSync(join(packages, name), join(clone, 'node_modules', name))
  rmSync(join(clone, 'node_modules/.package-lock.json'))
  cpSync(join(packages, '.package-lock.json'), join(clone, 'node_modules/.package-lock.json'))
  const pack = ['pack', '--json', '--foreground-scripts=false', '--pack-destination', directory]
  const [packed] = JSON.parse(run('npm', pack, clone))
  tarball = join(directory, packed.filename)
  files = packed.files.map(({ path }: { path: string }) => path)
  writeFileSync(join(app, 'package.json'), '{"name":"app","private":true}')
  // Install offline: the package has no dependencies, and kafkajs comes from our node_modules.
  const install = ['install', '--offline', '--ignore-scripts', '--no-audit', '--no-fund', '--install-links']
  run('npm', [...install, tarball, join(root, 'node_modules/kafkajs')], app)
})

test('contains the build, both pages and the documents, and no sources or tests', () => {
  const others = ['CHANGELOG.md', 'LICENSE', 'README.md', 'lab/dist/index.html', 'lab/dist/live.html', 'package.json']
  expect(files.filter(file => !file.startsWith('dist/')).sort()).toEqual(others)
  expect(files.filter(file => /\.test\.|testing\/|tsbuildinfo/.test(file))).toEqual([])
})

test('has stack traces that lead to readable code', () => {
  const trace = node(
    'trace.cjs',
    `try { require('kafkajs-sticky-assignor').stickyAssignor({ colour: 1 }) } catch (error) { console.log(error.stack) }`,
  )
  const [, file, line] = /at validateAgainst \((.*option-checks\.js):(\d+):\d+\)/.exec(trace)!
  expect(readFileSync(file!, 'utf8').split('\n')[Number(line) - 1]).toMatch(/^ +throw .*unknown option/)
})

test('loads no command-line tools with the main entry point', () => {
  const loaded = node(
    'loaded.cjs',
    `require('kafkajs-sticky-assignor'); console.log(Object.keys(require.cache).join())`,
  )
  expect(loaded).toContain('/dist/index.js')
  expect(loaded).not.toContain('/dist/tools/')
})

test('has no runtime dependencies', () => {
  const installed = readdirSync(join(app, 'node_modules')).filter(name => !name.startsWith('.'))
  expect(installed.sort()).toEqual(['kafkajs', 'kafkajs-sticky-assignor'])
})

describe('every entry point', () => {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { exports: object }
  const entries = Object.keys(exports)
    .filter(entry => entry !== './package.json')
    .map(entry => join('kafkajs-sticky-assignor', entry))

  test.each(entries)('%s gives the same names to require and to import', entry => {
    const required = node('names.cjs', `console.log(JSON.stringify(Object.keys(require('${entry}')).sort()))`)
    const imported = node(
      'names.mjs',
      `import * as all from '${entry}'
       console.log(JSON.stringify(Object.keys(all).filter(name => !['default', 'module.exports', '__esModule'].includes(name)).sort()))`,
    )
    expect(JSON.parse(imported)).toEqual(JSON.parse(required))
  })

  test.each([
    // Only two module resolutions are compiled here. The test "attw finds no wrong types" below checks the others.
    { module: 'NodeNext', moduleResolution: 'NodeNext', type: 'module' },
    // Node10 resolution ignores "exports" in package.json, so it finds the types through "typesVersions". It is tested
    // because it is the default for CommonJS before TypeScript 6, and common in NestJS projects.
    { module: 'CommonJS', moduleResolution: 'Node10', type: 'commonjs' },
  ])('has types that fit the README, for module $module resolved as $moduleResolution', ({ type, ...resolution }) => {
    const project = join(app, resolution.moduleResolution)
    mkdirSync(project)
    writeFileSync(join(project, 'package.json'), JSON.stringify({ type }))
    const imports = entries.map((entry, i) => `import * as all${i} from '${entry}'\n`)
    const names = entries.map((_, i) => `Object.keys(all${i})`)
    writeFileSync(
      join(project, 'use.ts'),
      `${imports.join('')}export const names: string[][] = [${names.join(', ')}]\n`,
    )
    writeFileSync(
      join(project, 'readme.ts'),
      /```ts\n(.*?)```/s.exec(readFileSync(join(root, 'README.md'), 'utf8'))![1]!,
    )
    // Let the test project find @types/node. Real projects have that package too, because kafkajs' own types need it.
    const typeRoots = [join(root, 'node_modules/@types')]
    const compilerOptions = { ...resolution, target: 'ES2022', strict: true, noEmit: true, types: [], typeRoots }
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['use.ts', 'readme.ts'] }))
    // TypeScript 7 has no Node10 resolution any more, but attw brings TypeScript 5 along.
    const home = type === 'commonjs' ? '@arethetypeswrong/core/node_modules/typescript' : 'typescript'
    run(process.execPath, [bin(`${home}/bin/tsc`), '-p', project], project)
  })
})

describe('the command', () => {
  const request = '{"strategy":"sticky","topics":{"t":1},"members":[{"memberId":"a","topics":["t"]}]}'
  const command = () => join(app, 'node_modules/.bin/kafkajs-sticky-assignor')
  const cli = (args: string[], input = '') => execFileSync(command(), args, { cwd: app, encoding: 'utf8', input })

  test('plan', () => {
    const responses = cli(['plan', '--jsonl'], `${request}\nnonsense\n${request}\n`).trimEnd().split('\n')
    const planned = { assignment: { a: { t: [0] } }, moved: 1 }
    const broken = { error: { code: 'STICKY_ERR_INVALID_REQUEST' } }
    expect(responses.map(line => JSON.parse(line))).toMatchObject([planned, broken, planned])
  })

  test('inspect', () => {
    writeFileSync(join(app, 'request.json'), request)
    expect(cli(['inspect', '--replay', 'request.json', '--add', '1'])).toContain('What if 1 member joins')
    const { status, stderr } = spawnSync(command(), ['inspect', '--brokers', '127.0.0.1:1', '--group', 'g'], {
      encoding: 'utf8',
    })
    expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining('connection refused') })
  })

  test('lab', async () => {
    const lab = spawn(command(), ['lab'], { stdio: ['ignore', 'pipe', 'inherit'] })
    try {
      const [output] = await once(lab.stdout, 'data')
      const page = await fetch(/http:\S+/.exec(output)![0])
      expect(await page.text()).toContain('<title>Rebalance lab</title>')
    } finally {
      lab.kill()
    }
  })

  test('needs kafkajs only to read from a cluster, and says so', () => {
    const alone = join(directory, 'alone')
    cpSync(join(app, 'node_modules/kafkajs-sticky-assignor'), alone, { recursive: true })
    const run = (args: string[]) =>
      spawnSync(process.execPath, [join(alone, 'dist/tools/main.js'), ...args], { input: request, encoding: 'utf8' })
    expect(run(['plan'])).toMatchObject({ status: 0, stderr: '' })
    expect(run(['inspect', '--brokers', '127.0.0.1:1', '--group', 'g'])).toMatchObject({
      status: 1,
      stdout: '',
      stderr: 'inspect: kafkajs is not installed beside this package; npm install kafkajs\n',
    })
  })
})

test('the release check fails until the repository URL is set, which also makes README links absolute', () => {
  const release = (...args: string[]) =>
    spawnSync(process.execPath, ['--require=tsx/cjs', 'scripts/release.ts', ...args], { cwd: clone, encoding: 'utf8' })
  expect(release()).toMatchObject({ status: 1, stderr: expect.stringContaining('Not published') })
  expect(release('https://example.org/owner/name').status).toBe(0)
  expect(release()).toMatchObject({ status: 0, stderr: '' })
  const { repository, bugs, version } = JSON.parse(readFileSync(join(clone, 'package.json'), 'utf8'))
  expect(repository.url).toBe('git+https://example.org/owner/name.git')
  expect(bugs.url).toBe('https://example.org/owner/name/issues')
  const links = [...readFileSync(join(clone, 'README.md'), 'utf8').matchAll(/\]\(([^)#]+)/g)].map(([, to]) => to!)
  expect(links.join('\n')).toContain(`https://example.org/owner/name/blob/v${version}/docs/`)
  expect(links.filter(to => !to.startsWith('https://'))).toEqual([])
})

test('publint finds nothing', () => {
  expect(run(process.execPath, [bin('publint/src/cli.js'), tarball, '--strict'], directory)).toContain('All good!')
})

test('attw finds no wrong types', () => {
  // The tool "Are the types wrong?" (attw) exits with a non-zero status if it finds a problem, and `run` then throws.
  const report = run(
    process.execPath,
    [bin('@arethetypeswrong/cli/dist/index.js'), tarball, '--format', 'ascii'],
    directory,
  )
  expect(report).toContain('bundler: 🟢')
})
