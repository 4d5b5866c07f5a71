/** Lists the cycles that may drive an operation to a limit. Each list has one plan per choice of renewed slots. */

import { spliced } from '../../../core/collections/arrays'
import { unique } from '../../check/collections'
import { type Plan, startOf } from './climb'
import { runMoves, slotsOf } from './cycles'
import { type Choice, isEnum, sampleOf } from './parts'
import { inputText } from './story'
import { ancestorsOf, copiesAt, type Move, movesBetween, type Point, pointAfter, type Survey, tryMove } from './survey'

/** Returns a text that is equal for inputs that differ only in ids, free text and numbers. */
export function variantOf({ inputs }: Survey, { operation, draw }: Move): string {
  const { common } = inputs.seeds
  const { input } = inputs.draw(operation, draw.seed, (part, at) => {
    const choice = draw.choices[at]
    return isEnum(part) && typeof choice?.value !== 'number' ? choice : { seed: common[at] }
  })
  return inputText(input)
}

/** Returns the plans that repeat a move alone: with its largest amounts, and with the most negative ones. */
export function singlePlans(survey: Survey, from: Point, move: Move): readonly (readonly Plan[])[] {
  const largest = withBestNumbers(survey, from, move, amount => amount)
  const lowest = withBestNumbers(survey, from, largest, amount => Math.max(0, -amount))
  return unique([largest, lowest]).map(each => plansOfOne(from, each))
}

/** Returns the plans with the smallest amounts. They reach a limit of items that a limit of weight would hide. */
export function smallStepPlans(survey: Survey, from: Point, move: Move): readonly (readonly Plan[])[] {
  const largest = withBestNumbers(survey, from, move, amount => amount)
  const smallest = withBestNumbers(survey, from, largest, amount => (amount > 0 ? 1 / amount : 0))
  return smallest === largest ? [] : [plansOfOne(from, smallest).map(plan => ({ ...plan, isExtra: true }))]
}

function plansOfOne(from: Point, move: Move): readonly Plan[] {
  const slots = slotsOf([move], ({ part }) => part.traits().variety > 1)
  return plansOf(from, [move], slots)
}

/** Returns the plans that repeat a move with moves that prepare it, as `pay` needs `create`. Short ones come first. */
export function preparedPlans(survey: Survey, point: Point, move: Move): readonly (readonly Plan[])[] {
  const needed = preparationOf(survey, point, move)
  const isId = ({ part }: Choice): boolean => !isEnum(part)
  const valuesOf = (moves: readonly Move[]): unknown[] =>
    moves.flatMap(({ id, draw }) => [`id-${id}`, ...draw.choices.filter(isId).map(({ value }) => value)])
  const lists = needed.flatMap((first, at) => {
    const known = valuesOf(needed.slice(0, at))
    const own = valuesOf([first]).filter(value => !known.includes(value))
    const later = needed.slice(at)
    // To fill one event with new users, `register` must repeat without the `create` that came after it.
    const related = later.filter(each => valuesOf([each]).some(value => own.includes(value)))
    return (related.length < later.length ? [related, later] : [later]).map(before => {
      const moves = [...before, move]
      const slots = slotsOf(moves, choice => isId(choice) && !known.includes(choice.value))
      return plansOf(point, moves, slots).map(plan =>
        plan.renewed.length === 0 ? withFirstLapDone(survey, plan) : plan,
      )
    })
  })
  return lists.sort(([a], [b]) => (a as Plan).moves.length - (b as Plan).moves.length)
}

/** A plan's preparation has already run at its start. If it cannot run twice, the plan starts after its last move. */
function withFirstLapDone(survey: Survey, plan: Plan): Plan {
  const canStart = (each: Plan): boolean => runMoves(survey, startOf(each), each.moves) !== undefined
  if (canStart(plan)) return plan
  const later = { ...plan, from: pointAfter(plan.from, plan.moves.at(-1) as Move) }
  return canStart(later) ? later : plan
}

/** Returns the moves since the last series that `move` needs, or none if they take several replicas. */
function preparationOf(survey: Survey, point: Point, move: Move): readonly Move[] {
  const from = ancestorsOf(point).find(each => each.from === undefined || each.from.move.series !== undefined) as Point
  let needed = movesBetween(from, point)
  if (needed.some(({ replica }) => replica !== move.replica)) return []
  const start = startOf({ from, moves: [move], renewed: [] })
  for (let at = needed.length - 1; at >= 0; at--) {
    const fewer = spliced(needed, at, at + 1, [])
    if (runMoves(survey, start, [...fewer, move]) !== undefined) needed = fewer
  }
  return needed
}

/**
 * Renews no slot, each single one, all but each single one, and all. The fewer are new, the more limits apply: one
 * event fills up only if its id stays the same.
 */
function plansOf(from: Point, moves: readonly Move[], slots: readonly unknown[]): readonly Plan[] {
  const first = slots.slice(0, 6)
  const singles = slots.length > 1 ? first.map(slot => [slot]) : []
  const allButOne = slots.length > 2 ? first.map(slot => slots.filter(other => other !== slot)) : []
  return [[], ...singles, ...allButOne, ...(slots.length > 0 ? [slots] : [])].map(renewed => ({ from, moves, renewed }))
}

/** Replaces each number of a move by the sample with the highest score that the guard allows. */
function withBestNumbers(survey: Survey, point: Point, move: Move, score: (amount: number) => number): Move {
  const { inputs } = survey
  const scoreOf = ({ value }: Choice): number => (typeof value === 'number' ? score(value) : Number.NaN)
  const isAllowed = (each: Move): boolean => tryMove(survey, copiesAt(point, move.replica), each).writes.length > 0
  return move.draw.choices.reduce((best, current, position) => {
    if (typeof current.value !== 'number') return best
    const candidates = inputs.seeds.common
      .slice(0, 32)
      .map(seed => sampleOf(current.part, seed))
      .filter(choice => scoreOf(choice) > scoreOf(current))
      .sort((a, b) => scoreOf(b) - scoreOf(a))
      .map(choice => spliced(best.draw.choices, position, position + 1, [choice]))
      .map(choices => inputs.draw(move.operation, move.draw.seed, (_, at) => choices[at]))
      .map(draw => ({ ...move, draw, input: draw.input }))
    return candidates.find(isAllowed) ?? best
  }, move)
}
