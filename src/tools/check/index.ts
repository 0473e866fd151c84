import { randomUUID } from 'node:crypto'
import { legalName } from '../../cluster/codes'
import { keepKafkaJSLoopVariable } from '../../consumer/fallback'
import { printable } from '../../support/printable'
import { type Command, invalidFlag, parseFlags, UsageError } from '../command'
import { connectionFlags, connectionHelp, connectionSettings } from '../connection-flags'
import { Check } from './check'
import { fullSize } from './findings'

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
const eraseLine = '\r\u001b[K'

const help = `Usage: kafkajs-sticky-assignor check --brokers host:port,… --topic NAME [--group ID] [options]

Runs consumers in a group of their own, and says which features of this package work on the cluster. It writes to no
topic, commits no offset, and prints no record and no secret. It can take minutes if the cluster is far away. The exit
status is 0 if sticky assignment and cooperative rebalancing work and no partition ever has two owners, even if other
features fail.

Options:
  --topic NAME              an existing topic with at least ${fullSize} partitions, preferably with records
  --group ID                the group to use, if ACLs limit the names of groups. It must have no members or offsets.
                            Default: a random name

${connectionHelp}`

export const checkCommand: Command = {
  summary: 'try which features work on a cluster',
  help,
  async run(args, io) {
    const values = parseFlags(args, { ...connectionFlags, topic: { type: 'string' } })
    const { topic, group = `kafkajs-sticky-assignor-check-${randomUUID().slice(0, 8)}` } = values
    if (!topic) throw new UsageError('--topic is missing')
    if (!legalName.test(topic)) throw invalidFlag('--topic', 'the name of a topic')
    // The check is of the cluster, and needs this package's loop whatever the service's environment says.
    delete process.env[keepKafkaJSLoopVariable]
    // Writes are not awaited, so that a closed pipe cannot prevent the clean-up from deleting the group.
    const { isTTY } = io.stdout
    const print = (line: string) => void io.stdout.write(`${isTTY ? eraseLine : ''}${printable(line)}\n`)
    const showProgress = (step: string) => void (isTTY && io.stdout.write(`${eraseLine}checking ${step} …`))
    const ending = new AbortController()
    const interrupt = () => ending.abort('interrupted')
    try {
      const settings = await connectionSettings({ ...values, group })
      const isGroupNamed = values.group !== undefined
      const check = new Check({ settings, topic, isGroupNamed, signal: ending.signal, print, showProgress })
      // The listeners stay after the first signal, so that a second signal does not end the clean-up. Under npx, one
      // Ctrl-C arrives twice: from the terminal, and passed on by npx.
      for (const signal of signals) process.on(signal, interrupt)
      print(versions())
      return (await check.run()) ? 0 : 1
    } finally {
      for (const signal of signals) process.off(signal, interrupt)
    }
  },
}

const versions = () =>
  `kafkajs-sticky-assignor ${require('../../../package.json').version}, kafkajs ${require('kafkajs/package.json').version}, Node ${process.versions.node}`
