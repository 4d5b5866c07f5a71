/** Converts the strong messages for peers of release 0.1, which receive whole states without logs. */

import type { NodeState } from '../../../protocol/state/node-state'
import { connectionOf } from '../../membership/operations'
import { RowLog } from '../../row-log/row-log'
import { isReadable, versionsKnownTo, withoutLogs } from '../register/field-data'
import { entryIn, hasLogs } from '../register/register-value'
import type { StrongContext, StrongSettings } from '../state/strong-state'
import { type StrongMessage, stateIn, withValue } from '../wire/messages'

/** Returns true for a peer of release 0.1, which knows no logs. */
export const isEarlierRelease = (node: Pick<NodeState, 'outbox'>, peer: string): boolean =>
  connectionOf(node, peer)?.hasOutbox === false

/** Returns undefined if this node lacks the type of a log. The peer then takes it for a silent member. */
export function forEarlierRelease(
  context: StrongContext,
  { fields }: StrongSettings,
  message: StrongMessage,
): StrongMessage | undefined {
  const { value } = stateIn(message) ?? {}
  if (value === undefined || !hasLogs(value)) return message
  const versions = versionsKnownTo(context)
  const known = fields.filter(
    field => entryIn(value, field.name) instanceof RowLog && isReadable(field, value, versions),
  )
  const plain = withoutLogs(known, value, versions)
  return hasLogs(plain) ? undefined : withValue(message, plain)
}
