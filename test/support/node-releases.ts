import { join } from 'node:path'
import { installed } from './cache'

/** The release that tests run of each supported major version of Node. */
export const nodeReleases = { 20: '20.20.2', 22: '22.23.3', 24: '24.21.0', 26: '26.15.1' }

/** The image of the Dockerfile, and the stand-in that is built if it cannot be pulled. Both have the same major version. */
export const nodeImage = { official: 'node:24-bookworm-slim', standIn: 'localhost/node:24', release: nodeReleases[24] }

/** Installs a release of Node into the cache, and returns the path of its `node` program. */
export const installNodeRelease = async (release: string) => join(await installed('node', release), 'bin/node')
