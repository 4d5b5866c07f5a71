/**
 * A linearizable multi-writer register on quorums, without consensus and without compare-and-set.
 *
 * A write queries a read quorum for the largest tag, then stores its value under a larger one on a write quorum. A read
 * ensures that a write quorum holds its result. Each write has exactly one tag, `(seq, operation id)`.
 * docs/internals/quorum.md explains why, and how a write is resumed.
 */
import { type AbdOptions, type AbdState, abdOperation } from './abd-operation'
import type { AbdAnswer, AbdAsk } from './abd-replica'
import type { Operation } from './operation'
import type { Tag } from './versioning'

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
