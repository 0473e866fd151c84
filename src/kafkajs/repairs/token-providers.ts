import { connectionClosed } from '../../cluster/failures'
import { describeError } from '../../errors'
import type { KafkaJSConnection } from '../internals'

/**
 * kafkajs' bug: when the service's function that fetches SASL tokens fails, its error becomes that of the request about to be
 * sent, and may end the consumer for good. Here it counts as a broker that is unreachable.
 */
export function retryTokenProviders(connection: KafkaJSConnection): void {
  const { sasl } = connection
  if (!sasl) return
  const { oauthBearerProvider, authenticationProvider } = sasl
  const own: typeof sasl = {
    ...(oauthBearerProvider && { oauthBearerProvider: () => asRetriable(oauthBearerProvider) }),
    ...(authenticationProvider && {
      authenticationProvider: place => {
        const authenticator = authenticationProvider.call(sasl, place)
        return { authenticate: () => asRetriable(() => authenticator.authenticate()) }
      },
    }),
  }
  // Reads fall back to the service's `sasl` object, where the service may renew a password. kafkajs' writes go to `own`.
  connection.sasl = new Proxy(own, { get: (_, key) => Reflect.get(key in own ? own : sasl, key) })
}

async function asRetriable<Result>(call: () => Promise<Result>): Promise<Result> {
  try {
    return await call()
  } catch (error) {
    // Errors of kafkajs, such as a broker's refusal, are not the token provider's, and pass unchanged.
    if ((error as { name?: string } | null)?.name?.startsWith('KafkaJS')) throw error
    throw connectionClosed(`No token: ${describeError(error)}`)
  }
}
