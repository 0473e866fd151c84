/** Runs `npm run demo`, which fails if a record is lost, and compares its output with examples/README.md. */
import { expect, test } from '@jest/globals'
import { compile } from '../../test/support/compile'
import { expectReadmeExcerpt } from '../../test/support/demo-output'
import { startProgram } from '../../test/support/program'

test('examples/README.md shows lines that the demo prints', async () => {
  const { exited, output } = startProgram([compile('scripts/demo/main.ts'), '--no-system-setup'], {})
  if ((await exited) !== 0) throw new Error(`The demo has failed:\n${output.join('\n')}`)
  expectReadmeExcerpt(output)
  expect(output.join('\n')).not.toMatch(/simulated|Warning/)
})
