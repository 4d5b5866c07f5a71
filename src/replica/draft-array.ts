/**
 * The Immer-style draft of an array: a piece table over the view (the original array). An edit costs O(pieces),
 * whatever the length.
 *
 * Each item has a slot: its index in the view, or a higher number if it was inserted. A piece is a range of consecutive
 * slots.
 */

import { isBytes } from '../codec/byte-values'
import { arrayIndex } from '../core/base/objects'
import { countLeading } from '../core/collections/arrays'
import type { Piece, PieceTable, Trace } from '../types/sequences/list/list-pieces'
import { originalOfBytes } from './draft-bytes'
import {
  checkOpen,
  immerState,
  type Methods,
  markModified,
  type Origin,
  type Part,
  partKey,
  readOnly,
  resolveValues,
  sharedTraps,
} from './draft-part'

type Items = readonly unknown[]

interface ArrayPart extends Part<Items>, PieceTable {
  readonly viewLength: number
  length: number
  nextSlot: number
  /** True once the application's callback has sorted or reversed the array. */
  isReordered?: boolean
}

/** Makes the draft of an array. */
export function arrayPart(view: Items, { session, parent, key }: Origin): Part {
  const { length } = view
  const part = {
    __proto__: methods,
    session,
    view,
    parent,
    key,
    draft: view,
    isModified: false,
    viewLength: length,
    length,
    pieces: length === 0 ? [] : [{ start: 0, slot: 0 }],
    nextSlot: length,
    cells: new Map(),
    assigned: new Set(),
  } as unknown as ArrayPart
  part.draft = new Proxy([], part as ProxyHandler<object>)
  return part
}

/** Returns how many pieces start before `index`. */
function piecesBefore({ pieces }: ArrayPart, index: number): number {
  return countLeading(pieces, ({ start }) => start < index)
}

function slotAt(part: ArrayPart, index: number): number {
  const { start, slot } = part.pieces[piecesBefore(part, index + 1) - 1] as Piece
  return slot + index - start
}

/**
 * Returns a function that reports where the item at an index of a finished draft came from. If a slot held the draft of
 * an item, `fromAt` returns that item's original index.
 */
export function traceIn(
  finished: Part,
  fromAt: (cells: object, slot: number) => number | undefined,
): (index: number) => Trace {
  const part = finished as ArrayPart
  const { view, viewLength, cells, assigned } = part
  // After `votes[0]++` and `votes[1]++`, a number may equal another by chance. So assigned numbers count as edits in
  // place, unless they were only reordered.
  const slots = [...assigned].filter(slot => typeof view[slot] === 'number')
  const sorted = (numberAt: (slot: number) => unknown): string => slots.map(numberAt).sort().join()
  const isCounted = !part.isReordered && sorted(slot => view[slot]) !== sorted(slot => cells.get(slot))
  return index => {
    const slot = slotAt(part, index)
    const isInserted = slot >= viewLength
    const stays = !isInserted && (!assigned.has(slot) || (isCounted && typeof view[slot] === 'number'))
    return { from: stays ? slot : fromAt(cells, slot), slot, isInserted }
  }
}

/** Returns the item at an index without making a draft of it. */
function peek(part: ArrayPart, index: number): unknown {
  const slot = slotAt(part, index)
  return part.cells.has(slot) ? part.cells.get(slot) : part.view[slot]
}

function read(part: ArrayPart, index: number): unknown {
  const slot = slotAt(part, index)
  const value = peek(part, index)
  if (typeof value !== 'object') return value
  const child = part.assigned.has(slot)
    ? part.session.open(part, index, value, part.view[index])
    : part.cells.has(slot)
      ? value
      : part.session.open(part, slot, value, value)
  if (child !== value) part.cells.set(slot, child)
  return child
}

function write(part: ArrayPart, index: number, value: unknown): void {
  if (index >= part.length) replace(part, part.length, 0, index + 1 - part.length)
  else if (Object.is(peek(part, index), value)) return
  markModified(part)
  const slot = slotAt(part, index)
  part.cells.set(slot, value)
  part.assigned.add(slot)
}

/** Replaces `removed` items from `index` on with `added` undefined ones. */
function replace(part: ArrayPart, index: number, removed: number, added: number): void {
  if (removed + added === 0) return
  markModified(part)
  const { pieces, nextSlot } = part
  const end = index + removed
  const fresh: Piece[] = []
  // Pushing again and again extends one piece. A piece of the view is never extended.
  const isNext = nextSlot > part.viewLength && index > 0 && slotAt(part, index - 1) === nextSlot - 1
  if (added > 0 && !isNext) fresh.push({ start: index, slot: nextSlot })
  if (end < part.length) fresh.push({ start: index + added, slot: slotAt(part, end) })
  const first = piecesBefore(part, index)
  const after = piecesBefore(part, end + 1)
  for (let i = after; i < pieces.length; i++) (pieces[i] as Piece).start += added - removed
  pieces.splice(first, after - first, ...fresh)
  part.nextSlot += added
  part.length += added - removed
}

