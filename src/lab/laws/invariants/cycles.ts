/** Repeats a sequence of moves, a *cycle*, with some of its ids and other parts replaced by new ones. */

import { getOrAdd } from '../../../core/base/objects'
import { unique } from '../../check/collections'
import { afterWrites, type Copy, type Execution, valuesOf } from './copies'
import { borrowShown } from './inputs'
import type { ByField } from './model'
import { type Choice, type Part, type Proposal, sampleOf } from './parts'
import { type Move, type Survey, tryMove } from './survey'

export interface Cycle {
  readonly moves: readonly Move[]
  /** The slots that get a new value in each repetition. */
  readonly renewed: readonly unknown[]
}

/** One replica between two repetitions. */
export interface Progress {
  readonly replica: number
  readonly copies: readonly Copy[]
  /** The id of the latest call. */
  readonly calls: number
}

/** One repetition, and the replica after it. */
export interface Lap extends Progress {
  readonly moves: readonly Move[]
  readonly executions: readonly Execution[]
}

/** Names a value of a cycle. Several moves that use one id share its slot. In a single move, each part has its own. */
function slotOf(moves: readonly Move[], choice: Choice, position: number): unknown {
  return moves.length === 1 ? position : (choice.seed ?? choice.value)
}

export function slotsOf(moves: readonly Move[], isWanted: (choice: Choice) => boolean = () => true): unknown[] {
  const slots = ({ draw }: Move): unknown[] =>
    draw.choices.flatMap((choice, at) => (isWanted(choice) ? [slotOf(moves, choice, at)] : []))
  return unique(moves.flatMap(slots))
}

/** Returns the moves of the next repetition. Inputs that name an id from `newId` follow its call to the new id. */
export function renewedMoves(
  { inputs }: Survey,
  { moves, renewed }: Cycle,
  { replica, calls }: Omit<Progress, 'copies'>,
  renew: (part: Part) => Proposal,
): readonly Move[] {
  const proposals = new Map<unknown, Proposal>()
  const renumber = (whole: string, id: string): string => {
    const at = moves.findIndex(move => move.id === Number(id))
    return at < 0 ? whole : `id-${calls + at + 1}`
  }
  return moves.map(({ operation, now, draw: { seed, choices } }, at) => {
    const draw = inputs.draw(operation, seed, (part, position) => {
      const choice = choices[position]
      if (choice === undefined) return undefined
      const value = typeof choice.value === 'string' ? choice.value.replace(/id-(\d+)/g, renumber) : choice.value
      if (choice.seed === undefined && value !== choice.value) return { value }
      const slot = slotOf(moves, choice, position)
      return renewed.includes(slot) ? getOrAdd(proposals, slot, () => renew(part)) : choice
    })
    return { kind: 'run', id: calls + at + 1, replica, operation, input: draw.input, now, draw }
  })
}

/** Returns the values that the guards read, instead of those of the copies. */
type Read = (copies: readonly Copy[]) => ByField

/** Runs the next repetition, or returns undefined if a guard refuses it. */
export type Repeat = (from: Progress, read?: Read) => Lap | undefined

export function repeaterOf(survey: Survey, cycle: Cycle): Repeat {
  const { inputs, dice, declared } = survey
  const used = new WeakMap<Part, Set<unknown>>()

  // A value that was used before seldom adds anything, and a set of 10,000 needs that many different ones.
  function unusedValue(part: Part): Proposal {
    const values = getOrAdd(used, part, () => new Set())
    let choice = sampleOf(part, inputs.seeds.next())
    for (let count = 0; count < 8 && values.has(choice.value); count++) choice = sampleOf(part, inputs.seeds.next())
    values.add(choice.value)
    return choice
  }

  return (from, read) => {
    // An operation that takes items out of a collection needs the ones that are left.
    const shownValue = (part: Part): Proposal =>
      (dice.chance(75) && borrowShown(dice, part, valuesOf(declared, from.copies))) || unusedValue(part)
    for (let count = 0; count < (cycle.renewed.length === 0 ? 1 : 32); count++) {
      const lap = runMoves(survey, from, renewedMoves(survey, cycle, from, count % 2 ? shownValue : unusedValue), read)
      if (lap !== undefined) return lap
    }
    return undefined
  }
}

/** Runs moves on one replica. Returns undefined if one of them has no effect. */
export function runMoves(survey: Survey, from: Progress, moves: readonly Move[], read?: Read): Lap | undefined {
  const executions: Execution[] = []
  let { copies } = from
  for (const move of moves) {
    const execution = tryMove(survey, copies, move, read?.(copies))
    if (execution.writes.length === 0) return undefined
    executions.push(execution)
    copies = afterWrites(copies, execution.writes)
  }
  return { replica: from.replica, copies, calls: from.calls + moves.length, moves, executions }
}

/** Repeats up to `count` times, until a guard refuses. */
export function* lapsOf(repeat: Repeat, from: Progress, count: number, read?: Read): Generator<Lap> {
  let progress = from
  for (let done = 0; done < count; done++) {
    const lap = repeat(progress, read)
    if (lap === undefined) return
    yield lap
    progress = lap
  }
}
