// Stands for your database. It keeps a file for each partition.
const { randomUUID } = require('node:crypto')
const { readFile, rename, writeFile } = require('node:fs/promises')
const { join } = require('node:path')

exports.createStore = directory => ({
  load: partition =>
    readFile(join(directory, `${partition}.json`)).then(JSON.parse, error => {
      if (error.code !== 'ENOENT') throw error
    }),

  async save(partition, state) {
    // A process that is killed during the write must not leave half a file.
    const draft = join(directory, randomUUID())
    await writeFile(draft, JSON.stringify(state))
    await rename(draft, join(directory, `${partition}.json`))
  },
})
