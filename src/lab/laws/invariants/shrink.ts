/**
 * Shrinks a history that breaks the invariant, and simplifies its inputs and replica names.
 *
 * A *world* is the state of all replicas after some steps.
 */

import { spliced } from '../../../core/collections/arrays'
import { canGenerate, type Inputs, type Leaf, leavesOf, mapLeaves } from './inputs'
import type { Model } from './model'
import { type Limits, searchAtRandom, searchOf } from './random-search'
import {
  afterSetup,
  applyStep,
  callCount,
  entriesOf,
  isRun,
  type RunStep,
  type Step,
  settle,
  type World,
} from './world'

/** Bounds the time of `shrink`, in replayed steps and calls. A long setup counts too, because its state is large. */
const workMax = 25_000

export function stepsOf(world: World): readonly Step[] {
  return entriesOf(world).map(({ step }) => step)
}

export function operationCount(world: World): number {
  return callCount([...world.setup.steps, ...stepsOf(world)])
}

/** Runs steps after the setup. If nothing breaks, the replica that was broken in `like` then receives everything. */
export function replay(model: Model, like: World, steps: readonly Step[] = stepsOf(like)): World {
  return settle(steps.reduce(applyStep, afterSetup(like, model)), [like.broken?.replica ?? 0])
}

/** Shrinks a broken world, and searches for other violations with fewer operations. */
export function shortest(found: World, inputs: Inputs, limits: Limits): World {
  let best = shrink(found)
  for (let count = 1; count <= 4; count++) {
    const operationsMax = operationCount(best) - 1
    if (operationsMax === 0) break
    const histories = Math.max(Math.min(limits.histories, 250), Math.ceil(limits.histories / 4))
    const prefixMax = Math.min(limits.prefixMax, 12)
    const world = searchAtRandom(searchOf(found.model, inputs, { ...limits, histories, prefixMax, operationsMax }))
    if (world === undefined) break
    best = shrink(world)
  }
  // The inputs of a series are too many to rename.
  const hasSeries = [...best.setup.steps, ...stepsOf(best)].some(step => isRun(step) && step.series !== undefined)
  return hasSeries ? best : withPlainNames(withPlainInputs(best))
}

/** Removes steps and moves operations to other replicas, as long as the invariant still breaks. */
export function shrink(found: World): World {
  let best = found
  let steps = stepsOf(best)
  let work = 0
  const improves = (candidate: readonly Step[]): boolean => {
    if (work > workMax) return false
    work += candidate.length + callCount(candidate) + callCount(found.setup.steps) / 8
    const world = replay(found.model, best, candidate)
    const next = stepsOf(world)
    if (world.broken === undefined || compare(next, steps) >= 0) return false
    best = world
    steps = next
    return true
  }
  for (let before: World | undefined; before !== best; ) {
    before = best
    // 1. Most deliveries do not matter. Often one replica does everything but the last operation.
    const observer = best.broken?.replica ?? 0
    const other = (observer + 1) % found.names.length
    improves(steps.filter(isRun).map((run, i, all) => ({ ...run, replica: i === all.length - 1 ? other : observer })))
    for (const missed of [1, 2]) improves(withLateFork(best, observer, other, missed))
    improves(steps.filter(isRun))
    for (const replica of found.names.keys()) improves(steps.filter(step => isRun(step) || step.replica !== replica))
    // 2. Remove ever smaller ranges of steps.
    for (let size = Math.ceil(steps.length / 2); size >= 1; size = Math.floor(size / 2))
      for (let at = 0; at < steps.length; ) if (!improves(spliced(steps, at, at + size, []))) at += size
    // 3. Let fewer replicas do the work, without waiting.
    for (const to of found.names.keys())
      for (const from of found.names.keys())
        if (from !== to) improves(steps.map(step => (step.replica === from ? { ...step, replica: to } : step)))
    for (const run of steps.filter(isRun)) {
      const changed = (part: Partial<RunStep>): readonly Step[] =>
        steps.map(step => (isRun(step) && step.id === run.id ? { ...step, ...part } : step))
      if (run.pause !== undefined) improves(changed({ pause: undefined }))
      for (const replica of found.names.keys()) if (replica !== run.replica) improves(changed({ replica }))
    }
  }
  return best
}

