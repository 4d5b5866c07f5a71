/** Finds the rows and list items that a change has written, including content that this schema does not show. */

import { dotText } from '../../clocks/dot'
import { sameBytes } from '../../codec/byte-values'
import { quickWriter } from '../../codec/byte-writer'
import type { Champ } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import type { StoredChange } from '../../protocol/base/change-filter'
import type { AnyCrdt } from '../../types/contract'
import { namedRecords } from '../../types/named-fields'
import type { Node } from '../../types/sequences/span-tree'
import type { SequenceState } from '../../types/sequences/state'
import { cellOf, itemTypeOf } from '../../types/settle/structure'

/** The change of the state under one key. An absent row has the empty state of its type. */
export interface StoredRow extends StoredChange {
  readonly key: string
}

/** Returns the changed entries of a map, and none for other types. A write that loses to a concurrent one counts. */
export function changedRows(map: StoredChange): readonly StoredRow[] {
  const type = cellOf(map.type)
  if (type === undefined) return []
  const rows: StoredRow[] = []
  eachDifference(map.before as Champ<string, unknown>, map.after as Champ<string, unknown>, (key, before, after) => {
    rows.push({ ...map, key, type, before: before ?? type.bottom, after: after ?? type.bottom })
  })
  return rows.filter(isChanged)
}

export function isChanged({ type, before, after, mayBeCopies }: StoredChange): boolean {
  if (before === after) return false
  if (!mayBeCopies || before === type.bottom || after === type.bottom) return true
  // Bytes, because a client could prepare a row with the hash of another.
  return !sameBytes(bytesOf(type, before), bytesOf(type, after))
}

function bytesOf(type: AnyCrdt, state: unknown): Uint8Array {
  const writer = quickWriter()
  writer.writeRecord = namedRecords()
  type.write(writer, state)
  return writer.done()
}

export type ListNode = Node<readonly unknown[]>

/** Returns the changed items of a list. An absent item has the empty state of its type. */
export function changedItems(list: StoredChange): readonly StoredChange[] {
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
