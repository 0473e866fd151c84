/** Reads the files for TLS. Node skips a CA that it cannot parse, and would then blame the broker's certificate. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { InputError } from './command'
import { mebibyte, readInputFile } from './input'

/** A bundle of all public CAs has less than a tenth of this. */
export const maxPemBytes = 4 * mebibyte

/** Returns the file's certificates as PEM. `name` is the flag or variable that an error begins with. */
export async function readCertificates(path: string, name: string): Promise<string> {
  const blocks = await readBlocks(path, name, 'certificate')
  const damaged = blocks.findIndex(block => !isCertificate(block))
  if (damaged >= 0) throw invalid(name, `certificate ${damaged + 1} of ${blocks.length} in the file is damaged`)
  return blocks.join('')
}

/** Like `readCertificates`, for a private key. */
export async function readPrivateKey(path: string, name: string, passphrase: string | undefined): Promise<string> {
  const [key = ''] = await readBlocks(path, name, 'private key')
  try {
    createPrivateKey({ key, passphrase })
    return key
  } catch {
    const locked = 'is encrypted: give its passphrase as ssl.passphrase in --config'
    throw invalid(name, `the key in the file ${key.includes('ENCRYPTED') ? locked : 'is damaged'}`)
  }
}

/** Whether a string or Buffer has a certificate in PEM format, which is the only one that Node's TLS options take. */
export function isCertificate(pem: unknown): boolean {
  try {
    return Boolean(new X509Certificate(String(pem)))
  } catch {
    return false
  }
}

/** Returns the file's PEM blocks of one kind, each with the text that follows it. */
async function readBlocks(path: string, name: string, kind: 'certificate' | 'private key'): Promise<string[]> {
  const saved = new TextDecoder().decode(await readInputFile(path, name, maxPemBytes))
  // OpenSSL takes neither carriage returns as line ends, nor the indentation of a text that was copied from YAML.
  const text = saved.replace(/(?:\r\n?|\n)[ \t]*/g, '\n')
  if (!text.trim()) throw invalid(name, 'the file is empty')
  const begin = `-----BEGIN (?:\\w+ )?${kind.toUpperCase()}-----`
  const blocks = text.split(/(?=-----BEGIN )/).filter(block => block.match(`^${begin}`))
  if (blocks.length > 0) return blocks.map(block => (block.endsWith('\n') ? block : `${block}\n`))
  const expected = `expected UTF-8 text with a line -----BEGIN ${kind.toUpperCase()}-----`
  throw invalid(name, `the file has no ${kind} in PEM format: ${expected}. Convert DER, PKCS #12, JKS or UTF-16 first`)
}

const invalid = (name: string, problem: string) => new InputError('STICKY_ERR_FILE', `${name}: ${problem}`)
