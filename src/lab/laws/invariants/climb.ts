/**
 * Repeats a cycle thousands of times, and notes the repetitions at which something changes: its guard refuses, it
 * takes another branch, another operation is first allowed or refused, or the rule breaks.
 */

import { firstOf, times } from '../../check/collections'
import { breachOf, valuesOf } from './copies'
import { type Cycle, type Lap, lapsOf, type Progress, type Repeat, repeaterOf, runMoves } from './cycles'
import { isGrowth, outerTrends, type Trace, type Trend, tracesOf, trendsOf } from './features'
import { itemsRead } from './meter'
import type { ByField } from './model'
import { copiesAt, drawMove, type Move, type Point, pointAfter, type Survey, tryMove } from './survey'

/** A cycle and the point where it starts. */
export interface Plan extends Cycle {
  readonly from: Point
  /** True if another plan has found a limit of this cycle, so that this one is not worth quadratic work. */
  readonly isExtra?: boolean
}

export interface Climb {
  /** The moves of each repetition. */
  readonly laps: (readonly Move[])[]
  /** The indexes of the repetitions that are the last before a change, or cause it. */
  readonly marks: Set<number>
  end: Progress
  /** The number of repetitions that were run or scouted. */
  reach: number
  /** True if a guard or a violation has ended the climb. */
  isStopped: boolean
}

interface Climber extends Climb {
  readonly survey: Survey
  readonly repeat: Repeat
  /** A few fixed moves of each operation. */
  readonly probes: readonly (readonly Move[])[]
  /** The traces that all repetitions after the first have had. */
  traces: readonly Trace[] | undefined
  /** After this many calls, only the races check the rule. */
  checksRuleUntil: number
  /** The outlook at `end`. */
  outlook: string
}

const broken = 'broken'
const marksMax = 12
/** The cost of a repetition is measured after this many. */
const lapsOfSample = 100

export function startOf({ from, moves }: Plan): Progress {
  const { replica } = moves[0] as Move
  return { replica, copies: copiesAt(from, replica), calls: from.calls }
}

/** Repeats a plan up to `count` times. `trends` are the numbers that it is known to move. */
export function climb(survey: Survey, plan: Plan, count: number, trends: readonly Trend[]): Climb {
  const repeat = repeaterOf(survey, plan)
  const first = repeat(startOf(plan))
  if (first === undefined) return { laps: [], marks: new Set(), end: startOf(plan), reach: 0, isStopped: true }
  const probes = probesAt(survey, first.moves.reduce(pointAfter, plan.from))
  const climber: Climber = {
    survey,
    repeat,
    probes,
    laps: [first.moves],
    marks: new Set(),
    end: first,
    reach: 1,
    checksRuleUntil: Infinity,
    isStopped: false,
    traces: undefined,
    outlook: '',
  }
  climber.outlook = outlookAt(climber, first)
  advanceTo(climber, Math.min(count, lapsOfSample))
  if (!climber.isStopped && count > lapsOfSample) climbOn(climber, plan, count, trends)
  return climber
}

/** Continues after the first repetitions. It avoids most of the quadratic work of guards that scan a collection. */
function climbOn(climber: Climber, plan: Plan, count: number, trends: readonly Trend[]): void {
  const { survey, repeat, end } = climber
  const { declared } = survey
  const sample = valuesOf(declared, end.copies)
  const costOfRule = itemsRead(meter => declared.rule.invariant(meter(sample)))
  const costOfLaps = itemsRead(meter => [...lapsOf(repeat, end, 8, copies => meter(valuesOf(declared, copies)))])
  const grows = trends.some(isGrowth)
  const scans = grows && costOfLaps >= lapsOfSample
  const tenth = Math.min(count, Math.ceil(declared.rule.repeatsMax / 10))
  if (scans || (grows && costOfRule >= (lapsOfSample * lapsOfSample) / 2))
    climber.checksRuleUntil = end.calls + tenth * plan.moves.length
  if (!scans) advanceTo(climber, count)
  else if (plan.isExtra || !canScout(climber, trends)) advanceTo(climber, tenth)
  else
    while (!climber.isStopped && climber.reach < count) {
      const stop = scout(climber, plan, count, sample)
      if (stop === undefined) climber.reach = count
      else advanceTo(climber, stop)
    }
}

function advanceTo(climber: Climber, count: number): void {
  while (climber.laps.length < count && !climber.isStopped) advance(climber, nextStop(climber.laps.length, count))
  climber.reach = climber.laps.length
}

function nextStop(done: number, count: number): number {
  return Math.min(done < 1000 ? 10 * done : 2 * done, count)
}

function probesAt(survey: Survey, point: Point): Climber['probes'] {
  return survey.declared.rule.operations.map(operation =>
    times(operation.input === undefined ? 1 : 12, at => drawMove(survey, point, operation, at < 4 ? 100 : 60)),
  )
}

