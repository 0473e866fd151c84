// The random lives of the examples. Each seed gives another life.
import { lifeOf } from '../examples/life'
import { examples } from '../examples/promises'
import { variants } from '../examples/variants'
import { type Scripts, withoutStock } from '../script'

const programs = [
  ...Object.entries(examples).map(([name, example]) => ({ name, file: `examples/${name}`, example })),
  ...Object.entries(variants).map(([name, variant]) => ({ name, ...variant })),
]

export default Object.fromEntries(
  programs.map(({ name, file, example }) => [`life: ${name} ${example.promise}`, withoutStock(lifeOf(file, example))]),
) satisfies Scripts
