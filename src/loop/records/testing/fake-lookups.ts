import { OwnTransactions } from '../../transactions/own-transactions'
import { OffsetLookups } from '../positions/offset-lookups'
import { PositionValidation } from '../positions/position-validation'
import { Rewinds } from '../positions/rewinds'
import { type FakeRun, fakeRun, type LaterLookup, needLookup, type Options } from './fake-run'

type Question = 'committed' | 'start' | 'end' | 'highWatermark' | 'epochEnd' | 'nextEpochEnd'
/** The offset or error with which a broker answers each question. A request for any other stays open. */
export type Answers = Partial<Record<Question, number | Error>>

export const logOf = (start: number, end: number, epochEnd?: number): Answers => ({
  start,
  end,
  highWatermark: end,
  ...(epochEnd !== undefined && { epochEnd }),
})

/** What a request asks, for a consumer with `read_committed` whose last records were of epoch 0. */
function questionOf({ api, topics, isolationLevel }: FakeRun['requests'][number]): Question | undefined {
  const { timestamp, epoch } = topics[0]!.partitions[0]!
  if (api === 'offsetFetch') return 'committed'
  if (api === 'offsetForLeaderEpoch') return epoch === 0 ? 'epochEnd' : 'nextEpochEnd'
  if (timestamp === -2) return 'start'
  if (timestamp === -1) return isolationLevel === 0 ? 'highWatermark' : 'end'
}

/** A `fakeRun()` whose partition `a` waits for `lookup`, with the means to send and answer the requests. */
export function fakeLookups(lookup: LaterLookup | 'committed' | null, options?: Options) {
  const fake = fakeRun(options)
  const { run, commits, requests } = fake
  const a = lookup === 'committed' ? fake.gain(0) : fake.a
  const validation = new PositionValidation(run, commits, fake.retries)
  const lookups = new OffsetLookups(
    run,
    fake.retries,
    fake.starts,
    new Rewinds(run, commits, fake.seeks),
    validation,
    new OwnTransactions(new Map()),
  )
  if (lookup && lookup !== 'committed') needLookup(a, lookup)
  const update = () => void lookups.update([a])
  const requestFor = (question: Question) => requests.findLast(each => questionOf(each) === question)
  /** Looks `a` up, and answers the requests. Returns what they have asked. */
  const lookUp = async (answers: Answers) => {
    requests.length = 0
    update()
    for (const request of requests) {
      const answer = answers[questionOf(request)!]
      if (answer !== undefined)
        await request.respond(typeof answer === 'number' ? { offset: String(answer) } : { error: answer })
    }
    return new Set(requests.map(questionOf))
  }
  return { ...fake, a, lookups, update, lookUp, requestFor }
}
