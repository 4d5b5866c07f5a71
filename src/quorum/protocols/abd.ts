/**
 * A linearizable multi-writer register on quorums, without consensus and without compare-and-set.
 *
 * A write queries a read quorum for the largest tag, then stores its value under a larger one on a write quorum. A read
 * ensures that a write quorum holds its result. Each write has exactly one tag, `(seq, operation id)`.
 * docs/internals/quorum.md explains why, and how a write is resumed.
 */

import type { OperationId } from '../../core/base/outcome'
import type { Configuration } from '../systems/configuration'
import type { AbdAnswer, AbdAsk } from './abd-replica'
import { failureOf, type Operation } from './operation'
import {
  broadcast,
  giveUp,
  type Round,
  type RoundRun,
  type Rounds,
  roundOf,
  roundStep,
  setOf,
  succeed,
  type Transition,
} from './rounds'
import { compareTagged, type Tag, type Versioned } from './versioning'

// The two phases of a register operation: query a read quorum, then store the result on a write quorum.
//
// Replicas that already hold the result count for the second phase. If they form a write quorum, the phase is skipped,
// which is the fast path of reads. A write has a new tag, so it never skips it.

/** Options of `abdRead` and `abdWrite`. */
export interface AbdOptions {
  readonly id: OperationId
  /** The replicas and their quorums. While the members change, both an old and a new quorum are required. */
  readonly configuration: Configuration
  /** The time limit of the operation, in milliseconds. Default: 2,000. */
  readonly deadlineMs?: number
  /** The interval in milliseconds at which requests to silent replicas are resent. Default: 100. */
  readonly againMs?: number
}

/** The state of a running `abdRead` or `abdWrite`. */
export interface AbdState<Value> {
  readonly phase: 'new' | 'query' | 'store' | 'done'
  /** Call 1 is the query, 2 the store. */
  readonly round: Round
  /** The largest tag found, with its value. In the phase `store`, the tag and value being stored. */
  readonly best: Versioned<Tag, Value> | undefined
  /** The replicas that are known to hold `best`. */
  readonly holders: readonly string[]
  /** True if an earlier attempt of this write was found on a replica. */
  readonly isTraced: boolean
}

/** Distinguishes a read, which has none of these, from a write and a resumed write. */
export interface AbdPlan<Value> {
  /** The tagged value to store without a query. */
  readonly known?: Versioned<Tag, Value> | undefined
  /** Creates the tagged value of a new write from the largest tag found. */
  readonly write?: (largest: Tag) => Versioned<Tag, Value>
  /** Present in a resumed write, which continues once it finds its first attempt, and returns this value. */
  readonly resumed?: { readonly value: Value }
}

interface Run<Value> extends RoundRun, AbdPlan<Value> {
  readonly epoch: number
}

type State<Value> = AbdState<Value>

function abdOperation<Value>(
  { id, configuration: { epoch, system }, deadlineMs = 2000, againMs = 100 }: AbdOptions,
  plan: AbdPlan<Value>,
): Operation<State<Value>, AbdAsk<Value>, AbdAnswer<Value>, Value> {
  const run: Run<Value> = { id, epoch, system, deadlineMs, attemptMs: againMs, ...plan }
  const rounds: Rounds<Run<Value>, State<Value>, AbdAsk<Value>, AbdAnswer<Value>, Value> = {
    ask,
    quorums,
    begin,
    count,
    enough,
    again,
    isCertain,
  }
  return {
    id,
    initial: emptyState('new', 0),
    step(state, event) {
      if (event.kind !== 'answer' || event.answer.kind !== 'epoch') return roundStep(rounds, run, state, event)
      const { state: next, effects } = roundStep(rounds, run, state, failureOf(event))
      return { state: next, effects: [{ kind: 'note', note: 'replica in a later epoch' }, ...effects] }
    },
  }
}

function ask<Value>({ id, epoch, resumed }: Run<Value>, { phase, best }: State<Value>): AbdAsk<Value> {
  if (phase === 'store') return { kind: 'store', epoch, stored: best as Versioned<Tag, Value> }
  return resumed === undefined ? { kind: 'query', epoch } : { kind: 'query', epoch, trace: id }
}

function quorums<Value>({ system }: Run<Value>, { phase }: State<Value>) {
  return phase === 'query' ? system.reads : system.writes
}

function emptyState<Value>(phase: 'new' | 'query', call: number): State<Value> {
  return { phase, round: roundOf(call), best: undefined, holders: [], isTraced: false }
}

function begin<Value>(run: Run<Value>): Transition<State<Value>, Value> {
  return run.known === undefined ? broadcast(emptyState<Value>('query', 1)) : storing(run, run.known, [])
}

function again<Value>(_: unknown, state: State<Value>): Transition<State<Value>, Value> {
  return broadcast(state)
}

function count<Value>(
  _: unknown,
  { phase, best, holders, isTraced }: State<Value>,
  round: Round,
  answer: AbdAnswer<Value>,
  from: string,
): State<Value> {
  if (answer.kind === 'found') {
    const { held } = answer
    const order = best === undefined ? 1 : compareTagged(held, best)
    if (order > 0) {
      best = held
      holders = [from]
    } else if (order === 0) holders = [...holders, from]
    isTraced ||= answer.isTraced
  }
  return { phase, round, best, holders, isTraced }
}

