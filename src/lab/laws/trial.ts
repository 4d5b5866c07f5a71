/**
 * Picks sample values from a history for the laws, and caches their encodings, views and merges.
 *
 * All samples are reachable: versions, deltas and delta groups. Unreachable states would report false bugs and miss
 * real ones.
 */

import { getOrAdd } from '../../core/base/objects'
import { randomFrom, randomShuffle } from '../../core/base/random'
import type { State } from '../../types/contract'
import { type Change, hasDelta, type Version, type World } from './interpret'
import { type AnyDelta, type AnyReplica, bytesText, groupOf, mergeAll, replicaFor, shown } from './subject'

/** A sample value from a history, with the numbers of the changes that it contains. */
export interface Point {
  readonly label: string
  readonly value: AnyDelta
  readonly knows: ReadonlySet<number>
}

/** The input of a law: an interpreted history with sample values and cached results. */
export interface Trial {
  readonly world: World
  /** The changes, without no-ops. */
  readonly changes: readonly Change[]
  /** At most seven samples: the newest versions, their merge, an older version, a delta and a group of two deltas. */
  readonly points: readonly Point[]
  /** The samples that are replica versions. */
  readonly replicas: readonly Point[]
  /** All distinct versions. */
  readonly versions: readonly Version[]
  /**
   * Returns the canonical bytes as text. `view` does the same for the plain view, and `form` for the JSON of the state
   * alone.
   */
  bytes(value: AnyDelta): string
  view(value: AnyDelta): string
  form(value: AnyDelta): string
  /** Returns the merge of two samples. */
  merged(a: Point, b: Point): AnyDelta
  /** Returns a value as a state: a delta that lists its removals is merged into an empty replica. */
  settled(value: AnyDelta): AnyDelta
  /** Returns a copy of the value with a different state. */
  withState(value: AnyDelta, state: State<never>): AnyDelta
  /** Shuffles items deterministically, by the history's seed and `salt`. */
  shuffled<Item>(items: readonly Item[], salt: number): readonly Item[]
}

/**
 * Prepares an interpreted history for a law's `check`. The trial has no `points` if a step or the final merge threw.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { interpret, trialOf } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * const world = interpret(counter, { steps: [{ kind: 'edit', at: 0, ops: [5] }], delivery: 'any', seed: 0 })
 * trialOf(world).changes.length // => 1
 * ```
 */
export function trialOf(world: World): Trial {
  try {
    return sampled(world)
  } catch (error) {
    return sampled({ ...world, failure: { step: world.history.steps.length, error } })
  }
}

function sampled(world: World): Trial {
  const changes = world.changes.filter(hasDelta)
  const versions = distinct(world.versions)
  const shuffled: Trial['shuffled'] = (items, salt) =>
    randomShuffle(randomFrom(world.history.seed * 64 + salt), items)[0]
  const replicas = world.failure ? [] : replicaPoints(world, versions)
  const recorded = new Map<AnyDelta, Version>(versions.map(version => [version.value, version]))
  const merged = cached((a: Point) => cached((b: Point) => mergeAll(world, a.value, b.value)))
  return {
    world,
    changes,
    points: world.failure ? [] : [...replicas, ...deltaPoints(world, shuffled(changes, 0))],
    replicas,
    versions,
    bytes: cached(value => recorded.get(value)?.bytes ?? bytesText(world, value)),
    view: cached(value => recorded.get(value)?.view ?? shown(world, value)),
    form: cached(value => JSON.stringify(world.verbs.toJson(world.subject.type, value).state)),
    merged: (a, b) => merged(a)(b),
    withState: ({ seen, ahead, chains, names, stamp }, state) => ({ seen, ahead, chains, names, stamp, state }),
    settled: cached(value => (value.names ? mergeAll(world, replicaFor(world, 'zz-settled'), value) : value)),
    shuffled,
  }
}

/** Returns an empty replica that occurs in no history. */
export const fresh = (world: World): AnyReplica => replicaFor(world, 'zz-fresh')

export const valuesIn = <Value>(items: readonly { readonly value: Value }[]): Value[] => items.map(({ value }) => value)

/** Merges samples or versions from left to right. */
export function mergedPoint(world: World, label: string, parts: readonly (Point | Version)[]): Point {
  return { label, value: groupOf(world, valuesIn(parts)), knows: new Set(parts.flatMap(({ knows }) => [...knows])) }
}

function replicaPoints(world: World, versions: readonly Version[]): readonly Point[] {
  const chosen = distinct([...world.newest, versions[Math.floor(versions.length / 2)] as Version])
  const points = labeled(world, chosen).map(({ label, value, knows }): Point => ({ label, value, knows }))
  const all = mergedPoint(world, 'all merged', world.newest)
  return valuesIn(points).includes(all.value) ? points : [...points, all]
}

function deltaPoints(world: World, [one, two]: readonly Change[]): readonly Point[] {
  if (one === undefined) return []
  if (two === undefined) return [deltaPoint(one)]
  return [
    deltaPoint(one),
    mergedPoint(world, `changes ${two.number + 1}+${one.number + 1}`, [two, one].map(deltaPoint)),
  ]
}

/** A trial is short-lived, so the cache needs no weak references. */
function cached<Key, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const results = new Map<Key, Result>()
  return key => getOrAdd(results, key, () => compute(key))
}

export function deltaPoint(change: Change): Point {
  return { label: `change ${change.number + 1}`, value: change.delta as AnyDelta, knows: new Set([change.number]) }
}

/** Adds a label for reports, which also makes a version a `Point`. */
export function labeled({ names }: World, versions: readonly Version[]): readonly (Version & Point)[] {
  return versions.map(version => ({ label: `${names[version.column]} after step ${version.step}`, ...version }))
}

function distinct(versions: readonly Version[]): readonly Version[] {
  const known = new Set<AnyReplica>()
  return versions.filter(({ value }) => !known.has(value) && known.add(value))
}
