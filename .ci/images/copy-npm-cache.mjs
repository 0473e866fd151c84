// `copy-npm-cache.mjs FROM TO` copies the packages that package-lock.json names from one `_cacache` folder of npm to
// another. The rest of a user's cache stays out, because it can be large and can hold private packages.
import { cpSync, existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

const [from, to] = process.argv.slice(2)
const copy = file => existsSync(join(from, file)) && cpSync(join(from, file), join(to, file))

const locked = Object.entries(JSON.parse(readFileSync('package-lock.json', 'utf8')).packages).filter(([path]) => path)
const tarballs = new Set(locked.map(([, { integrity }]) => integrity))
const names = new Set(locked.map(([path, { name }]) => name ?? path.split('node_modules/').at(-1)))

// The lock file has no URLs, so npm also needs each package's metadata, whose URL ends in the package's name.
const isLocked = ({ key, integrity }) => tarballs.has(integrity) || names.has(key.split('/').at(-1).replace('%2f', '/'))

function contentFile(integrity) {
  const [algorithm, digest] = integrity.split('-')
  const hex = Buffer.from(digest, 'base64').toString('hex')
  return join('content-v2', algorithm, hex.slice(0, 2), hex.slice(2, 4), hex.slice(4))
}

for (const name of readdirSync(join(from, 'index-v5'), { recursive: true })) {
  const file = join('index-v5', name)
  if (statSync(join(from, file)).isDirectory()) continue
  // An index file has a line for each response from one URL: a checksum, and the entry as JSON.
  const entries = (readFileSync(join(from, file), 'utf8').match(/\{.*\}$/gm) ?? []).map(json => JSON.parse(json))
  if (!entries.some(isLocked)) continue
  copy(file)
  for (const { integrity } of entries) if (integrity) copy(contentFile(integrity))
}