function enough<Value>(run: Run<Value>, state: State<Value>): Transition<State<Value>, Value> {
  const { phase, round, holders } = state
  const best = state.best as Versioned<Tag, Value>
  const { id, write, resumed, system } = run
  if (phase === 'store') return succeed(state, (resumed ?? best).value)
  if (write !== undefined) return storing(run, write(best.version), [])
  if (resumed === undefined) {
    return storing(run, best, holders, system.writes.suffices(setOf(holders)) ? 'fast path taken' : 'written back')
  }
  // A resumed write must not choose a tag. A replica may hold its first one, and a second tag would be a second write.
  if (state.isTraced) {
    return storing(run, best, holders, `resume found its ${best.version.writer === id ? 'own tag' : 'tag overwritten'}`)
  }
  const isLast = round.yes.length + round.no.length === system.members.length
  return isLast ? giveUp(state, noTrace) : { state }
}

const noTrace = 'No replica that answered has this write. It may still take effect.'

/** Starts the second phase, or ends the operation if a write quorum already holds `best`. */
function storing<Value>(
  { system, resumed }: Run<Value>,
  best: Versioned<Tag, Value>,
  holders: readonly string[],
  note?: string,
): Transition<State<Value>, Value> {
  const state: State<Value> = { phase: 'store', round: roundOf(2, holders), best, holders, isTraced: true }
  return system.writes.suffices(setOf(holders)) ? succeed(state, (resumed ?? best).value, note) : broadcast(state, note)
}

/** A read has no effect, and a write has none before it stores. A resumed write may have had one in an earlier run. */
function isCertain<Value>({ write, resumed }: Run<Value>, { phase }: State<Value>): boolean {
  return resumed === undefined && (write === undefined || phase !== 'store')
}

/** Options of `abdWrite`. */
export interface AbdWriteOptions<Value> extends AbdOptions {
  /** The value to write. */
  readonly value: Value
  /**
   * Resumes an `unknown` write, which must have the same id and value.
   *
   * `find` searches the replicas for the tag of the first attempt. If you kept that tag (`best.version` of its state in
   * the phase `store`), pass it instead.
   */
  readonly resume?: 'find' | Tag
}

/** An operation that `abdRead` or `abdWrite` creates. */
export type AbdOperation<Value> = Operation<AbdState<Value>, AbdAsk<Value>, AbdAnswer<Value>, Value>

// Source: Attiya, Bar-Noy & Dolev, "Sharing Memory Robustly in Message-Passing Systems" (JACM 42(1), 1995). We differ:
// any quorum system, and replicas that hold the largest tag already count for the second phase.
/**
 * Creates a linearizable read of a register. Without a quorum it is `failed`, and safe to repeat.
 *
 * It takes one round trip if a write quorum of the first answers agrees, and two otherwise.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { abdRead, configuration, majorities, runOperation } from 'meldkit/quorum'
 * import type { AbdAnswer, AbdAsk, RunOptions } from 'meldkit/quorum'
 *
 * type Replicas = RunOptions<unknown, AbdAsk<string>, AbdAnswer<string>>
 * const options = { configuration: configuration(majorities(['a', 'b', 'c'])) }
 * const read = (replicas: Replicas) =>
 *   runOperation(abdRead<string>({ ...options, id: operationId('alice', 1) }), replicas)
 * ```
 *
 * @see docs/quorums.md#a-register
 */
export function abdRead<Value>(options: AbdOptions): AbdOperation<Value> {
  return abdOperation<Value>(options, {})
}

// Source: Lynch & Shvartsman, "Robust Emulation of Shared Memory Using Dynamic Quorum-Acknowledged Broadcasts" (FTCS
// 1997), for many writers. We differ: the tag names the operation, not the writer, so one writer may run concurrent
// writes.
/**
 * Creates a linearizable write of a register. It takes two round trips, or one if resumed with its tag.
 *
 * An `unknown` write can take effect at any later time. Resume it with the same id and value and the option `resume`.
 * That succeeds while a reachable replica holds or remembers the write.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { abdWrite, configuration, majorities, runOperation } from 'meldkit/quorum'
 * import type { AbdAnswer, AbdAsk, RunOptions } from 'meldkit/quorum'
 *
 * type Replicas = RunOptions<unknown, AbdAsk<string>, AbdAnswer<string>>
 * const options = { configuration: configuration(majorities(['a', 'b', 'c'])), value: 'open' }
 * const write = (replicas: Replicas) => runOperation(abdWrite({ ...options, id: operationId('alice', 1) }), replicas)
 * ```
 *
 * @see docs/quorums.md#a-register
 */
export function abdWrite<Value>({ value, resume, ...options }: AbdWriteOptions<Value>): AbdOperation<Value> {
  if (resume === undefined)
    return abdOperation(options, { write: ({ seq }) => ({ version: { seq: seq + 1, writer: options.id }, value }) })
  return abdOperation(options, {
    resumed: { value },
    known: resume === 'find' ? undefined : { version: resume, value },
  })
}
