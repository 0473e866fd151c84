// The tests that mutants are run against: the simulation's suite, and the unit tests that import a mutated file.
import { type ChildProcess, execFile, fork } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { join, relative } from 'node:path'
import { suite } from '../simulation/runner/suite'
import { randomService, seeds, type Task } from '../simulation/runner/tasks'
import { compile } from '../support/compile'
import type { Request } from './worker'

export interface Outcome {
  /** What went wrong; undefined if the test has passed. */
  failure?: string | undefined
  /** The CPU time of a simulation that has ended. */
  seconds?: number
  /** The ids of the mutants whose code has run. */
  reached: Set<string>
}

export interface Test {
  name: string
  /** Runs the test with the mutants `ids` switched on. With `isolated`, no earlier run has used the same process. */
  run(ids: string[], options: { limitSeconds: number; isolated?: boolean }): Promise<Outcome>
}

interface Worker {
  process: ChildProcess
  reachedFile: string
  /** Those mutants of `atLoad` that were active when it loaded the package. */
  loadedWith: string
}

const jest = ['node_modules/jest/bin/jest.js', '--selectProjects=unit', '--runInBand', '--forceExit']
const maxIdleWorkers = 8

export class Tests {
  /** The mutants that take effect while the package loads, such as those of constants. Every simulation reaches them. */
  atLoad = new Set<string>()
  /** The last one used comes first. */
  private idle: Worker[] = []
  private processes = 0

  /** @param folder the instrumented package */
  constructor(private readonly folder: string) {}

  /**
   * Each death takes several runs, so cheap tests come first: a few random services for the mutants that break
   * everything, then tests of one feature. The scripts are reversed, as their list begins with those of scale and speed.
   */
  async list(mutatedFiles: string[]): Promise<Test[]> {
    this.atLoad = (await this.node(['.'], [])).reached
    const { stdout, failure } = await this.node([...jest, '--listTests', '--findRelatedTests', ...mutatedFiles], [])
    if (failure) throw new Error(`jest cannot list the unit tests in ${this.folder}`)
    const files = stdout.split('\n').filter(line => line.startsWith(join(this.folder, 'src')))
    const simulations = (tasks: Iterable<Task>) => [...tasks].map(task => this.simulation(task))
    return [
      ...simulations(seeds(1, 4).map(randomService)),
      ...simulations(suite(1, 0, 'fixed')).reverse(),
      ...files.sort().map(file => this.unitTests(relative(this.folder, file))),
      ...simulations(suite(1, undefined, 'random')),
    ]
  }

  /** Ends all idle workers but the `kept` that were used last. */
  close(kept = 0): void {
    for (const worker of this.idle.splice(kept)) worker.process.kill('SIGKILL')
  }

  private unitTests(file: string): Test {
    return { name: file, run: ids => this.node([...jest, '--runTestsByPath', file], ids) }
  }

  private simulation(task: Task): Test {
    const run: Test['run'] = async (ids, { limitSeconds, isolated }) => {
      const loadedWith = [...this.atLoad].filter(id => ids.includes(id)).join()
      // A mutant may crash a worker even after its test has ended.
      this.idle = this.idle.filter(({ process }) => process.connected)
      const worker = this.idle.find(each => !isolated && each.loadedWith === loadedWith) ?? this.start(ids, loadedWith)
      this.idle = this.idle.filter(each => each !== worker)
      const outcome = await new Promise<Omit<Outcome, 'reached'>>(resolve => {
        worker.process.once('message', resolve)
        worker.process.once('exit', (_, signal) => resolve({ failure: signal ? 'does not end' : 'crashes' }))
        worker.process.send({ task, ids, limitSeconds } satisfies Request, () => {})
      })
      worker.process.removeAllListeners('exit')
      if (isolated) worker.process.kill('SIGKILL')
      else if (outcome.seconds !== undefined) this.idle.unshift(worker)
      this.close(maxIdleWorkers)
      return { ...outcome, reached: new Set([...this.atLoad, ...take(worker.reachedFile)]) }
    }
    return { name: 'script' in task ? task.script : `${task.name}, seed ${task.seed}`, run }
  }

  private start(ids: string[], loadedWith: string): Worker {
    const env = this.env(ids)
    const process = fork(compile('test/mutation/worker.ts'), [this.folder], {
      execArgv: ['--max-semi-space-size=64', '--max-old-space-size=1024', '--single-threaded'],
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      env,
    })
    return { process, reachedFile: env.REACHED_MUTANTS_FILE, loadedWith }
  }

  private node(args: string[], ids: string[]): Promise<Outcome & { stdout: string }> {
    const env = this.env(ids)
    const options = { cwd: this.folder, env, timeout: 120_000, killSignal: 'SIGKILL' } as const
    return new Promise(resolve =>
      execFile(process.execPath, args, options, (error, stdout) =>
        resolve({ failure: error ? 'fails' : undefined, stdout, reached: new Set(take(env.REACHED_MUTANTS_FILE)) }),
      ),
    )
  }

  private env(ids: string[]) {
    const REACHED_MUTANTS_FILE = join(this.folder, `reached-${this.processes++}.txt`)
    return { ...process.env, ACTIVE_MUTANTS: ids.join(), REACHED_MUTANTS_FILE }
  }
}

/** Reads the lines of a file, which may be missing, and removes it. */
function take(file: string): string[] {
  const lines = readFileSync(file, { encoding: 'utf8', flag: 'a+' }).split('\n')
  rmSync(file)
  return lines
}
