/**
 * Implements initial content as *seeds*: changes by a reserved writer, which every replica computes identically.
 *
 * A seed shows in an untouched field, travels with the field's first edit, and is verified when a peer sends it. See
 * docs/internals/initial.md.
 */

import { emptyContext, highestOf, joinContexts, rangeContext } from '../../clocks/causal-context'
import { type Dot, dotText } from '../../clocks/dot'
import { initialName } from '../../clocks/initial-writer'
import { type ReplicaId, replicaId } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import { goneStamp } from '../../codec/format'
import { hashWriter } from '../../codec/hash-writer'
import { valuesEqual } from '../../codec/value'
import { invariant, named, pathText } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { withItem } from '../../core/collections/arrays'
import { champSingle } from '../../core/collections/champ'
import { type LeafField, leafFieldsOf, withLeafField } from '../../protocol/sync/core/leaf-fields'
import { merge } from '../../replica/merge'
import { reconcile } from '../../replica/reconcile'
import { type Delta, makeDelta, makeReplica, replica, type Seed, type Seeding } from '../../replica/replica'
import type { AnyCrdt, Template } from '../../types/contract'
import { dotEntry, emptyDotFun } from '../../types/dot-fun'
import { namedRecords } from '../../types/named-fields'
import { memoIfObject } from '../../views/view'

/** A seed with its writer and its field. */
interface FieldSeed extends Seed {
  readonly id: ReplicaId
  readonly leaf: LeafField
}

/** Returns the seed of a leaf field of `root`, or undefined if the content is empty. Throws for invalid content. */
function seedOf(root: AnyCrdt, leaf: LeafField, template: Template): FieldSeed | undefined {
  const { type, names } = leaf
  const name = initialName(names[0] ?? '')
  const trial = named(
    () => (names.length === 0 ? 'Initial content' : `${pathText(names)}: Initial content`),
    () => written(template, name),
  )
  if (trial.state === type.bottom) return undefined
  // Equal ids mean equal changes, whichever release computes them.
  const hash = hashOf(type, trial.state, [...names, highestOf(trial.seen, name as ReplicaId)]) || 1
  const id = replicaId(name, hash)
  const { seen, stamp, state } = written(template, id)
  const counter = highestOf(seen, id)
  const marker = markerOf(type, { id, counter: counter + 1 })
  const part: unknown = marker === undefined ? state : type.join(state, marker, seen, emptyContext(), null)
  const ahead = marker === undefined ? emptyContext() : rangeContext(id, counter + 1, counter + 1)
  const chains = { ids: [id], values: [[{ counter, hash, stamp }]] }
  return {
    id,
    leaf,
    delta: makeDelta(true, seen, ahead, chains, stamp, withLeafField(root.bottom, leaf, part)),
    isUntouched: whole => leaf.get(whole) === type.bottom,
  }
}

/** Hashes struct fields by name, so that adding an empty field does not change the hash. */
function hashOf(type: AnyCrdt, state: unknown, salt: unknown = null): number {
  const writer = hashWriter(0)
  writer.value(salt)
  writer.writeRecord = namedRecords()
  type.write(writer, state)
  return writer.hash()
}

function written({ type, content }: Template, writer: string): Delta<AnyCrdt> {
  const empty = replica(type, writer)
  const staysWritten = type.kind === 'lattice' || keepsTraces.test(type.tag)
  invariant(
    !/^(presence|boundedCounter)$/.test(type.tag) &&
      (staysWritten || markerOf(type, { id: empty.id, counter: 1 }) !== undefined),
    'value',
    () => `The type ${type.tag} does not support it. Write the content with a change instead.`,
  )
  return reconcile(type, empty, content)[0]
}

/** Matches the causal types whose state never becomes empty again after an edit. */
const keepsTraces = /^(text|rich(Text|Document).*|list|movableList.*|(pn|g|resettable)Counter)$/

/**
 * Returns the tombstone of a change that never arrives. It is permanent, so an emptied field differs from an untouched
 * one.
 */
function markerOf({ kind, tag, bottom, cell }: AnyCrdt & { readonly cell?: AnyCrdt }, dot: Dot): unknown {
  if (kind === 'lattice' || keepsTraces.test(tag)) return undefined
  const removal = [dotEntry(dot.id, dot.counter, goneStamp, undefined)]
  const marked = (empty: unknown): unknown => {
    if (empty === emptyDotFun()) return removal
    return Array.isArray(empty) && empty[0] === emptyDotFun() ? withItem(empty, 0, removal) : undefined
  }
  if (cell === undefined) return marked(bottom)
  const entry = marked(cell.bottom)
  return entry && champSingle(dotText(dot), entry)
}

const seedsOf = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): readonly FieldSeed[] =>
  leafFieldsOf(type).flatMap(leaf => (leaf.type.template && seedOf(type, leaf, leaf.type.template)) ?? []),
)

function filled(type: AnyCrdt, state: unknown): unknown {
  return seedsOf(type).reduce(
    (whole, { isUntouched, leaf, delta }) =>
      isUntouched(whole) ? withLeafField(whole, leaf, leaf.get(delta.state)) : whole,
    state,
  )
}

/** Views are cached by state, so a state must always be filled to the same object. */
const fillerOf = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => memoIfObject(state => filled(type, state)))

function shown(type: AnyCrdt, state: unknown): unknown {
  return seedsOf(type).some(seed => seed.isUntouched(state)) ? fillerOf(type)(state) : state
}

/** Returns true if a version has the real seed, and not a forged one. Merging the real seed then changes nothing. */
function isGenuine({ id, leaf, delta, isUntouched }: FieldSeed, { seen, chains, state }: Delta<AnyCrdt>): boolean {
  if (!valuesEqual([getOf(seen, id), getOf(chains, id)], [delta.seen.values[0], delta.chains.values[0]])) return false
  // A replica that may not read the field has the seed's change ids without its content.
  if (isUntouched(state)) return true
  const { type, get } = leaf
  const hash = (part: unknown): number => hashOf(type, type.withoutHistory?.(part) ?? part)
  return hash(type.join(get(delta.state), get(state), delta.seen, seen, null)) === hash(get(state))
}

/** The code that types with initial content bring along. */
export const seeding: Seeding = {
  seeds: seedsOf,
  shown,
  change(type, replica, make) {
    const { id, ahead, chains, stamp, state, log } = replica
    const waiting = seedsOf(type).filter(seed => seed.isUntouched(state))
    if (waiting.length === 0) return make(replica)
    const seen = waiting.reduce((all, seed) => joinContexts(all, seed.delta.seen), replica.seen)
    const latest = Math.max(stamp, ...waiting.map(seed => seed.delta.stamp))
    const [, edit] = make(makeReplica(id, seen, ahead, chains, latest, shown(type, state), log))
    const delta = waiting.reduce(
      (all, seed) => (seed.isUntouched(edit.state) ? all : merge(type, all, seed.delta as typeof all)),
      edit,
    )
    return [merge(type, replica, delta), delta]
  },
  forgery(type, delta, merged) {
    const forged = seedsOf(type).find(seed => getOf(delta.seen, seed.id) && !isGenuine(seed, merged))
    return forged && `The change has forged initial content for ${pathText(forged.leaf.names) || 'this data'}.`
  },
}
