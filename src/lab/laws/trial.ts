/**
 * Picks sample values from a history for the laws, and caches their encodings, views and merges.
 *
 * All samples are reachable: versions, deltas and delta groups. Unreachable states would report false bugs and miss
 * real ones.
 */
import { randomFrom, randomShuffle } from '../../core/base/random'
import { emptyDelta } from '../../replica/replica'
import type { State } from '../../types/contract'
import type { Change, Version, World } from './interpret'
import type { AnyDelta, AnyReplica } from './verbs'
import { textOfBytes, viewText } from './view-text'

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
 * import fc from 'fast-check'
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
  if (world.failure !== undefined) return withPoints(world, () => [])
  try {
    return withPoints(world, versions => replicaPoints(world, versions))
  } catch (error) {
    return trialOf({ ...world, failure: { step: world.history.steps.length, error } })
  }
}

function withPoints(world: World, pointsOf: (versions: readonly Version[]) => readonly Point[]): Trial {
  const { subject, verbs } = world
  const { type } = subject
  const merges = new Map<Point, Map<Point, AnyDelta>>()
  const changes = world.changes.filter(change => change.delta !== undefined)
  const versions = distinct(world.versions)
  const shuffled: Trial['shuffled'] = (items, salt) =>
    randomShuffle(randomFrom(world.history.seed * 64 + salt), items)[0]
  const replicas = pointsOf(versions)
  return {
    world,
    changes,
    points: replicas.length === 0 ? replicas : [...replicas, ...deltaPoints(world, shuffled(changes, 0))],
    replicas,
    versions,
    bytes: remembered(
      value => textOfBytes(verbs.encode(type, value)),
      versions.map(version => [version.value, version.bytes]),
    ),
    view: remembered(
      value => viewText(subject, verbs, value),
      versions.map(version => [version.value, version.view]),
    ),
    form: remembered(value => JSON.stringify(verbs.toJson(type, value).state)),
    merged(a, b) {
      const row = merges.get(a) ?? new Map<Point, AnyDelta>()
      merges.set(a, row)
      const known = row.get(b) ?? verbs.merge(type, a.value, b.value)
      row.set(b, known)
      return known
    },
    withState: ({ seen, ahead, chains, names, stamp }, state) => ({ seen, ahead, chains, names, stamp, state }),
    settled: remembered(value => (value.names ? verbs.merge(type, verbs.replica(type, 'zz-settled'), value) : value)),
    shuffled,
  }
}

export function nothing({ world }: Trial): AnyDelta {
  return emptyDelta(world.subject.type)
}

/** An empty replica that occurs in no history. */
export function fresh({ world }: Trial): AnyReplica {
  return world.verbs.replica(world.subject.type, 'zz-fresh')
}

function replicaPoints(world: World, versions: readonly Version[]): readonly Point[] {
  const { subject, verbs, newest } = world
  const chosen = distinct([...newest, versions[Math.floor(versions.length / 2)] as Version])
  const points = chosen.map(version => pointOf(world, version))
  const [first, ...rest] = newest as readonly [Version, ...Version[]]
  const all = rest.reduce((sum, { value }) => verbs.merge(subject.type, sum, value), first.value)
  const knows = new Set(newest.flatMap(version => [...version.knows]))
  return chosen.some(version => version.value === all)
    ? points
    : [...points, { label: 'all merged', value: all, knows }]
}

function deltaPoints({ subject, verbs }: World, changes: readonly Change[]): readonly Point[] {
  const [one, two] = changes
  if (one === undefined) return []
  if (two === undefined) return [deltaPoint(one)]
  const value = verbs.merge(subject.type, two.delta as AnyDelta, one.delta as AnyDelta)
  const group = {
    label: `changes ${two.number + 1}+${one.number + 1}`,
    value,
    knows: new Set([one.number, two.number]),
  }
  return [deltaPoint(one), group]
}

export function deltaPoint(change: Change): Point {
  return { label: `change ${change.number + 1}`, value: change.delta as AnyDelta, knows: new Set([change.number]) }
}

export function pointOf(world: World, version: Version): Point {
  const label = `${world.names[version.column]} after step ${version.step}`
  return { label, value: version.value, knows: version.knows }
}

function distinct(versions: readonly Version[]): readonly Version[] {
  const known = new Set<AnyReplica>()
  return versions.filter(({ value }) => !known.has(value) && known.add(value))
}

function remembered<Result>(
  compute: (value: AnyDelta) => Result,
  start: readonly (readonly [AnyDelta, Result])[] = [],
): (value: AnyDelta) => Result {
  const known = new Map(start)
  return value => {
    const hit = known.get(value)
    if (hit !== undefined) return hit
    const result = compute(value)
    known.set(value, result)
    return result
  }
}
