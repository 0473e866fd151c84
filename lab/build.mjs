// Builds the two pages of the `lab` command into lab/dist. Each becomes one HTML file with its scripts and styles inlined.
import { join } from 'node:path'
import { build } from 'vite'
import { viteSingleFile } from 'vite-plugin-singlefile'

const root = import.meta.dirname
for (const page of ['index.html', 'live.html']) {
  await build({
    root,
    logLevel: 'warn',
    plugins: [viteSingleFile({ removeViteModuleLoader: true })],
    build: { modulePreload: false, emptyOutDir: false, rolldownOptions: { input: join(root, page) } },
  })
}
