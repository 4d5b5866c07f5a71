/**
 * Finds the stored values that a validator hides. A rule would see an absent row or an initial value instead,
 * so it cannot decide about a change that involves one.
 */

import { valuesEqual } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import type { StoredChange } from '../../protocol/base/change-filter'
import type { AnyCrdt } from '../../types/contract'
import { type DotFun, emptyDotFun, liveEntries } from '../../types/dot-fun'
import type { ProductState } from '../../types/product'
import { type StandardSchema, valueRule } from '../../types/schema'
import { cellOf, isSequence, itemTypeOf, partsOf } from '../../types/settle/structure'
import { isStruct } from '../../types/shape'
import { changedItems, changedRows } from './stored-rows'

export interface InvalidValue {
  /** True if the change writes it. Otherwise the change replaces it, or edits the record that holds it. */
  readonly isNew: boolean
  /** The map keys and struct fields that lead to it. */
  readonly path: readonly string[]
}

export type Validated = AnyCrdt & { readonly schema?: StandardSchema | undefined }

/** Returns true if a type has a validator at any depth. */
export const hasValidator: (type: Validated) => boolean = /* @__PURE__ */ memoByIdentity((type: Validated) => {
  const inner = partsOf(type) ?? [cellOf(type) ?? itemTypeOf(type)]
  return type.schema !== undefined || inner.some(each => each !== undefined && hasValidator(each))
})

/** Returns the first invalid value that a change involves. It visits only the changed rows and list items. */
export function invalidValueIn(change: StoredChange): InvalidValue | undefined {
  const { type } = change
  if (!hasValidator(type)) return undefined
  const parts = innerChanges(change)
  if (parts === undefined) return invalidWriteIn(change)
  for (const [step, part] of parts) {
    const found = invalidValueIn(part)
    if (found !== undefined) return step === undefined ? found : { ...found, path: [step, ...found.path] }
  }
  return undefined
}

/** Returns true if a state holds an invalid value at any depth. */
export const holdsInvalidValue = (type: AnyCrdt, state: unknown): boolean =>
  invalidValueIn({ type, before: type.bottom, after: state }) !== undefined

type InnerChange = readonly [step: string | undefined, change: StoredChange]

/** Returns all fields of a record, and the changed entries of a map or list. Returns undefined for a register. */
function innerChanges(change: StoredChange): readonly InnerChange[] | undefined {
  const { type } = change
  if (isSequence(type)) return changedItems(change).map(item => [undefined, item])
  if (cellOf(type) !== undefined)
    return changedRows(change).map(row => [
      type.isKeyed ? row.key : undefined,
      // A deleted row may keep its content. That must not block its key, and counts as new if it is restored.
      row.type.alive(row.before) ? row : { ...row, before: row.type.bottom },
    ])
  return partsOf(type)?.map((part, at) => [
    isStruct(type) ? type.children[at]?.[0] : undefined,
    { ...change, type: part, before: (change.before as ProductState)[at], after: (change.after as ProductState)[at] },
  ])
}

function invalidWriteIn({ type, before, after, showsInvalid }: StoredChange): InvalidValue | undefined {
  const { schema } = type as Validated
  // A custom container may have children with validators, but a state that cannot be walked.
  if (schema === undefined || type.bottom !== emptyDotFun()) return undefined
  const { shows } = valueRule(schema)
  const isInvalid = (write: DotFun<unknown>[number]): boolean => write.value !== undefined && !shows(write)
  const old = showsInvalid ? [] : liveEntries(before as DotFun<unknown>)
  // An invalid write that has lost to a later one would not show anyway.
  if (old.some(write => isInvalid(write) && old.every(({ stamp }) => stamp <= write.stamp)))
    return { isNew: false, path: [] }
  const isOld = ({ stamp, value }: DotFun<unknown>[number]): boolean =>
    old.some(write => write.stamp === stamp && valuesEqual(write.value, value))
  const hasNew = liveEntries(after as DotFun<unknown>).some(write => isInvalid(write) && !isOld(write))
  return hasNew ? { isNew: true, path: [] } : undefined
}
