/**
 * Rewrites pending changes after a server has rejected one. They keep their dots (write ids) and chain hashes.
 *
 * A rejected change becomes a blank, which has no visible content. A seed is the change that writes a field's initial
 * content. See docs/internals/crdt.md. Load this file lazily: it imports the rules of most types. Those
 * of sequences are an argument.
 */

import { type CausalContext, emptyContext, highestOf, subtractContexts } from '../clocks/causal-context'
import { authoredDots, initialPrefix, isInitialWriter } from '../clocks/initial-writer'
import { type ReplicaId, replicaIdParts } from '../clocks/replica-id'
import { countReplicas, firstReplica, getOf, mapReplicas } from '../clocks/replica-map'
import type { DotWithStamp, Reader, Writer } from '../codec/format'
import { aheadIn } from '../codec/hash-writer'
import { isPlainObject } from '../codec/value'
import { memoByIdentity } from '../core/base/memo'
import { mapFields } from '../core/base/objects'
import { type CarriedField, isCarriedField, withCarried } from '../types/carried'
import type { AnyCrdt, State } from '../types/contract'
import { type DotFun, latestEntry, liveEntries } from '../types/dot-fun'
import { namedRecords } from '../types/named-fields'
import { without } from '../types/sequences/dots'
import { blankOf } from '../types/settle/blank'
import { rebasing } from '../types/settle/rebase'
import { blockOf, cellOf, isDotStore, mapParts, partsOf, type Sequences } from '../types/settle/structure'
import { origin, rebuiltState, usable } from './copies'
import { type Delta, makeDelta, type Seed, seedingOf } from './replica'
import { merge } from './verbs'

/**
 * No counter or length is this large. So from this value on, a number that equals a change's stamp (timestamp) is that
 * stamp. As a time, it is in January 1970.
 */
const unmistakable = 0x10000000000

/** Returns the state of a change with `stamp` in place of every stamp above `limit`. */
function restampedState(type: AnyCrdt, change: Delta<AnyCrdt>, limit: number, stamp: number): unknown {
  const lower = (old: number): number => (old > limit ? stamp : old)
  // A custom type may write the stamp of its change as a plain number.
  const inValue = <Value>(value: Value): Value => {
    if (value === change.stamp && change.stamp > unmistakable) return lower(change.stamp) as Value
    if (Array.isArray(value)) return value.map(inValue) as Value
    if (!isPlainObject(value)) return value
    return mapFields(value as object, inValue) as Value
  }
  // The deletion of a row has its stamp in `time`.
  const inEntry = <Entry extends DotWithStamp & { readonly time?: number }>(entry: Entry): Entry => {
    const { time = 0 } = entry
    if (entry.stamp > limit) return { ...entry, stamp }
    return time > limit ? { ...entry, time: stamp } : entry
  }
  /**
   * The fields of all structs, in writing order. Structs are written by name, to keep the fields of other schema
   * versions.
   */
  const fields: CarriedField[] = []
  let at = 0

  const write = (tape: Writer, state: unknown): void => {
    const writer: Writer = {
      ...tape,
      writeRecord: namedRecords(),
      stamp: old => tape.stamp(lower(old)),
      uint: n => tape.uint(inValue(n)),
      after: (last, n) => tape.after(last, inValue(n)),
      value: value => tape.value(inValue(value)),
      optional: value => tape.optional(inValue(value)),
      dots: (entries, stamped, each) => tape.dots(entries.map(inEntry), stamped, entry => each(entry, writer)),
      list: (items, each) =>
        tape.list(items, (item, i) => {
          if (isField(item)) fields.push(item)
          each(item, i)
        }),
    }
    type.write(writer, state)
  }
  const read = (reader: Reader): unknown => {
    reader.readRecord = (record: AnyCrdt) => {
      const state = [...(record.bottom as readonly unknown[])]
      const carried: CarriedField[] = []
      reader.list(() => {
        const field = fields[at++] as CarriedField
        // Skip the name and type that follow the first use of a field (see `types/named-fields.ts`).
        if (reader.uint() < 2) for (let i = 0; i < 2; i++) reader.value()
        const part: unknown = field.type.read(reader)
        if (isCarriedField(field)) carried.push(field.withState(part))
        else state[record.children.findIndex(([name]) => name === (field as CarriedField).name)] = part
      })
      return withCarried(record, state, carried)
    }
    return type.read(reader)
  }
  return rebuiltState({ ...type, write, read }, change.state, { origin })
}

/**
 * Returns the state of a change in which each restored value with a stamp above `limit` gets the stamp of the write
 * that it replaces in `held`.
 *
 * An undo restores a register's value under its old stamp. With a new one, it would win over writes that it had lost
 * to.
 */
