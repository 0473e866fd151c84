// @ts-nocheck: kafkajs has no types for its internals.
'use strict'
/**
 * A `--config` module that makes a real broker look like one with the flaw that the variable FLAW names. With the
 * variable PROXY_PORT, all connections go to that port.
 */
const apiKeys = require('kafkajs/src/protocol/requests/apiKeys')
const { createErrorFromCode } = require('kafkajs/src/protocol/error')
const requests = require('../../../dist/loop/requests/broker')
const signIn = require('../../../dist/loop/sockets/sign-in')
const { decodeSubscription, encodeAssignment, encodeSubscription } = require('../../../dist/protocol')

function tamper(method, change) {
  const { brokerOf } = requests
  requests.brokerOf = line => {
    const broker = brokerOf(line)
    return { ...broker, [method]: async request => change(() => broker[method](request), request, line) }
  }
}

function offer(change) {
  const { askVersions } = signIn
  signIn.askVersions = async (...args) => {
    const versions = await askVersions(...args)
    change(versions)
    return versions
  }
}

const subscribeWith = change =>
  tamper('joinGroup', (send, { groupProtocols }) => {
    for (const each of groupProtocols)
      each.metadata = Buffer.from(encodeSubscription(change(decodeSubscription(each.metadata))))
    return send()
  })

const afterSync = action => tamper('syncGroup', send => send().finally(() => setTimeout(action)))

function leaveForOthers(respond) {
  // Each client has its own object of modules, which tells whose connection a request is on.
  const joinedBy = new Map()
  tamper('syncGroup', (send, { memberId }, { modules }) => joinedBy.set(memberId, modules) && send())
  tamper('leaveGroup', (send, { memberId }, { modules }) => (joinedBy.get(memberId) === modules ? send() : respond()))
}

const ofKafka22 = { JoinGroup: 4, SyncGroup: 2, Heartbeat: 2, LeaveGroup: 2 }
const [illegalGeneration, invalidSessionTimeout, groupAuthorizationFailed] = [22, 26, 30]

const flaws = {
  'drops claims': () => subscribeWith(({ topics }) => ({ topics })),
  'gives a fourth member what others have': () => {
    const members = new Set()
    const everything = Buffer.from(
      encodeAssignment({ partitions: [{ topic: 'checked', partitions: [0, 1, 2, 3, 4, 5] }] }),
    )
    tamper('syncGroup', async (send, { memberId }) => {
      const response = await send()
      const isFourth = !members.has(memberId) && members.add(memberId).size === 4
      return isFourth ? { ...response, memberAssignment: everything } : response
    })
  },
  'drops userData': () => subscribeWith(subscription => ({ ...subscription, userData: null })),
  'ends the generation at each rebalance': () =>
    tamper('heartbeat', send => send().catch(() => Promise.reject(createErrorFromCode(illegalGeneration)))),
  'has no instance ids': () =>
    offer(versions => {
      for (const [api, maxVersion] of Object.entries(ofKafka22)) versions[apiKeys[api]] = { maxVersion }
    }),
  'refuses LeaveGroup for others': () =>
    leaveForOthers(() => Promise.reject(createErrorFromCode(groupAuthorizationFailed))),
  'ignores LeaveGroup for others': () => leaveForOthers(() => ({ members: [] })),
  'allows no session above 30 s': () =>
    tamper('joinGroup', (send, { sessionTimeout }) =>
      sessionTimeout > 30_000 ? Promise.reject(createErrorFromCode(invalidSessionTimeout)) : send(),
    ),
  'has no leader epochs': () => offer(versions => delete versions[apiKeys.OffsetForLeaderEpoch]),
  'has no members in transactions': () => offer(versions => (versions[apiKeys.TxnOffsetCommit] = { maxVersion: 2 })),
  'has other producers': () => delete require('kafkajs/src/broker').prototype.txnOffsetCommit,
  'has no DescribeGroups': () => offer(versions => delete versions[apiKeys.DescribeGroups]),
  'answers no JoinGroup': () => tamper('joinGroup', () => new Promise(() => {})),
  'throws later': () =>
    afterSync(() => {
      throw new Error('hunter2')
    }),
  'rejects later': () => afterSync(() => Promise.reject('hunter2')),
  'shows each Fetch': () =>
    tamper('fetch', (send, { maxBytes }) => {
      console.error(`Fetch of ${maxBytes}`)
      return send()
    }),
}

flaws[String(process.env.FLAW)]?.()

const openSocket = require('kafkajs/src/network/socketFactory')()
const port = Number(process.env.PROXY_PORT)

module.exports = {
  brokers: String(process.env.BROKERS).split(','),
  ...(port && { socketFactory: options => openSocket({ ...options, port }) }),
}
