/**
 * Finds the stored values that a validator hides. A rule would see an absent row or an initial value instead,
 * so it cannot decide about a change that involves one.
 */

import { dotText } from '../../clocks/dot'
import { valuesEqual } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import type { StoredChange } from '../../protocol/base/change-filter'
import type { AnyCrdt } from '../../types/contract'
import { type DotFun, emptyDotFun, liveEntries } from '../../types/dot-fun'
import type { ProductState } from '../../types/product'
import { type StandardSchema, valueRule } from '../../types/schema'
import type { Node } from '../../types/sequences/span-tree'
import type { SequenceState } from '../../types/sequences/state'
import { cellOf, isSequence, itemTypeOf, partsOf } from '../../types/settle/structure'
import { isStruct } from '../../types/shape'
import { changedRows, isChanged } from './stored-rows'

export interface InvalidValue {
  /** True if the change writes it. Otherwise the change replaces it, or edits the record that holds it. */
  readonly isNew: boolean
  /** The map keys and struct fields that lead to it. */
  readonly path: readonly string[]
}

type Validated = AnyCrdt & { readonly schema?: StandardSchema | undefined }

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

function invalidWriteIn({ type, before, after }: StoredChange): InvalidValue | undefined {
  const { schema } = type as Validated
  // A custom container may have children with validators, but a state that cannot be walked.
  if (schema === undefined || type.bottom !== emptyDotFun()) return undefined
  const { shows } = valueRule(schema)
  const isInvalid = (write: DotFun<unknown>[number]): boolean => write.value !== undefined && !shows(write)
  const old = liveEntries(before as DotFun<unknown>)
  // An invalid write that has lost to a later one would not show anyway.
  if (old.some(write => isInvalid(write) && old.every(({ stamp }) => stamp <= write.stamp)))
    return { isNew: false, path: [] }
  const isOld = ({ stamp, value }: DotFun<unknown>[number]): boolean =>
    old.some(write => write.stamp === stamp && valuesEqual(write.value, value))
  const hasNew = liveEntries(after as DotFun<unknown>).some(write => isInvalid(write) && !isOld(write))
  return hasNew ? { isNew: true, path: [] } : undefined
}

type ListNode = Node<readonly unknown[]>

function changedItems(list: StoredChange): readonly StoredChange[] {
  const type = itemTypeOf(list.type) as AnyCrdt
  const rootOf = (state: unknown): ListNode => (state as SequenceState<readonly unknown[]>).root
  const [oldLeaves, newLeaves] = unsharedLeaves([rootOf(list.before)], [rootOf(list.after)])
  const before = itemsIn(oldLeaves)
  const after = itemsIn(newLeaves)
  return [...new Set([...before.keys(), ...after.keys()])]
    .map(id => ({ ...list, type, before: before.get(id) ?? type.bottom, after: after.get(id) ?? type.bottom }))
    .filter(isChanged)
}

/** Descends two trees by levels, and leaves out the nodes that both have. */
function unsharedLeaves(a: readonly ListNode[], b: readonly ListNode[]): [readonly ListNode[], readonly ListNode[]] {
  const ours = without(a, new Set(b))
  const theirs = without(b, new Set(a))
  const height = Math.max(ours[0]?.height ?? 0, theirs[0]?.height ?? 0)
  const below = (node: ListNode): readonly ListNode[] => (node.height === height ? node.kids : [node])
  return height === 0 ? [ours, theirs] : unsharedLeaves(ours.flatMap(below), theirs.flatMap(below))
}

const without = (nodes: readonly ListNode[], others: ReadonlySet<ListNode>): readonly ListNode[] =>
  nodes.filter(node => !others.has(node))

/** Returns the states of the visible items by their ids. */
function itemsIn(leaves: readonly ListNode[]): ReadonlyMap<string, unknown> {
  const items = new Map<string, unknown>()
  for (const { run, offset, content } of leaves.flatMap(({ spans }) => spans.filter(span => span.isLive)))
    for (const [at, state] of content?.entries() ?? [])
      items.set(dotText({ id: run.id, counter: run.start + offset + at }), state)
  return items
}
