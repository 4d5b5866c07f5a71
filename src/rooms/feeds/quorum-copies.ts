/**
 * The saved copies of a room's quorum fields. A write costs as much as its records, and unchanged rows keep their
 * identity.
 */

import { show } from '../../core/base/error'
import { type Champ, champDelete, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { recordPrefix } from '../../guarantees/quorum/codec'
import { type Copy, copiesOf } from '../../guarantees/quorum/copy'
import { copiesIn, fieldOfRecord } from '../../guarantees/quorum/records'
import type { WithQuorum } from '../../guarantees/quorum/state'
import { schemasOf } from '../../node/schema/state'
import { type RecordChange, StorageError } from '../../store/adapter'
import type { StoreContext } from '../../store/context'
import type { Field } from '../../store/plan'

/** Copies by key. That of an unreadable field is `null`. */
export type QuorumCopies = Champ<string, Copy | null>

/** Returns the copies of a store that has just read its records. */
export function quorumCopiesOf(context: StoreContext): QuorumCopies {
  const { quorum } = context.state<Partial<WithQuorum>>()
  return (
    quorum?.lost.reduce<QuorumCopies>((all, key) => champSet(all, key, null), quorum.replica.copies) ?? emptyChamp()
  )
}

/** Returns the copies after a write. */
export function quorumCopiesAfter(
  context: StoreContext,
  before: QuorumCopies,
  changes: readonly RecordChange[],
): QuorumCopies {
  let all = before
  for (const { key: name, value } of changes) {
    const key = fieldOfRecord(name)
    if (key === undefined) continue
    if (value === undefined && name === recordPrefix + key) all = champDelete(all, key)
    const field = value && context.plan.agreed.find(each => each.key === key)
    if (value === undefined || field === undefined) continue
    const copies = copiesOf(field.type)
    for (const copy of copiesIn(copies, name, value, schemasOf(context.state()))) {
      const held = champGet(all, key)
      all = champSet(all, key, held ? copies.join(held, copy) : copy)
    }
  }
  return all
}

/** Returns the value of a quorum field. Throws if it is unreadable, since it would look empty. */
export function quorumValue({ key, label, type }: Field, all: QuorumCopies): unknown {
  const copy = champGet(all, key)
  if (copy === null) throw new StorageError('damaged', `rooms: the saved data of ${show(label)} is unreadable.`)
  return copiesOf(type).shown(copy)
}
