/**
 * Tests which strong messages a peer knows, and converts them for release 0.1. That release receives whole states
 * without logs.
 */

import type { NodeEffect } from '../../../protocol/kernel/node-event'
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

/** Returns true for a connected member that serves clients only as their proxy. Release 0.1 lets them propose. */
export const servesAsProxy = (node: Pick<NodeState, 'outbox'>, member: string): boolean =>
  connectionOf(node, member)?.hasOutbox === true

/** Returns true for a connected member that can read `leftMs` in a request. */
export const knowsDeadlines = (node: Pick<NodeState, 'outbox'>, member: string): boolean =>
  (connectionOf(node, member)?.level ?? 0) >= 5

/** Returns undefined if this node lacks the type of a log. The peer then takes it for a silent member. */
function forEarlierRelease(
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

/** Replaces the messages that a step sends to earlier releases by the forms that those can use. */
export function adaptToEarlierReleases(context: StrongContext, settings: StrongSettings): void {
  const { effects } = context
  for (let at = effects.length - 1; at >= 0; at--) {
    const effect = effects[at] as NodeEffect
    if (effect.kind !== 'send' || effect.message.to !== 'strong' || !isEarlierRelease(context, effect.to)) continue
    const sent = forEarlierRelease(context, settings, effect.message as StrongMessage)
    if (sent === undefined) effects.splice(at, 1)
    else if (sent !== effect.message) effects[at] = { kind: 'send', to: effect.to, message: sent }
  }
}
