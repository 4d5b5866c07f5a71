// The scenario of the full run. In the first third, one replica is killed mid-round and restarted later. In the second,
// east is disconnected and also killed. Then the links are restored, and the replicas converge.

import { randomFrom, randomInt } from 'meldkit/quorum'
import { batchesOf, roundsOf } from './batches'
import { type Crash, type Moment, type Plan, startCoordinator } from './course'
import type { FiguresRun } from './figures'
import type { GatesRun } from './gates'
import type { MakeWorld, Safety } from './messages'
import type { ReadsRun } from './reads'
import type { Region, RegionOf } from './regions'
import type { StaffRun } from './staff'
import type { Task } from './tasks'

export interface Options {
  /** Chooses who is killed when. */
  readonly seed: number
  readonly tasksPerRound: number
  /** True if flights book gates. Tests of the board turn this off. */
  readonly hasGates: boolean
  /** How long everybody waits after the first round offline, so that weak data expire and bounded data become stale. */
  readonly offlinePauseMs: number
  /** Called periodically with the number of finished tasks. */
  readonly progress: (done: number, state: string) => void
}

export const defaults: Options = {
  seed: 2001,
  tasksPerRound: 36,
  hasGates: true,
  offlinePauseMs: 4500,
  progress: () => undefined,
}

/** The most rounds that a killed replica stays down. */
const roundsDeadMax = 12

/** The results of a run. */
export interface Run {
  readonly beforeHealing: Moment
  readonly afterHealing: Moment
  readonly end: Moment
  readonly deaths: readonly Crash[]
  /** The durability that each replica reported for its changes during the partition, just before that ended. */
  readonly duringCut: Readonly<Record<Region, Safety>>
  /** The same of all changes that were acknowledged, at the end. */
  readonly atEnd: Readonly<Record<Region, Safety>>
  readonly batches: number
  readonly gates: GatesRun
  readonly staff: StaffRun
  readonly figures: FiguresRun
  readonly reads: ReadsRun
}

/** Runs all tasks on three replicas. */
export async function run(
  makeWorld: MakeWorld,
  tasks: readonly Task[],
  regionOf: RegionOf,
  { seed, tasksPerRound, hasGates, offlinePauseMs, progress }: Options,
): Promise<Run> {
  const rounds = roundsOf(tasks, tasksPerRound)
  const flights = tasks.flatMap(task => (hasGates && task.kind === 'departure' ? task.flight : []))
  const course = await startCoordinator(makeWorld, rounds, flights, regionOf)
  try {
    const [cut, healed] = [Math.floor(rounds.length / 3), Math.floor((rounds.length * 2) / 3)]
    const plans = plansOf(seed, cut, healed)
    const go = async (from: number, to: number, state: string) => {
      for (let number = from; number < to; number++) {
        progress(number * tasksPerRound, state)
        await course.round(number, plans)
        if (number === cut && cut < healed) await new Promise(resolve => setTimeout(resolve, offlinePauseMs))
      }
    }
    await go(0, cut, 'all replicas are connected')
    await course.cut()
    await go(cut, healed, 'east is offline')
    const beforeHealing = await course.look()
    const duringCut = await course.safety('since cut')
    await course.heal()
    const afterHealing = await course.look()
    await go(healed, rounds.length, 'east has reconnected')
    const gates = await course.closeGates()
    const staff = await course.closeStaff()
    const end = await course.look()
    const atEnd = await course.safety('all')
    progress(tasks.length, 'done')
    const batches = batchesOf(rounds).length
    return {
      beforeHealing,
      afterHealing,
      end,
      deaths: course.deaths,
      duringCut,
      atEnd,
      batches,
      gates,
      staff,
      figures: course.figures(),
      reads: course.reads(),
    }
  } finally {
    await course.close()
  }
}

/** Plans one crash in the middle of the first third, and one of east during the partition. Short runs have none. */
function plansOf(seed: number, cut: number, healed: number): readonly Plan[] {
  const draw = drawing(seed)
  const planIn = (region: Region, from: number, to: number): readonly Plan[] => {
    const third = Math.floor((to - from) / 3)
    if (third < 1) return []
    const round = from + third + draw(third)
    return [{ region, round, backRound: Math.min(round + 1 + draw(roundsDeadMax), to - 1), afterMs: draw(4) }]
  }
  return [...planIn(draw(2) === 0 ? 'west' : 'central', 0, cut), ...planIn('east', cut, healed)]
}

function drawing(seed: number): (below: number) => number {
  let random = randomFrom(seed)
  return below => {
    const [drawn, next] = randomInt(random, below)
    random = next
    return drawn
  }
}
