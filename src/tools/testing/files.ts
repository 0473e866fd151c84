import { generateKeyPairSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { temporaryDirectory } from '../../../test/support/watchdog'

const folder = temporaryDirectory('input')
let files = 0

/** Writes a temporary file, and returns its path. */
export function fileWith(content: string | Uint8Array): string {
  const path = join(folder, `${files++}`)
  writeFileSync(path, content)
  return path
}

export const [certificate = '', otherCertificate = ''] = rootCertificates.map(pem => `${pem.trim()}\n`)

export const privateKey = String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }))
