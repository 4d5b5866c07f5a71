// Secrets that a search finds in encoded bytes, and random edits that write them into each data type.

import type * as meldkit from 'meldkit'
import { onTestFinished, vi } from 'vitest'
import { packer } from '../../../../src/codec/pack'

// biome-ignore lint/suspicious/noExplicitAny: one history edits every data type, in several releases.
export type Loose = any

/** Two characters that no other data has. Texts are edited only between secrets, so their bytes stay together. */
export const secretOf = (number: number): string => String.fromCodePoint(0x20000 + number, 0x2a6d6)
const width = secretOf(0).length

/** Returns the numbers of the secrets in a value, or in bytes. */
export function secretsIn(data: unknown): number[] {
  const text = data instanceof Uint8Array ? Buffer.from(data).toString() : JSON.stringify(data)
  const found = text.matchAll(/([\u{20000}-\u{2a000}])\u{2a6d6}/gu)
  return [...new Set(Array.from(found, ([, first]) => first!.codePointAt(0)! - 0x20000))].sort((a, b) => a - b)
}

/** Returns a value as JSON data. Maps and sets become objects, so their order does not count. */
export function plain(value: Loose): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value.roots ?? value)) return (value.roots ?? value).map(plain)
  const entries: [string, unknown][] = value.has ? [...value.entries()] : Object.entries(value)
  return Object.fromEntries(entries.map(([key, part]) => [key, plain(part)]))
}

/** Stores texts and lists as they are, until the test ends. */
export function withoutCompression(): void {
  const spy = vi.spyOn(packer, 'pack').mockImplementation(bytes => Uint8Array.from([0, ...bytes]))
  onTestFinished(() => spy.mockRestore())
}

/** The choices of one edit. */
export interface Draw {
  /** Returns a number below `count`. */
  readonly below: (count: number) => number
  readonly secret: () => string
}

export type Library = typeof meldkit
type Rule = 'keep' | 'delete' | undefined

/** A data type in any release, with a random edit of it. */
export interface Kind {
  readonly type: (m: Library) => Loose
  readonly edit: (edit: Loose, value: Loose, draw: Draw) => unknown
  /** True if a deleted row with this type keeps its key. */
  readonly keepsKey?: boolean
  /** A `presence` has no undo, and cannot be strong. */
  readonly isPresence?: true
}

const oneOf = ({ below }: Draw, ...edits: (() => unknown)[]): unknown => edits[below(edits.length)]!()
/** Keys share prefixes when they are encoded, so each starts differently. */
const secretKey = ({ secret }: Draw): string => {
  const text = secret()
  return `${text.codePointAt(0)}:${text}`
}
const keyIn = (value: Loose, draw: Draw, fresh = secretKey): string =>
  [...(value?.keys() ?? [])].sort()[draw.below((value?.size ?? 0) + 1)] ?? fresh(draw)
const ruled = (onConflict: Rule) => (onConflict ? [{ onConflict }] : []) as []

const registerOf = (type: Kind['type']): Kind => ({ type, edit: (edit, _, { secret }) => edit.set(secret()) })

const mapOf = (type: Kind['type']): Kind => ({
  type,
  edit(edit, value, draw) {
    const key = keyIn(value, draw)
    const set = () => edit.set(key, { nested: [draw.secret()] })
    oneOf(draw, set, set, () => edit.delete(key))
  },
})

const setOf = (type: Kind['type']): Kind => ({
  type,
  edit(edit, value, draw) {
    const key = keyIn(value, draw)
    return edit.has(key) && draw.below(4) > 0 ? edit.delete(key) : edit.add(key)
  },
})

/** Returns a range of whole secrets. */
function rangeIn(length: number, { below }: Draw, unit = 1): readonly [from: number, count: number] {
  const from = below(length / unit + 1)
  return [from * unit, below(length / unit - from + 1) * unit]
}

function editText(edit: Loose, _: unknown, draw: Draw): void {
  const [from, count] = rangeIn(edit.length, draw, width)
  const insert = () => edit.insert(from, draw.secret() + draw.secret())
  oneOf(draw, insert, insert, () => edit.delete(from, count))
}

const richOf = (type: Kind['type'], names: readonly string[]): Kind => ({
  type,
  keepsKey: true,
  edit(edit, value, draw) {
    const [from, count] = rangeIn(edit.length, draw, width)
    const name = names[draw.below(names.length)]
    const [id] = value?.spans.flatMap((span: Loose) => Object.keys(span.marks.comment ?? {})) ?? []
    if (count === 0) return editText(edit, value, draw)
    oneOf(
      draw,
      () => edit.delete(from, count),
      () => edit.mark(from, from + count, name, draw.secret()),
      () => edit.mark(from, from + count, name, draw.secret()),
      () => (id === undefined ? edit.unmark(from, from + count, 'link') : edit.removeMark(id)),
    )
  },
})

/** A list of plain values, or with `child` one of replicated values. */
const sequenceOf = (type: Kind['type'], child?: Kind): Kind => ({
  type,
  keepsKey: true,
  edit(edit, value, draw) {
    const at = draw.below(edit.length + 1)
    const insert = () => (child ? child.edit(edit.insert(at), undefined, draw) : edit.insert(at, draw.secret()))
    const change = () => (child ? child.edit(edit.at(at), value?.[at], draw) : edit.set(at, draw.secret()))
    const move = () => edit.move?.(at, draw.below(edit.length))
    return at === edit.length ? insert() : oneOf(draw, insert, change, change, move, () => edit.delete(at))
  },
})