/** Lets `other` run the last operation, after it has received all but the last `missed` operations of `observer`. */
function withLateFork(world: World, observer: number, other: number, missed: number): readonly Step[] {
  const runs = stepsOf(world).filter(isRun)
  if (runs.some(run => run.series !== undefined)) return []
  const first = runs.slice(0, -1).map(run => ({ ...run, replica: observer, pause: undefined }))
  const effective = stepsOf(replay(world.model, world, first)).filter(isRun)
  const fields = [...world.model.fields.keys()]
  const receipts = effective.slice(0, -missed).map(({ id }): Step => ({ kind: 'receive', replica: other, id, fields }))
  return [...effective, ...receipts, ...runs.slice(-1).map(run => ({ ...run, replica: other }))]
}

/** Orders histories by their operations, then by their steps, changes of replica and pauses. */
function compare(a: readonly Step[], b: readonly Step[]): number {
  const sizes = (steps: readonly Step[]): readonly number[] => [
    callCount(steps),
    steps.length,
    steps.filter(isRun).filter((run, i, all) => run.replica !== all[i - 1]?.replica).length,
    steps.filter(step => isRun(step) && step.pause !== undefined).length,
    steps.filter((step, i) => step.replica !== steps[i - 1]?.replica).length,
  ]
  const ofA = sizes(a)
  const ofB = sizes(b)
  return ofA.map((size, i) => size - (ofB[i] as number)).find(difference => difference !== 0) ?? 0
}

/** Replaces each string and number in all inputs at once, so that equal inputs stay equal. */
function withPlainInputs(found: World): World {
  let best = found
  const leaves = (): Set<Leaf> =>
    new Set(stepsOf(best).flatMap(step => (isRun(step) ? leavesOf(step.input, Infinity) : [])))
  for (const leaf of [...leaves()].slice(0, 26)) {
    for (const plain of plainer(leaf, leaves())) {
      const replaced = (step: RunStep): RunStep => {
        const input = mapLeaves(step.input, each => (each === leaf ? plain : each))
        return canGenerate(step.operation, input) ? { ...step, input } : step
      }
      const world = asShort(
        best,
        stepsOf(best).map(step => (isRun(step) ? replaced(step) : step)),
      )
      if (world === best) continue
      best = world
      if (!leaves().has(leaf)) break
    }
  }
  return best
}

function plainer(leaf: Leaf, taken: ReadonlySet<Leaf>): readonly Leaf[] {
  if (typeof leaf === 'number') return [0, 1, 2, 3, 4, 5, 10, 100].filter(small => small < Math.abs(leaf))
  return [...'abcdefghijklmnopqrstuvwxyz'].filter(letter => letter === leaf || !taken.has(letter)).slice(0, 1)
}

/** Names the replicas in the order in which they appear. */
function withPlainNames(world: World): World {
  const steps = stepsOf(world)
  const order = [...new Set([...steps.map(step => step.replica), ...world.names.keys()])]
  const renamed = steps.map((step): Step => {
    const replica = order.indexOf(step.replica)
    if (step.kind !== 'expire') return { ...step, replica }
    return { ...step, replica, writer: world.names[order.indexOf(world.names.indexOf(step.writer))] as string }
  })
  return asShort(world, renamed)
}

/** Returns the world of other steps if they break the invariant too, and are no longer. Otherwise returns `world`. */
function asShort(world: World, steps: readonly Step[]): World {
  const other = replay(world.model, world, steps)
  return other.broken !== undefined && compare(stepsOf(other), stepsOf(world)) <= 0 ? other : world
}
