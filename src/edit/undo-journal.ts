/**
 * The stored form of one field's undo steps: a log in which each record holds the changes since the previous one.
 *
 * The first snapshot is written whole, and later ones as differences. See docs/internals/undo.md.
 */

import { contextLeq } from '../clocks/causal-context'
import type { Dot } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { entriesFor, joinReplicaMaps, mapReplicas, type ReplicaMap, replicaMapOf } from '../clocks/replica-map'
import { hashOfState } from '../codec/hash-writer'
import { addWriters } from '../codec/size-writer'
import { type Json, valuesEqual } from '../codec/value'
import { withItem } from '../core/collections/arrays'
import { type Champ, champDelete, champGet, champOf, champSet } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import { emptyLedger } from '../protocol/base/ledger'
import { editionOf } from '../protocol/storage/old-editions'
import { type BlobReader, type BlobWriter, checked, noLimits, opened, readFlag } from '../protocol/wire/blobs'
import { decode, encodeQuickly } from '../replica/encode'
import { noneRestored, type RestoredDot, type RestoredDots } from '../replica/restored'
import { diff, merge } from '../replica/verbs'
import { type AnyCrdt, type Schemas, shownState } from '../types/contract'
import type { FieldEdit, Snapshot, Track } from './undo-state'

/** Seeds the checksum. Change this number whenever the record format changes. */
const mark = 0x756e6431

/** The part of a step that concerns one field. */
export interface FieldStep {
  readonly isRedo: boolean
  readonly selection: Json | undefined
  readonly edits: readonly FieldEdit[]
}

/** The state after replaying a field's records. */
export interface Journal {
  /** The type of the struct that holds the field, and the field's index in it. */
  readonly type: AnyCrdt
  readonly at: number
  readonly steps: Map<number, FieldStep>
  restored: RestoredDots
  /** The last snapshot, as a version of that struct. */
  last?: Snapshot
  /** The writers that the records have for that snapshot. They include all that its state names. */
  readonly writers: Set<ReplicaId>
  /** The number of records. */
  length: number
  /** True for a partially loaded map. Its snapshots have only the rows of their edit. */
  isPartial: boolean
}

/** The content of a record. */
export interface Update {
  readonly removed: readonly number[]
  /** New steps and those that grew, oldest first. */
  readonly changed: readonly (readonly [id: number, step: FieldStep])[]
  readonly restored: RestoredDots
}

export function emptyJournal(type: AnyCrdt, at: number, isPartial: boolean): Journal {
  return { type, at, steps: new Map(), restored: noneRestored(), writers: new Set(), length: 0, isPartial }
}

/** Returns the keys that an edit of a map has changed. */
export function keysOfEdit({ before, after }: FieldEdit): string[] {
  const keys: string[] = []
  eachDifference<string, unknown>(before.state, after.state, key => keys.push(key))
  return keys.sort()
}

/** Returns an edit in the form that is saved. */
function savedEdit({ isPartial }: Journal, edit: FieldEdit): FieldEdit {
  if (!isPartial) return edit
  const keys = keysOfEdit(edit)
  const onlyRows = (snapshot: Snapshot): Snapshot => {
    const cells = keys.map(key => [key, champGet(snapshot.state as Champ<string, unknown>, key)] as const)
    return { ...snapshot, state: champOf(cells.filter(([, cell]) => cell !== undefined)) }
  }
  return { ...edit, before: onlyRows(edit.before), after: onlyRows(edit.after) }
}

/**
 * Returns true if the last saved edit of a step now touches other rows of a partially loaded map. Its saved `before`
 * snapshot lacks those rows.
 */
function hasOtherRows({ isPartial, steps }: Journal, [id, { edits }]: Update['changed'][number]): boolean {
  const known = isPartial ? steps.get(id)?.edits : undefined
  if (!known) return false
  return !valuesEqual(keysOfEdit(known.at(-1) as FieldEdit), keysOfEdit(edits[known.length - 1] as FieldEdit))
}

