import type { KafkaJSConnection } from '../../kafkajs/internals'
import { Alarm } from '../../support/alarm'
import type { InBackground } from '../../support/background'
import { maxDelayMs, now, timers } from '../../support/timing'
import { Deadline } from './deadline'
import type { Exchange } from './exchange'

/** How long a response may take to begin before its connection is closed. Capped at a third of the session timeout. */
const silenceMs = 5000
/**
 * The response timeout while an OffsetCommit is in flight. It exceeds the 5 s for which a coordinator may wait for its
 * replicas (offsets.commit.timeout.ms). If the connection were closed sooner, the abandoned commit could still be
 * stored, and overwrite a newer commit that was sent on the next connection.
 */
const commitMs = 6000
/** How long a timeout stays raised for a slow broker. It must expire, because it delays noticing a dead connection. */
const rememberMs = 30_000
/** `requestTimeout` restarts each time that this many bytes have arrived, so that a slow but working link is kept. */
export const progressBytes = 64_000
/**
 * The steps of a request's `Deadline`. Few suffice for one round trip, and more would wake the process during each long
 * poll.
 */
export const requestSteps = 5
const never = Number.POSITIVE_INFINITY

/**
 * The raised response timeouts of one slow but live broker, so that its connections are not closed again and again. A
 * timeout is stored for each API (Fetch, Metadata, ...) that was slow, and the longest one applies to all requests.
 */
class LearnedTimeouts {
  private readonly byApi = new Map<string, { ms: number; expiresAt: number; isGuess: boolean }>()

  longestAt(time: number): number {
    let longest = 0
    for (const { ms, expiresAt } of this.byApi.values()) if (time < expiresAt) longest = Math.max(longest, ms)
    return longest
  }

  /**
   * Doubles the timeout. That is a guess, because it is not known whether the broker was slow or the connection dead.
   */
  timedOut(apiName: string, afterMs: number): void {
    this.byApi.set(apiName, { ms: 2 * afterMs, expiresAt: now() + rememberMs, isGuess: true })
  }

  /**
   * Sets the timeout to twice the time of a slow response. A quick response lowers the timeout only if the timeout was
   * a guess, because a broker may be slow for only some requests.
   */
  responded(apiName: string, afterMs: number, usualMs: number): void {
    if (2 * afterMs > usualMs || this.byApi.get(apiName)?.isGuess)
      this.byApi.set(apiName, { ms: 2 * afterMs, expiresAt: now() + rememberMs, isGuess: false })
  }
}

/** How long the brokers of one consumer may be silent. */
export class Patience {
  private readonly byBroker = new Map<string, LearnedTimeouts>()

  /** @param sessionMs returns the consumer's session timeout in ms, or 0 while that is unknown */
  constructor(private readonly sessionMs: () => number) {}

  get usualMs(): number {
    return Math.min(silenceMs, this.sessionMs() / 3 || silenceMs)
  }

  learnedOf(broker: string): LearnedTimeouts {
    const { byBroker } = this
    if (byBroker.has(broker)) return byBroker.get(broker)!
    // Forget a broker's timeouts only well after they have expired, because they still apply to requests sent earlier.
    for (const [other, timeouts] of byBroker) if (timeouts.longestAt(now() - rememberMs) === 0) byBroker.delete(other)
    return byBroker.set(broker, new LearnedTimeouts()).get(broker)!
  }
}

/** One period of waiting for the first bytes of the oldest request's response. Times are by `now()`. */
interface Silence {
  readonly since: number
  readonly limitMs: number
  readonly dueAt: number
  /** When the alarm rings next: half-way, and at `dueAt`. If it rings much later, the process was blocked or suspended. */
  lookAt: number
}

/**
 * JoinGroup and SyncGroup wait for other members, and SaslAuthenticate for an identity provider. `ServiceFunctions`
 * limits the time to authenticate.
 */
export const waitsForOthers = ({ call: { api } }: Exchange): boolean =>
  api.apiName === 'JoinGroup' || api.apiName === 'SyncGroup' || api.apiName === 'SaslAuthenticate'

/** For how long a healthy broker may hold a response back. */
const mayWaitMs = (request: Exchange) =>
  request.sender.options.isForService || waitsForOthers(request) ? maxDelayMs : (request.call.waitMs ?? 0)

interface Watched {
  /** Oldest first. A broker responds in the order of the requests, so only the oldest one's silence is timed. */
  readonly inFlight: readonly Exchange[]
  /** Until then the broker reads no further request, because the client exceeds a quota. */
  readonly throttledUntil: number
  timedOut(request: Exchange): void
  fellSilent(forMs: number): void
}

/**
 * Watches the requests in flight on one socket. As in kafkajs, each has to be answered within `requestTimeout`. But a
 * socket that has died without being closed would hold its consumer up for that long. So it is given up as soon as a
 * response is a few seconds overdue and no bytes arrive. The next request then opens a new socket.
 *
 * A response that is still arriving does not time out, because its repeat would take just as long. Nor do the requests
 * that wait behind it.
 */
