// Connects a command with OAuth. Use it as in: kafkajs-sticky-assignor inspect --group orders --config oauth-config.mjs
import { readFile } from 'node:fs/promises'

const readToken = async () => (await readFile(process.env.TOKEN_FILE, 'utf8')).trim()

export default {
  brokers: ['kafka.example.com:9098'],
  ssl: true,
  sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: await readToken() }) },
}