function withRestoredLowered(type: AnyCrdt, change: Delta<AnyCrdt>, held: unknown, limit: number): unknown {
  const isRestored = ({ stamp }: DotWithStamp): boolean => stamp > limit && stamp !== change.stamp
  const lower = (part: AnyCrdt, state: unknown, [old]: readonly unknown[]): unknown => {
    if (!isDotStore(part)) return mapParts(part, state, [old], lower)
    // A move in a tree keeps its stamp, because it must win over the moves that remain.
    if (blockOf(part) === 'moves') return state
    const entries = state as DotFun<unknown>
    const before = liveEntries(old as DotFun<unknown>)
    const replaced = latestEntry(without(before, without(before, entries)))
    if (replaced === undefined || !entries.some(isRestored)) return state
    return entries.map(entry => (isRestored(entry) ? { ...entry, stamp: replaced.stamp } : entry))
  }
  return lower(type, change.state, [held])
}

function isField(item: unknown): item is CarriedField {
  return typeof (item as Partial<CarriedField> | null | undefined)?.type?.read === 'function'
}

export { rebasesAlone, refills, removesMissing } from '../types/settle/dot-stores'
export { hasTotals } from '../types/settle/rebase'
export { cellOf, hasSequences, type Sequences, somePart } from '../types/settle/structure'
export { meetsWaiting, neighborsOf, staysWaiting } from '../types/settle/waiting'

/**
 * Returns what stays of a rejected change: its dots, and the sequence elements that it inserted, as tombstones.
 *
 * It keeps the seeds that `type` declares. It drops other seeds, and holds nothing in their top-level fields.
 */
export function blankDelta<T extends AnyCrdt>(type: T, change: Delta<T>, sequences: Sequences): Delta<T> {
  const delta = usable(type, change)
  const seeds = seedsOf(type).filter(seed => getOf(delta.seen, writerOf(seed)))
  const unknown = delta.seen.ids.filter(id => isInitialWriter(id) && !seeds.some(seed => writerOf(seed) === id))
  const blank = blankOf(type, delta.state, sequences)
  const state = unknown.length === 0 ? blank : withoutFieldsOf(type, blank, unknown)
  return withSeeds(type, seeds, withState(type, emptyChange(type, delta), state))
}

/** Returns true if a type or one of its parts makes its own blanks. */
export const hasCustomBlank: (type: AnyCrdt) => boolean = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): boolean => {
  // The parts of a product need not be whole types.
  const { blank, children = [] } = type as Partial<AnyCrdt>
  const inner = [...children.map(([, child]) => child), ...(partsOf(type) ?? []), cellOf(type)]
  return blank !== undefined || inner.some(each => each !== undefined && hasCustomBlank(each))
})

/**
 * Returns a change that keeps only its author's dots and their chain hashes.
 *
 * It lists no keys, so it merges like a snapshot. That drops any tombstone which was waiting for one of its dots.
 */
export function emptyChange<T extends AnyCrdt>(type: T, delta: Delta<T>): Delta<T> {
  const seen = authoredDots(delta.seen)
  const chains = mapReplicas(delta.chains, (marks, id) => getOf(seen, id) && marks)
  return makeDelta<T>(false, seen, emptyContext(), chains, delta.stamp, type.bottom as State<T>)
}

interface RebaseOptions {
  readonly sequences: Sequences
  /** The dots of the rejected changes. */
  readonly voids?: CausalContext
  /** Rebases as much as possible instead of failing. */
  readonly isForced?: boolean
}

/**
 * Returns a change as if it had been made on `now` instead of `was`; `change` itself if that makes no difference.
 *
 * Returns undefined if it depends on a rejected change, or on a dropped seed that `type` does not declare.
 *
 * @param was A version without this change, with the earlier pending changes as they were made.
 * @param now The same version with their blanks and rebased forms.
 */
export function rebaseDelta<T extends AnyCrdt>(
  type: T,
  change: Delta<T>,
  was: Delta<T>,
  now: Delta<T>,
  { sequences, voids = emptyContext(), isForced = false }: RebaseOptions,
): Delta<T> | undefined {
  if (was.state === now.state) return change
  const delta = usable(type, change)
  const seeds = droppedSeeds(type, delta, was, now)
  if (seeds === undefined) return undefined

  const id = authorOf(delta)
  const last = { id, counter: highestOf(delta.seen, id) }
  const rebase = rebasing(
    { seen: delta.seen, last, followsOwnVoid: (getOf(voids, id)?.[0] ?? last.counter) < last.counter, sequences },
    isForced,
  )
  const state = rebase(type, delta.state, usable(type, was).state, withSeeds(type, seeds, usable(type, now)).state)
  if (state === undefined) return undefined
  return withSeeds(type, seeds, state === delta.state ? change : withState(type, delta, state))
}

