/** The recipes for transactions with their own timeouts, reading a topic that is written in transactions. */
import { expect, test } from '@jest/globals'
import { type Invoicing, type Recipe, startInvoicing } from '../../../test/support/invoicing'
import type { Program } from '../../../test/support/program'
import { sharedKafka } from '../../../test/support/shared-kafka'
import { linesOf, prints } from '../../../test/support/shutdown'
import type { Fault } from '../../../test/support/transaction-faults'
import { sleep } from '../../../test/support/wait'

/** Lets `fault` hit one of two processes, and `ends` see to the rest. Then the other is killed, and a deploy follows. */
async function play(
  name: string,
  recipe: Recipe,
  fault: Fault,
  ends: (hit: Program, service: Invoicing) => Promise<void>,
) {
  const service = await startInvoicing(sharedKafka, name, { recipe, hasOwnTimeouts: true, inTransactions: true })
  try {
    const hit = service.start(fault)
    const killed = service.start('kill before commit()')
    await service.works(2)
    await service.strike(hit)
    await ends(hit, service)
    await service.works(2)
    await service.strike(killed)
    await killed.exited
    await service.works(1)
    const next = service.start()
    await service.works(2)
    for (const old of service.programs.filter(program => program !== next)) await old.end('SIGTERM')
    await service.works(1)
    await service.expectOneInvoiceForEachOrder()
  } finally {
    await service.close()
  }
}

const thaw = (program: Program, ms: number) => sleep(ms).then(() => program.child.kill('SIGCONT'))

test.concurrent('after 25 s in a transaction, the process exits, because Kafka has aborted it', () =>
  play('frozen25', 'one producer', 'freeze after send()', async (frozen, service) => {
    await thaw(frozen, 25_000)
    await prints(frozen, /The transaction has failed.*old epoch/)
    expect(await frozen.exited).toBe(1)
    service.start()
  }))

test.concurrent('after 45 s in a transaction, the process gets the same error, and no refusal', () =>
  play('frozen45', 'one producer', 'freeze after send()', async (frozen, service) => {
    await thaw(frozen, 45_000)
    await prints(frozen, /old epoch/)
    // It goes on if it has heard by then that it has lost the partition, and otherwise exits.
    await frozen.end('SIGTERM')
    expect(linesOf(frozen, /transaction-(refused|unfenced)/)).toEqual([])
    service.start()
  }))

test.concurrent('after 45 s just before a transaction, that is refused, and the process goes on', () =>
  play('before45', 'one producer', 'freeze before transaction()', async frozen => {
    await thaw(frozen, 45_000)
    await prints(frozen, /transaction-refused/)
  }))

test.concurrent("with a producer for each partition, a process that wakes up does not fence the partition's owner", () =>
  play('each45', 'a producer for each partition', 'freeze after send()', async (frozen, service) => {
    await thaw(frozen, 45_000)
    await prints(frozen, /old epoch/)
    await frozen.end('SIGTERM')
    await service.works(1)
    expect(linesOf(service.programs[1]!, /old epoch|Crash/)).toEqual([])
    service.start()
  }))
