/** Turns declared content into a change by a reserved writer. */

import { emptyContext, highestOf, rangeContext } from '../../clocks/causal-context'
import { type Dot, dotText } from '../../clocks/dot'
import { initialName } from '../../clocks/initial-writer'
import { type ReplicaId, replicaId } from '../../clocks/replica-id'
import { goneStamp } from '../../codec/format'
import { hashWriter } from '../../codec/hash-writer'
import { invariant, named, pathText } from '../../core/base/error'
import { champSingle } from '../../core/collections/champ'
import { type Place, withPlace } from '../../node/sync/leaf-fields'
import { reconcile } from '../../replica/reconcile'
import { type Delta, makeDelta, replica } from '../../replica/replica'
import type { Seed } from '../../replica/seeding'
import type { AnyCrdt, Template } from '../../types/contract'
import { dotEntry, emptyDotFun } from '../../types/dot-fun'
import { namedRecords } from '../../types/named-fields'

/** A seed with its writer and its field. */
export interface PlacedSeed extends Seed {
  readonly id: ReplicaId
  readonly place: Place
}

/** Returns the seed of a leaf field of `root`, or undefined if the content is empty. Throws for invalid content. */
export function seedOf(root: AnyCrdt, place: Place, template: Template): PlacedSeed | undefined {
  const { type, names } = place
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
    place,
    delta: makeDelta(true, seen, ahead, chains, stamp, withPlace(root.bottom, place, part)),
    isUntouched: whole => place.get(whole) === type.bottom,
  }
}

/** Hashes struct fields by name, so that adding an empty field does not change the hash. */
export function hashOf(type: AnyCrdt, state: unknown, salt: unknown = null): number {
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

/** Matches the causal types whose state never returns to bottom. */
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
    return Array.isArray(empty) && empty[0] === emptyDotFun() ? empty.with(0, removal) : undefined
  }
  if (cell === undefined) return marked(bottom)
  const entry = marked(cell.bottom)
  return entry && champSingle(dotText(dot), entry)
}
