/** The HTTP server of the `lab` command. It serves the HTML pages and, at `/live`, the state of a live group as JSON. */

import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { type AddressInfo, isIP } from 'node:net'
import { CommandError } from '../command'
import type { GroupPoller } from './poller'

interface Site {
  /** The HTML of each page, by its URL path. */
  readonly pages: ReadonlyMap<string, Buffer>
  /** Reads the live group from the cluster when a browser requests `/live`. Undefined if `lab` was started without `--group`. */
  readonly poller?: GroupPoller | undefined
}

/** The Content-Security-Policy: a page may use only its inline scripts, styles and images, and contact only this server. */
const policy = [
  "default-src 'none'",
  "script-src 'unsafe-inline'",
  "style-src 'unsafe-inline'",
  'img-src data:',
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ')

/** Starts the HTTP server and resolves when it listens. Rejects with a CommandError if it cannot, as when the port is in use. */
export async function serve(site: Site, host: string, port: number): Promise<Server> {
  const server = createServer((request, response) => respond(site, host, request, response))
  await once(server.listen(port, host), 'listening').catch(error => {
    throw new CommandError('STICKY_ERR_LISTEN', `cannot listen on ${host}, port ${port}: ${error.message}`)
  })
  return server
}

export function urlOf(server: Server): string {
  const { address, family, port } = server.address() as AddressInfo
  return `http://${family === 'IPv6' ? `[${address}]` : address}:${port}/`
}

function respond(site: Site, host: string, request: IncomingMessage, response: ServerResponse): void {
  const { method, url = '', headers } = request
  const path = url.split('?')[0]!
  const page = site.pages.get(path)
  if (!isAllowedHost(headers.host, host)) {
    refuse(response, 403, 'This Host header is not allowed.')
  } else if (method !== 'GET' && method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD')
    refuse(response, 405, 'Only GET and HEAD are allowed.')
  } else if (path === '/live' && site.poller) {
    response.writeHead(200, { 'content-type': 'application/json', 'cache-control': 'no-store' })
    void site.poller.poll().then(result => response.end(JSON.stringify(result)))
  } else if (page) {
    response.writeHead(200, {
      'content-type': 'text/html; charset=utf-8',
      'content-length': page.length,
      'content-security-policy': policy,
      'cache-control': 'no-cache',
      'x-content-type-options': 'nosniff',
    })
    response.end(page)
  } else {
    refuse(response, 404, `There is no such page. The pages are: ${[...site.pages.keys()].join(' ')}`)
  }
}

/**
 * Checks a request's Host header to prevent DNS rebinding, an attack in which a website points its own domain at
 * 127.0.0.1 so that its scripts can read local pages. Only IP addresses, `localhost` and the name given in `--host` are
 * accepted. A server that listens on all interfaces is meant to be reached from other machines, so it accepts any name.
 */
function isAllowedHost(header: string | undefined, host: string): boolean {
  if (host === '0.0.0.0' || host === '::') return true
  const name = (header ?? '')
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1')
  return isIP(name) !== 0 || name === 'localhost' || name === host.toLowerCase()
}

function refuse(response: ServerResponse, status: number, why: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${why}\n`)
}
