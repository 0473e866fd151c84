/**
 * Tests the package as users get it. The README's command packs an unbuilt copy of the project, and npm installs the
 * tarball into an empty project. The tests use that installation from CommonJS, an ES module, TypeScript and the command
 * line. They also check the tarball with the package linters publint and "Are the types wrong?" (attw).
 */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, jest, test } from '@jest/globals'
import { codeBlocks } from '../support/pages'
import { projectFiles } from '../support/project-files'
import { root } from '../support/root'
import { spawnWatched, temporaryDirectory } from '../support/watchdog'

jest.setTimeout(300_000)

const packages = join(root, 'node_modules')
const directory = temporaryDirectory('tarball')
/** A copy of the project's source files, in which `npm pack` runs. */
const clone = join(directory, 'clone')
const app = join(directory, 'app')
const read = (...path: string[]) => readFileSync(join(...path), 'utf8')
const entries = Object.keys(JSON.parse(read(root, 'package.json')).exports)
  .filter(entry => entry !== './package.json')
  .map(entry => join('kafkajs-sticky-assignor', entry))
/**
 * npm gets an empty cache and none of the machine's settings. `ignore-scripts` is on, as it is for many developers, and
 * the README's commands have to work with it.
 */
const env = {
  ...process.env,
  npm_config_cache: join(directory, 'cache'),
  npm_config_userconfig: join(directory, 'no-user-config'),
  npm_config_globalconfig: join(directory, 'no-global-config'),
  npm_config_update_notifier: 'false',
  npm_config_ignore_scripts: 'true',
}
let tarball: string
let files: string[]

const attempt = (command: string, args: string[], { cwd = app, input = '' } = {}) =>
  spawnSync(command, args, { cwd, input, env, encoding: 'utf8' })

/** Like `attempt`, but returns the program's stdout, and throws an error with all its output if it fails. */
function run(...call: Parameters<typeof attempt>): string {
  const { status, stdout, stderr } = attempt(...call)
  if (status !== 0) throw new Error(`${call[0]} ${call[1].join(' ')}\n${stdout}\n${stderr}`)
  return stdout
}

const node = (source: string) => run('node', ['-e', source])

beforeAll(() => {
  for (const file of projectFiles()) cpSync(join(root, file), join(clone, file))
  // Each package is linked separately. Through a symlink to the whole folder, npm could change the real node_modules.
  cpSync(join(packages, '.package-lock.json'), join(clone, 'node_modules/.package-lock.json'))
  for (const name of readdirSync(packages))
    if (name !== '.package-lock.json') symlinkSync(join(packages, name), join(clone, 'node_modules', name))
  const pack = /^(.*npm pack.*?) +#/m.exec(codeBlocks('README.md', 'sh').join(''))![1]!
  run('sh', ['-c', pack.replace('/tmp', directory)], { cwd: clone })
  tarball = join(directory, readdirSync(directory).find(name => name.endsWith('.tgz'))!)
  files = run('tar', ['-tzf', tarball], { cwd: clone }).match(/(?<=^package\/).+/gm)!
  // Install offline. npm has to resolve the peer dependency, so it is given kafkajs as a tarball too.
  mkdirSync(app)
  writeFileSync(join(app, 'package.json'), '{"name":"app"}')
  const kafkajs = run('npm', ['pack', '--ignore-scripts', join(packages, 'kafkajs')]).trim()
  run('npm', ['install', '--offline', '--ignore-scripts', '--no-audit', '--no-fund', `./${kafkajs}`, tarball])
})

test('contains the build, both pages and the documents, and no sources or tests', () => {
  const others = ['CHANGELOG.md', 'LICENSE', 'README.md', 'lab/dist/index.html', 'lab/dist/live.html', 'package.json']
  expect(files.filter(file => !file.startsWith('dist/')).sort()).toEqual(others)
  expect(files.filter(file => /\.test\.|testing\/|tsbuildinfo/.test(file))).toEqual([])
})

test('a bare `npm pack` builds the package too, unless the user has turned scripts off', () => {
  rmSync(join(clone, 'dist'), { recursive: true })
  const { status, stderr } = attempt('npm', ['pack', '--dry-run', '--ignore-scripts=false'], { cwd: clone })
  expect([status, stderr]).toEqual([0, expect.stringContaining('dist/index.js')])
})