export class ResponseWatch {
  /** Whether bytes have arrived in the present period of silence. */
  private hasHeard = false
  /** The bytes that have arrived since `requestTimeout` last began. */
  private heardBytes = 0
  private silence: Silence | undefined
  private oldestSince = 0
  /** When the process was last seen to be blocked. A request's duration then says nothing about the broker's speed. */
  private blockedAt = Number.NEGATIVE_INFINITY
  private readonly alarm = new Alarm(time => {
    this.noteBlock(time)
    if (!this.timedOutAt(time) && time < this.dueAt) this.alarm.ringBy(this.dueAt)
    // Node runs timers before it reads sockets. `setImmediate` lets it read any waiting bytes before the check.
    else timers.setImmediate(() => this.inBackground(() => this.check(Math.max(time, now()))))
  })

  constructor(
    private readonly wire: Watched,
    private readonly config: Pick<KafkaJSConnection, 'broker' | 'requestQueue'>,
    private readonly patience: Patience,
    private readonly inBackground: InBackground,
  ) {}

  sent(request: Exchange): void {
    request.deadline = new Deadline(this.timeoutMs(request.call.waitMs), requestSteps, request.sentAt)
    if (!this.silence) {
      this.heardBytes = 0
      this.watchOldest((this.oldestSince = request.sentAt))
    }
    this.alarm.ringBy(request.deadline.nextLookAt)
  }

  heard(bytes: number): void {
    this.hasHeard = true
    this.heardBytes += bytes
    if (this.heardBytes < progressBytes) return
    this.heardBytes = 0
    for (const { deadline } of this.wire.inFlight) deadline!.extend(now(), this.timeoutMs())
  }

  /** Called when the request has been taken off the list. */
  answered(request: Exchange, time: number): void {
    const afterMs = time - this.oldestSince - mayWaitMs(request)
    this.noteBlock(time)
    if (this.blockedAt <= this.oldestSince)
      this.learned.responded(request.call.api.apiName, afterMs, this.patience.usualMs)
    this.watchOldest((this.oldestSince = time))
  }

  close(): void {
    this.silence = undefined
    this.alarm.clear()
  }

  private get learned(): LearnedTimeouts {
    return this.patience.learnedOf(this.config.broker)
  }

  private get hasCommit(): boolean {
    return this.wire.inFlight.some(({ call }) => call.api.apiName === 'OffsetCommit')
  }

  private get dueAt(): number {
    const { silence, wire } = this
    return wire.inFlight.reduce((at, each) => Math.min(at, each.deadline!.nextLookAt), silence?.lookAt ?? never)
  }

  private timeoutMs(waitMs = 0): number {
    const { enforceRequestTimeout, requestTimeout } = this.config.requestQueue
    const ms = Math.max(requestTimeout, waitMs) + 1
    return enforceRequestTimeout && !Number.isNaN(ms) ? ms : never
  }

  private timedOutAt(time: number): Exchange | undefined {
    return this.wire.inFlight.find(({ deadline }) => deadline!.look(time))
  }

  private watchOldest(since: number, time = since): void {
    const oldest = this.wire.inFlight[0]
    this.silence = undefined
    this.hasHeard = false
    if (!oldest) return
    const limitMs = Math.max(
      this.hasCommit ? commitMs : this.patience.usualMs,
      this.learned.longestAt(this.oldestSince),
    )
    const dueAt = since + limitMs + mayWaitMs(oldest)
    this.silence = { since, limitMs, dueAt, lookAt: Math.ceil((time + dueAt) / 2) }
    this.alarm.ringBy(this.silence.lookAt)
  }

  private noteBlock(time: number): void {
    const { silence } = this
    if (!silence || time < silence.lookAt) return
    if (time > silence.lookAt + silence.limitMs / 4) this.blockedAt = time
    silence.lookAt = silence.dueAt
  }

  private check(time: number): void {
    this.noteBlock(time)
    const timedOut = this.timedOutAt(time)
    if (timedOut) this.wire.timedOut(timedOut)
    else if (this.silence && this.silence.dueAt <= time) this.checkSilence(this.silence, time)
    this.alarm.ringBy(this.dueAt)
  }

  private checkSilence({ since, limitMs }: Silence, time: number): void {
    const oldest = this.wire.inFlight[0]!
    const wasThrottled = this.wire.throttledUntil > time - limitMs - mayWaitMs(oldest)
    // The timeout restarts if bytes have arrived, the broker has throttled this client, or this process was blocked or
    // suspended, perhaps before it even sent the request.
    if (this.hasHeard || wasThrottled || this.blockedAt > since) this.watchOldest(time)
    // An OffsetCommit was sent during this silence, so the longer timeout `commitMs` applies.
    else if (limitMs < commitMs && this.hasCommit) this.watchOldest(since, time)
    else {
      this.learned.timedOut(oldest.call.api.apiName, limitMs)
      this.wire.fellSilent(limitMs)
    }
  }
}
