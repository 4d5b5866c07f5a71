/**
 * Removes messages from the effects of a step that their receiver must not get: those about hidden fields, and those meant for other peers.
 */

import type { NodeEffect } from './node-event'
import type { DataClass, NodeMessage } from './node-message'
import type { Turn } from './part'
import type { Groups } from './partial-state'
import { copyFor, hiddenFor, holdsHidden, syncWith } from './partial-state'

/** The effects of a step without messages that their receiver must not get. */
export function permitted(turn: Turn, groups: Groups): readonly NodeEffect[] {
  const { peers } = turn.partial
  const effects = turn.effects
    .flatMap(effect =>
      effect.kind === 'broadcast' && effect.to.some(name => peers.has(name)) ? sendsOf(effect) : effect,
    )
    .filter(
      effect => effect.kind !== 'send' || !peers.has(effect.to) || mayGet(turn, groups, effect.to, effect.message),
    )
  // What a copy lacks is known before anything of it comes.
  const isFirst = (effect: NodeEffect) => effect.kind === 'send' && effect.message.to === 'partial'
  return effects.some(isFirst) ? [...effects.filter(isFirst), ...effects.filter(effect => !isFirst(effect))] : effects
}

/** One message for each peer. */
export function sendsOf({ of, to, lives, message }: Extract<NodeEffect, { kind: 'broadcast' }>): readonly NodeEffect[] {
  return to.map((name, i) => ({
    kind: 'send',
    to: name,
    message: { to: of, sync: { ...message, to: lives[i] as number } },
  }))
}

function mayGet(turn: Turn, groups: Groups, to: string, message: NodeMessage): boolean {
  if ('key' in message) return !holdsHidden(groups, message.key, hiddenFor(turn, to))
  if (!('sync' in message)) return true
  // Each machine has a session of its own.
  const { sync } = message
  const session = 'by' in sync ? sync.by : sync.session
  return !isUnheard(turn, message.to, to) && session === syncWith(turn, message.to, to).session
}

function isUnheard(turn: Turn, of: DataClass, to: string): boolean {
  return turn.partial.peers.get(to)?.isSilent === true && copyFor(turn, of, to) === undefined
}