test('has stack traces that lead to readable code', () => {
  const { stderr } = attempt('node', ['-e', `require('kafkajs-sticky-assignor').stickyAssignor({ colour: 1 })`])
  const [, file, line] = /at validateAgainst \((.*option-checks\.js):(\d+):\d+\)/.exec(stderr)!
  expect(read(file!).split('\n')[Number(line) - 1]).toMatch(/^ +throw .*unknown option/)
})

test('loads no command-line tools with the main entry point', () => {
  const loaded = node(`require('kafkajs-sticky-assignor'); console.log(Object.keys(require.cache).join())`)
  expect(loaded).toContain('/dist/index.js')
  expect(loaded).not.toContain('/dist/tools/')
})

test('has no runtime dependencies', () => {
  const installed = readdirSync(join(app, 'node_modules')).filter(name => !name.startsWith('.'))
  expect(installed.sort()).toEqual(['kafkajs', 'kafkajs-sticky-assignor'])
})

test.each(entries)('%s gives the same names to require and to import', entry => {
  const print = `all => console.log(JSON.stringify([require('${entry}'), all].map(each => Object.keys(each).sort())))`
  const [required, imported]: string[][] = JSON.parse(node(`import('${entry}').then(${print})`))
  expect(imported!.filter(name => !['default', 'module.exports', '__esModule'].includes(name))).toEqual(required)
})

// Only two module resolutions are compiled here. The test "attw finds no wrong types" below checks the others.
describe('the types of every entry point compile, and fit the README', () => {
  // @types/node comes from our node_modules. Real projects have that package too, because kafkajs' own types need it.
  const common = { target: 'ES2022', lib: ['ES2022'], strict: true, noEmit: true, typeRoots: [`${packages}/@types`] }

  function createProject(type: string, options: object): string {
    const project = join(app, type)
    mkdirSync(project)
    writeFileSync(join(project, 'package.json'), JSON.stringify({ type }))
    writeFileSync(join(project, 'use.ts'), entries.map((entry, i) => `export * as all${i} from '${entry}'\n`).join(''))
    mkdirSync(join(project, 'node_modules'))
    symlinkSync(join(packages, 'pino'), join(project, 'node_modules/pino'))
    writeFileSync(join(project, 'readme.ts'), codeBlocks('README.md', 'ts')[0]!)
    const compilerOptions = { ...common, types: [], ...options }
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
    return project
  }

  test('in an ES module', () => {
    run('node', [`${packages}/typescript/bin/tsc`, '-p', createProject('module', { module: 'NodeNext' })])
  })

  // Node10 resolution ignores "exports" in package.json, so it finds the types through "typesVersions". It is tested
  // because it is the default for CommonJS before TypeScript 6, and common in NestJS projects.
  test('in CommonJS with Node10 resolution', () => {
    const project = createProject('commonjs', { module: 'CommonJS', moduleResolution: 'Node10', esModuleInterop: true })
    // TypeScript 7 has no Node10 resolution any more, but attw brings TypeScript 5 along. Its command would spend most
    // of its time on checking Node's own types, so only the files of the project and its packages are checked.
    const errors = node(`
      const packages = ${JSON.stringify(packages)}
      const ts = require(packages + '/@arethetypeswrong/core/node_modules/typescript')
      const { fileNames, options } = ts.getParsedCommandLineOfConfigFile('${project}/tsconfig.json', {}, ts.sys)
      const program = ts.createProgram(fileNames, options)
      for (const file of program.getSourceFiles().filter(({ fileName }) => !fileName.startsWith(packages)))
        process.stdout.write(ts.formatDiagnostics(ts.getPreEmitDiagnostics(program, file), ts.createCompilerHost(options)))`)
    expect(errors).toBe('')
  })
})

