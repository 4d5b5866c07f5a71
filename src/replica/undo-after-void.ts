/**
 * Finds the changes whose undo would restore a rejected ("void") change, such as deleting a row that has a rejected
 * edit.
 *
 * Load this file lazily: it imports the undo code of all types.
 */

import { hashOfState } from '../codec/hash-writer'
import { type CarriedField, compareFields, hiddenIn } from '../types/carried'
import type { AnyCrdt, Restored } from '../types/contract'
import { facetsOf } from '../types/facets'
import { attempt } from '../types/record-fields'
import { hasPlainWrites, hasSameKeys, onlyAdds } from '../types/settle/harmless-undo'
import { mapParts, somePart } from '../types/settle/structure'
import { showsSame } from '../types/shows-same'
import { type Delta, emptyDeltaLog, replicaOf } from './replica'
import { authorOf } from './settle'
import { changeInScope } from './verbs'

export { replacesVoidWrite, withLastWrites } from '../types/settle/harmless-undo'

/** The versions of a record around one change. */
type Around = readonly [before: Delta<AnyCrdt>, after: Delta<AnyCrdt>]

const noneRestored: Restored = { find: dot => dot, note: () => undefined }

/**
 * Returns true if undoing a change has a different result before and after the change was rebased.
 *
 * An undo history holds the versions in `was`, which include the rejected changes. Running both undos works for every
 * type.
 *
 * @param isAffected True if the change needed a rebase, or removes dots of a rejected one.
 */
export function undoRevealsVoid(
  type: AnyCrdt,
  change: Delta<AnyCrdt>,
  was: Around,
  now: Around,
  isAffected: boolean,
): boolean {
  const states = [...was, ...now].map(({ state }) => state)
  let reveals = false
  mapParts(type, change.state, states, (field, part, [wasBefore, wasAfter, nowBefore, nowAfter]) => {
    if (reveals || wasBefore === nowBefore || onlyAdds(field, part, wasBefore, nowBefore)) return part
    if (!isAffected && hasSameKeys(field, part, wasBefore, nowBefore)) return part
    const replica = replicaOf<AnyCrdt>(authorOf(change), { ...now[1], state: nowAfter }, emptyDeltaLog())
    const undo = (before: unknown, after: unknown) =>
      changeInScope(field, replica, scope => facetsOf(field).inverse(scope, before, after, noneRestored), {})
    // A custom type may not support undo.
    attempt(() => {
      const [asMade, madeDelta] = undo(wasBefore, wasAfter)
      const [asRebased, rebasedDelta] = undo(nowBefore, nowAfter)
      // Most deltas are equal, and they are cheaper to compare than a long text.
      const isSame =
        hashOfState(field, madeDelta.state) === hashOfState(field, rebasedDelta.state) ||
        sameInAllVersions(field, asMade.state, asRebased.state)
      // An undo without effect proves nothing: a concurrent deletion may hide what the author's history restores.
      const hidesVoid = (): boolean =>
        isAffected || (sameInAllVersions(field, wasAfter, nowAfter) && !sameInAllVersions(field, wasBefore, nowBefore))
      reveals = !isSame || (sameInAllVersions(field, asMade.state, nowAfter) && hidesVoid())
    })
    return part
  })
  return reveals
}

/**
 * Returns true if a change may overwrite rejected content, which the history of a concurrent change would still have.
 */
export function mayHideVoid(type: AnyCrdt, change: unknown, was: unknown, now: unknown): boolean {
  return (
    hasPlainWrites(type, change) ||
    somePart(type, change, [was, now], (field, part, [old, next]) => old !== next && !onlyAdds(field, part, old, next))
  )
}

/** Also compares the fields of other schema versions, so that a server and a client with different schemas agree. */
function sameInAllVersions(type: AnyCrdt, a: unknown, b: unknown): boolean {
  if (!showsSame(type, a, b)) return false
  const ours = hiddenIn(type.view(a))
  const theirs = hiddenIn(type.view(b))
  return (
    ours.length === theirs.length &&
    ours.every((field, i) => {
      const other = theirs[i] as CarriedField
      return (
        field === other ||
        (compareFields(field, other) === 0 && sameInAllVersions(field.type, field.state, other.state))
      )
    })
  )
}
