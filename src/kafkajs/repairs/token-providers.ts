import { connectionClosed } from '../../cluster/failures'
import { describeError } from '../../errors'
import type { KafkaJSConnection } from '../internals'

/**
 * Works around a bug of kafkajs: if the application's SASL token provider throws, the request that needed the token fails with
 * that error, which may stop the consumer for good. Here the error becomes a connection error, so the request is retried.
 */
export function retryTokenProviders(connection: KafkaJSConnection): void {
  const { sasl } = connection
  if (!sasl) return
  const { oauthBearerProvider, authenticationProvider } = sasl
  const overrides: typeof sasl = {
    ...(oauthBearerProvider && { oauthBearerProvider: () => asRetriable(oauthBearerProvider) }),
    ...(authenticationProvider && {
      authenticationProvider: place => {
        const authenticator = authenticationProvider.call(sasl, place)
        return { authenticate: () => asRetriable(() => authenticator.authenticate()) }
      },
    }),
  }
  // The application may change the password in its `sasl` object later, so a proxy reads from that object instead of copying it.
  // kafkajs also writes to `connection.sasl`. Those writes go to `overrides`, because the application's object may be frozen.
  connection.sasl = new Proxy(overrides, { get: (_, key) => Reflect.get(key in overrides ? overrides : sasl, key) })
}

async function asRetriable<Result>(call: () => Promise<Result>): Promise<Result> {
  try {
    return await call()
  } catch (error) {
    // kafkajs' own errors, such as refused credentials, do not mean that fetching a token failed, so they pass unchanged.
    if ((error as { name?: string } | null)?.name?.startsWith('KafkaJS')) throw error
    throw connectionClosed(`No token: ${describeError(error)}`)
  }
}
