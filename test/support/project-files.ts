import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './root'

/** What npm, the build and the tests generate, and the hidden files of git, editors and the operating system. */
const foreign = /^(node_modules|dist|build|coverage)$|\.(tgz|tsbuildinfo|log)$|^\.(?!(ci|github|gitignore)$)/

/** The paths of the project's own files, from its root. It does not ask git, because a download has no `.git`. */
export const projectFiles = (folder = '.'): string[] =>
  readdirSync(join(root, folder), { withFileTypes: true }).flatMap(entry => {
    if (foreign.test(entry.name)) return []
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return projectFiles(path)
    return entry.isFile() ? path : []
  })
