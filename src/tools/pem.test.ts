import { createPrivateKey, X509Certificate } from 'node:crypto'
import { expect, test } from '@jest/globals'
import { readCertificates, readPrivateKey } from './pem'
import { certificate, fileWith, otherCertificate, privateKey } from './testing/files'
import { run } from './testing/run'

const encrypted = createPrivateKey(privateKey).export({
  type: 'pkcs8',
  format: 'pem',
  cipher: 'aes-256-cbc',
  passphrase: 'p',
})
const cut = (pem: string) => pem.replace(/\n.*\n-----END/, '\n-----END')

test.each<[string, string, string | Buffer, string]>([
  ['ca', 'empty', '', 'the file is empty'],
  ['ca', 'in DER', new X509Certificate(certificate).raw, 'the file has no certificate in PEM format'],
  ['ca', 'in UTF-16', Buffer.from(`\ufeff${certificate}`, 'utf16le'), 'UTF-16'],
  ['ca', 'a key', privateKey, 'the file has no certificate in PEM format'],
  ['ca', 'cut off', certificate + cut(otherCertificate), 'certificate 2 of 2 in the file is damaged'],
  ['cert', 'empty', '\r\n', 'the file is empty'],
  ['key', 'a certificate', certificate, 'the file has no private key in PEM format'],
  ['key', 'cut off', cut(privateKey), 'the key in the file is damaged'],
  ['key', 'encrypted', encrypted, 'give its passphrase as ssl.passphrase in --config'],
])('--ssl-%s blames a file that is %s', async (field, _, content, message) => {
  const { status, stderr } = await run(`inspect --group g --brokers a --ssl-${field} ${fileWith(content)}`)
  expect([status, stderr]).toEqual([2, expect.stringMatching(`^inspect: --ssl-${field}: .*${message}.*\n$`)])
})

const both = certificate + otherCertificate

test.each<[string, string | Buffer]>([
  ['a byte order mark and CRLF', `\ufeff${both.replaceAll('\n', '\r\n')}`],
  ['CR', both.replaceAll('\n', '\r')],
  ['indentation', both.replace(/^(?=.)/gm, '  ')],
  ['no line break between or after them', certificate.trim() + otherCertificate.trim()],
  ['remarks in Windows-1252', Buffer.from(`friendlyName: Büro\n${both}`, 'latin1')],
  ['a key', privateKey + both],
])('reads the certificates of a file with %s', async (_, content) => {
  expect(await readCertificates(fileWith(content), 'ca')).toBe(both)
})

test('reads a key that follows its certificate, and an encrypted one with its passphrase', async () => {
  expect(await readPrivateKey(fileWith(certificate + privateKey), 'key', undefined)).toBe(privateKey)
  expect(await readPrivateKey(fileWith(encrypted), 'key', 'p')).toBe(encrypted)
})

test('a key that is given in place of its path is not repeated', async () => {
  const { status, stdout, stderr } = await run(
    'inspect --group g --brokers a --format json --ssl-key=-----BEGIN-hunter2',
  )
  expect([status, stderr]).toEqual([2, 'inspect: --ssl-key: cannot read the file: ENOENT\n'])
  expect(stdout).not.toContain('hunter2')
})
