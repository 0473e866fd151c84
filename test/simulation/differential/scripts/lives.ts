// The random lives of the examples. Each seed gives another life.
import { lifeOf } from '../examples/life'
import { examples, outbox } from '../examples/promises'
import { type Scripts, withoutStock } from '../script'

export default Object.fromEntries([
  ...Object.entries(examples).map(([file, example]) => [
    `life: ${file} ${example.promise}`,
    withoutStock(lifeOf(`examples/${file}`, example)),
  ]),
  [`life: a durable queue ${outbox.example.promise}`, withoutStock(lifeOf(outbox.file, outbox.example))],
]) satisfies Scripts
