import { PassThrough, Readable, Writable } from 'node:stream'
import { expect, test } from '@jest/globals'
import { runProgram } from './program'
import { run } from './testing/run'

const request = (count: number) =>
  JSON.stringify({ strategy: 'sticky', topics: { t: count }, members: [{ memberId: 'A', topics: ['t'] }] })

const invalid = (field: string, message: RegExp) => ({
  error: { code: 'STICKY_ERR_INVALID_REQUEST', field, message: expect.stringMatching(message) },
})

test.each([
  [`\ufeff${request(2)}\n`, 0, { assignment: { A: { t: [0, 1] } }, moved: 2 }],
  [request(-1), 2, invalid('topics.t', /^topics.t: expected/)],
  ['PASSWORD=a', 2, invalid('request', /^request: expected JSON in UTF-8[^=]*$/)],
  ['', 2, invalid('request', /^request: expected JSON/)],
])('plan responds to %j with one line and exit status %i', async (input, status, response) => {
  const result = await run('plan', input)
  expect(result).toMatchObject({ status, stdout: expect.stringMatching(/^.*}\n$/) })
  expect(JSON.parse(result.stdout)).toMatchObject(response)
})

test.each([
  ['ENOSPC', 1, 'plan: cannot write the output: no space\n'],
  ['EPIPE', 0, ''],
])('handles %s on stdout without throwing', async (code, status, message) => {
  const stderr = new PassThrough()
  const stdout = new Writable({
    write: (_chunk, _encoding, done) => done(Object.assign(new Error('no space'), { code })),
  })
  stdout.on('error', () => {})
  expect(await runProgram(['plan'], { stdin: Readable.from([request(1)]), stdout, stderr })).toBe(status)
  expect(String(stderr.read() ?? '')).toBe(message)
})

test('plan --jsonl responds to each line at once and continues after an invalid one', async () => {
  const stdin = new PassThrough()
  const stdout = new PassThrough()
  const ended = runProgram(['plan', '--jsonl'], { stdin, stdout, stderr: new PassThrough() })
  const responses = stdout.iterator({ destroyOnReturn: false })
  const next = async () => JSON.parse(String((await responses.next()).value)) as Record<string, unknown>

  stdin.write(`${request(1)}\n`)
  expect(await next()).toMatchObject({ assignment: { A: { t: [0] } } })
  stdin.write('{"strategy":"stic')
  stdin.write('ky"}\r\n')
  expect(await next()).toMatchObject({ error: { field: 'topics' } })
  stdin.write(`\n\r\n \t\r\n${request(3)}\n`)
  expect(await next()).toMatchObject({ assignment: { A: { t: [0, 1, 2] } } })
  stdin.end(request(4))
  expect(await next()).toMatchObject({ assignment: { A: { t: [0, 1, 2, 3] } } })
  expect(await ended).toBe(2)
})

test('plan --jsonl exits with 0 if every request is valid', async () => {
  expect(await run('plan --jsonl', `${request(1)}\n\n${request(2)}\n`)).toMatchObject({ status: 0 })
})

test('plan prints no character of a member id that would control the terminal', async () => {
  const memberId = '\u009b2J\u202e'
  const { stdout } = await run('plan', request(1).replace('"A"', JSON.stringify(memberId)))
  expect(stdout).toMatch(/^[ -~]+\n$/)
  expect(Object.keys(JSON.parse(stdout).assignment)).toEqual([memberId])
})

test('plan --jsonl reads a line of 40 MB in small chunks', async () => {
  const padding = Array<Buffer>(640).fill(Buffer.alloc(65_536, ' '))
  const { stdout } = await run('plan --jsonl', '{', ...padding, request(2).slice(1))
  expect(JSON.parse(stdout).moved).toBe(2)
}, 60_000)

test.each([
  ['', 'Commands:'],
  ['constructor', 'unknown command'],
  ['--sasl-password=p check', 'unknown command\n'],
  ['plan --json', 'unknown option --json\n'],
  ['plan my request.json', 'too many arguments'],
  [
    'plan --brokers a:1 --group g',
    'plan takes no --brokers, as it reads no cluster. For a live group, use: kafkajs-sticky-assignor inspect',
  ],
  ['plan --group=g', 'plan takes no --group,'],
  ['plan --reasons', 'plan takes no --reasons; set the field "reasons" in the request\n'],
  ['leave --instance a --instance b', '--instance: expected it once'],
  ['check --topic a --topic b', '--topic: expected it once'],
  ['plan --add 2', 'unknown option --add; it belongs to inspect\n'],
  ['inspect --topic t', 'unknown option --topic; it belongs to check\n'],
  ['inspect --group g --scale 5', 'unknown option --scale\n'],
  ['inspect --group g --scale=5', 'unknown option --scale\n'],
  ['inspect --groupId g', 'unknown option --groupId\n'],
  ['inspect -g g', 'unknown option -g\n'],
  ['inspect orders', 'unexpected argument after the command; each value needs its flag\n'],
  ['inspect --reasons true', 'unexpected argument after --reasons; it takes no value\n'],
  ['check --brokers a', '--topic is missing'],
  ['check --brokers a --topic a,b', '--topic: expected'],
  ['check --brokers a --topic t --group=', '--group is missing'],
  ['inspect', '--group is missing'],
  ['inspect --group g --brokers=', '--brokers is missing'],
  ['inspect --group g --brokers a:65536', '--brokers: expected'],
  ['inspect --group g --brokers kafka://a:1', '--brokers: expected'],
  ['inspect --group g --brokers a --timeout 0', '--timeout: expected'],
  ['inspect --group g --brokers a --sasl-username u', 'must be given together'],
  ['lab --group g --brokers a --sasl-mechanism x --sasl-username u --sasl-password p', '--sasl-mechanism: expected'],
  ['inspect --group g --brokers a --sasl-mechanism plain', 'must be given together'],
  ['inspect --add 0', '--add: expected'],
  ['inspect --remove=', '--remove: expected'],
  ['inspect --partitions a=-1', '--partitions: expected'],
  ['inspect --partitions a=1,b', '--partitions: expected topic=N'],
  ['inspect --partitions a=1;b=2', '--partitions: expected topic=N'],
  ['inspect --partitions a=3 --partitions a=5', '--partitions: expected each topic at most once'],
  ['inspect --add 1=a,2=b', '--add: expected'],
  ['inspect --strategy best', '--strategy: expected'],
  ['inspect --claims x', '--claims: expected'],
  ['inspect --format xml', '--format: expected'],
  ['inspect --replay f --save g', '--save cannot be combined'],
  ['lab --port 65536', '--port: expected'],
  ['lab --host=', '--host: expected'],
  ['lab --interval 9', '--interval: expected'],
  ['lab --brokers a', '--group is missing'],
])('rejects "%s" with the usage and exit status 2', async (commandLine, message) => {
  const result = await run(commandLine)
  expect(result).toEqual({ status: 2, stdout: '', stderr: expect.stringContaining(message) })
  expect(result.stderr).toContain('Usage: kafkajs-sticky-assignor')
})

test.each([
  ['--help', /Commands:/],
  ['plan -h', /plan \[--jsonl\]/],
  ['help plan', /plan \[--jsonl\]/],
  ['--version', /^\d+\.\d+\.\d+\n$/],
])('%s prints %s', async (commandLine, output) => {
  expect(await run(commandLine)).toMatchObject({ status: 0, stdout: expect.stringMatching(output) })
})
