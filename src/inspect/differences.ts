/**
 * Finds where two versions of a field differ, down to rows and their fields. It skips what the versions share, and does
 * not build the values of texts and lists.
 */

import { isPlainObject, valuesEqual } from '../codec/value'
import { memoByIdentity } from '../core/base/memo'
import { eachDifference } from '../core/collections/champ-diff'
import type { Scalar } from '../core/collections/key'
import { behindView } from '../types/champ-view'
import { type AnyCrdt, shownType } from '../types/contract'
import { reasonsOf } from '../types/reasons'
import { isStruct } from '../types/shape'
import { isKeyed, type Keyed, namesIn, preview, rowIn } from './preview'

/** A part of a field in one version. Only replicated data has a type and a state. */
export interface Side {
  readonly read: () => unknown
  readonly type?: AnyCrdt
  readonly state?: unknown
}

export interface Difference {
  readonly verb: 'added' | 'removed' | 'changed' | 'edited'
  readonly path: readonly Scalar[]
  readonly before: Side
  readonly after: Side
}

export const plain = (value: unknown): Side => ({ read: () => value })

export const hasRows: (type: AnyCrdt) => boolean = /* @__PURE__ */ memoByIdentity(
  (type: AnyCrdt) => behindView(Object(type.view(type.bottom))) !== undefined,
)

/** Returns true for a type whose value takes time in proportion to its length. */
function isSequence(type: AnyCrdt): boolean {
  const { cutting, tag } = shownType(type)
  return cutting !== undefined || ['list', 'movableList', 'tree'].includes(tag)
}

/** Visits each difference. `edited` marks a text, list or tree with another state, whose value may still be equal. */
export function eachChange(
  path: readonly Scalar[],
  before: Side,
  after: Side,
  visit: (found: Difference) => void,
): void {
  const { type } = after
  if (type && before.state === after.state) return
  if (type && isStruct(shownType(type))) {
    for (const [name] of shownType(type).children)
      eachChange([...path, name], partOf(before, name), partOf(after, name), visit)
  } else if (type && isSequence(type)) visit({ verb: 'edited', path, before, after })
  else compareValues(path, before, after, visit)
}

function compareValues(path: readonly Scalar[], before: Side, after: Side, visit: (found: Difference) => void): void {
  const old = before.read()
  const now = after.read()
  if (isKeyed(old) && isKeyed(now))
    eachCandidate(old, now, key => {
      const row = { path: [...path, key], before: partOf(before, key), after: partOf(after, key) }
      if (old.has(key) !== now.has(key)) visit({ verb: now.has(key) ? 'added' : 'removed', ...row })
      else if (now.has(key)) eachChange(row.path, row.before, row.after, visit)
    })
  else if (containsRows(old) && containsRows(now))
    for (const name of namesIn(now)) eachChange([...path, name], partOf(before, name), partOf(after, name), visit)
  else if (!isSame(old, now)) visit({ verb: 'changed', path, before, after })
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  isPlainObject(value) && !Array.isArray(value)

const containsRows = (value: unknown): value is object => isRecord(value) && Object.values(value).some(isKeyed)

/** Visits the keys whose rows may differ. */
export function eachCandidate(before: Keyed, after: Keyed, visit: (key: Scalar) => void): void {
  if (before === after) return
  const old = behindView(before)
  const now = behindView(after)
  if (old && now) eachDifference(old.map, now.map, visit)
  else for (const key of new Set([...before.keys(), ...after.keys()])) visit(key)
}

function partOf({ read, type, state }: Side, key: Scalar): Side {
  const part = type && reasonsIfAny(type)?.part?.(state, key)
  function readPart(): unknown {
    // The value of a struct would include its texts.
    if (type && part && isStruct(type) && !type.lens) return part[0].view(part[1])
    const value = read()
    return isKeyed(value) ? rowIn(value, key) : Object(value)[String(key)]
  }
  return part ? { read: readPart, type: part[0], state: part[1] } : { read: readPart }
}

/** A custom type may lack them. */
const reasonsIfAny = (type: AnyCrdt) => attempt(() => reasonsOf(type))

/** Returns undefined instead of throwing, for details that a type need not support. */
export function attempt<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

/** Compares values deeply, including maps and sets. */
export function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true
  if (isKeyed(a) && isKeyed(b)) {
    let isEqual = true
    eachCandidate(a, b, key => {
      isEqual &&= a.has(key) === b.has(key) && isSame(rowIn(a, key), rowIn(b, key))
    })
    return isEqual
  }
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, i) => isSame(item, b[i]))
  return isRecord(a) && isRecord(b) ? changedNames(a, b).length === 0 : valuesEqual(a, b)
}

const changedNames = (a: Readonly<Record<string, unknown>>, b: Readonly<Record<string, unknown>>): string[] =>
  namesIn({ ...a, ...b }).filter(name => !isSame(a[name], b[name]))

/** Describes the values of a difference, to follow its path. Of a record, it shows the properties that changed. */
export function valuesText({ verb, path, before, after }: Difference): string {
  if (verb === 'removed' || verb === 'edited') return ''
  const now = after.read()
  if (verb === 'added') return now === path.at(-1) ? '' : `: ${preview(now)}`
  const old = before.read()
  if (!isRecord(old) || !isRecord(now)) return `: ${preview(old, 60)} → ${preview(now)}`
  const names = changedNames(old, now)
  const changed = (record: typeof now) => Object.fromEntries(names.map(name => [name, record[name]]))
  return `: ${preview(changed(old), 60)} → ${preview(changed(now))}`
}
