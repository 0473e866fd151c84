/** A real Kubernetes control plane on 127.0.0.1: etcd, the API server, and the Deployment and ReplicaSet controllers. */
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { existsSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { delimiter, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { freePort } from '../../test/support/kafka/ports'
import { Unrecoverable, until } from '../../test/support/wait'
import { spawnWatched, temporaryDirectory, type WatchedProcess } from '../../test/support/watchdog'

const programs = ['etcd', 'kube-apiserver', 'kube-controller-manager'] as const

export const howToInstall = `This benchmark needs ${programs.join(', ')}, on PATH or in the folder --bin. For example:
  micromamba create -y -p .cache/kubernetes -c conda-forge kubernetes-server etcd
  npm run bench:deploy -- --bin .cache/kubernetes/bin`

/** Returns the paths of the three programs, or undefined if one is neither in the folder `bin` nor on PATH. */
export function findPrograms(bin: string | undefined): string[] | undefined {
  const folders = [bin ?? [], process.env.PATH?.split(delimiter) ?? []].flat()
  const paths = programs.flatMap(name => folders.map(folder => join(folder, name)).find(existsSync) ?? [])
  return paths.length === programs.length ? paths : undefined
}

export class ControlPlane {
  private readonly directory = temporaryDirectory('kubernetes')
  private readonly token = randomUUID()
  private readonly processes: WatchedProcess[] = []

  private constructor(private readonly server: string) {}

  /** @param paths the result of `findPrograms()`. */
  static async start([etcd, apiServer, controllers]: string[]): Promise<ControlPlane> {
    const [port, etcdPort, peerPort] = [await freePort(), await freePort(), await freePort()]
    const plane = new ControlPlane(`https://127.0.0.1:${port}`)
    const { directory, token, server } = plane
    const etcdUrl = `http://127.0.0.1:${etcdPort}`
    plane.run(etcd!, {
      'data-dir': join(directory, 'etcd'),
      'listen-client-urls': etcdUrl,
      'advertise-client-urls': etcdUrl,
      'listen-peer-urls': `http://127.0.0.1:${peerPort}`,
      'unsafe-no-fsync': true,
    })
    // The API server does not start without a key for service accounts, although no pod here has an account.
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    const key = plane.write('accounts.key', privateKey.export({ type: 'pkcs1', format: 'pem' }))
    plane.run(apiServer!, {
      'etcd-servers': etcdUrl,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'secure-port': port,
      'cert-dir': directory,
      'token-auth-file': plane.write('tokens.csv', `${token},bench,bench,system:masters\n`),
      'disable-admission-plugins': 'ServiceAccount',
      'service-account-issuer': 'bench',
      'service-account-key-file': key,
      'service-account-signing-key-file': key,
      'service-cluster-ip-range': '127.0.1.0/24',
    })
    const isUp = () => {
      if (plane.processes.some(({ child }) => child.exitCode !== null)) throw new Unrecoverable('a program has exited')
      return plane.call('GET', '/api/v1/namespaces/default')
    }
    const explain = () => readFileSync(join(directory, 'log'), 'utf8').slice(-2000)
    await until('that the API server responds', isUp, { everyMs: 250, explain })
    const kubeconfig = {
      clusters: [{ name: 'bench', cluster: { server, 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'bench', user: { token } }],
      contexts: [{ name: 'bench', context: { cluster: 'bench', user: 'bench' } }],
      'current-context': 'bench',
    }
    plane.run(controllers!, {
      kubeconfig: plane.write('kubeconfig', JSON.stringify(kubeconfig)),
      controllers: 'deployment,replicaset',
      'leader-elect': false,
      'secure-port': 0,
      // Several Deployments roll at once, and must not slow each other down through the controllers' rate limit.
      'kube-api-qps': 500,
    })
    return plane
  }

  /** Sends a request and returns the parsed response. An object is sent as JSON, and a string as YAML. */
  async call<T>(method: string, path: string, body?: object | string): Promise<T> {
    return JSON.parse(await text(await this.send(method, path, body)))
  }

  /** Like `call()`, but returns the response as a stream. */
  async send(method: string, path: string, body?: object | string): Promise<IncomingMessage> {
    const type = typeof body === 'string' ? 'yaml' : method === 'PATCH' ? 'merge-patch+json' : 'json'
    const payload = typeof body === 'object' ? JSON.stringify(body) : (body ?? '')
    const headers = {
      authorization: `Bearer ${this.token}`,
      'content-type': `application/${type}`,
      'content-length': Buffer.byteLength(payload),
    }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(this.server + path, { method, headers, rejectUnauthorized: false }, resolve)
        .on('error', reject)
        .end(payload)
    })
    if (response.statusCode! >= 300) throw new Error(`${method} ${path}: ${await text(response)}`)
    return response
  }

  async stop(): Promise<void> {
    await Promise.all(this.processes.map(each => each.end('SIGKILL')))
  }

  private run(program: string, flags: Record<string, unknown>): void {
    const log = openSync(join(this.directory, 'log'), 'a')
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
    this.processes.push(spawnWatched(program, args, { stdio: ['ignore', log, log] }))
  }

  private write(name: string, content: string | Buffer): string {
    writeFileSync(join(this.directory, name), content)
    return join(this.directory, name)
  }
}
