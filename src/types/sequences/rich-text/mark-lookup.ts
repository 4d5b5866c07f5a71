/**
 * Reads the marks of a rich text by index, and merges marks that consist of several fields.
 *
 * An *operation* sets or removes a mark between two *anchors*, which are positions before or after a character.
 * Operations *rank* by timestamp, then by id, and the highest one wins.
 */

import { dotText } from '../../../clocks/dot'
import { forReaders } from '../../../codec/read-only'
import { frozenArray, isPlainObject, type Json, recordOf, valuesEqual } from '../../../codec/value'
import { pushTo } from '../arrays'
import { indexBeside } from '../cursor'
import type { Span } from '../span'
import { indexAtPath, type Node, type Path, pathAt, spanAt } from '../span-tree'
import { pathTo } from '../state'
import { cutsPair } from '../text/pairs'
import type { TextState } from '../text/text'
import { type Probe, visitBoundaries, winnersAt } from './boundary-tree'
import { layoutOf, probeAt, probeOf } from './mark-layout'
import { type Anchor, compareRanks, labelOf, type MarkEntry, type MarkOp, separator } from './mark-op'
import type { RichTextState } from './rich-state'

// Reads marks whose fields merge one by one, such as the type and the attributes of a block.
//
// An editor writes three things: the whole value, a *note* with the base value, and a *patch* for each changed field.
// The result is the base with all patches applied. If the winning whole value has no note, a program or an earlier
// release wrote it, and patches are ignored. See docs/internals/editors.md for the names of these operations.

/** A mark as nested records. Undefined is the empty record. */
export type Fields = Json | undefined

/** The value that patches apply to. `line` is the id of the line for a block, and empty for other marks. */
export type Origin = readonly [line: string | undefined, base: Fields, hasNote?: boolean]

/** The new value of one field. */
export type Patch = readonly [path: readonly string[], value: Fields]

const paragraph = { type: 'paragraph' }

/** Editors ignore deeper parents. */
const parentsMax = 100

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')

/** Returns the origin of a mark, given the operations that win at a character. */
export function originOf(ops: readonly MarkEntry[], name: string): Origin {
  const named = (wanted: string): MarkEntry | undefined => ops.find(({ value }) => value?.name === wanted)
  const whole = named(name)
  const label = whole && labelOf(whole)
  const note = whole && ops.find(({ value }) => Object(value?.value)[1] === label)?.value
  const line = textOf(named(separator + name)?.value?.value) || note?.name.slice(name.length + 1)
  const base = note && (named(name + separator + line)?.value?.value as Json[] | undefined)
  // A new line needs no note: it has the timestamp 0, and names its line feed.
  const isNew = whole?.stamp === 0 || (whole?.value?.start && label === dotText(whole.value.start))
  return base ? [line, base[0], true] : [line, fieldsOf(name, whole?.value?.value ?? null), !!isNew]
}

/** Applies the patches that are meant for a line, or for any line. */
export function patched(ops: readonly MarkEntry[], name: string, [line, base]: Origin): Fields {
  const patches: Patch[] = []
  for (const entry of ops) {
    const { name: key, value } = entry.value as MarkOp
    const [mark, target, ...path] = key.split(separator, 7)
    if (mark === name && value && path.length > 0 && (!target || target === line))
      patches.push([path, (value as Json[])[0]])
  }
  return withFields(base, patches)
}

/** Returns the merged value of a mark, or `whole` if no patches apply. `ops` ascend by rank. */
function mergedValue(ops: readonly MarkEntry[], name: string, whole: Json): Json {
  try {
    const origin = originOf(ops, name)
    let fields = patched(ops, name, origin)
    if (!origin[2] || (origin[0] === undefined && fields === origin[1])) return whole
    const { '': items, parents, href } = Object(fields)
    const list = items ? Object.values(items) : parents?.['']?.flatMap((key: string) => parents[key] ?? [])
    if (items) return list.length > 1 ? frozenArray(list) : (list[0] ?? null)
    if (name === 'link' && valuesEqual({ href }, fields)) return href
    if (name !== 'block') return fields ?? null
    fields = withFields(fields, [[['parents'], list && frozenArray(list)]])
    return valuesEqual(paragraph, fields) ? null : (fields ?? null)
  } catch {
    // Malformed patches are ignored, because any client can store any operation.
    return whole
  }
}

