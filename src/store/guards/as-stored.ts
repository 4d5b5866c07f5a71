/**
 * Makes states whose views show their values as stored (`altered-values.ts`). They are only ever viewed.
 *
 * The types themselves make the views, so migrations and containers need no code here. A part without an altered value
 * keeps its identity, so `===` shows if a rule must run again.
 */

import { forReaders } from '../../codec/read-only'
import { memoByIdentity } from '../../core/base/memo'
import { isObject } from '../../core/base/objects'
import { type AnyChamp, champNode, champSet, dataLength } from '../../core/collections/champ'
import type { StoredChange } from '../../protocol/base/change-filter'
import type { AnyCrdt } from '../../types/contract'
import { type DotEntry, type DotFun, emptyDotFun } from '../../types/dot-fun'
import type { ProductState } from '../../types/product'
import { storedForms, type ValueRule, valueRule } from '../../types/schema'
import { mapItems } from '../../types/sequences/arrays'
import type { SequenceState } from '../../types/sequences/state'
import { cellOf, isSequence, itemTypeOf, partsOf } from '../../types/settle/structure'
import { valueAsStored } from './altered-values'
import { hasValidator, type Validated } from './invalid-values'
import { changedItems, changedRows, isChanged, type ListNode } from './stored-rows'

/** Returns a whole state as stored. After the first call, it takes time in proportion to the parts that are new. */
export function asStored(type: AnyCrdt, state: unknown): unknown {
  return state === type.bottom || !isObject(state) || !hasValidator(type) ? state : statesOf(type)(state)
}

const statesOf = /* @__PURE__ */ memoByIdentity((type: Validated): ((state: object) => unknown) => {
  const parts = partsOf(type)
  if (parts) return memoByIdentity(state => withParts(parts, state, asStored))
  const cell = cellOf(type)
  if (cell) return memoByIdentity(state => mapAsStored(type, cell, state as AnyChamp))
  if (isSequence(type)) {
    const item = itemTypeOf(type) as AnyCrdt
    const rootOf = listMapper(state => asStored(item, state))
    return memoByIdentity(state => withRoot(state, rootOf))
  }
  // A custom container may have children with validators, but a state that cannot be walked.
  if (type.schema === undefined || type.bottom !== emptyDotFun()) return state => state
  const rule = valueRule(type.schema)
  return memoByIdentity(writes => mapItems(writes as DotFun<unknown>, write => writeAsStored(rule, write)))
})

function writeAsStored(rule: ValueRule<unknown>, write: DotEntry<unknown>): DotEntry<unknown> {
  const stored = write.value
  const output = rule.read(write)
  if (output === forReaders(stored)) return write
  const value = forReaders(valueAsStored(rule, stored, output))
  if (value === output) return write
  if (isObject(value) && value !== forReaders(stored)) storedForms.set(value, stored)
  const final = { ...write, value, isFinal: true }
  return final
}

/** The fields of other schema versions follow the declared parts, and stay as they are. */
function withParts(
  parts: readonly AnyCrdt[],
  state: unknown,
  change: (type: AnyCrdt, part: unknown, at: number) => unknown,
): ProductState {
  return mapItems(state as ProductState, (part, at) => (parts[at] ? change(parts[at], part, at) : part))
}

function mapAsStored(map: AnyCrdt, cell: AnyCrdt, node: AnyChamp): AnyChamp {
  const data = dataLength(node)
  const slots = mapItems(node.slots, (slot, at) => {
    if (at >= data) return asStored(map, slot)
    return at % 2 === 0 ? slot : asStored(cell, slot)
  })
  return slots === node.slots ? node : champNode(node.dataMap, node.nodeMap, slots, node.size, null)
}

function listMapper(change: (item: unknown) => unknown): (root: ListNode) => ListNode {
  const mapNode: (node: ListNode) => ListNode = memoByIdentity((node: ListNode) => {
    const children = mapItems(node.kids, mapNode)
    const spans = mapItems(node.spans, span => {
      const content = span.isLive && span.content ? mapItems(span.content, change) : span.content
      return content === span.content ? span : { ...span, content }
    })
    return children === node.kids && spans === node.spans ? node : { ...node, kids: children, spans }
  })
  return mapNode
}

function withRoot(state: unknown, rootOf: (root: ListNode) => ListNode): unknown {
  const list = state as SequenceState<readonly unknown[]>
  const root = rootOf(list.root)
  return root === list.root ? list : { ...list, root }
}

type States = Pick<StoredChange, 'before' | 'after'>

/**
 * Returns the states of a change as stored.
 *
 * Rows and list items that it leaves alone stay as shown, so that an old value cannot block all other writes. They
 * count too if it adds an altered value: small steps could otherwise pass a limit on the whole field.
 *
 * @param isPerRow true if the rule sees only the changed rows.
 */
export function changeAsStored(change: StoredChange, isPerRow: boolean): States {
  const { type, before, after } = change
  const touched = touchedAsStored(change)
  // The fields of a strong group come together. The rows of a map are compared already, one by one.
  const isSame = touched.before === before && touched.after === after
  if (isSame || (cellOf(type) === undefined && !isChanged(change))) return change
  if (isPerRow || touched.after === after) return touched
  return { before: asStored(type, before), after: asStored(type, after) }
}

function touchedAsStored(change: StoredChange): States {
  const { type, before, after } = change
  if (!hasValidator(type)) return change
  const both = (convert: (state: unknown, side: keyof States) => unknown): States => ({
    before: convert(before, 'before'),
    after: convert(after, 'after'),
  })
  const parts = partsOf(type)
  if (parts) {
    const inner = parts.map((part, at) =>
      touchedAsStored({
        ...change,
        type: part,
        before: (before as ProductState)[at],
        after: (after as ProductState)[at],
      }),
    )
    return both((state, side) => withParts(parts, state, (_, __, at) => inner[at]?.[side]))
  }
  if (cellOf(type)) {
    const rows = changedRows(change)
    return both((state, side) =>
      rows.reduce((map, row) => {
        const cell = asStored(row.type, row[side])
        return cell === row[side] ? map : champSet(map, row.key, cell)
      }, state as AnyChamp),
    )
  }
  if (!isSequence(type)) return both(state => asStored(type, state))
  const items = changedItems(change)
  return both((state, side) => {
    const pairs = items.map(item => [item[side], asStored(item.type, item[side])] as const)
    const altered = new Map(pairs.filter(([shown, stored]) => shown !== stored))
    const rootOf = listMapper(item => altered.get(item) ?? item)
    return altered.size === 0 ? state : withRoot(state, rootOf)
  })
}