/** Returns the changes of a field's history that its journal lacks. */
export function updateFor({ steps }: Journal, track: Track): Update {
  const { stack, restored } = track
  const removed = new Set(steps.keys())
  const changed: [number, FieldStep][] = []
  for (const side of stack.persist ? [stack.undo, stack.redo] : [])
    for (const step of side) {
      const edits = step.edits.get(track)
      if (!edits) continue
      removed.delete(step.id)
      if (steps.get(step.id)?.edits.at(-1) !== edits.at(-1))
        changed.push([step.id, { isRedo: side === stack.redo, selection: step.selection, edits: [...edits] }])
    }
  return { removed: [...removed], changed: changed.sort(([a], [b]) => a - b), restored }
}

/** Applies an update to a journal, and returns its record. */
export function writeRecord(journal: Journal, { removed, changed, restored }: Update): Uint8Array {
  return checked(mark, to => {
    const { head } = to
    head.uint(journal.length++)
    if (journal.length === 1) head.uint(initialHash(journal))
    const replaced = changed.filter(each => hasOtherRows(journal, each)).map(([id]) => id)
    head.list([...removed, ...replaced], id => {
      head.uint(id)
      journal.steps.delete(id)
    })
    head.list(changed, ([id, step]) => {
      head.uint(id)
      writeStep(journal, to, journal.steps.get(id), step)
      journal.steps.set(id, step)
    })
    writeDots(to, journal.restored.young, restored.young)
    writeDots(to, journal.restored.old, restored.old)
    journal.restored = restored
  })
}

/** Applies the next record to a journal. Throws if it is damaged, out of order, or of another type. */
export function readRecord(journal: Journal, bytes: Uint8Array, schemas: Schemas | undefined): void {
  opened(bytes, mark, from => {
    const { head } = from
    const number = head.uint()
    if (number !== journal.length++) head.refuse('the next record', number)
    if (number === 0 && head.uint() !== initialHash(journal)) head.refuse('the same initial content', 'another')
    head.list(() => journal.steps.delete(head.uint()))
    head.list(() => {
      const id = head.uint()
      journal.steps.set(
        id,
        readStep(from, journal.steps.get(id), () => readSnapshot(journal, from, schemas)),
      )
    })
    journal.restored = { young: readDots(from, journal.restored.young), old: readDots(from, journal.restored.old) }
  })
}

/** Identifies the initial content, which the snapshot before the first edit shows but does not hold. */
function initialHash({ type, at }: Journal): number {
  const state: unknown = shownState(type, type.bottom)[at]
  return state === type.bottom[at] ? 0 : hashOfState(type.children[at]![1], state)
}

/** A known step has grown: its last edit has a new end, and more edits may follow. */
function writeStep(journal: Journal, to: BlobWriter, known: FieldStep | undefined, step: FieldStep): void {
  const count = known?.edits.length ?? 0
  if (!known) {
    to.head.uint(Number(step.isRedo))
    to.head.optional(step.selection)
  } else {
    const { writer, after } = savedEdit(journal, step.edits[count - 1] as FieldEdit)
    writeSnapshot(journal, to, after, writer)
  }
  to.head.list(step.edits.slice(count), edit => {
    const { writer, before, after } = savedEdit(journal, edit)
    to.head.id(writer)
    writeSnapshot(journal, to, before, writer)
    writeSnapshot(journal, to, after, writer)
  })
}

function readStep(from: BlobReader, known: FieldStep | undefined, snapshot: () => Snapshot): FieldStep {
  const { head } = from
  const step = known ?? { isRedo: readFlag(from), selection: head.optional() as Json | undefined, edits: [] }
  const edits = step.edits.map((edit, i, all) => (i === all.length - 1 ? { ...edit, after: snapshot() } : edit))
  head.list(() => edits.push({ writer: head.id(), before: snapshot(), after: snapshot() }))
  if (edits.length === 0) head.refuse('a step with edits', 0)
  return { ...step, edits }
}

