/** An assignor that the benchmark compares. The option `--candidates` selects it by its key in `candidates`. */
export interface Candidate {
  title: string
  assigner: string
  isJava?: boolean
}

export const candidates = {
  stock: { title: "kafkajs' RoundRobinAssigner", assigner: 'kafkajs-roundrobin' },
  range: { title: '`rangeAssignor`', assigner: 'range' },
  roundrobin: { title: '`roundRobinAssignor`', assigner: 'roundrobin' },
  sticky: { title: '`stickyAssignor`', assigner: 'sticky' },
  cooperative: { title: '`cooperativeStickyAssignor`', assigner: 'cooperative-sticky' },
  'java-sticky': { title: 'Java, sticky (eager)', assigner: 'sticky', isJava: true },
  java: { title: 'Java, cooperative-sticky', assigner: 'cooperative-sticky', isJava: true },
} satisfies Record<string, Candidate>

export interface Deploy {
  title: string
  from: Candidate
  to: Candidate
  /** Whether the pods are static members, so that a restarted pod has the same `groupInstanceId` as before. */
  isStatic?: boolean
  rebalanceDelayMs?: number
}

const { stock, cooperative, java } = candidates

export const deploys: Record<string, Deploy> = {
  stock: { title: 'stock kafkajs', from: stock, to: stock },
  over: { title: 'stock kafkajs → `[cooperativeStickyAssignor()]`', from: stock, to: cooperative },
  back: { title: 'and back again', from: cooperative, to: stock },
  cooperative: { title: cooperative.title, from: cooperative, to: cooperative },
  delayed: { title: 'with `rebalanceDelayMs: 5000`', from: cooperative, to: cooperative, rebalanceDelayMs: 5000 },
  static: { title: 'with `groupInstanceId`', from: cooperative, to: cooperative, isStatic: true },
  java: { title: java.title, from: java, to: java },
}
