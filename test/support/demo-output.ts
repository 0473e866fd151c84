import { expect } from '@jest/globals'
import { codeBlocks } from './pages'

/** Leaves out the table's last column, which the excerpt does not show, and the moves of kafkajs, which vary. */
const comparable = (line: string) =>
  line.replace(/ +(who reads.*|([A-G] ){11}[A-G])$/, '').replace(/(kafkajs' default) +\d+/, '$1')

/** Checks that the demo's output has the lines of the excerpt in examples/README.md. */
export function expectReadmeExcerpt(output: string[]): void {
  const lines = output.map(comparable)
  const excerpt = codeBlocks('examples/README.md', 'text').find(block => block.includes('least possible'))!
  const [header, ...steps] = excerpt.trimEnd().split(/\n(?=\S)/)
  expect(lines).toContain(header)
  expect(steps).not.toEqual([])
  for (const step of steps) expect(lines.join('\n')).toContain(`${step.split('\n').map(comparable).join('\n')}\n`)
}
