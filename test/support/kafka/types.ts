/** The types of a Kafka cluster for tests and demos, whether its brokers are processes or containers. */
import type { KafkaConfig } from 'kafkajs'

/** A container image that the tests need. */
export interface Image {
  /** The first argument of .ci/images/build.sh. */
  kind: 'kafka' | 'node'
  /** The environment variable with which the user can name another image. */
  variable: string
  official: string
  /** The image that .ci/images/build.sh builds where no registry can be reached. */
  standIn: string
}

export type BuildStandIn = (image: Image) => Promise<void>

export interface KafkaOptions {
  /** The number of nodes, by default 1. Each is both broker and controller, and has a replica of every partition. */
  nodes?: 1 | 3
  /** Runs no containers, even if there is a container engine. */
  asProcesses?: boolean
  /** Prints whether Kafka runs in containers or as processes, and why. */
  announce?: boolean
  /** Is called if Kafka's image cannot be pulled, before its stand-in is looked for. */
  buildStandIn?: BuildStandIn | undefined
  /** Is called if no container works, before Java and Maven are looked for. */
  installJava?: () => Promise<void>
  /** The Kafka release to run instead of the default 4.3.1. It needs `asProcesses`. */
  version?: string
  /** The port of each node on 127.0.0.1, in the order of the node ids. By default, free ports are chosen. */
  ports?: number[]
  /** The `broker.rack` property of each node, in the order of the node ids. */
  racks?: string[]
  /** Further broker properties, by their names in server.properties. */
  properties?: Record<string, string>
}

export interface KafkaNode {
  /** The broker property `node.id`. The first node has id 1. */
  readonly id: number
  /** The host:port at which clients on this machine reach the node. It stays the same when the node restarts. */
  readonly address: string
  /** Sends SIGTERM and waits for the exit. The node first moves the leadership of its partitions to other nodes. */
  stop(): Promise<unknown>
  /** Sends SIGKILL and waits for the exit. To the cluster this looks like a crash of the node. */
  kill(): Promise<unknown>
  /** Starts a stopped or killed node again with the same data and port, and waits until the node accepts requests. */
  start(): Promise<void>
  /** Freezes the node with SIGSTOP until `resume()`. Its connections stay open, but it sends no responses. */
  pause(): Promise<unknown>
  resume(): Promise<unknown>
  /** Returns the text that the broker has logged so far (its server log, not the records of a topic). */
  log(): Promise<string>
  /** Returns the exit status or the fatal signal if the node has exited, and otherwise undefined. */
  exitStatus(): Promise<number | string | undefined>
}

/** How a broker differs from Apache Kafka in what the tests themselves rely on. */
export interface Quirks {
  /** It may tell several members of one generation that they lead. */
  readonly namesSeveralLeaders?: true
  /** It starts a round when a static member returns with other bytes in its subscription, such as no claims. */
  readonly rebalancesStaticMembers?: true
}

export interface KafkaAddress {
  /** The options that a kafkajs client needs to connect, if the brokers require TLS and SASL. */
  readonly credentials?: Pick<KafkaConfig, 'ssl' | 'sasl' | 'reauthenticationThreshold' | 'socketFactory'>
  /** The properties that a Java client needs to connect, if the brokers require TLS and SASL. */
  readonly javaCredentials?: Record<string, string>
  readonly brokers: string[]
  readonly quirks?: Quirks
  /**
   * Set only if Kafka runs in containers: their image, the Docker network that another container has to join, and the
   * brokers' addresses in it. A container that carries `labels` is removed together with the cluster.
   */
  readonly network?: { name: string; brokers: string[]; labels: Record<string, string>; image: string }
}

export interface RunningKafka extends KafkaAddress {
  readonly nodes: readonly KafkaNode[]
  /** Set if the nodes are processes. */
  readonly whyNoContainer?: KafkaUnavailable
  /** Ends every node and removes its data. */
  remove(): Promise<void>
}

/** Thrown if a broker cannot run here, or fails before its first answer. The message is meant for the user. */
export class KafkaUnavailable extends Error {
  override readonly name = 'KafkaUnavailable'

  /** @param remedy what the user can do, if that is not to install something. */
  constructor(
    message: string,
    readonly remedy?: string,
  ) {
    super(message)
  }
}

/** Thrown if any kind of broker would do, and none can run. Only after this error may a command go on without one. */
export class NoBroker extends KafkaUnavailable {
  constructor(
    readonly whyNoContainer: KafkaUnavailable,
    readonly whyNoProcess: KafkaUnavailable,
    remedy: string,
  ) {
    const reasons = `  Not in a container: ${whyNoContainer.message}\n  Not as a process: ${whyNoProcess.message}`
    super(`No Kafka can run here.\n${reasons}\n  To get a real broker, ${remedy}`, remedy)
  }
}
