import { errorCodes } from '../../cluster/codes'
import type { Broker, EpochEndsResponse } from '../../cluster/requests'
import { type Call, whole } from './call'
import { Fields } from './response-fields'

/** Version 3 came with Kafka 2.3. It is the first that needs no more than a consumer's permissions. */
export const epochEndsApi = { apiKey: 23, apiVersion: 3, apiName: 'OffsetForLeaderEpoch' }
const consumerReplicaId = -1
const unknownEpoch = -1

type Request = Parameters<Broker['offsetForLeaderEpoch']>[0]
type ErrorOf = (code: number) => Error & { retriable?: boolean }

/** The request OffsetForLeaderEpoch (KIP-320), which kafkajs lacks. */
export const epochEndsCall = ({ topics }: Request, errorOf: ErrorOf): Call<EpochEndsResponse> => ({
  api: epochEndsApi,
  body(writer) {
    writer.int32(consumerReplicaId)
    writer.byTopic(topics, ({ partition, epoch }) => {
      for (const field of [partition, unknownEpoch, epoch]) writer.int32(field)
    })
  },
  read: whole(decode),
  parse: response => parse(response, errorOf),
})

function decode(bytes: Buffer) {
  const fields = new Fields(bytes)
  const readPartition = () => {
    const [errorCode, partition, epoch, end] = [fields.int16(), fields.int32(), fields.int32(), fields.int64()]
    const isKnown = errorCode === errorCodes.NONE && epoch !== unknownEpoch
    return { partition, errorCode, offset: isKnown ? String(end) : '-1' }
  }
  // The response begins with the throttle time.
  fields.skip(4)
  return { responses: fields.array(() => ({ topic: fields.string(), partitions: fields.array(readPartition) })) }
}

/** Throws if the response is empty, or if every partition has an error that a changing leader does not explain. */
function parse(response: EpochEndsResponse, errorOf: ErrorOf): EpochEndsResponse {
  const codes = response.responses.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  if (codes.some(code => code === errorCodes.NONE || errorOf(code).retriable)) return response
  const [errorCode] = codes
  if (errorCode === undefined) throw Object.assign(new Error('the response is empty'), { name: 'EmptyResponseError' })
  throw Object.assign(new Error(`error code ${errorCode}`), { errorCode })
}
