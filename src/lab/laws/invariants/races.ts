/** Races operations against each other and against themselves, at the points and edges of the survey. */

import { getOrAdd } from '../../../core/base/objects'
import { groupsOf, times } from '../../check/collections'
import { startOf } from './climb'
import { countCall } from './coverage'
import { type Cycle, lapsOf, renewedMoves, repeaterOf, runMoves, slotsOf } from './cycles'
import { inputPool } from './inputs'
import type { Edge } from './limits'
import type { Operation } from './model'
import { isEnum } from './parts'
import { finish, runAny, type Search } from './random-search'
import { ancestorsOf, batched, copiesAt, type Move, movesBetween, type Point, type Survey } from './survey'
import { afterSetup, applyStep, attempt, callCount, pendingAt, resume, runEverywhere, start, type World } from './world'

/** A history. After `fork`, each branch runs on its own replica, and then all changes arrive in a random order. */
export interface Race {
  readonly fork: Point
  readonly branches: readonly (readonly Move[])[]
  /** Further operations of the second replica, with inputs that are linked to the last move. */
  readonly rivals?: readonly Operation[]
  /** True if the second replica has received the first branch, so that only a third one can miss it. */
  readonly isSequential?: boolean
}

/** A move that a point allows. */
export interface Opening {
  readonly point: Point
  readonly move: Move
}

/** Beyond this many operations, a state is large and its races are slow. */
const callsOfLargeState = 200

/** Returns a world in which the invariant broke, if a race leads to one. */
export function searchRaces(search: Search, survey: Survey, edges: readonly Edge[]): World | undefined {
  const run = racerOf(search, survey)
  for (const race of allRaces(search, survey, edges)) {
    search.histories++
    const world = run(race)
    if (world.broken !== undefined) return world
  }
  return undefined
}

/** Returns a function that runs a race under the guarantees of the search. */
export function racerOf(search: Search, survey: Survey): (race: Race) => World {
  const replicas = Math.min(survey.root.world.names.length, search.limits.replicasMax)
  const worlds = new Map<Point, World>()
  const worldAt = (point: Point): World =>
    getOrAdd(worlds, point, () =>
      point.from === undefined || point.from.move.series !== undefined
        ? afterSetup(point.world, search.model, replicas)
        : runEverywhere(worldAt(point.from.point), point.from.move),
    )
  return race => runFrom(search, worldAt(race.fork), race)
}

function* allRaces(search: Search, survey: Survey, edges: readonly Edge[]): Generator<Race> {
  for (const edge of edges) yield* edgeRaces(search, survey, edge)
  yield* pairRaces(search, survey)
  for (const group of groupsOf(edges, edge => edge.plan)) yield* longRaces(search, survey, group.at(-1) as Edge)
}

function runFrom(search: Search, from: World, { fork, branches, rivals = [], isSequential = false }: Race): World {
  const { dice, inputs, tally } = search
  const count = from.names.length
  const pool = inputPool(inputs, dice, fork.choices)
  let world = from
  for (const move of branches.flat()) {
    // With a pause, the other replicas read a strong field before this one has written it.
    const pause = dice.pick(isSequential ? [1, 1, 2, undefined] : [0, 0, 0, 0, 0, 1, undefined])
    const step = { ...move, replica: move.replica % count, now: dice.below(1000), pause }
    world = resume(world, step.replica)
    if (world.broken !== undefined) return world
    const execution = attempt(world, step)
    countCall(tally, move.operation, execution)
    pool.keep(move.operation, move.draw)
    world = start(world, step, execution)
  }
  const replica = secondReplica(branches[0] ?? [], count)
  if (isSequential) world = pendingAt(world, replica).reduce(applyStep, world)
  const round = { search, pool, calls: Math.max(fork.calls, ...branches.flat().map(move => move.id)) }
  for (const operation of rivals)
    world = runAny(round, resume(world, replica), replica, [operation], { isLinked: true, tries: 8 })
  return finish(dice, world, isSequential || dice.chance(20))
}

function secondReplica(first: readonly Move[], count: number): number {
  return ((first.at(-1)?.replica ?? 0) + 1) % count
}

/** Returns a race in which a second replica runs `cycle` while the first one runs `first`. */
function against(survey: Survey, fork: Point, first: readonly Move[], cycle: Cycle): Race {
  const { dice, inputs } = survey
  const from = { replica: secondReplica(first, fork.world.names.length), calls: fork.calls + callCount(first) }
  const second = renewedMoves(survey, cycle, from, () => ({ seed: dice.pick(inputs.seeds.common) }))
  return { fork, branches: [first, second] }
}

