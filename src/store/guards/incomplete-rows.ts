/**
 * Keeps default values from deciding who may read a row of an `orMap`.
 *
 * A row shows defaults in place of its content in two cases. A validator may hide a property. And without `onConflict`,
 * a deletion that meets a concurrent edit leaves a *remnant*: a row with only that edit, and no creation mark.
 */

import { emptyContext } from '../../clocks/causal-context'
import { isPlainObject } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import type { AnyCrdt } from '../../types/contract'
import type { ProductState } from '../../types/product'
import { hasProperties, isCreated, isMarked, marksOf, type Row } from '../../types/row-marks'
import { onlyIn } from '../../types/sequences/dots'
import { isDotStore, itemTypeOf } from '../../types/settle/structure'
import { isStruct } from '../../types/shape'
import { showsSame } from '../../types/shows-same'
import { declaredField } from '../../types/struct'
import type { RowRead } from '../rule-types'
import { hasValidator, holdsInvalidValue } from './invalid-values'
import type { StoredRow } from './stored-rows'

/** @param cell the state under one key of the map. */
export function isRemnant(map: AnyCrdt, cell: unknown): boolean {
  const type = itemTypeOf(map)
  return hasProperties(type) && !isCreated(cell as Row) && type.alive((cell as Row)[1])
}

/** Returns true if a change edits a row that was deleted meanwhile, or deletes a row that was edited meanwhile. */
export function splitsRow(map: AnyCrdt, change: StoredRow): boolean {
  const type = itemTypeOf(map)
  const before = change.before as Row
  const after = change.after as Row
  if (!hasProperties(type) || isMarked(after) || !change.type.alive(after)) return false
  if (!isCreated(after)) return !isRemnant(map, before)
  // The deletion may have met a concurrent `create`, or its author may have written to the key again.
  const removed = onlyIn(marksOf(before), marksOf(after))
  const added = onlyIn(marksOf(after), marksOf(before))
  if (removed.length === 0 || (added.length > 0 && removed.length < marksOf(before).length)) return false
  const withoutOld: unknown = type.join(after[1], type.clear(before[1]), emptyContext(), emptyContext(), null)
  return !showsSame(type, after[1], withoutOld)
}

const hidesValue = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity((cell: Row) => holdsInvalidValue(type, cell[1])),
)

const isIncomplete = (map: AnyCrdt, type: AnyCrdt, cell: unknown): boolean =>
  isRemnant(map, cell) || (hasValidator(type) && hidesValue(type)(cell as Row))

/** Returns true if a property of an incomplete row shows what was written. A migration may have renamed it. */
function hasContent(map: AnyCrdt, type: AnyCrdt, cell: unknown, name: string): boolean {
  const slots = type.lens?.slots
  const stored = slots ? slots.find(({ label, isRemoved }) => label === name && !isRemoved)?.name : name
  const field = isStruct(type) && stored !== undefined ? declaredField(type, stored) : undefined
  if (field === undefined) return false
  const state = ((cell as Row)[1] as ProductState)[field.at]
  const isWhole = !isRemnant(map, cell) || (isDotStore(field.type) && field.type.alive(state))
  return isWhole && !holdsInvalidValue(field.type, state)
}

/** Returns the test of whether a property may decide, or undefined if no row of a map can be incomplete. */
export function knownTestOf(map: AnyCrdt): ((cell: unknown, property: string) => boolean) | undefined {
  const type = itemTypeOf(map)
  if (type === undefined || !(hasValidator(type) || hasProperties(type))) return undefined
  return (cell, property) => !isIncomplete(map, type, cell) || hasContent(map, type, cell, property)
}

/** Calls a read rule. Its answer counts as false if it has read a default that stands for lost or hidden content. */
export function answerOfRead(
  rule: (argument: RowRead<unknown, unknown>) => unknown,
  argument: RowRead<unknown, unknown>,
  map: AnyCrdt,
  cell: unknown,
): unknown {
  const type = itemTypeOf(map)
  if (type === undefined || cell === undefined || !isIncomplete(map, type, cell)) return rule(argument)
  const isKnown = (name: string): boolean => hasContent(map, type, cell, name)
  let hasGuessed = false
  const watched = <Target extends object>(target: Target, isSafe: (name: string) => boolean): Target =>
    new Proxy(target, {
      get(_, name) {
        hasGuessed ||= typeof name === 'string' && !isSafe(name)
        return Reflect.get(target, name)
      },
    })
  const { row } = argument
  const answer =
    isStruct(type) && isPlainObject(row)
      ? rule({ ...argument, row: watched(row as object, isKnown) })
      : rule(watched(argument, name => name !== 'row'))
  return answer === true ? !hasGuessed : answer
}
