import { parseRequest } from '../plan/parse-request'
import { responseTo } from '../plan/plan-request'
import { readRequest } from '../plan/read-request'

/** Answers a request of the `plan` command, given as an object or as JSON text. */
export const planFromJson = (request: unknown) =>
  responseTo(readRequest(typeof request === 'string' ? parseRequest(Buffer.from(request)) : request))
