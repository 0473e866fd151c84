// The tests that mutants are run against: the simulation's suite, and the unit tests that import a mutated file.
import { type ChildProcess, fork, spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { suite } from '../simulation/runner/suite'
import type { Task } from '../simulation/runner/tasks'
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

const jest = ['node_modules/jest/bin/jest.js', '--selectProjects=unit', '--runInBand', '--forceExit']

export class Tests {
  private readonly reachedFile: string
  /** The mutants that take effect while the package loads, such as those of constants. Every simulation reaches them. */
  private readonly atLoad: Set<string>
  private worker: { process: ChildProcess; loadedWith: string } | undefined

  /** @param folder the instrumented package */
  constructor(private readonly folder: string) {
    this.reachedFile = join(folder, 'reached.txt')
    this.node(['.'], [])
    this.atLoad = this.takeReached()
  }

  /** The cheapest kinds of tests come first, because most mutants die early, and each death takes several runs. */
  list(mutatedFiles: string[]): Test[] {
    const cost = (task: Task) => ('steps' in task ? (task.reaches ? 2 : 3) : task.script ? 1 : 0)
    const simulations = [...suite()].sort((a, b) => cost(a) - cost(b)).map(task => this.simulation(task))
    const related = this.node([...jest, '--listTests', '--findRelatedTests', ...mutatedFiles], []).stdout
    const files = related.split('\n').filter(line => line.startsWith(join(this.folder, 'src')))
    return [...simulations, ...files.sort().map(file => this.unitTests(relative(this.folder, file)))]
  }

  close(): void {
    this.worker?.process.kill('SIGKILL')
    this.worker = undefined
  }

  private unitTests(file: string): Test {
    const run = async (ids: string[]) => {
      const { status } = this.node([...jest, '--runTestsByPath', file], ids)
      return { failure: status === 0 ? undefined : 'fails', reached: this.takeReached() }
    }
    return { name: file, run }
  }

  private simulation(task: Task): Test {
    const run: Test['run'] = async (ids, { limitSeconds, isolated }) => {
      const loadedWith = ids.filter(id => this.atLoad.has(id)).join()
      if (isolated || this.worker?.loadedWith !== loadedWith) this.close()
      this.worker ??= { process: this.startWorker(ids), loadedWith }
      const worker = this.worker.process
      const outcome = await new Promise<Omit<Outcome, 'reached'>>(resolve => {
        worker.once('message', resolve).once('exit', (_, signal) => {
          this.worker = undefined
          resolve({ failure: signal ? 'does not end' : 'crashes' })
        })
        worker.send({ task, ids, limitSeconds } satisfies Request)
      })
      worker.removeAllListeners('exit')
      return { ...outcome, reached: new Set([...this.atLoad, ...this.takeReached()]) }
    }
    return { name: 'script' in task ? task.script : `${task.name}, seed ${task.seed}`, run }
  }

  private startWorker(ids: string[]): ChildProcess {
    const execArgv = ['--max-semi-space-size=64', '--max-old-space-size=1024', '--single-threaded']
    return fork(compile('test/mutation/worker.ts'), [this.folder], {
      execArgv,
      env: this.env(ids),
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    })
  }

  private node(args: string[], ids: string[]) {
    const limit = { timeout: 120_000, killSignal: 'SIGKILL' } as const
    return spawnSync(process.execPath, args, { cwd: this.folder, env: this.env(ids), encoding: 'utf8', ...limit })
  }

  private env(ids: string[]) {
    return { ...process.env, ACTIVE_MUTANTS: ids.join(), REACHED_MUTANTS_FILE: this.reachedFile }
  }

  private takeReached(): Set<string> {
    const ids = readFileSync(this.reachedFile, { encoding: 'utf8', flag: 'a+' }).split('\n')
    writeFileSync(this.reachedFile, '')
    return new Set(ids)
  }
}
