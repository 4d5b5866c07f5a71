/**
 * The replica of many CASPaxos registers, by key. All erased registers share one summary, the floor.
 *
 * An erased register behaves like its tombstone: it rejects the same ballots, continues its version and operation
 * count, and knows each writer's last operation (its row). The floor needs one ballot, three numbers and a bounded
 * number of rows. `cas-removal.ts` decides when to erase.
 */
import { type Champ, champDelete, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import {
  type AcceptorAnswer,
  type AcceptorAsk,
  type AcceptorState,
  acceptor,
  type Ballot,
  isBelow,
  isSameBallot,
  noBallot,
} from './acceptor'
import type { CasRow, CasState } from './cas-state'
import type { ReplicaFunction } from './operation'
import type { KeyedAsk } from './wrappers'

/** The summary of all erased registers. A register that does not exist starts from it. */
export interface AcceptorFloor {
  /** The largest ballot that an erased register had promised. Smaller ones are rejected. */
  readonly promised: Ballot
  /** The largest version of an erased register. */
  readonly version: number
  /** The largest operation count of an erased register. */
  readonly places: number
  /** The position of the newest operation whose row was dropped, or 0. */
  readonly dropped: number
  /** The rows of the most recently erased registers. */
  readonly rows: readonly (CasRow & { readonly key: string })[]
}

/** The state that `acceptors` must persist. */
export interface AcceptorsState<Value> {
  readonly floor: AcceptorFloor
  readonly registers: Champ<string, AcceptorState<CasState<Value>>>
}

/** A request to erase a register whose value all members have accepted with this ballot. */
export interface EraseAsk {
  readonly kind: 'erase'
  readonly ballot: Ballot
}

/** A request to `acceptors` about one register. */
export type RegisterAsk<Value> = AcceptorAsk<CasState<Value>> | EraseAsk

/** The response of `acceptors`. A refused `erase` carries the ballot of the current value. */
export type RegisterAnswer<Value> = AcceptorAnswer<CasState<Value>>

/** Options of `acceptors`. */
export interface AcceptorsOptions {
  /** The number of rows of erased registers to keep. Default: 1,000. */
  readonly erasedRowsMax?: number
}

// A missing register starts at the floor, so late messages are rejected and versions are never reused. That can cost a
// new key one more round trip. An answer is O(log registers), plus O(erased rows) for a missing register. Source:
// Rystsov, "CASPaxos: Replicated State Machines without Logs" (2018), section 3.1, where proposers have ages and
// acceptors keep the least age of each proposer. We differ: ages are ballots, so an acceptor keeps one for all, and
// needs to know nobody.
/**
 * Creates the CASPaxos replica function for many registers, by key. Unlike `acceptor`, it supports `casRemove`.
 *
 * Persist its state before you send the answer. If you use several records, write the floor first. After
 * `erasedRowsMax` is exceeded, a resumed operation on a missing key can be `unknown`; see `since` in `CasOptions`.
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
 * @see docs/quorums.md#compare-and-set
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
        // An acceptor that has erased nothing must answer without a value. The floor may have been loaded from disk, so
        // its ballot is compared by value.
        const from = held ?? (isSameBallot(floor.promised, noBallot) ? initial : fromFloor<Value>(floor, key))
        const replied = answer(from, ask)
        if (replied.state === from) return { state, answer: replied.answer }
        return { state: { floor, registers: champSet(registers, key, replied.state) }, answer: replied.answer }
      }
      if (held?.value === undefined) return { state, answer: { kind: 'erased' } }
      if (!isSameBallot(held.accepted, ask.ballot)) return { state, answer: { kind: 'refused', ballot: held.accepted } }
      return {
        state: {
          floor: withErased(floor, key, held.promised, held.value, erasedRowsMax),
          registers: champDelete(registers, key),
        },
        answer: { kind: 'erased' },
      }
    },
  }
}

/** Returns the state of a missing register, which inherits the floor's promise, counters and rows. */
function fromFloor<Value>(
  { promised, version, places, dropped, rows }: AcceptorFloor,
  key: string,
): AcceptorState<CasState<Value>> {
  const own = rows.filter(row => row.key === key).map(({ key: _, ...row }) => row)
  return { promised, accepted: noBallot, value: { value: undefined, version, places, dropped, rows: own } }
}

/** Adds an erased register to the floor. A promise made after the tombstone remains binding. */
function withErased(
  floor: AcceptorFloor,
  key: string,
  promised: Ballot,
  erased: CasState<unknown>,
  rowsMax: number,
): AcceptorFloor {
  // The tombstone already includes, or has dropped, the rows from an earlier removal of this key.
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
