// Mutants of the removal of CASPaxos registers. The floor is an acceptor's summary of its erased registers.

import { champGet } from '../../../src/core/collections/champ'
import { ballotOf, isBelow } from '../../../src/quorum/protocols/acceptor'
import {
  type AcceptorFloor,
  type AcceptorsState,
  acceptors,
  type RegisterAsk,
} from '../../../src/quorum/protocols/acceptors'
import { casRemove } from '../../../src/quorum/protocols/cas-removal'
import type { OperationEffect } from '../../../src/quorum/protocols/operation'
import type { RemovalClusterOptions, RemovalReplica } from '../support/removal-cluster'
import { counted } from '../support/systems'

export interface RemovalMutant extends RemovalClusterOptions {
  readonly name: string
  /** The number of schedules within which it must be caught. */
  readonly within: number
  /** True if only `npm run simulate -- protocols` and long runs search for it. */
  readonly isRare?: boolean
}

type State = AcceptorsState<number>

const { initial, answer } = acceptors<number>()

/** Alters the floor whenever a register is erased. */
function flooring(
  change: (floor: AcceptorFloor, before: State, key: string) => Partial<AcceptorFloor>,
): RemovalReplica {
  return {
    initial,
    answer(state, asked) {
      const replied = answer(state, asked)
      if (replied.state.floor === state.floor) return replied
      const { floor, registers } = replied.state
      return { ...replied, state: { floor: { ...floor, ...change(floor, state, asked.key) }, registers } }
    },
  }
}

const unconcerned: RemovalReplica = {
  initial,
  answer(state, { key, ask }) {
    if (ask.kind !== 'erase') return answer(state, { key, ask })
    const held = champGet(state.registers, key)
    return answer(state, { key, ask: held === undefined ? ask : { kind: 'erase', ballot: held.accepted } })
  },
}

/** Erased without a trace, as if the register had never been. */
const traceless: RemovalReplica = {
  initial,
  answer(state, asked) {
    const replied = answer(state, asked)
    return replied.state.floor === state.floor
      ? replied
      : { ...replied, state: { ...replied.state, floor: state.floor } }
  },
}

/** Applies the floor to prepares, but not to late accepts. */
const lenient: RemovalReplica = {
  initial,
  answer(state, asked) {
    if (asked.ask.kind !== 'accept' || champGet(state.registers, asked.key) !== undefined) return answer(state, asked)
    const floor = { ...state.floor, promised: ballotOf(0, 'z') }
    const replied = answer({ ...state, floor }, asked)
    return { ...replied, state: { ...replied.state, floor: state.floor } }
  },
}

const changing = ['add', 'add', 'put', 'delete', 'delete', 'remove', 'remove'] as const
const impatient = { keys: ['x'], clients: 4, operations: 16, timeoutMs: 150 } as const

export const removalMutants: readonly RemovalMutant[] = [
  {
    name: 'erases after a read that a quorum has accepted',
    within: 2000,
    keys: ['x'],
    parts: {
      // It contacts only two of the three members.
      removal: ({ id }, options) => {
        const some = options.system.members.slice(0, 2)
        return casRemove<number>(id, { ...options, system: counted(some) })
      },
    },
  },
  { name: 'erases without comparing ballots', within: 1000, parts: { replica: unconcerned } },
  { name: 'erases without updating the floor', within: 200, parts: { replica: traceless } },
  {
    name: 'an erased register accepts old ballots',
    within: 200,
    parts: { replica: flooring(() => ({ promised: ballotOf(0, 'z') })) },
  },
  {
    name: 'an erased register applies a late accept',
    within: 200,
    ...impatient,
    parts: { replica: lenient },
  },
  {
    name: 'an erased register breaks the promise it gave since',
    within: 6000,
    isRare: true,
    faults: ['delay', 'reordering', 'slow', 'pause'],
    ...{ keys: ['x'], kinds: changing, clients: 6, operations: 30, durationMs: 300 },
    parts: {
      replica: flooring((_, before, key) => {
        const { counter, proposer } = champGet(before.registers, key)!.accepted
        const { promised } = before.floor
        const own = ballotOf(counter + 1, proposer)
        return { promised: isBelow(promised, own) ? own : promised }
      }),
    },
  },
  {
    name: 'the floor is not durable',
    within: 4000,
    isRare: true,
    faults: ['crash', 'delay'],
    ...{ keys: ['x'], operations: 24, durationMs: 5000 },
    parts: { stored: ({ registers }) => ({ floor: initial.floor, registers }) },
  },
  { name: 'versions restart after an erase', within: 200, parts: { replica: flooring(() => ({ version: 0 })) } },
  {
    name: 'erasing silently drops the rows of writers',
    within: 400,
    ...impatient,
    parts: { replica: flooring(() => ({ rows: [], dropped: 0 })) },
  },
  {
    name: 'rows that are dropped are not counted',
    within: 400,
    ...impatient,
    parts: {
      replica: {
        initial,
        answer(state, asked) {
          const replied = acceptors<number>({ erasedRowsMax: 1 }).answer(state, asked)
          if (replied.state.floor === state.floor) return replied
          const { floor, registers } = replied.state
          return { ...replied, state: { floor: { ...floor, dropped: 0 }, registers } }
        },
      },
    },
  },
]

/** Variants that the floor makes harmless, although other designs must prevent them. */
export const removalSafe: readonly Omit<RemovalMutant, 'within'>[] = [
  {
    name: 'a late copy of the tombstone brings it back',
    parts: {
      removal: removal => ({
        ...removal,
        step(from, event) {
          const { state, effects } = removal.step(from, event)
          return { state, effects: effects.map(withoutNext) }
        },
      }),
    },
  },
]

function withoutNext<Effect extends OperationEffect<RegisterAsk<number>, boolean>>(effect: Effect): Effect {
  if (effect.kind !== 'ask' || effect.ask.kind !== 'accept') return effect
  const { next: _, ...ask } = effect.ask
  return { ...effect, ask }
}
