// The pods of a life, and what a platform and bad luck do to them.
import type { Random } from '../../runtime/random'
import { sleep } from '../helpers'
import type { Testbed } from '../testbed'
import type { ExampleProcess, Exit } from './process'

const gracePeriodMs = 30_000

/** Its process is started again whenever it ends, until the pod is stopped. */
interface Pod {
  process: ExampleProcess
  isStopping: boolean
}

export class Fleet {
  /** The pods that are meant to run. */
  readonly pods: Pod[] = []
  /** How each process has ended. */
  readonly exits: Exit[] = []
  private version = 1
  private hosts = 0

  constructor(
    private readonly sim: Testbed,
    private readonly random: Random,
    private readonly run: (host: string, version: number) => ExampleProcess,
  ) {}

  get anyProcess(): ExampleProcess {
    return this.random.pick(this.pods).process
  }

  add(): Pod {
    const [host, version] = [`host${this.hosts++}`, this.version]
    const start = (): ExampleProcess => {
      const process = this.run(host, version)
      this.sim.log(`${process.process.name} starts on ${host}, in version ${version}`)
      void process.exited.then(async exit => {
        this.exits.push(exit)
        await sleep(this.random.logUniform(500, 10_000))
        if (!pod.isStopping) pod.process = start()
      })
      return process
    }
    const pod = { process: start(), isStopping: false }
    this.pods.push(pod)
    return pod
  }

  async stop(pod: Pod): Promise<void> {
    const { process } = this.remove(pod)
    this.sim.log(`${process.process.name} gets SIGTERM`)
    const timer = setTimeout(() => process.end('SIGKILL'), gracePeriodMs)
    await process.terminate()
    clearTimeout(timer)
  }

  stopAll(): Promise<unknown> {
    return Promise.all([...this.pods].map(pod => this.stop(pod)))
  }

  /** The pod's host is gone, and another pod takes its place. */
  replace(pod: Pod): void {
    this.remove(pod).process.end('SIGKILL')
    this.add()
  }

  async deploy(strategy: 'new pods first' | 'old pods first' | 'all at once'): Promise<void> {
    const old = [...this.pods]
    this.version++
    const replace = async (pod: Pod) => {
      if (strategy === 'old pods first') await this.stop(pod)
      this.add()
      await sleep(this.random.logUniform(100, 5000))
      if (strategy !== 'old pods first') await this.stop(pod)
    }
    if (strategy === 'all at once') await Promise.all(old.map(replace))
    else for (const pod of old) await replace(pod)
  }

  private remove(pod: Pod): Pod {
    pod.isStopping = true
    this.pods.splice(this.pods.indexOf(pod), 1)
    return pod
  }
}
