/** Sets quotas, which kafkajs cannot, on a broker without TLS or SASL. */
import { once } from 'node:events'
import { connect } from 'node:net'

const Encoder = require('kafkajs/src/protocol/encoder')

export type Quota = 'consumer_byte_rate' | 'request_percentage'

/** Limits what all clients with this id may use together (AlterClientQuotas v0). */
export async function setQuota(broker: string, clientId: string, quota: Quota, limit: number): Promise<void> {
  const request = new Encoder().writeInt16(49).writeInt16(0).writeInt32(1).writeString('tests')
  request.writeInt32(1).writeInt32(1).writeString('client-id').writeString(clientId)
  request.writeInt32(1).writeString(quota).writeDouble(limit).writeBoolean(false)
  const [host, port] = broker.split(':')
  const socket = connect(Number(port), host!)
  socket.write(new Encoder().writeBytes(request.writeBoolean(false).buffer).buffer)
  const [response] = (await once(socket, 'data').finally(() => socket.destroy())) as [Buffer]
  const errorCode = response.readInt16BE(16)
  if (errorCode !== 0) throw new Error(`The broker refuses the quota with error ${errorCode}`)
}
