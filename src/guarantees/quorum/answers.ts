/** Builds a member's answer to a read: its whole copy, or the changes of a map or set that the reader lacks. */

import { contextsDisjoint, emptyContext, joinContexts } from '../../clocks/causal-context'
import { champDelete, champGet, champSet } from '../../core/collections/champ'
import { isHistory } from '../../node/field-set'
import { hiddenFor } from '../../node/replicated/partial-state'
import { messageBytesDefault } from '../../node/sync/item-size'
import { isReached } from '../membership/round-trips'
import type { CopyAsk, QuorumMessage } from './codec'
import type { Copies, Copy } from './copy'
import { changesAfter, noVersion, type Rows } from './history'
import type { Held } from './records'
import { type QuorumContext, type QuorumField, setQuorum } from './state'

type Read = Pick<Extract<CopyAsk, { kind: 'read' }>, 'key' | 'name' | 'known'>

/** Returns changes as bytes; undefined if they do not fit in one message. */
export function encodeChanges({ encode }: Copies, changes: readonly Copy[]): readonly Uint8Array[] | undefined {
  const copies = changes.map(encode)
  return copies.reduce((sum, { length }) => sum + length, 0) <= messageBytesDefault ? copies : undefined
}

/** Returns the answer to a read. A reader that names versions of a map or set receives only what is newer. */
export function answerTo(
  context: QuorumContext,
  from: string,
  { key, name, known }: Read,
  { declared, copies }: QuorumField,
  { copy, history }: Held,
): QuorumMessage {
  if (known === undefined || !declared.type.isKeyed)
    return copy
      ? { to: 'quorum', kind: 'found', name, copy: copies.encode(copy) }
      : { to: 'quorum', kind: 'nothing', name }
  const changes = history && changesAfter(history, ...known)
  const lacksHistory = hiddenFor(context, from).some(isHistory)
  const shown = changes && lacksHistory ? withoutReplaced(copies, changes) : changes
  const newer = shown && encodeChanges(copies, shown)
  const about = { to: 'quorum', kind: 'changes', name, key, hash: (history ?? noVersion).hash } as const
  if (newer !== undefined) return { ...about, isWhole: false, copies: newer }
  if (copy !== undefined && isReached(context, from) && from !== context.self) {
    const { wholes } = context.quorum
    const sent = new Map(champGet(wholes, from)).set(key, name.attempt)
    setQuorum(context, { wholes: champSet(wholes, from, sent) })
  }
  return { ...about, isWhole: true, copies: copy ? [copies.encode(copy)] : [] }
}

/**
 * Hides overwritten values from a reader that may not see history, by merging changes that overwrite each other.
 * Independent changes stay separate, which is faster for a reader that has some of them.
 */
function withoutReplaced({ join }: Copies, changes: readonly Rows[]): readonly Copy[] | undefined {
  // Only the whole copy omits values that were overwritten before they arrived.
  if (changes.some(({ isOvertaken }) => isOvertaken)) return undefined
  let all = emptyContext()
  for (const { seen, ahead } of changes) {
    if (!contextsDisjoint(seen, all) || !contextsDisjoint(ahead, all))
      return [(changes as readonly Copy[]).reduce((sum, each) => join(sum, each))]
    all = joinContexts(all, seen)
  }
  return changes
}

/**
 * Returns true for a repeated read that was answered with a whole map. Sending it again would clog a slow connection.
 */
export function isAnswered({ quorum }: QuorumContext, from: string, { key, name }: Read): boolean {
  return champGet(quorum.wholes, from)?.get(key) === name.attempt
}

/** Forgets what was sent over a connection that has ended. */
export function forgetAnswers(context: QuorumContext, peer: string): void {
  setQuorum(context, { wholes: champDelete(context.quorum.wholes, peer) })
}