/** Returns the fields of a value. The parents of a block become a record, with their order under the empty key. */
export function fieldsOf(name: string, value: Fields): Fields {
  if (name === 'link' && typeof value === 'string') return { href: value }
  if (name !== 'block') return value
  const { parents } = Object(value)
  if (!Array.isArray(parents) || parents.length > parentsMax) return value ?? paragraph
  // A key survives wrapping and indenting: items count from the inside, and the rest from the outside.
  const kinds = parents.map((parent, i) =>
    parent?.id
      ? `${textOf(parents[i - 1]?.id)}#${textOf(parent.id)}`
      : textOf(parent?.type).replace(/^.+List$/, 'List'),
  )
  const depths = new Map<string, number[]>()
  const keys: string[] = []
  for (const [i, kind] of kinds.entries()) pushTo(depths, kind, i)
  for (const [kind, all] of depths)
    for (const [count, i] of (kind.endsWith('Item') ? all.reverse() : all).entries()) keys[i] = kind + count
  return { ...(value as object), parents: Object.fromEntries([['', keys], ...keys.map((key, i) => [key, parents[i]])]) }
}

/** Returns the fields of a record. A string has none, or a photo would get one for each character. */
export function fieldsByKey(fields: Fields): Map<string, Fields> {
  return new Map(isPlainObject(fields) ? Object.entries(fields as object) : [])
}

/** Applies patches in order. It copies each record once, however many of its fields change. */
function withFields(base: Fields, patches: readonly Patch[], depth = 0): Fields {
  const inner = new Map<string, Patch[]>()
  let fields = base
  for (const patch of patches) {
    const key = patch[0][depth]
    if (key !== undefined) pushTo(inner, key, patch)
    else {
      fields = patch[1]
      inner.clear()
    }
  }
  if (inner.size === 0) return fields
  const parts = fieldsByKey(fields)
  for (const [key, own] of inner) parts.set(key, withFields(parts.get(key), own, depth + 1))
  return sortedRecord(parts, undefined)
}

/** Returns a frozen record without the values that are `absent`; undefined if it would be empty. */
function sortedRecord(parts: ReadonlyMap<string, Fields>, absent: Fields): Readonly<Record<string, Json>> | undefined {
  const keys = [...parts.keys()].filter(key => parts.get(key) !== absent).sort()
  return keys.length > 0
    ? (recordOf(
        keys,
        keys.map(key => parts.get(key)),
      ) as Record<string, Json>)
    : undefined
}

/** The marks of one character, by name. */
export type Marks = Readonly<Record<string, Json>>

/** The value of a mark, or null. Safe for names such as `constructor`. */
export function valueIn(marks: Partial<Marks>, name: string): Json {
  return Object.hasOwn(marks, name) ? (marks[name] ?? null) : null
}

/** The marks of plain text. */
export const noMarks: Marks = /* @__PURE__ */ Object.freeze({})

/** Returns frozen marks, ascending by name, without those that are null. */
export function marksOf(values: ReadonlyMap<string, Json>): Marks {
  return forReaders(sortedRecord(values, null)) ?? noMarks
}

