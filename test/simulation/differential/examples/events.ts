// What can happen in a life.
import type { Random } from '../../runtime/random'
import { range, sleep } from '../helpers'
import type { Life } from './example'
import type { Fleet } from './fleet'
import type { Freezer } from './freezer'

type Cast = Life & { fleet: Fleet; freezer: Freezer }
type Events = Record<string, (cast: Cast) => unknown>

const longMs = (random: Random) => random.between(15_000, 60_000)

const changes = {
  'a deploy': ({ fleet, random }) => fleet.deploy(random.pick(['new pods first', 'old pods first', 'all at once'])),
  'a rolling deploy': ({ fleet }) => fleet.deploy('new pods first'),
  scaling: ({ fleet, random }) =>
    fleet.pods.length > 1 && random.chance(0.5) ? fleet.stop(random.pick(fleet.pods)) : fleet.add(),
  async 'a visit, so that partitions leave and come back'({ fleet, random }) {
    const visitor = fleet.add()
    await sleep(random.logUniform(200, 20_000))
    await fleet.stop(visitor)
  },
} satisfies Events

async function freezeAtAwait({ fleet, freezer, random }: Cast) {
  freezer.setTrap(longMs(random))
  await sleep(3000)
  // A deploy leads through the start, the callbacks and the shutdown.
  if (freezer.isWaiting) await fleet.deploy('new pods first')
}

const faults = {
  'a kill and a restart': ({ fleet }) => fleet.anyProcess.end('SIGKILL'),
  'the loss of a host': ({ fleet, random }) => fleet.replace(random.pick(fleet.pods)),
  'a freeze': ({ fleet, freezer, random }) => freezer.freeze(fleet.anyProcess, longMs(random)),
  'a freeze at an await': freezeAtAwait,
  async 'a freeze at an await, to its end'(cast) {
    await freezeAtAwait(cast)
    await sleep(cast.freezer.thawsAt - cast.sim.now)
  },
  'a pod is cut off from Kafka'({ sim, fleet, random }) {
    const { name } = fleet.anyProcess.process
    sim.network.cuts.set(name, sim.now + longMs(random))
    // If it is stopped meanwhile, it gives its commits up.
    sim.recorder.mayLeaveUncommitted.add(name)
  },
} satisfies Events

const troubles = {
  'the downstream fails for a while': ({ downstream, random }) => downstream.failFor(random.logUniform(2000, 90_000)),
  'the downstream hangs once': ({ downstream, random }) => downstream.hangOnce(random.between(10_000, 90_000)),
} satisfies Events

/** The life's events, each with its name. A life that is not faultless has at least one fault. */
export function drawEvents({ random, isFaultless }: Life) {
  const pick = (events: Events) => random.pick(Object.entries(events))
  const events = range(random.int(1, 3)).map(() => pick(isFaultless || random.chance(0.4) ? changes : faults))
  if (isFaultless) return events
  for (const event of random.chance(0.5) ? [pick(faults), pick(troubles)] : [pick(faults)])
    events.splice(random.int(0, events.length), 0, event)
  return events
}