/** Returns a race in which every other replica repeats the plan of an edge, as far as its guard allows. */
function allAgainst(survey: Survey, edge: Edge, fork: Point, count: number): Race {
  const repeat = repeaterOf(survey, edge.plan)
  const { replica: first } = startOf(edge.plan)
  const branches: (readonly Move[])[] = [[...movesBetween(fork, edge.point), ...edge.moves]]
  for (const replica of fork.world.names.keys()) {
    if (replica === first) continue
    const from = { replica, copies: copiesAt(fork, replica), calls: fork.calls + callCount(branches.flat()) }
    branches.push(batched(Array.from(lapsOf(repeat, from, count), lap => lap.moves).flat()))
  }
  return { fork, branches }
}

/** Replicas compete for the last repetition, and then it meets each operation that is allowed there. */
function* edgeRaces({ dice }: Search, survey: Survey, edge: Edge): Generator<Race> {
  const { point, moves } = edge
  for (const count of [1, 1, 1, 3]) yield allAgainst(survey, edge, point, count)
  for (const group of groupsOf(survey.allowed.get(point) ?? [], move => move.operation)) {
    const rival = dice.pick(group)
    yield against(survey, point, moves, { moves: [rival], renewed: [] })
    yield { fork: point, branches: [moves], rivals: [rival.operation] }
  }
  for (const operation of survey.declared.rule.operations)
    yield { fork: point, branches: [moves], rivals: [operation], isSequential: true }
}

/** Every replica climbs to the edge offline. This finds guards with a safety margin, and quotas that are too high. */
function* longRaces({ model }: Search, survey: Survey, edge: Edge): Generator<Race> {
  const { plan, point, moves, count } = edge
  const lap = runMoves(survey, startOf({ ...plan, from: point }), moves)
  const writes = lap?.executions.flatMap(execution => execution.writes) ?? []
  if (writes.some(({ at }) => model.fields[at]?.level !== 'strong'))
    yield allAgainst(survey, edge, plan.from, count + 1)
}

/** Returns the openings of each operation. Those in large states count only if it has no small ones. */
export function openingsOf(survey: Survey): readonly (readonly Opening[])[] {
  const all = [...survey.allowed].flatMap(([point, moves]) => moves.map((move): Opening => ({ point, move })))
  return groupsOf(all, ({ move }) => move.operation).map(openings => {
    const small = openings.filter(({ point }) => point.calls <= callsOfLargeState)
    return small.length > 0 ? small : openings
  })
}

/** Gives each pair of operations the same effort, however rare the states that allow them. */
function* pairRaces(search: Search, survey: Survey): Generator<Race> {
  const groups = openingsOf(survey)
  // Half of the effort goes to operations that race against themselves.
  const effort = search.limits.histories / 2 / groups.length
  for (const group of groups) yield* upTo(effort, () => selfRace(survey, search.dice.pick(group)))
  for (const group of groups)
    for (const other of groups)
      yield* upTo(effort / groups.length, () => pairRace(survey, search.dice.pick(group), other))
}

function* upTo(effort: number, draw: () => Race): Generator<Race> {
  for (let spent = 0; spent < effort; ) {
    const race = draw()
    spent += 1 + race.fork.calls / 1000 + callCount(race.branches.flat()) / 50
    yield race
  }
}

/** Both replicas run the same moves, with some parts changed. They may take two orders through the same steps. */
function selfRace(survey: Survey, { point, move }: Opening): Race {
  const { dice } = survey
  const forks = ancestorsOf(point).filter(each => each.world.setup === point.world.setup)
  const fork = dice.pick([point, point, dice.pick(forks), forks.at(-1) as Point])
  const moves = [...movesBetween(fork, point), move]
  const percent = dice.pick([0, 30, 50, 70])
  const slots = slotsOf(moves, ({ part }) => moves.length === 1 || !isEnum(part) || dice.chance(25))
  return against(survey, fork, moves, { moves, renewed: slots.filter(() => dice.chance(percent)) })
}

/** Races a move against another operation, at the same point or on a replica that is some steps behind. */
function pairRace(survey: Survey, { point, move }: Opening, rivals: readonly Opening[]): Race {
  const { dice, declared } = survey
  const { operation } = (rivals[0] as Opening).move
  const more = times(dice.pick([0, 0, 0, 1, 3]), () => dice.pick(declared.rule.operations))
  const direct = { fork: point, branches: [[move]], rivals: [operation, ...more] }
  if (dice.chance(40)) return { ...direct, isSequential: dice.chance(50) }
  // The later two branches part, the likelier they are about the same order or account.
  const ancestors = new Set(ancestorsOf(point))
  const forkWith = (rival: Opening): Point => ancestorsOf(rival.point).find(each => ancestors.has(each)) as Point
  const candidates = times(dice.pick([1, 8, 32]), () => dice.pick(rivals))
  const rival = candidates.reduce((best, each) => (forkWith(each).calls > forkWith(best).calls ? each : best))
  const fork = forkWith(rival)
  const moves = [...movesBetween(fork, rival.point), rival.move]
  if (moves.some(each => each.series !== undefined)) return direct
  return { ...against(survey, fork, [...movesBetween(fork, point), move], { moves, renewed: [] }), rivals: more }
}
