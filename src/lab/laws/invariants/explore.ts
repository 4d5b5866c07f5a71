/**
 * Finds the states of workflows, such as an order that was paid, packed, shipped and returned.
 *
 * A breadth-first search keeps only the points that show a new fact. Walks add the points that need several known
 * facts at once.
 */

import * as fc from 'fast-check'
import { getOrAdd } from '../../../core/base/objects'
import { firstOf } from '../../check/collections'
import { shuffledBy } from '../../simulate/keyed-random'
import { factsOf } from './features'
import type { Operation } from './model'
import { type Choice, isEnum } from './parts'
import { idCount, type Move, movesAt, movesBetween, type Point, pointAfter, type Survey, valuesAt } from './survey'

/** A path with more values than this holds data, and no state of a workflow. */
const valuesMax = 20
const walkLength = 20

/** Adds the points after `from` that show something new. */
export function explore(survey: Survey, from: Point): void {
  const { allowed, dice, root, declared } = survey
  const known = allowed.size
  recordFacts(survey, from)
  expand(survey, [from])
  if (from !== root && allowed.size === known + 1) return
  for (let fruitless = 0; fruitless < walkCount(survey, from) && hasRoom(survey); fruitless++) {
    const points = [...allowed.keys()].slice(known)
    const start = dice.pick(dice.chance(50) ? points.slice(-4) : points)
    if (start.calls < declared.rule.prefixMax && walk(survey, start)) fruitless = 0
  }
}

/** Returns how many walks without a new fact end the search. It tries longer while an operation was never allowed. */
function walkCount({ allowed, root, declared: { rule } }: Survey, from: Point): number {
  const reached = new Set([...allowed.values()].flat().map(move => move.operation))
  const isIncomplete = from === root && reached.size < rule.operations.length
  return rule.histories / (isIncomplete ? 40 : 150) / (1 + from.calls / 100)
}

function hasRoom({ allowed, declared }: Survey): boolean {
  return allowed.size < declared.rule.histories / 4
}

/** Records the allowed moves of each point in the queue, and queues the points after them that show a new fact. */
function expand(survey: Survey, queue: Point[]): void {
  for (const point of queue) {
    for (const move of allowedAt(survey, point)) {
      if (point.calls >= survey.declared.rule.prefixMax) break
      const next = pointAfter(point, move)
      if (!recordFacts(survey, next)) continue
      if (hasRoom(survey)) queue.push(next)
      else survey.warnings.add('The operations reach more kinds of states than the search visited. Raise histories.')
    }
  }
}

/** Returns the different moves that a point allows, and makes it a start of races. */
export function allowedAt(survey: Survey, point: Point): readonly Move[] {
  const { operations } = survey.declared.rule
  return getOrAdd(survey.allowed, point, () => operations.flatMap(each => distinctMoves(survey, point, each)))
}

/** Moves with new ids come first, so that an order and its product do not share an id by chance. */
function distinctMoves(survey: Survey, point: Point, operation: Operation): readonly Move[] {
  const isKnown = ({ value, seed }: Choice): boolean => !seed || point.choices.some(each => each.value === value)
  const knownCount = ({ draw }: Move): number => draw.choices.filter(isKnown).length
  const moves = new Map<string, Move>()
  let count = 0
  for (const move of movesAt(survey, point, operation, { effort: 6, prefersNewIds: true })) {
    const key = move.draw.choices.map(choice => (isEnum(choice.part) ? fc.stringify(choice.value) : isKnown(choice)))
    getOrAdd(moves, key.join(), () => move)
    if (++count === 16) break
  }
  return [...moves.values()].sort((a, b) => knownCount(a) - knownCount(b))
}

/** Runs the least used operations in sequence. Returns true if that has led to a new fact. */
function walk(survey: Survey, start: Point): boolean {
  const { dice, root, declared } = survey
  // Each walk leaves out some operations, because one such as `cancel` can block all the rest.
  const percent = dice.pick([100, 85, 60])
  const operations = declared.rule.operations.filter(() => dice.chance(percent))
  const style = { effort: 2, prefersNewIds: dice.chance(50) }
  let point = start
  while (point.calls < Math.min(start.calls + walkLength, declared.rule.prefixMax)) {
    const moves = movesBetween(root, point)
    const uses = operations.map(operation => moves.filter(move => move.operation === operation).length)
    const ordered = shuffledBy(operations, at => (uses[at] === 0 ? 0 : 100) + dice.below(100))
    const move = firstOf(ordered, operation => movesAt(survey, point, operation, style).next().value)
    if (move === undefined) break
    const next = pointAfter(point, move)
    if (recordFacts(survey, next)) {
      survey.allowed.set(point, [...allowedAt(survey, point), move])
      expand(survey, [point, next])
      return true
    }
    point = next
  }
  return false
}

/** Records the facts of a point, including the operation that led to it. Returns true if one of them is new. */
function recordFacts({ facts }: Survey, point: Point): boolean {
  const data = new Set(point.choices.flatMap(({ part, value }) => (isEnum(part) ? [] : [value])))
  const shown = factsOf(valuesAt(point), leaf => data.has(leaf) || /id-\d/.test(leaf))
  const move = point.from?.move
  let isNew = false
  for (const [path, value] of [...shown, [`${move?.operation.name}()`, move && idCount(move)] as const]) {
    const values = getOrAdd(facts, path, () => new Set())
    if (values.has(value) || values.size === valuesMax) continue
    values.add(value)
    isNew = true
  }
  return isNew
}
