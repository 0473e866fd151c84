// Sends 20 requests a second to the application's @MessagePattern, and prints what becomes of each request.
import { ClientKafka } from '@nestjs/microservices'
import { timeout } from 'rxjs'

// A reply can be lost when the server stops. Without a timeout, its request would wait forever.
const timeoutMs = Number(process.env.TIMEOUT_MS ?? 30_000)

async function main() {
  // No partitionAssigners here: a client that waits for replies needs Nest's own assigner.
  const client = new ClientKafka({
    client: { brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(',') },
    consumer: { groupId: process.env.GROUP_ID ?? 'orders' },
    subscribe: { fromBeginning: true },
  })
  client.subscribeToResponseOf('orders.status')
  await client.connect()
  let sent = 0
  setInterval(() => {
    const order = sent++
    console.log(`Request ${order} sent`)
    const reply = client.send('orders.status', { order }).pipe(timeout(timeoutMs))
    reply.subscribe({
      next: () => console.log(`Request ${order} answered`),
      error: error => console.log(`Request ${order} failed: ${error.message}`),
    })
  }, 50)
}
void main()