/**
 * Returns the seeds that a change needs, and that only rejected changes had brought. Returns undefined if `type` lacks
 * one of them.
 */
function droppedSeeds(
  type: AnyCrdt,
  delta: Delta<AnyCrdt>,
  was: Delta<AnyCrdt>,
  now: Delta<AnyCrdt>,
): readonly Seed[] | undefined {
  if (was.seen === now.seen) return []
  const isDropped = (id: ReplicaId): boolean => !!getOf(was.seen, id) && !getOf(now.seen, id) && !getOf(delta.seen, id)
  const unknown = seedWriters(was.seen).filter(id => isDropped(id) && !seedsOf(type).some(s => writerOf(s) === id))
  if (unknown.length > 0 && withoutFieldsOf(type, delta.state, unknown) !== delta.state) return undefined
  return seedsOf(type).filter(seed => isDropped(writerOf(seed)) && !seed.isUntouched(delta.state))
}

/** Returns the seeds of the fields that a state has never written. */
export function unwrittenSeeds(type: AnyCrdt, state: unknown): readonly Seed[] {
  return seedsOf(type).filter(seed => seed.isUntouched(state))
}

/** Returns the seeds that a version had, and that its replacement lacks together with all edits of their fields. */
export function lostSeeds(type: AnyCrdt, old: Delta<AnyCrdt>, next: Delta<AnyCrdt>): readonly Seed[] {
  return unwrittenSeeds(type, next.state).filter(
    seed => getOf(old.seen, writerOf(seed)) && !getOf(next.seen, writerOf(seed)),
  )
}

/**
 * Returns true if a change edits the field of a seed, and brings no initial content for it, not even that of another
 * schema.
 */
export function omitsSeed({ state, seen }: Delta<AnyCrdt>, seed: Seed): boolean {
  const { name } = replicaIdParts(writerOf(seed))
  return !seed.isUntouched(state) && !seedWriters(seen).some(id => replicaIdParts(id).name === name)
}

/**
 * Lowers the stamp of a change to `stamp`, and so every stamp in its state that exceeds `limit`.
 *
 * @param held The state that the change is merged into.
 */
export function restampDelta<T extends AnyCrdt>(
  type: T,
  change: Delta<T>,
  limit: number,
  stamp: number,
  held: unknown = type.bottom,
): Delta<T> {
  const delta = usable(type, change)
  const chains = mapReplicas(delta.chains, (marks, id) =>
    id === authorOf(delta) ? marks.map((mark, i) => (i === marks.length - 1 ? { ...mark, stamp } : mark)) : marks,
  )
  const lowered = { ...delta, state: withRestoredLowered(type, delta, held, limit) }
  const state = restampedState(type, lowered, limit, stamp) as State<T>
  return makeDelta<T>(delta.names, delta.seen, delta.ahead, chains, stamp, state)
}

function withState<T extends AnyCrdt>(type: T, { names, seen, chains, stamp }: Delta<T>, state: unknown): Delta<T> {
  return makeDelta<T>(names, seen, subtractContexts(aheadIn(type, state), seen), chains, stamp, state as State<T>)
}

/** Returns the writer of one change. */
export function authorOf({ seen }: Delta<AnyCrdt>): ReplicaId {
  return (countReplicas(seen) === 1 ? seen : authoredDots(seen)).ids[0] as ReplicaId
}

function withSeeds<T extends AnyCrdt>(type: T, seeds: readonly Seed[], version: Delta<T>): Delta<T> {
  return seeds.reduce((all, seed) => merge(type, all, seed.delta as Delta<T>), version)
}

function seedsOf(type: AnyCrdt): readonly Seed[] {
  return seedingOf(type)?.seeds(type) ?? []
}

function writerOf({ delta }: Seed): ReplicaId {
  return delta.seen.ids[0] as ReplicaId
}

/** Returns the writers of initial content in a context. O(log w) each. */
function seedWriters(seen: CausalContext): readonly ReplicaId[] {
  const ids: ReplicaId[] = []
  let id = firstReplica(seen, initialPrefix as ReplicaId)
  for (; id !== undefined && isInitialWriter(id); id = firstReplica(seen, `${id}\0` as ReplicaId)) ids.push(id)
  return ids
}

/** Empties the top-level fields that some writers of initial content belong to. */
function withoutFieldsOf(type: AnyCrdt, state: unknown, writers: readonly ReplicaId[]): unknown {
  const isSeeded = (field: string): boolean => writers.some(id => isInitialWriter(id, field))
  if (isSeeded('')) return type.bottom
  return mapParts(type, state, [], (child, part, _, name) => (isSeeded(String(name)) ? child.bottom : part))
}
