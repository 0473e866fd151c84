/** Runs `npm run demo`, which fails if a record is lost, and compares its output with the README's excerpt. */
import { expect, test } from '@jest/globals'
import { compile } from '../test/support/compile'
import { codeBlocks } from '../test/support/pages'
import { startProgram } from '../test/support/program'

/** Leaves out the table's last column, which the README does not show, and the moves of kafkajs, which vary. */
const comparable = (line: string) =>
  line.replace(/ +(who reads.*|([A-G] ){11}[A-G])$/, '').replace(/(kafkajs' default) +\d+/, '$1')

test('the README shows lines that the demo prints', async () => {
  const { child, exited, output } = startProgram(compile('scripts/demo.ts'), {})
  await new Promise(resolve => child.once('close', resolve))
  if ((await exited) !== 0) throw new Error(`The demo has failed:\n${output.join('\n')}`)

  const lines = output.map(comparable)
  const excerpt = codeBlocks('README.md', 'text').find(block => block.includes('least possible'))!
  const [header, ...steps] = excerpt.trimEnd().split(/\n(?=\S)/)
  expect(lines).toContain(header)
  expect(steps).not.toEqual([])
  for (const step of steps) expect(lines.join('\n')).toContain(`${step.split('\n').map(comparable).join('\n')}\n`)
})