function writeSnapshot(journal: Journal, to: BlobWriter, snapshot: Snapshot, writer: ReplicaId): void {
  const { type, at, last } = journal
  const { seen, state } = snapshot
  const version = { ...snapshot, state: state === type.bottom[at] ? type.bottom : withItem(type.bottom, at, state) }
  // After a rejected change or a compaction, the snapshot does not extend the previous one.
  const follows =
    !!last &&
    (last.ledger ?? emptyLedger) === (snapshot.ledger ?? emptyLedger) &&
    contextLeq(last.seen, seen) &&
    editionOf(last.seen) === editionOf(seen)
  const delta = follows ? diff(type, version, last) : version
  // In a partially loaded map, a row can enter or leave the snapshot without any write. A difference cannot express
  // that.
  const isExact =
    follows &&
    (!journal.isPartial || hashOfState(type, merge(type, last, delta).state) === hashOfState(type, version.state))
  to.head.uint(Number(isExact))
  if (!isExact) journal.writers.clear()
  to.blob(encodeQuickly(type, withNeededWriters(journal, isExact ? delta : version, version, writer)))
  journal.last = version
}

/**
 * Leaves out the writers that neither the field nor its edits name, and adds the rest to the journal. A writer that
 * is new to the journal brings all its dots in `version`.
 */
function withNeededWriters(
  { type, writers }: Journal,
  delta: Snapshot,
  version: Snapshot,
  writer: ReplicaId,
): Snapshot {
  const ids = addWriters(new Set([writer, editionOf(version.seen) as ReplicaId]), type, delta.state)
  // A merge ignores a difference without dots, although it may remove something.
  const changed = delta.seen.ids
  if (changed.length > 0 && !changed.some(id => writers.has(id) || ids.has(id))) ids.add(changed[0] as ReplicaId)
  const added = replicaMapOf([...ids].filter(id => !writers.has(id)).map(id => [id, true]))
  const needed = <Value>(changes: ReplicaMap<Value>, all: ReplicaMap<Value>): ReplicaMap<Value> =>
    joinReplicaMaps(
      mapReplicas(changes, (value, id) => (writers.has(id) ? value : undefined)),
      entriesFor(all, added),
      value => value,
    )
  const saved = { ...delta, seen: needed(delta.seen, version.seen), chains: needed(delta.chains, version.chains) }
  for (const id of ids) writers.add(id)
  return saved
}

function readSnapshot(journal: Journal, from: BlobReader, schemas: Schemas | undefined): Snapshot {
  const { type, at, last } = journal
  const base = readFlag(from) ? (last ?? from.head.refuse('a whole snapshot', 'a difference')) : undefined
  const delta = decode(type, from.blob(), { ...noLimits, schemas })
  if (!base) journal.writers.clear()
  for (const id of [...delta.seen.ids, ...delta.ahead.ids]) journal.writers.add(id)
  journal.last = base ? merge(type, base, delta) : delta
  return { ...journal.last, state: journal.last.state[at] }
}

type Generation = RestoredDots['young']

/** Types also record synthetic dots (change ids), so ids and counters are written as plain values. */
function writeDots({ head }: BlobWriter, known: Generation, dots: Generation): void {
  const changed: [string, RestoredDot | undefined][] = []
  eachDifference(known, dots, (key, _, entry) => changed.push([key, entry]))
  head.list(changed, ([key, entry]) => {
    head.value(key)
    head.uint(entry ? 1 : 0)
    for (const { id, counter } of entry ? [entry.older, entry.newer, entry.now] : []) {
      head.value(id)
      head.value(counter)
    }
  })
}

function readDots(from: BlobReader, known: Generation): Generation {
  const { head } = from
  const read = (type: string): unknown => {
    const value = head.value()
    return typeof value === type ? value : head.refuse(`a ${type}`, value)
  }
  const dot = (): Dot => ({ id: read('string') as ReplicaId, counter: read('number') as number })
  let dots = known
  head.list(() => {
    const key = read('string') as string
    dots = readFlag(from) ? champSet(dots, key, { older: dot(), newer: dot(), now: dot() }) : champDelete(dots, key)
  })
  return dots
}
