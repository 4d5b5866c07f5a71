/**
 * Finds limits, such as a stock of 500 or 100 guests for each event. It decides which cycles are worth a climb.
 *
 * An *edge* is a point from which one more repetition changes what the operations do.
 */

import { getOrAdd } from '../../../core/base/objects'
import { groupsOf } from '../../check/collections'
import { countText } from '../../check/report-text'
import { type Climb, climb, type Plan, startOf } from './climb'
import { valuesOf } from './copies'
import { lapsOf, repeaterOf } from './cycles'
import { allowedAt, explore } from './explore'
import { isGrowth, outerTrends, type Trend, trendsOf } from './features'
import type { Operation } from './model'
import { preparedPlans, singlePlans, smallStepPlans, variantOf } from './plans'
import { listText } from './story'
import { batched, idCount, type Move, type Point, pointAfter, type Survey } from './survey'

export interface Edge {
  readonly plan: Plan
  /** The number of repetitions up to the point. */
  readonly count: number
  readonly point: Point
  /** The next repetition. */
  readonly moves: readonly Move[]
}

interface Finder {
  readonly survey: Survey
  readonly edges: Map<string, Edge>
  /** The trends that a climb of full length has followed. */
  readonly followed: Set<Trend>
  /** The number of climbs of full length that each operation has had. */
  readonly longClimbs: Map<Operation, number>
  /** The operations that have met no limit, with the length of their shortest such climb. */
  readonly unlimited: Map<Operation, number>
}

/** The repetitions that show whether a plan moves any number. */
const trialLength = 16
const longClimbsMax = 6

export function findLimits(survey: Survey): readonly Edge[] {
  const finder: Finder = { survey, edges: new Map(), followed: new Set(), longClimbs: new Map(), unlimited: new Map() }
  const { histories, operations } = survey.declared.rule
  // An operation climbs with each kind of input, such as each class of tickets.
  const variantsMax = Math.ceil(histories / Math.max(4, operations.length) / 20)
  // The highest `idCount` with which each kind of input has climbed.
  const variants = new Map<Operation, Map<string, number>>()
  // The loop also visits the points that the climbs add.
  for (const [point, moves] of survey.allowed)
    for (const move of moves) {
      const known = getOrAdd(variants, move.operation, () => new Map())
      const variant = variantOf(survey, move)
      if (idCount(move) <= (known.get(variant) ?? -1)) continue
      if (!known.has(variant) && known.size === variantsMax) {
        const name = listText([move.operation])
        survey.warnings.add(`${name} has more kinds of inputs than the search repeated. Raise histories.`)
        continue
      }
      known.set(variant, idCount(move))
      climbWith(finder, point, move)
    }
  for (const group of groupsOf(finder.unlimited, ([, count]) => count)) {
    const problem = `${listText(group.map(([each]) => each))} met no limit in ${countText(group[0]?.[1] ?? 0, 'call')}`
    survey.warnings.add(`${problem}. If there is a higher one, lower it in the test or raise prefixMax.`)
  }
  return [...finder.edges.values()].sort((a, b) => a.point.calls - b.point.calls)
}

/** Repeats a move alone. Unless that goes on forever, also with small amounts and with the moves that prepare it. */
function climbWith(finder: Finder, point: Point, move: Move): void {
  const { survey } = finder
  const alone = singlePlans(survey, point, move).map(plans => climbEach(finder, plans))
  if (alone.includes(true)) return
  for (const plans of smallStepPlans(survey, point, move)) climbEach(finder, plans)
  const endless: (readonly Move[])[] = []
  for (const plans of preparedPlans(survey, point, move)) {
    const { moves } = plans[0] as Plan
    if (endless.some(fewer => fewer.every(each => moves.includes(each)))) continue
    if (climbEach(finder, plans)) endless.push(moves)
  }
}

/** A climb that kept moving some numbers. */
interface Attempt {
  readonly plan: Plan
  readonly trends: readonly Trend[]
  readonly result: Climb
}

/** Climbs with the plans of one cycle. Returns true if one of them kept moving a number, and met no limit. */
function climbEach(finder: Finder, plans: readonly Plan[]): boolean {
  const { survey, unlimited } = finder
  const { declared } = survey
  const { from, moves } = plans[0] as Plan
  const { operation } = moves.at(-1) as Move
  // The last repetition belongs to the race, and not to the prefix.
  const room = Math.floor((declared.rule.prefixMax - from.calls) / moves.length) + 1
  const attempts: Attempt[] = []
  for (const plan of plans) {
    const laps = [...lapsOf(repeaterOf(survey, plan), startOf(plan), Math.min(trialLength, room + 1))]
    if (laps.length < 2) continue
    const states = laps.filter((_, at) => at % 3 === 0).map(lap => valuesOf(declared, lap.copies))
    const trends = laps.length < trialLength ? [] : trendsOf(states)
    if (attempts.some(attempt => covers(survey, attempt, plan, trends))) continue
    const count = Math.min(lengthFor(finder, moves, trends), room)
    const result = climb(survey, plan, count, trends)
    addEdges(finder, plan, result)
    if (trends.length > 0) attempts.push({ plan, trends, result })
    if (!result.isStopped && (trends.length > 0 || count === room))
      unlimited.set(operation, Math.min(result.reach, unlimited.get(operation) ?? Infinity))
  }
  return attempts.some(({ result }) => !result.isStopped)
}

/** True if an attempt with fewer new slots has moved the same numbers, as far as `plan` could. */
function covers(survey: Survey, attempt: Attempt, plan: Plan, trends: readonly Trend[]): boolean {
  const { isStopped, end } = attempt.result
  return (
    attempt.plan.renewed.every(slot => plan.renewed.includes(slot)) &&
    outerTrends(trends).every(trend => attempt.trends.includes(trend)) &&
    (!isStopped || [...lapsOf(repeaterOf(survey, plan), end, trialLength)].length < trialLength)
  )
}

/** Assigns the length of a climb. Long cycles and further variants get a tenth, unless they move a new number. */
function lengthFor(finder: Finder, moves: readonly Move[], trends: readonly Trend[]): number {
  if (trends.length === 0) return trialLength
  const { survey, followed, longClimbs } = finder
  const { operation } = moves.at(-1) as Move
  const { repeatsMax } = survey.declared.rule
  const count = longClimbs.get(operation) ?? 0
  const isCheap = moves.length <= 2 && count < longClimbsMax
  const isNew = outerTrends(trends).some(trend => !followed.has(trend) && (moves.length <= 3 || !isGrowth(trend)))
  if (!isCheap && !isNew) return Math.max(trialLength, Math.ceil(repeatsMax / 10))
  for (const trend of trends) followed.add(trend)
  longClimbs.set(operation, count + 1)
  return repeatsMax
}

/** Turns the marks of a climb into edges, and explores the states beyond them. */
function addEdges({ survey, edges }: Finder, plan: Plan, { laps, marks }: Climb): void {
  const last = plan.moves.at(-1) as Move
  let point = plan.from
  let done = 0
  for (const count of [...marks].sort((a, b) => a - b)) {
    const key = `${last.operation.name} ${variantOf(survey, last)} ${count}`
    if (edges.has(key)) continue
    const moves = laps[count] as readonly Move[]
    point = batched(laps.slice(done, count).flat()).reduce(pointAfter, point)
    edges.set(key, { plan, count, point, moves })
    allowedAt(survey, point)
    point = moves.reduce(pointAfter, point)
    done = count + 1
    if (point.calls <= survey.declared.rule.prefixMax) explore(survey, point)
  }
}
