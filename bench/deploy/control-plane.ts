/** A real Kubernetes control plane on 127.0.0.1: etcd, the API server and the Deployment and ReplicaSet controllers. */
import { spawnSync } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { openSync, readFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { freePort } from '../../test/support/kafka/ports'
import { Unrecoverable, until } from '../../test/support/wait'
import { spawnWatched, temporaryDirectory } from '../../test/support/watchdog'

const programs = ['etcd', 'kube-apiserver', 'kube-controller-manager']

export const isInstalled = () => programs.every(name => !spawnSync(name, ['--version']).error)

export const howToInstall = `This benchmark needs ${programs.join(', ')}, on PATH or in the folder --bin. For example:
  micromamba create -y -p .cache/kubernetes -c conda-forge kubernetes-server etcd
  npm run bench:deploy -- --bin .cache/kubernetes/bin`

export type Api = ReturnType<typeof apiAt>

function apiAt(server: string, token: string) {
  /** Sends a request and returns the response as a stream. An object is sent as JSON, and a string as YAML. */
  async function send(method: string, path: string, body: object | string = ''): Promise<IncomingMessage> {
    const type = typeof body === 'string' ? 'yaml' : method === 'PATCH' ? 'merge-patch+json' : 'json'
    const payload = typeof body === 'string' ? body : JSON.stringify(body)
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': `application/${type}`,
      'content-length': Buffer.byteLength(payload),
    }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(server + path, { method, headers, rejectUnauthorized: false }, resolve)
        .on('error', reject)
        .end(payload)
    })
    if (response.statusCode! >= 300) throw new Error(`${method} ${path}: ${await text(response)}`)
    return response
  }
  const call = async <T>(...args: Parameters<typeof send>): Promise<T> => JSON.parse(await text(await send(...args)))
  return { send, call }
}

/** The programs need no teardown: watchdog.ts ends them when the benchmark exits. */
export async function startControlPlane(): Promise<Api> {
  const cwd = temporaryDirectory('kubernetes')
  const log = openSync(join(cwd, 'log'), 'a')
  function run(program: string, flags: Record<string, unknown>) {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
    return spawnWatched(program, args, { cwd, stdio: ['ignore', log, log] }).child
  }

  const [port, etcdUrl, token] = [await freePort(), `http://127.0.0.1:${await freePort()}`, randomUUID()]
  const server = `https://127.0.0.1:${port}`
  const etcd = run('etcd', {
    'listen-client-urls': etcdUrl,
    'advertise-client-urls': etcdUrl,
    'listen-peer-urls': `http://127.0.0.1:${await freePort()}`,
    'unsafe-no-fsync': true,
  })
  // The API server does not start without a key for service accounts, although no pod here has an account.
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  writeFileSync(join(cwd, 'accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
  writeFileSync(join(cwd, 'tokens.csv'), `${token},bench,bench,system:masters\n`)
  const apiServer = run('kube-apiserver', {
    'etcd-servers': etcdUrl,
    'bind-address': '127.0.0.1',
    'advertise-address': '127.0.0.1',
    'endpoint-reconciler-type': 'none',
    'secure-port': port,
    'cert-dir': cwd,
    'token-auth-file': 'tokens.csv',
    'disable-admission-plugins': 'ServiceAccount',
    'service-account-issuer': 'bench',
    'service-account-key-file': 'accounts.key',
    'service-account-signing-key-file': 'accounts.key',
    'service-cluster-ip-range': '127.0.1.0/24',
  })
  const api = apiAt(server, token)
  const isUp = () => {
    if ((etcd.exitCode ?? apiServer.exitCode) !== null) throw new Unrecoverable('a program has exited')
    return api.call('GET', '/api/v1/namespaces/default')
  }
  const explain = () => readFileSync(join(cwd, 'log'), 'utf8').slice(-2000)
  await until('that the API server responds', isUp, { everyMs: 250, explain })
  const kubeconfig = {
    clusters: [{ name: 'bench', cluster: { server, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'bench', user: { token } }],
    contexts: [{ name: 'bench', context: { cluster: 'bench', user: 'bench' } }],
    'current-context': 'bench',
  }
  writeFileSync(join(cwd, 'kubeconfig'), JSON.stringify(kubeconfig))
  run('kube-controller-manager', {
    kubeconfig: 'kubeconfig',
    controllers: 'deployment,replicaset',
    'leader-elect': false,
    'secure-port': 0,
    // The controllers' rate limit must not slow a rollout down.
    'kube-api-qps': 500,
  })
  return api
}
