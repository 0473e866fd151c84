import { describe, expect, test } from '@jest/globals'
import { fileWith } from '../testing/files'
import { run } from '../testing/run'
import { maxDepth, maxRequestBytes, parseRequest } from './parse-request'

const request = { strategy: 'sticky', topics: { t: 2 }, members: [{ memberId: 'bü:{"[\\', topics: ['t'] }] }
const line = JSON.stringify(request)
const lines = JSON.stringify(request, null, '\t')

describe.each([
  ['plan FILE', (content: string | Buffer) => run(`plan ${fileWith(content)}`)],
  ['plan < FILE', (content: string | Buffer) => run('plan', content)],
  ['plan - < FILE', (content: string | Buffer) => run('plan -', content)],
  ['inspect --replay FILE', (content: string | Buffer) => run(`inspect --format json --replay ${fileWith(content)}`)],
])('%s', (_, read) => {
  test.each([
    ['one line', line],
    ['a byte order mark, CRLF and empty lines', `\ufeff\r\n${lines.replaceAll('\n', '\r\n')}\r\n\r\n`],
    ['CR', lines.replaceAll('\n', '\r')],
  ])('reads a request with %s', async (_, content) => {
    const { status, stdout } = await read(content)
    const response = JSON.parse(stdout)
    expect([status, (response.whatIf?.answer ?? response).assignment]).toEqual([0, { 'bü:{"[\\': { t: [0, 1] } }])
  })

  test.each<[string, string | Buffer, string]>([
    ['UTF-16 of Windows PowerShell', Buffer.from(`\ufeff${lines}\r\n`, 'utf16le'), 'as UTF-8, not as UTF-16'],
    ['UTF-16 without a mark', Buffer.from(line.replace('ü', 'u'), 'utf16le'), 'expected JSON in UTF-8'],
    ['Windows-1252', Buffer.from(line, 'latin1'), 'it is not UTF-8 text'],
    ['a comment', lines.replace('\t"topics"', '\t// ours\n"topics"'), 'no comments.*line 3, column 2'],
    ['nothing', '\r\n', 'the input is empty'],
    ['two requests', `${line}\n${line}\n`, 'line 2, column 1.*--jsonl'],
    ['a topic twice', line.replace('"t":2', '"t":2,"t":3'), 'each field at most once in an object, got "t"'],
    ['deep nesting', `{"members":[{"owned":{"t":${'['.repeat(100_000)}`, `limit of ${maxDepth} levels`],
  ])('names the cause for %s', async (_, content, message) => {
    const { status, stdout } = await read(content)
    expect([status, JSON.parse(stdout).error.message]).toEqual([2, expect.stringMatching(message)])
  })
})

test('plan exits with 2 if its file cannot be read', async () => {
  expect(await run('plan none.json')).toEqual({ status: 2, stdout: '', stderr: 'plan: cannot read the file: ENOENT\n' })
})

test('plan --jsonl reads a file, and a character that is split between two chunks', async () => {
  const bytes = Buffer.from(`\ufeff\r\n${line}\r\n${line}`)
  const inChunks = await run('plan --jsonl', ...[...bytes].map(byte => Buffer.of(byte)))
  for (const { status, stdout } of [inChunks, await run(`plan --jsonl ${fileWith(bytes)}`)])
    expect([status, stdout.match(/bü/g)]).toEqual([0, ['bü', 'bü']])
})

test('plan --jsonl refuses a line that is too long once, and goes on with the next', async () => {
  const padding = Array<Buffer>(9).fill(Buffer.alloc(maxRequestBytes / 8, ' '))
  const { status, stdout } = await run('plan --jsonl', ...padding, `${line}\n${line}\n`)
  const responses = stdout.trimEnd().split('\n')
  const refusal = { error: { field: 'request', message: expect.stringContaining('larger than the limit') } }
  expect([status, ...responses.map(each => JSON.parse(each))]).toMatchObject([2, refusal, { moved: 2 }])
})

test('nesting is allowed up to its limit, and brackets in strings do not count', () => {
  const nested = (depth: number) => Buffer.from(`${'['.repeat(depth)}"\\"${'['.repeat(99)}"${']'.repeat(depth)}`)
  expect(parseRequest(nested(maxDepth))).toHaveLength(1)
  expect(() => parseRequest(nested(maxDepth + 1))).toThrow('nested deeper')
})