const rowsOf = (child: Kind, rule?: Rule): Kind => ({
  type: m => m.orMap(child.type(m), ...ruled(rule)),
  keepsKey: child.keepsKey === true,
  edit(edit, value, draw) {
    const key = keyIn(value, draw, child.keepsKey ? ({ below }) => `row ${below(3)}` : secretKey)
    if (draw.below(4) === 0) return edit.delete(key)
    if (rule !== undefined && !edit.has(key)) edit.create(key)
    child.edit(edit.at(key), value?.get(key), draw)
  },
})

const nodesIn = (nodes: readonly Loose[] = []): Loose[] => nodes.flatMap(node => [node, ...nodesIn(node.children)])

const treeOf = (child: Kind, rule?: Rule): Kind => ({
  type: m => m.tree(child.type(m), ...ruled(rule)),
  keepsKey: true,
  edit(edit, value, draw) {
    const nodes = nodesIn(value?.roots)
    const node = nodes[draw.below(nodes.length + 1)]
    const create = () => child.edit(edit.at(edit.create(node?.id ?? null)), undefined, draw)
    const change = () => child.edit(edit.at(node.id), node.value, draw)
    const move = () => edit.move(node.id, null)
    return node === undefined ? create() : oneOf(draw, create, change, change, move, () => edit.delete(node.id))
  },
})

const structOf = (fields: Record<string, Kind>, make: 'struct' | 'openStruct' = 'struct'): Kind => ({
  type: m => m[make](Object.fromEntries(Object.entries(fields).map(([name, { type }]) => [name, type(m)]))),
  keepsKey: Object.values(fields).some(({ keepsKey }) => keepsKey),
  edit(edit, value, draw) {
    const [name, field] = Object.entries(fields)[draw.below(Object.keys(fields).length)]!
    field.edit(edit[name], value?.[name], draw)
  },
})

const name = registerOf(m => m.lwwRegister(''))
const note: Kind = { type: m => m.text(), keepsKey: true, edit: editText }
const tags = setOf(m => m.addWinsSet())
const settings = mapOf(m => m.lwwMap())
const rich = richOf(m => m.richText({ ...m.usualMarks, comment: { overlaps: true } }), ['link', 'bold', 'comment'])
const likes: Kind = { type: m => m.pnCounter(), keepsKey: true, edit: edit => edit.increment() }
const done: Kind = { type: m => m.enableWinsFlag(), edit: (edit, value) => (value ? edit.disable() : edit.enable()) }
const profile = structOf({ name, tags, done })
const post = structOf({ name, note, likes })
const items = sequenceOf(m => m.list())
const listOf = (child: Kind): Kind => sequenceOf(m => m.list(child.type(m)), child)
const movableOf = (child: Kind, rule?: Rule): Kind =>
  sequenceOf(m => m.movableList(child.type(m), ...ruled(rule)), child)

const withEachRule = (label: string, make: (rule: Rule) => Kind) =>
  Object.fromEntries(
    ([undefined, 'keep', 'delete'] as const).map(rule => [`${label}${rule ? `, ${rule}` : ''}`, make(rule)]),
  )

/**
 * Counters, flags and `maxRegister` hold no text, and `growOnlySet` and `latticeRegister` delete nothing. The elements
 * of a `causalLengthSet` stay.
 */
export const kinds: Record<string, Kind> = {
  register: registerOf(m => m.register('')),
  lwwRegister: name,
  mvRegister: registerOf(m => m.mvRegister()),
  presence: {
    type: m => m.presence(),
    isPresence: true,
    edit: (edit, _, draw) => (draw.below(3) > 0 ? edit.set(draw.secret()) : edit.leave()),
  },
  addWinsSet: tags,
  removeWinsSet: setOf(m => m.removeWinsSet()),
  lwwMap: settings,
  mvMap: mapOf(m => m.mvMap()),
  text: note,
  'text with initial content': { ...note, type: m => m.withInitial(m.text(), secretOf(0)) },
  'lwwMap with initial content': { ...settings, type: m => m.withInitial(m.lwwMap(), { first: secretOf(0) }) },
  richText: rich,
  richDocument: richOf(m => m.richDocument(), ['link', 'color']),
  list: items,
  movableList: sequenceOf(m => m.movableList()),
  struct: structOf({ name, settings, note }),
  openStruct: structOf({ tags, items }, 'openStruct'),
  'list of structs': listOf(post),
  'orMap of maps': rowsOf(rowsOf(settings), 'keep'),
  'orMap of lists': rowsOf(structOf({ items, moved: movableOf(name), rich, outline: treeOf(name) })),
  ...withEachRule('orMap of registers', rule => rowsOf(profile, rule)),
  ...withEachRule('orMap of texts', rule => rowsOf(post, rule)),
  ...withEachRule('movableList of structs', rule => movableOf(post, rule)),
  ...withEachRule('tree of structs', rule => treeOf(post, rule)),
}
