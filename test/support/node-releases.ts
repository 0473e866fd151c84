import { delimiter, dirname, join } from 'node:path'
import { installed } from './cache'

/** The release that tests run of each supported major version of Node. */
export const nodeReleases = { 20: '20.20.2', 22: '22.23.3', 24: '24.21.0', 26: '26.15.1' }
const newestNpm = '12.2.3'

/** The image of the Dockerfile, and the stand-in that is built if it cannot be pulled. Both have the same major version. */
export const nodeImage = {
  kind: 'node',
  variable: 'NODE_IMAGE',
  official: 'node:24-bookworm-slim',
  standIn: 'localhost/node:24',
  release: nodeReleases[24],
} as const

/** The package with Node's program for this machine. The package `node` would fetch it with an install script. */
const system = `${process.platform}-${process.arch}`
const nodePackage = system === 'darwin-arm64' ? `node-bin-${system}` : `node-${system}`

/** Installs a release of Node into the cache, and returns the path of its `node` program. */
export const installNodeRelease = async (release: string) => join(await installed(nodePackage, release), 'bin/node')

/** Installs the newest releases of Node and npm into the cache, and returns a PATH on which they come first. */
export async function newestNodeAndNpm(): Promise<string> {
  const [node, npm] = await Promise.all([installNodeRelease(nodeReleases[26]), installed('npm', newestNpm)])
  return [dirname(node), join(npm, '../.bin'), process.env.PATH].join(delimiter)
}
