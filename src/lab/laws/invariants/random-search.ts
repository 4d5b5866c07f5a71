/**
 * Tries random histories. They find the violations that a few operations reach, on any number of replicas.
 *
 * A round grows a prefix of operations that every replica receives. From points of that prefix it runs races: a few
 * concurrent operations, with deliveries in random order. A prefix with one race counts as one history.
 *
 * A *world* is the state of all replicas after some steps.
 */

import { entryOf, times } from '../../check/collections'
import { type Dice, diceOf } from '../../simulate/keyed-random'
import { valuesOf } from './copies'
import { countCall, type Tally } from './coverage'
import { type InputPool, type Inputs, inputPool } from './inputs'
import type { Model, Operation } from './model'
import { type Draw, isSameDraw } from './parts'
import {
  applyStep,
  attempt,
  expiries,
  pendingAt,
  type RunStep,
  resume,
  settle,
  siteOf,
  start,
  type World,
  worldOf,
} from './world'

/** The size of a search. */
export interface Limits {
  readonly seed: number
  readonly histories: number
  readonly replicasMax: number
  readonly prefixMax: number
  /** The maximum number of operations in a whole history. */
  readonly operationsMax?: number
}

/** A running search under one choice of guarantees. */
export interface Search {
  readonly model: Model
  readonly limits: Limits
  readonly inputs: Inputs
  readonly dice: Dice
  readonly tally: Tally
  histories: number
  pairs: number
}

interface Round {
  readonly search: Search
  readonly pool: InputPool
  /** The operations of the prefix. One that is listed twice is twice as likely. */
  readonly operations: readonly Operation[]
  readonly length: number
  readonly replicas: number
  calls: number
}

/** Prefixes up to this length have a race at every point. */
const shortPrefix = 12
const longPrefix = 60

export function searchOf(model: Model, inputs: Inputs, limits: Limits, tally: Tally = new Map()): Search {
  return { model, limits, inputs, dice: diceOf(limits.seed), tally, histories: 0, pairs: 0 }
}

/** Returns a world in which the invariant broke, if there is one among the random histories. */
export function searchAtRandom(search: Search): World | undefined {
  let world: World | undefined
  for (let count = 0; world === undefined && search.histories < search.limits.histories; count++)
    world = play(drawRound(search, count < 4))
  return world
}

function drawRound(search: Search, isShort: boolean): Round {
  const { limits, inputs, dice } = search
  const isLong = !isShort && dice.chance(6)
  const length = isLong ? longPrefix : dice.pick([0, 1, 2, 2, 3, 4, 6, isShort ? 1 : shortPrefix])
  const replicas = isLong ? 2 : dice.pick([2, 2, 3, 3, 3, 2 + dice.below(limits.replicasMax), limits.replicasMax])
  return {
    search,
    pool: inputPool(inputs, dice),
    operations: drawOperations(search),
    length: Math.min(length, limits.prefixMax, (limits.operationsMax ?? Infinity) - 1),
    replicas: Math.min(replicas, limits.replicasMax),
    calls: 0,
  }
}

/** Picks a few operations and favors one, because an even mix of adds and removes never fills anything. */
function drawOperations({ model, dice }: Search): readonly Operation[] {
  const all = model.rule.operations
  const favorite = dice.pick(all)
  if (dice.chance(20)) return all
  const rest = all.filter(operation => operation !== favorite)
  const count = rest.length === 0 ? 0 : dice.pick([0, 1, 1, 1, 2, 3])
  return [...times(count, () => dice.pick(rest)), ...times(dice.pick([1, 1, 5]), () => favorite)]
}

function play(round: Round): World | undefined {
  const { search, length, replicas } = round
  const { dice, model, limits } = search
  const all = model.rule.operations
  const isSpread = dice.chance(30)
  let world = worldOf(model, replicas)
  let before: World | undefined
  for (let done = 0; ; done++) {
    if (length <= shortPrefix || done === length || dice.chance(4)) {
      const paired = done + 2 <= (limits.operationsMax ?? Infinity) ? racePair(round, world) : world
      const raced = paired.broken === undefined ? race(round, world, done) : paired
      if (raced.broken !== undefined) return raced
      // Later operations must also meet states with merged conflicts.
      if (limits.operationsMax === undefined && dice.chance(10)) world = raced
    }
    if (done === length || search.histories >= limits.histories) return undefined
    const replica = isSpread ? dice.below(replicas) : 0
    const next = runAny(round, world, replica, round.operations)
    if (next === world && before !== undefined) return raceAtLimit(round, before, done - 1)
    if (next !== world) before = world
    // Operations that have never had an effect may need other ones first, as a reply needs a message.
    const prepared = next === world && done < 6 ? runAny(round, world, replica, all) : next
    if (prepared === world) return undefined
    world = settle(prepared)
    if (world.broken !== undefined) return world
  }
}

/** All operations of the prefix refuse now, so replicas compete for the last one that was allowed. */
function raceAtLimit(round: Round, world: World, done: number): World | undefined {
  for (let count = 0; count < 4; count++) {
    const raced = race(round, world, done, round.operations)
    if (raced.broken !== undefined) return raced
  }
  return undefined
}

