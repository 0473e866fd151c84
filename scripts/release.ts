// `npx tsx scripts/release.ts https://HOST/OWNER/NAME` writes the repository URL into package.json and makes the
// README's links absolute, so that they work on npmjs.com. Without a URL, the script only checks that both files were
// prepared in this way. `npm publish` runs that check first (`prepublishOnly`).
import { readFileSync, writeFileSync } from 'node:fs'

const manifest = JSON.parse(readFileSync('package.json', 'utf8'))
const readme = readFileSync('README.md', 'utf8')
/** Matches the links and images, in Markdown or HTML, that point to a file of the project. */
const relative = /(!?\[[^\]]*\]\(|(?:src|srcset|href)=")(?![a-z]+:|#)([^)"]+)/g

/** Matches the README's paragraph "Not released yet" and its commands, which must not appear in a published package. */
const unreleased = /^Not released yet.*?^```$/ms

const [address] = process.argv.slice(2)
if (address) {
  manifest.repository = { type: 'git', url: `git+${address}.git` }
  manifest.bugs = { url: `${address}/issues` }
  manifest.homepage = `${address}#readme`
  writeFileSync('package.json', `${JSON.stringify(manifest, null, 2)}\n`)
  const isPicture = (path: string) => /\.(png|svg)$/.test(path)
  const absolute = (path: string) => `${address}/${isPicture(path) ? 'raw' : 'blob'}/v${manifest.version}/${path}`
  const linked = readme.replace(relative, (_, before, path) => `${before}${absolute(path)}`)
  const install = ['```sh', `npm install ${manifest.name}`, '```'].join('\n')
  writeFileSync('README.md', linked.replace(unreleased, install))
} else if (!manifest.repository || !manifest.bugs || relative.test(readme) || unreleased.test(readme)) {
  console.error('Not published: the repository URL is not set. See "Releasing" in CONTRIBUTING.md.')
  process.exitCode = 1
}
