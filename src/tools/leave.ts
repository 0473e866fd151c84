import { isUnknownMember } from '../cluster/failures'
import { printable } from '../support/printable'
import { GroupConnection } from './cluster/connection'
import { rootCause } from './cluster/failure'
import { type Command, CommandError, parseFlags, UsageError, write } from './command'
import { connectionFlags, connectionHelp, connectionSettings } from './connection-flags'

export const leaveCommand: Command = {
  summary: 'remove a static member from its group, after scaling down',
  help: `Usage: kafkajs-sticky-assignor leave --brokers host:port,… --group ID --instance ID [options]

By default, a member with a groupInstanceId stays in its group when it stops, and its partitions wait for it until its
session times out. This command removes the member, so that the group rebalances at once.

Stop the member first. The command cannot tell whether it still runs, and removes it either way. A running member then
loses its partitions and joins again, and records can be handled twice.

Options:
  --group ID                the member's group
  --instance ID             the member's groupInstanceId

${connectionHelp}`,
  async run(args, io) {
    const values = parseFlags(args, { ...connectionFlags, instance: { type: 'string' } })
    const { instance } = values
    if (!instance) throw new UsageError('--instance is missing: give the groupInstanceId of the member')
    const connection = new GroupConnection(await connectionSettings(values))
    await connection.run(() => removeMember(connection, instance)).finally(() => connection.close())
    await write(io.stdout, `${printable(instance)} has left the group ${printable(connection.settings.groupId)}\n`)
    return 0
  },
}

async function removeMember({ coordinator }: GroupConnection, instanceId: string): Promise<void> {
  coordinator.open(instanceId)
  try {
    await coordinator.leaveGroup()
  } catch (error) {
    const group = `group ${JSON.stringify(coordinator.groupId)}`
    const id = `the instance id ${JSON.stringify(instanceId)}`
    if (isUnknownMember(error)) throw new CommandError('STICKY_ERR_NO_SUCH_MEMBER', `${group} has no member with ${id}`)
    if (rootCause(error).type === 'GROUP_AUTHORIZATION_FAILED')
      throw new CommandError('STICKY_ERR_NO_PERMISSION', `no permission to READ ${group}`)
    throw error
  }
}
