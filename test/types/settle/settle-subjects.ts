// Sequences, trees and rows whose elements carry labels, so that edits can name them in any view.

import fc from 'fast-check'
import {
  type AnyCausalCrdt,
  addWinsSet,
  list,
  lwwRegister,
  movableList,
  orMap,
  resettableCounter,
  richDocument,
  struct,
  text,
  tree,
} from 'meldkit'
import type { RowOptions } from '../../../src/types/row-marks'
import type { Settled } from './settle-histories'

// biome-ignore lint/suspicious/noExplicitAny: the mutators and views of all types pass through here
type Loose = any

/** Random numbers, from which each subject picks an edit and its targets. */
type Dice = readonly [kind: number, a: number, b: number, inner?: Dice]

const die = fc.nat(23)
const dice = (depth: number): fc.Arbitrary<Dice> =>
  depth === 0 ? fc.tuple(die, die, die) : fc.tuple(die, die, die, dice(depth - 1))

interface Labelled extends Settled<Dice, Loose> {
  readonly type: AnyCausalCrdt
  resolve(op: Dice, shown: Loose, label: number): Loose
  apply(edit: Loose, intent: Loose, shown: Loose): unknown
  plain(shown: Loose): unknown
}

const edits = dice(4)
const pick = <Item>(items: readonly Item[], n: number): Item | undefined => items[n % items.length]

/** Letters or values in a row. Their order is checked apart, since it depends on rejected neighbours. */
function elements(name: string, type: AnyCausalCrdt, read: (shown: Loose) => string[]): Labelled {
  return {
    name,
    type,
    edits,
    resolve: ([kind, a], shown, label) =>
      kind % 3 === 0 ? { gone: pick(read(shown), a) } : { at: a, letter: String.fromCharCode(0x4e00 + label) },
    apply(edit, { gone, at, letter }, shown) {
      const all = read(shown)
      if (letter !== undefined) edit.insert(at % (all.length + 1), letter)
      else if (all.includes(gone)) edit.delete(all.indexOf(gone), 1)
    },
    plain: shown => read(shown).sort(),
  }
}

const letters = elements('text', text(), shown => [...shown])

/** A record with one field of each kind of rule, around any other subject. */
function item(inner: Labelled): Labelled {
  const tags = addWinsSet<number>()
  return {
    name: `record with ${inner.name}`,
    type: struct({ id: lwwRegister(0), count: resettableCounter(), tags, inner: inner.type }),
    edits,
    resolve: ([kind, a, , rest], shown, label) =>
      kind % 8 < 4 ? { kind: kind % 8, a: a % 2 } : { inner: inner.resolve(rest!, shown.inner, label) },
    apply(edit, { kind, a, inner: intent }, shown) {
      if (intent !== undefined) return inner.apply(edit.inner, intent, shown.inner)
      const { count, tags } = edit
      return void [() => count.increment(1 + a), count.reset, () => tags.add(a), () => tags.remove(a)][kind]()
    },
    plain: ({ id, count, tags, inner: held }) => [id, count, [...tags].sort(), inner.plain(held)],
  }
}

/** A list of records, which may be movable. */
function rows(name: string, make: (child: AnyCausalCrdt) => AnyCausalCrdt, inner: Labelled): Labelled {
  const child = item(inner)
  return {
    name: `${name} of ${child.name}`,
    type: make(child.type),
    edits,
    resolve([kind, a, b, rest], shown: Loose[], label) {
      const row = pick(shown, a)
      if (row === undefined || kind % 6 === 0) return { label, at: b }
      if (kind % 6 === 1) return { gone: row.id }
      if (kind % 6 === 2 && name !== 'list') return { id: row.id, to: b }
      return { id: row.id, edit: child.resolve(rest!, row, label) }
    },
    apply(edit, { label, at, gone, id, to, edit: intent }, shown: Loose[]) {
      if (label !== undefined) return void edit.insert(at % (shown.length + 1)).id.set(label)
      const index = shown.findIndex(row => row.id === (gone ?? id))
      if (gone !== undefined) return void (index >= 0 && edit.delete(index))
      if (index < 0) return false
      return intent ? child.apply(edit.at(index), intent, shown[index]) : void edit.move(index, to % shown.length)
    },
    plain: (shown: Loose[]) => shown.toSorted((a, b) => a.id - b.id).map(child.plain),
  }
}

