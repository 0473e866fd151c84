import { execFileSync } from 'node:child_process'
import { expect, test } from '@jest/globals'
import { root } from './root'

/** The number of workers that jest.config.js asks for on a machine. `limitGb` is what Node reports as the limit. */
function workersOn({ cores, gb, limitGb }: { cores: number; gb: number; limitGb?: number }): number {
  const script = `os.availableParallelism = () => ${cores}; os.totalmem = () => ${gb} * 2 ** 30
    process.constrainedMemory = () => ${limitGb && limitGb * 2 ** 30}
    String(require('./jest.config.js').maxWorkers)`
  return Number(execFileSync(process.execPath, ['-p', script], { cwd: root, encoding: 'utf8' }))
}

test.each([
  { cores: 64, gb: 512, limitGb: 4 },
  { cores: 64, gb: 4, limitGb: 2 ** 34 },
])('with many cores and 4 GB, the workers leave most of the memory to the rest: %j', machine => {
  const workers = workersOn(machine)
  expect(workers).toBeGreaterThan(1)
  // A busy worker needs about 240 MB.
  expect(workers * 0.24).toBeLessThan(4 / 2)
})

test('with enough memory each core gets a worker, and with too little there is still one', () => {
  expect(workersOn({ cores: 8, gb: 64, limitGb: 0 })).toBe(8)
  expect(workersOn({ cores: 8, gb: 64 })).toBe(8)
  expect(workersOn({ cores: 8, gb: 0.1 })).toBe(1)
})
