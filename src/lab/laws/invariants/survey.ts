/**
 * The survey runs operations in sequence, to learn in which states their guards allow them.
 *
 * A *point* is a state that all replicas share, with the steps that lead to it. Points form a tree. A *move* is a call
 * whose input can be varied.
 */

import { type Dice, diceOf } from '../../simulate/keyed-random'
import { type Copy, type Execution, execute, valuesOf } from './copies'
import { countCall, type Tally } from './coverage'
import { borrowEarlier, borrowShown, type Inputs } from './inputs'
import type { ByField, Model, Operation } from './model'
import { type Choice, type Draw, isEnum, isSameDraw } from './parts'
import { callCount, namesAt, type RunStep, runEverywhere, siteOf, type World, worldOf } from './world'

export interface Move extends RunStep {
  readonly draw: Draw
}

export interface Point {
  readonly world: World
  /** The previous point, and the move that leads from there to here. */
  readonly from?: { readonly point: Point; readonly move: Move }
  /** The number of operations since the start. The next call has this number plus one as its id. */
  readonly calls: number
  /** The parts of the latest inputs. */
  readonly choices: readonly Choice[]
}

export interface Survey {
  readonly declared: Model
  readonly inputs: Inputs
  readonly dice: Dice
  readonly tally: Tally
  readonly root: Point
  /** The points where races start, with the moves that are allowed there. */
  readonly allowed: Map<Point, readonly Move[]>
  /** The values that each path of the state has had. */
  readonly facts: Map<string, Set<unknown>>
  readonly warnings: Set<string>
}

/** More moves than this become one series, which is fast to deliver and takes one line in a story. */
const singleMovesMax = 24

export function surveyOf(declared: Model, inputs: Inputs, tally: Tally): Survey {
  const { rule } = declared
  // The races check the rule, each under its own guarantees. Two replicas race, and a third one only receives.
  const world = worldOf({ ...declared, rule: { ...rule, invariant: () => true } }, Math.min(3, rule.replicasMax))
  const root = { world, calls: 0, choices: [] }
  const dice = diceOf(rule.seed)
  return { declared, inputs, dice, tally, root, allowed: new Map(), facts: new Map(), warnings: new Set() }
}

export function pointAfter(point: Point, move: Move): Point {
  return {
    world: runEverywhere(point.world, move),
    from: { point, move },
    calls: point.calls + callCount([move]),
    choices: [...point.choices, ...move.draw.choices].slice(-64),
  }
}

/** Returns the moves of one replica as they are, or as one series if they are many. */
export function batched(moves: readonly Move[]): readonly Move[] {
  return moves.length <= singleMovesMax ? moves : [{ ...(moves.at(-1) as Move), series: moves }]
}

/** Returns a point and all points before it, the nearest first. */
export function ancestorsOf(point: Point): readonly Point[] {
  const points = [point]
  for (let link = point.from; link !== undefined; link = link.point.from) points.push(link.point)
  return points
}

/** Returns the moves from an ancestor to a point. */
export function movesBetween(ancestor: Point, point: Point): readonly Move[] {
  const later = ancestorsOf(point).filter(each => each.calls > ancestor.calls)
  return later.flatMap(({ from }) => from?.move ?? []).reverse()
}

export function copiesAt({ world }: Point, replica: number): readonly Copy[] {
  return siteOf(world, replica).copies
}

export function valuesAt(point: Point): ByField {
  return valuesOf(point.world.model, copiesAt(point, 0))
}

/** Runs a move on the given copies without applying it, and counts the result. */
export function tryMove(survey: Survey, copies: readonly Copy[], move: Move, values?: ByField): Execution {
  const execution = execute(survey.declared, copies, move, namesAt(survey.root.world, move.replica), values)
  countCall(survey.tally, move.operation, execution)
  return execution
}

/** Draws a move for a point. About `percent` of its ids are known ones. */
export function drawMove({ inputs, dice }: Survey, point: Point, operation: Operation, percent: number): Move {
  const draw = inputs.draw(operation, dice.pick(inputs.seeds.common), part => {
    if (!dice.chance(isEnum(part) ? percent / 4 : percent)) return undefined
    const earlier = borrowEarlier(dice, part, point.choices)
    const shown = earlier === undefined || dice.chance(40) ? borrowShown(dice, part, valuesAt(point)) : undefined
    if (shown === undefined) return earlier
    // The choice that wrote the value also has its seed.
    return point.choices.find(choice => choice.value === shown.value) ?? shown
  })
  return { kind: 'run', id: point.calls + 1, replica: 0, operation, input: draw.input, now: dice.below(1000), draw }
}

/** Returns the number of different ids and texts in an input. It is lower if two things share an id by chance. */
export function idCount({ draw }: Move): number {
  return Math.min(3, new Set(draw.choices.flatMap(({ part, value }) => (isEnum(part) ? [] : [value]))).size)
}

/** The style of a search for moves. */
interface Style {
  /** The tries for each combination of the input's parts. */
  readonly effort: number
  readonly prefersNewIds: boolean
}

/** Yields moves of an operation that have an effect at a point, each with another input. */
export function* movesAt(survey: Survey, point: Point, operation: Operation, style: Style): Generator<Move, undefined> {
  const percents = style.prefersNewIds ? [0, 50, 100, 70, 100] : [100, 70, 0, 100, 50]
  const tried: Move[] = []
  let isAllowed = false
  for (let count = 0, tries = 1; count < tries; count++) {
    const move = drawMove(survey, point, operation, percents[count % percents.length] as number)
    tries = Math.max(tries, triesFor(move.draw, style))
    if (tried.some(({ draw }) => isSameDraw(draw, move.draw))) continue
    tried.push(move)
    if (tryMove(survey, copiesAt(point, 0), move).writes.length === 0) continue
    isAllowed = true
    yield move
  }
  // A guard may ask for another replica, as when nobody approves their own request.
  for (let replica = 1; replica < point.world.names.length && !isAllowed; replica++) {
    const moves = tried.slice(0, 4).map(move => ({ ...move, replica }))
    yield* moves.filter(move => tryMove(survey, copiesAt(point, replica), move).writes.length > 0)
  }
  return undefined
}

/** An input gets more tries if more of its parts must match, such as an id, a role and a target status. */
function triesFor({ choices }: Draw, { effort }: Style): number {
  if (choices.length === 0) return 1
  const combinations = choices.reduce((count, { part }) => count * (isEnum(part) ? part.traits().variety : 2), 1)
  return effort * Math.min(combinations, 32)
}