/** Runs concurrent operations after a prefix of `done` operations, and then delivers everything. */
function race(round: Round, from: World, done: number, given?: readonly Operation[]): World {
  const { search, replicas } = round
  const { dice, limits } = search
  search.histories++
  const all = search.model.rule.operations
  const operations = given ?? dice.pick([round.operations, all, drawOperations(search)])
  const size = dice.chance(5) ? 8 + dice.below(16) : dice.pick([2, 2, 3, 3, 4, 5, 6])
  // Without deliveries, all operations are concurrent. In a chain, each replica first receives all that was sent.
  const style = given === undefined ? dice.pick(['apart', 'apart', 'mixed', 'chain']) : 'apart'
  let replica = dice.below(replicas)
  let world = from
  for (let count = 0; count < Math.min(size, (limits.operationsMax ?? Infinity) - done); count++) {
    const pause = dice.pick(style === 'chain' ? [1, 1, 1, 2, 3, undefined] : [0, 0, 0, 0, 1, 1, 2, undefined])
    world = resume(world, replica)
    if (style === 'chain') world = pendingAt(world, replica).reduce(applyStep, world)
    world = runAny(round, world, replica, operations, { pause, tries: 8 })
    if (style === 'mixed') for (let left = dice.below(4); left > 0; left--) world = deliverAny(dice, world)
    if (dice.chance(75)) replica = (replica + 1) % replicas
  }
  return finish(dice, world, dice.chance(30))
}

/** Runs the next pair of operations with linked inputs. The second is concurrent with the first, or follows it. */
function racePair(round: Round, from: World): World {
  const { search, replicas } = round
  const { dice, model } = search
  const all = model.rule.operations
  const turn = search.pairs++
  const [first, second] = [turn, Math.floor(turn / all.length)].map(at => all[at % all.length] as Operation)
  const follows = dice.chance(60)
  search.histories++
  const pause = follows ? dice.pick([1, 1, 2, undefined]) : 0
  const one = runAny(round, from, 0, [first as Operation], { pause, tries: 8 })
  if (one === from) return from
  // One replica must stay out, so that it can receive the second operation without the first.
  const replica = follows && replicas < 3 ? 0 : 1 % replicas
  const ready = follows ? pendingAt(one, replica).reduce(applyStep, one) : one
  const idle = resume(ready, replica)
  return finish(dice, runAny(round, idle, replica, [second as Operation], { isLinked: true, tries: 8 }), follows)
}

/** Delivers everything. The newest change is the most likely one to lack its causes. */
export function finish(dice: Dice, from: World, isNewestFirst: boolean): World {
  // Sometimes all changes of one field arrive first, as if the other fields were delayed.
  const field = dice.chance(25) ? dice.below(from.model.fields.length) : undefined
  let world = from
  for (const replica of from.sites.keys()) {
    const steps = pendingAt(world, replica).filter(step => step.kind === 'receive')
    if (isNewestFirst) world = steps.reduceRight(applyStep, world)
    else world = steps.filter(({ fields }) => fields.some(at => at === field)).reduce(applyStep, world)
  }
  for (let next = deliverAny(dice, world); next !== world; next = deliverAny(dice, world)) world = next
  return world
}

/** Takes a random step that is pending, and sometimes lets a weak value expire. */
function deliverAny(dice: Dice, world: World): World {
  const expiring = dice.chance(20) ? expiries(world) : []
  if (expiring.length > 0) return applyStep(world, dice.pick(expiring))
  const busy = world.sites.flatMap((site, replica) => (site.inbox.length > 0 || site.running ? [replica] : []))
  return busy.length === 0 ? world : applyStep(world, dice.pick(pendingAt(world, dice.pick(busy))))
}

/** Runs one operation that has an effect. Returns the same world if all tries were refused or changed nothing. */
export function runAny(
  round: Pick<Round, 'search' | 'pool' | 'calls'>,
  world: World,
  replica: number,
  operations: readonly Operation[],
  { pause, isLinked = false, tries = 32 }: { pause?: number | undefined; isLinked?: boolean; tries?: number } = {},
): World {
  if (world.broken !== undefined) return world
  const { search, pool } = round
  const { dice, tally } = search
  const shown = (): object => valuesOf(world.model, siteOf(world, replica).copies)
  const id = ++round.calls
  const tried = new Map<Operation, Draw[]>()
  let operation = dice.pick(operations)
  for (let count = 0; count < tries; count++) {
    // An operation with a strict guard gets several inputs before another one has its turn.
    if (count > 0 && (count % 4 === 0 || operation.input === undefined)) operation = dice.pick(operations)
    const first = isLinked ? pool.drawLinked : pool.draw
    const draw = count === 0 ? first(operation) : pool.draw(operation, shown)
    if (entryOf(tried, operation).some(other => isSameDraw(other, draw))) continue
    entryOf(tried, operation).push(draw)
    const step: RunStep = { kind: 'run', id, replica, operation, input: draw.input, now: dice.below(1000), pause }
    const execution = attempt(world, step)
    countCall(tally, operation, execution)
    if (execution.writes.length === 0) continue
    pool.keep(operation, draw)
    return start(world, step, execution)
  }
  return world
}