/** Combines the winning operations at one position into marks. */
export function marksFrom(ops: readonly MarkEntry[]): Marks {
  if (ops.length === 0) return noMarks
  const only = ops.length === 1 && ops[0]?.value
  // Most formatted text has one ordinary mark.
  if (only && only.value !== null && !only.overlaps && !only.name.includes(separator))
    return forReaders(recordOf([only.name], [only.value]) as Marks)
  const values = new Map<string, Json>()
  const sets = new Map<string, Map<string, Json>>()
  const sorted = [...ops].sort(compareRanks)
  const patchedNames = new Set<string>()
  for (const entry of sorted) {
    const { name, value, overlaps } = entry.value as MarkOp
    if (overlaps) sets.set(name, (sets.get(name) ?? new Map()).set(labelOf(entry), value))
    else if (name.includes(separator)) patchedNames.add(name.slice(0, name.indexOf(separator)))
    else values.set(name, value)
  }
  for (const name of patchedNames) values.set(name, mergedValue(sorted, name, values.get(name) ?? null))
  for (const [name, set] of sets) values.set(name, marksOf(set))
  return marksOf(values)
}

/** Returns the operations that win at the unit with an index. O(log n). */
export function winnersOf(state: RichTextState, index: number): readonly MarkEntry[] {
  return winnersAt(layoutOf(state).tree, probeOfIndex(state[0], index))
}

/** Returns the operations that win right after an anchor, which must be in the text. Null is the start of the text. */
export function winnersAfter(state: RichTextState, anchor: Anchor | null): readonly MarkEntry[] {
  return winnersAt(layoutOf(state).tree, probeOf(state[0], anchor) as Probe)
}

/** Returns the marks of the unit with an index, or none at the end of the text. */
export function marksAt(state: RichTextState, index: number): Marks {
  return marksFrom(index < state[0].root.visible ? winnersOf(state, index) : [])
}

/** A range of indices with the same winners. */
export interface Format {
  readonly from: number
  readonly to: number
  readonly winners: readonly MarkEntry[]
}

/** Divides a range at its boundaries. O(log n) for each of them. */
export function formatsIn(state: RichTextState, start: number, end: number): readonly Format[] {
  if (start >= end) return []
  const [text] = state
  const formats: Format[] = []
  let from = start
  let winners = winnersOf(state, start)
  const indexOf = ascendingIndices(text)
  if (end - start > 1)
    visitBoundaries(layoutOf(state).tree, probeOfIndex(text, start), probeOfIndex(text, end - 1), next => {
      const to = indexOf(next.anchor as Anchor)
      if (to > from) formats.push({ from, to, winners })
      from = to
      winners = next.winners
      return undefined
    })
  if (end > from) formats.push({ from, to: end, winners })
  return formats
}

/** Returns the index of an anchor; undefined if it is not in the text. A surrogate pair goes with its first half. */
export function indexOfAnchor(text: TextState, anchor: Anchor): number | undefined {
  const index = indexBeside(text, anchor, anchor.isAfter)
  return index && index + Number(cutsPair(text, index))
}

/** Like `indexOfAnchor`, for anchors of the text in ascending order. It searches the tree once for each leaf. */
function ascendingIndices(text: TextState): (anchor: Anchor) => number {
  let spans: readonly Span<string>[] = []
  let next = 0
  let start = 0
  return function indexOf(anchor) {
    for (; next < spans.length; next++) {
      const { run, offset, length, isLive, content } = spans[next] as Span<string>
      const within = anchor.counter - run.start - offset
      if (run.id === anchor.id && within >= 0 && within < length) {
        const index = isLive ? start + within + Number(anchor.isAfter) : start
        const mayCut = !isLive || (content as string).charCodeAt(within) >= 0xd800
        return index + Number(mayCut && cutsPair(text, index))
      }
      if (isLive) start += length
    }
    const path = pathTo(text, anchor) as Path<string>
    spans = (path.nodes[path.depth] as Node<string>).spans
    next = path.at[path.depth] as number
    start = indexAtPath(path) - (spanAt(path).isLive ? path.within : 0)
    return indexOf(anchor)
  }
}

/** The position of the unit with an index. */
export function probeOfIndex(text: TextState, index: number): Probe {
  return probeAt(text, pathAt(text.root, index), 0)
}
