import { expect, test } from '@jest/globals'
import { kafkaError } from '../loop/group/testing/fake-group'
import { timed, useFakeTimers } from '../loop/group/testing/fake-timers'
import { FormerLeaders } from './former-leaders'

/** What kafkajs gets from a Fetch and from a ListOffsets that the broker refuses with `error`. */
async function errorsFor(error: Error): Promise<unknown[]> {
  useFakeTimers()
  const refuse = () => Promise.reject(error)
  const find = async () => ({ fetch: refuse, listOffsets: refuse })
  const broker = await new FormerLeaders().findBroker(find, { nodeId: '1' })
  const requests = [broker.fetch({} as never), broker.listOffsets({} as never)]
  const [errors] = await timed(Promise.all(requests.map(request => request.catch(thrown => thrown))))
  return errors
}

test.each(['OFFSET_OUT_OF_RANGE', 'TOPIC_AUTHORIZATION_FAILED', 'UNKNOWN_TOPIC_OR_PARTITION'])(
  '%s reaches kafkajs as it is',
  async type => {
    const error = kafkaError(type)
    for (const thrown of await errorsFor(error)) expect(thrown).toBe(error)
  },
)

test('the error of a former leader makes kafkajs only refresh its metadata', async () => {
  const cause = kafkaError('NOT_LEADER_FOR_PARTITION')
  const brokerNotFound = { name: 'KafkaJSBrokerNotFound', cause }
  expect(await errorsFor(cause)).toMatchObject([brokerNotFound, brokerNotFound])
})
