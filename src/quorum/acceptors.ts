/**
 * The replica of many CASPaxos registers, by key, and the one way in which a register may go: erased, with what it left behind
 * kept in a floor under all registers.
 *
 * To whoever asks, an erased register is as one that still has its tombstone: it refuses what the tombstone would refuse, goes on
 * from its version and place, and knows the last operations of its writers. For all erased registers together the floor needs one
 * ballot, three numbers and a bounded number of rows. Left out: when a tombstone may be erased (`cas-removal.ts`).
 */
import { type Champ, champDelete, champGet, champSet, emptyChamp } from '../core/collections/champ'
import { type AcceptorAnswer, type AcceptorAsk, type AcceptorState, acceptor } from './acceptor'
import { type Ballot, isBelow, isSameBallot, noBallot } from './ballot'
import type { CasRow, CasState } from './cas-state'
import type { KeyedAsk } from './keyed'
import type { ReplicaFunction } from './operation'

/** What is left of erased registers: where one that is not there begins. */
export interface AcceptorFloor {
  /** The largest ballot that one of them had promised. Smaller ones are refused. */
  readonly promised: Ballot
  /** The largest version of one of them. */
  readonly version: number
  /** The largest place of one of them. */
  readonly places: number
  /** The largest place of an operation of which there is no row any more; 0 when there is none. */
  readonly dropped: number
  /** The rows of those that were erased last. */
  readonly rows: readonly (CasRow & { readonly key: string })[]
}

/** What acceptors of many registers must never forget. */
export interface AcceptorsState<Value> {
  readonly floor: AcceptorFloor
  readonly registers: Champ<string, AcceptorState<CasState<Value>>>
}

/** To erase a register whose value was brought by this ballot, and which all members have accepted. */
export interface EraseAsk {
  readonly kind: 'erase'
  readonly ballot: Ballot
}

/** What acceptors of many registers are asked of one. */
export type RegisterAsk<Value> = AcceptorAsk<CasState<Value>> | EraseAsk

/** What they answer. To `erase`, `refused` comes with the ballot of the value that is there now. */
export type RegisterAnswer<Value> = AcceptorAnswer<CasState<Value>>

/** How much acceptors of many registers keep. */
export interface AcceptorsOptions {
  /** How many rows of erased registers are kept; 1,000 if left out. */
  readonly erasedRowsMax?: number
}

/**
 * Acceptors of CASPaxos for any number of registers, by key.
 *
 * Each register answers as `acceptor` does. One that is not there begins at the floor: it refuses ballots up to the largest that an
 * erased one had promised, so that nothing which was under way before comes through, and its version and places go on from the
 * largest of an erased one, so that neither ever stands for two things. A new register may cost its proposer one more round trip
 * therefore. An operation that is resumed finds its row though its register was erased. Once more than `erasedRowsMax` rows were,
 * one that has no row and comes to a key that is not there is `unknown`, unless its `since` shows that it was not done.
 *
 * State: the registers and the floor, all of it persisted before the answer; in several records the floor goes first. An answer is O(log n), n = registers, and O(erased
 * rows) for a register that is not there.
 *
 * @example
 * ```ts
 * import { acceptors } from 'meldkit/quorum'
 *
 * const { initial, answer } = acceptors<string>()
 * const [ballot, next] = [1, 2].map(counter => ({ counter, proposer: 'alice' }))
 * const value = { value: undefined, version: 4, places: 6, dropped: 0, rows: [] }
 * const deleted = answer(initial, { key: 'door', ask: { kind: 'accept', ballot, value, next } }).state
 * const { state } = answer(deleted, { key: 'door', ask: { kind: 'erase', ballot } })
 * state.floor // => { promised: { counter: 2, proposer: 'alice' }, version: 4, places: 6, dropped: 0, rows: [] }
 * answer(state, { key: 'door', ask: { kind: 'accept', ballot, value } }).answer.kind // => 'refused'
 * ```
 *
 * @see Rystsov, "CASPaxos: Replicated State Machines without Logs" (2018), section 3.1, where proposers have ages and acceptors
 *   keep the least age of each proposer. We differ: ages are ballots, so an acceptor keeps one for all, and needs to know nobody.
 */
export function acceptors<Value>({
  erasedRowsMax = 1000,
}: AcceptorsOptions = {}): ReplicaFunction<AcceptorsState<Value>, KeyedAsk<RegisterAsk<Value>>, RegisterAnswer<Value>> {
  const { initial, answer } = acceptor<CasState<Value>>()
  return {
    initial: { floor: { promised: noBallot, version: 0, places: 0, dropped: 0, rows: [] }, registers: emptyChamp() },
    answer(state, { key, ask }) {
      const { floor, registers } = state
      const held = champGet(registers, key)
      if (ask.kind !== 'erase') {
        // Who has erased nothing knows nothing of the key, and must not seem to: also when its floor was read from a disk.
        const from = held ?? (isSameBallot(floor.promised, noBallot) ? initial : begun<Value>(floor, key))
        const replied = answer(from, ask)
        if (replied.state === from) return { state, answer: replied.answer }
        return { state: { floor, registers: champSet(registers, key, replied.state) }, answer: replied.answer }
      }
      if (held?.value === undefined) return { state, answer: { kind: 'erased' } }
      if (!isSameBallot(held.accepted, ask.ballot)) return { state, answer: { kind: 'refused', ballot: held.accepted } }
      return {
        state: {
          floor: sunk(floor, key, held.promised, held.value, erasedRowsMax),
          registers: champDelete(registers, key),
        },
        answer: { kind: 'erased' },
      }
    },
  }
}

/** A register that is not there: no ballot brought it, and what it says of itself is what the floor says. */
function begun<Value>(
  { promised, version, places, dropped, rows }: AcceptorFloor,
  key: string,
): AcceptorState<CasState<Value>> {
  const own = rows.filter(row => row.key === key).map(({ key: _, ...row }) => row)
  return { promised, accepted: noBallot, value: { value: undefined, version, places, dropped, rows: own } }
}

/** The floor with one more register in it. A promise that was given since the tombstone stays one. */
function sunk(
  floor: AcceptorFloor,
  key: string,
  promised: Ballot,
  erased: CasState<unknown>,
  rowsMax: number,
): AcceptorFloor {
  // What stood there of an earlier life of the key is in the tombstone, or dropped by it.
  const rows = [...floor.rows.filter(row => row.key !== key), ...erased.rows.map(row => ({ ...row, key }))]
  const spare = rows.splice(0, Math.max(0, rows.length - rowsMax))
  return {
    promised: isBelow(floor.promised, promised) ? promised : floor.promised,
    version: Math.max(floor.version, erased.version),
    places: Math.max(floor.places, erased.places),
    dropped: Math.max(floor.dropped, erased.dropped, ...spare.map(row => row.place)),
    rows,
  }
}