describe('the command', () => {
  const request = '{"strategy":"sticky","topics":{"t":1},"members":[{"memberId":"a","topics":["t"]}]}'
  const command = join(app, 'node_modules/.bin/kafkajs-sticky-assignor')
  const inspectNothing = ['inspect', '--brokers', '127.0.0.1:1', '--group', 'g']

  // /tmp may be mounted with `noexec`, so only the project's own copy is started as a program, and the others by `node`.
  test('is executable', () => {
    const built = join(root, 'dist/tools/main.js')
    expect([statSync(command).mode & 0o111, read(command)]).toEqual([0o111, read(built).replace(/\/\/# source.*/, '')])
    expect(run(built, ['plan'], { input: request })).toContain('assignment')
  })

  test('plan', () => {
    const { status, stdout } = attempt('node', [command, 'plan', '--jsonl'], {
      input: `${request}\nnonsense\n${request}\n`,
    })
    expect(status).toBe(2)
    const responses = stdout.trimEnd().split('\n')
    const planned = { assignment: { a: { t: [0] } }, moved: 1 }
    const broken = { error: { code: 'STICKY_ERR_INVALID_REQUEST' } }
    expect(responses.map(line => JSON.parse(line))).toMatchObject([planned, broken, planned])
  })

  test('inspect', () => {
    writeFileSync(join(app, 'request.json'), request)
    expect(run('node', [command, 'inspect', '--replay', 'request.json', '--add', '1'])).toContain(
      'What if 1 member joins',
    )
    const refused = { status: 1, stderr: expect.stringContaining('connection refused') }
    expect(attempt('node', [command, ...inspectNothing])).toMatchObject(refused)
  })

  test('lab', async () => {
    const lab = spawnWatched('node', [command, 'lab'], { stdio: ['ignore', 'pipe', 'inherit'] })
    const [output] = await once(lab.child.stdout!, 'data')
    const page = await fetch(/http:\S+/.exec(output)![0])
      .then(response => response.text())
      .finally(() => lab.end('SIGKILL'))
    expect(page).toContain('<title>Rebalance lab</title>')
  })

  test('needs kafkajs only to read from a cluster, and says so', () => {
    cpSync(join(app, 'node_modules/kafkajs-sticky-assignor'), join(directory, 'alone'), { recursive: true })
    const alone = join(directory, 'alone/dist/tools/main.js')
    expect(attempt('node', [alone, 'plan'], { input: request })).toMatchObject({ status: 0, stderr: '' })
    const stderr = 'inspect: kafkajs is not installed beside this package; npm install kafkajs\n'
    expect(attempt('node', [alone, ...inspectNothing])).toMatchObject({ status: 1, stdout: '', stderr })
  })
})

test('the release check fails until the repository URL is set, which also makes README links absolute', () => {
  const release = (...args: string[]) =>
    attempt('node', ['-r', 'tsx/cjs', 'scripts/release.ts', ...args], { cwd: clone })
  // The project may have committed its URL by now, so the test brings its own manifest and relative links.
  writeFileSync(join(clone, 'package.json'), '{"name":"name","version":"1.2.3"}')
  appendFileSync(join(clone, 'README.md'), '[A page](docs/api.md) ![A picture](docs/picture.png)')
  expect(release()).toMatchObject({ status: 1, stderr: expect.stringContaining('Not published') })
  expect(release('https://example.org/owner/name').status).toBe(0)
  expect(release()).toMatchObject({ status: 0, stderr: '' })
  const { repository, bugs } = JSON.parse(read(clone, 'package.json'))
  expect(repository.url).toBe('git+https://example.org/owner/name.git')
  expect(bugs.url).toBe('https://example.org/owner/name/issues')
  const links = [...read(clone, 'README.md').matchAll(/\]\(([^)#]+)/g)].map(([, to]) => to!)
  expect(links.slice(-2)).toEqual([
    'https://example.org/owner/name/blob/v1.2.3/docs/api.md',
    'https://example.org/owner/name/raw/v1.2.3/docs/picture.png',
  ])
  expect(links.filter(to => !to.startsWith('https://'))).toEqual([])
})

test('publint finds nothing', () => {
  expect(run(`${packages}/.bin/publint`, [tarball, '--strict'])).toContain('All good!')
})

// attw exits with a non-zero status if it finds a problem, and `run` then throws.
test('attw finds no wrong types', () => {
  expect(run(`${packages}/.bin/attw`, [tarball, '--format', 'ascii'])).toContain('bundler: 🟢')
})