/** Returns a text that changes when an operation starts or stops to have an effect, or when the rule breaks. */
function outlookAt({ survey, probes, checksRuleUntil }: Climber, at: Progress): string {
  if (at.calls <= checksRuleUntil && breachOf(survey.declared, at.copies) !== undefined) return broken
  const fieldsOf = (move: Move): string | undefined => {
    const { writes } = tryMove(survey, at.copies, { ...move, replica: at.replica, id: at.calls + 1 })
    return writes.length === 0 ? undefined : writes.map(write => write.at).join()
  }
  return probes.map(moves => firstOf(moves, fieldsOf)).join(' ')
}

/** Repeats until there are `stop` repetitions. The outlook is costly, so it is compared only at the end. */
function advance(climber: Climber, stop: number): void {
  const { laps, end, outlook } = climber
  const before = { count: laps.length, progress: end, outlook }
  let previous = end
  for (const lap of lapsOf(climber.repeat, end, stop - laps.length)) {
    const traces = commonTraces(climber, lap)
    // In the first repetitions, random values are often equal by chance.
    if (laps.length > 3 && traces.length !== climber.traces?.length) mark(climber, laps.length - 1, laps.length)
    climber.traces = traces
    previous = climber.end
    climber.end = lap
    laps.push(lap.moves)
  }
  climber.outlook = outlookAt(climber, climber.end)
  if (climber.outlook !== outlook) {
    // The last repetition is the likeliest cause, because operations often share a limit.
    const almost = { count: laps.length - 1, progress: previous, outlook: outlookAt(climber, previous) }
    bisect(climber, before, almost)
    if (almost.outlook !== climber.outlook) mark(climber, almost.count)
  }
  climber.isStopped = laps.length < stop || climber.outlook === broken
  if (climber.isStopped) climber.marks.add(laps.length - 1)
}

function commonTraces(climber: Climber, lap: Lap): readonly Trace[] {
  const traces = tracesOf(lap.executions)
  return climber.traces?.filter(([name, value]) => traces.some(each => each[1] === value && each[0] === name)) ?? traces
}

function mark({ marks }: Climber, ...indexes: readonly number[]): void {
  if (marks.size < marksMax) for (const index of indexes) marks.add(index)
}

interface Stop {
  readonly count: number
  readonly progress: Progress
  readonly outlook: string
}

/** Marks the repetitions between two stops that change the outlook. */
function bisect(climber: Climber, low: Stop, high: Stop): void {
  if (low.outlook === high.outlook || climber.marks.size >= marksMax) return
  if (high.count - low.count <= 1) {
    mark(climber, high.count - 1)
    return
  }
  const count = Math.floor((low.count + high.count) / 2)
  const progress = runMoves(climber.survey, low.progress, climber.laps.slice(low.count, count).flat())
  if (progress === undefined) return
  const middle = { count, progress, outlook: outlookAt(climber, progress) }
  bisect(climber, low, middle)
  bisect(climber, middle, high)
}

/** Returns false if the edits depend on the values, as in `set(values.stock - 1)`. */
function canScout({ survey, repeat, end }: Climber, trends: readonly Trend[]): boolean {
  const laps = unlessThrown(() => [...lapsOf(repeat, end, 8, () => valuesOf(survey.declared, end.copies))]) ?? []
  if (laps.length < 8) return false
  const moved = trendsOf([laps[1], laps[7]].map(lap => valuesOf(survey.declared, (lap as Lap).copies)))
  return outerTrends(trends).every(trend => moved.includes(trend))
}

/**
 * Looks ahead cheaply. Returns the stop by which something changes, if any.
 *
 * Between the stops, the guards read the small `stale` values. The resulting states may be unreachable, so they
 * never decide a verdict.
 */
function scout(climber: Climber, plan: Plan, count: number, stale: ByField): number | undefined {
  const { survey, laps, traces, outlook } = climber
  const repeat = repeaterOf(survey, plan)
  let { end } = climber
  const isUnchangedAfter = (length: number): boolean => {
    const calls = end.calls + length * plan.moves.length
    for (const lap of lapsOf(repeat, end, length, () => stale)) end = lap
    const next = end.calls === calls ? repeat(end) : undefined
    if (next === undefined || commonTraces(climber, next).length !== traces?.length) return false
    return outlookAt(climber, end) === outlook
  }
  for (let done = laps.length; done < count; done = nextStop(done, count))
    if (!unlessThrown(() => isUnchangedAfter(nextStop(done, count) - done))) return nextStop(done, count)
  return undefined
}

/** An error with stale values proves no bug. The real climb follows, and reports the error if it is one. */
function unlessThrown<Result>(work: () => Result): Result | undefined {
  try {
    return work()
  } catch {
    return undefined
  }
}
