// The figures that are compared, and when one is worse than another.

/**
 * The gravest first. Each has its kind, and the difference below which nobody would care. One cause often changes
 * several figures of a kind.
 */
export const scales = {
  /** 1 if the run was ended in a busy loop. */
  spins: ['stall', 0],
  lost: ['loss', 1],
  unread: ['stall', 10],
  crashes: ['crash', 1],
  repeated: ['repeats', 8],
  /** Records that are done, and that the next consumer would repeat. */
  uncommitted: ['repeats', 8],
  /** Records that a slow group has not reached when the run ends. */
  behind: ['wait', 10],
  /** Until the last record of the backlog is done, and the mean of all of them. */
  drainMs: ['wait', 300],
  meanDrainMs: ['wait', 300],
  longestWaitMs: ['wait', 1000],
  meanWaitMs: ['wait', 100],
  /** Without partition 0, which is the slow, hot or failing one. */
  othersWaitMs: ['wait', 100],
  /** From the start of a pod to its first record, and to the last partition that it gets for joining. */
  startMs: ['wait', 1000],
  shareMs: ['wait', 2000],
  stopMs: ['wait', 1000],
  requests: ['cost', 100],
  fetchedKb: ['cost', 300],
  /** The simulation's timers and packets, which stand for CPU time. */
  events: ['cost', 1500],
} as const

export type Figure = keyof typeof scales
type Kind = (typeof scales)[Figure][0]
/** The figures that may be admitted to be worse. No reason excuses a loss, unread records or a crash. */
export type Admissible = {
  [Name in Figure]: (typeof scales)[Name][0] extends 'loss' | 'stall' | 'crash' ? never : Name
}[Figure]
export type Figures = Record<Figure, number>
export const figureNames = Object.keys(scales) as Figure[]
export const kindOf = (figure: Figure): Kind => scales[figure][0]

const leftOut = ({ lost, unread, behind }: Figures) => lost + unread + behind

export function isWorse(name: Figure, ours: Figures, other: Figures, isStock: boolean): boolean {
  if (other.spins || (ours.spins && name !== 'spins')) return false
  // A side that leaves records out has had less to do, so its other figures say nothing.
  if (leftOut(other) > leftOut(ours) && name !== 'lost' && name !== 'crashes') return false
  // The other side's new pod has got nothing in time, which is not better.
  if ((name === 'startMs' || name === 'shareMs') && other[name] === 0) return false
  // The package sends heartbeats and fetches while handlers run, so only a busy loop counts against stock kafkajs.
  if (isStock && name === 'requests') return false
  const factor = !isStock ? 1.15 : name === 'events' ? 5 : 1.3
  return ours[name] > factor * other[name] + scales[name][1]
}