function splice(part: ArrayPart, index: number, count: number, items: Items): unknown[] {
  checkOpen(part)
  const removed = Array.from({ length: count }, (_, i) => read(part, index + i))
  // Only the same item, or a copy of it, takes the slot of a removed one.
  const isBack = (old: unknown, item: unknown): boolean =>
    old === item || part.session.copied?.has(Object(old)[partKey]) === true
  let kept = 0
  while (kept < Math.min(count, items.length) && isBack(removed[kept], items[kept])) kept++
  replace(part, index + kept, count - kept, items.length - kept)
  items.forEach((item, i) => write(part, index + i, item))
  return removed
}

function clamp(value: unknown, least: number, most: number): number {
  return Math.min(Math.max(Math.trunc(Number(value)) || 0, least), most)
}

/** The array methods that would shift every later item. All other methods work through the traps. */
const shifting: Readonly<Record<string, (part: ArrayPart, args: Items) => unknown>> = {
  splice(part, args) {
    const start = clamp(args[0], -part.length, part.length)
    const index = start < 0 ? part.length + start : start
    const rest = part.length - index
    return splice(part, index, args.length === 1 ? rest : clamp(args[1], 0, rest), args.slice(2))
  },
  shift: part => splice(part, 0, Math.min(part.length, 1), [])[0],
  unshift(part, items) {
    splice(part, 0, 0, items)
    return part.length
  },
}

/** Runs a search by identity, in which the draft of bytes counts as its original. */
function search(part: ArrayPart, name: 'includes' | 'indexOf' | 'lastIndexOf', [sought, ...from]: Items): unknown {
  if (!isBytes(sought)) return Reflect.apply([][name], part.draft, [sought, ...from])
  const items = Array.from({ length: part.length }, (_, i) => originalOfBytes(peek(part, i)))
  return Reflect.apply([][name], items, [originalOfBytes(sought), ...from])
}

/** An array up to this length is cheaper to copy than to read through a proxy. */
const copiedMax = 32

const methods: Methods<ArrayPart> = {
  __proto__: sharedTraps,
  get(_, key) {
    if (key === partKey) return this
    checkOpen(this)
    if (key === 'length') return this.length
    if (key === immerState) return this.session.stateForImmer?.(this)
    const index = arrayIndex(key)
    if (index >= 0) return index < this.length ? read(this, index) : undefined
    if (key === 'sort' || key === 'reverse') this.isReordered = true
    if (key === 'includes' || key === 'indexOf' || key === 'lastIndexOf')
      return (...args: Items) => search(this, key, args)
    const method = Object.hasOwn(shifting, key) ? shifting[key as string] : undefined
    return method ? (...args: Items) => method(this, args) : Reflect.get(Array.prototype, key, this.draft)
  },
  set(_, key, value) {
    checkOpen(this)
    const index = arrayIndex(key)
    if (index >= 0) write(this, index, value)
    else if (key === 'length') {
      const length = Number(value)
      if (length !== length >>> 0) throw new RangeError('Invalid array length')
      const kept = Math.min(length, this.length)
      replace(this, kept, this.length - kept, length - kept)
    }
    // As in any array, assigning to a number that is not an index, such as -1, adds no item.
    else return !Number.isNaN(Number.parseInt(String(key), 10))
    return true
  },
  deleteProperty(_, key) {
    return Reflect.set(this.draft, key, undefined)
  },
  has(_, key) {
    checkOpen(this)
    const index = arrayIndex(key)
    return index < 0 ? key in Array.prototype : index < this.length
  },
  ownKeys() {
    checkOpen(this)
    return [...Array.from({ length: this.length }, (_, index) => String(index)), 'length']
  },
  getOwnPropertyDescriptor(_, key) {
    checkOpen(this)
    if (key === 'length') return { value: this.length, writable: true }
    const index = arrayIndex(key)
    if (index < 0 || index >= this.length) return undefined
    return { value: peek(this, index), writable: true, enumerable: true, configurable: true }
  },
  finish(resolve, later) {
    const { view, length, pieces, cells } = this
    const copy: unknown[] = []
    const isCopied = length <= copiedMax
    later(() => {
      resolveValues(cells, resolve)
      for (let i = 0; isCopied && i < length; i++) copy.push(peek(this, i))
    })
    return isCopied ? copy : Object.assign(arrayPart(view, readOnly()), { length, pieces, cells }).draft
  },
}