/** A tree of records. */
function nodes(options: RowOptions | undefined, inner: Labelled): Labelled {
  const child = item(inner)
  const flat = (all: readonly Loose[], above: readonly number[] = []): Loose[] =>
    all.flatMap(node => [{ ...node, above }, ...flat(node.children, [...above, node.value.id])])
  return {
    name: `tree (${options?.onConflict ?? 'plain'}) of ${child.name}`,
    type: tree(child.type, options),
    edits,
    resolve([kind, a, b, rest], shown, label) {
      const all = flat(shown.roots)
      const [node, parent] = [pick(all, a), pick([undefined, ...all], b)?.value.id]
      if (node === undefined || kind % 6 < 2) return { label, parent }
      if (kind % 6 === 2) return { gone: node.value.id }
      if (kind % 6 === 3) return { id: node.value.id, parent }
      return { id: node.value.id, edit: child.resolve(rest!, node.value, label) }
    },
    apply(edit, { label, parent, gone, id, edit: intent }, shown) {
      const all = flat(shown.roots)
      const [node, target] = [gone ?? id, parent].map(wanted => all.find(each => each.value.id === wanted))
      if (gone !== undefined) return void (node && edit.delete(node.id))
      if ((parent !== undefined && !target) || (label === undefined && !node)) return false
      if (label !== undefined) return void edit.at(edit.create(target?.id ?? null)).id.set(label)
      if (intent) return child.apply(edit.at(node.id), intent, node.value)
      return target !== node && !target?.above.includes(id) && void edit.move(node.id, target?.id ?? null)
    },
    plain: shown =>
      flat(shown.roots)
        .sort((a, b) => a.value.id - b.value.id)
        .map(node => [node.above, child.plain(node.value)]),
  }
}

/** A map of records. With `onConflict`, only an edit that was made as a creation can create a row. */
function keyed(options: RowOptions | undefined, inner: Labelled): Labelled {
  const child = item(inner)
  const blank: unknown = child.type.view(child.type.bottom)
  return {
    name: `orMap (${options?.onConflict ?? 'plain'}) of ${child.name}`,
    type: orMap(child.type, options),
    edits,
    resolve([kind, a, , rest], shown, label) {
      const key = a % 4 === 0 ? 'b' : 'a'
      if (kind % 4 === 0) return { key }
      return { key, isNew: !shown.has(key), edit: child.resolve(rest!, shown.get(key) ?? blank, label) }
    },
    apply(edit, { key, isNew, edit: intent }, shown) {
      if (intent === undefined) return void edit.delete(key)
      if (options && !isNew && !shown.has(key)) return false
      return child.apply(edit.at(key), intent, shown.get(key) ?? blank)
    },
    plain: (shown: Map<string, unknown>) => [...shown.keys()].sort().map(key => [key, child.plain(shown.get(key))]),
  }
}

const values = elements('list', list(), shown => [...shown])
const movable = elements('movableList', movableList(), shown => [...shown])
const rich = elements('richDocument', richDocument(), shown => [...shown.text])
const keep = { onConflict: 'keep' } as const
const hide = { onConflict: 'delete' } as const

const listOfTexts = rows('list', child => list(child), letters)
const movableOfTexts = rows('movableList', child => movableList(child), letters)
const mapOfTexts = keyed(undefined, letters)
const wholeRows = keyed(keep, letters)
const treeOfTexts = nodes(undefined, letters)

const subjects = [
  ...[letters, values, movable, rich, listOfTexts, movableOfTexts, mapOfTexts, wholeRows, treeOfTexts],
  rows('movableList keep', child => movableList(child, keep), values),
  rows('movableList delete', child => movableList(child, hide), rich),
  nodes(keep, movable),
  keyed(hide, movable),
  keyed(keep, listOfTexts),
  keyed(hide, treeOfTexts),
  keyed(undefined, movableOfTexts),
  rows('list', child => list(child), wholeRows),
]

/** A delta has no trace of a tag or a plain row that its change adds and deletes again. */
export const labelled = subjects.map(
  (subject): Labelled => ({
    ...subject,
    dependsOnView(intents) {
      const all = JSON.stringify(intents)
      const deletesRow = subject.name.startsWith('orMap (plain)') && /\{"key":"."\}/.test(all)
      return intents.length > 1 && (deletesRow || /"kind":2.*"kind":3/.test(all))
    },
  }),
)
