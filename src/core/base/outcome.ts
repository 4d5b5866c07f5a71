/**
 * The id and the three outcomes of an operation that involves other replicas.
 *
 * Over a network, an operation that did not succeed has either certainly failed or may still take effect. Code that
 * confuses the two charges a card twice. So `unknown` is a separate value, with the operation id for a retry. There is
 * no `unwrap` that throws, because it would merge the two cases again.
 */
import type { OperationId } from './operation-id'

/** The replies that an operation received, if it counted them. A field may be absent, but is never undefined. */
export interface Answers {
  /** The number of replies required. */
  readonly needed?: number
  /** The number of replies received. */
  readonly got?: number
  /** The replicas that accepted. */
  readonly by?: readonly string[]
  /** The replicas that declined. */
  readonly refused?: readonly string[]
}

/** The outcome of an operation that succeeded. */
export interface Ok<Value> extends Answers {
  readonly kind: 'ok'
  readonly value: Value
}

/** The outcome of an operation that had no effect and never will. It is safe to try again. */
export interface Failed extends Answers {
  readonly kind: 'failed'
  readonly reason: string
}

/** The outcome of an operation that may have taken effect, or still may. Retry with the same `operation` id. */
export interface Unknown extends Answers {
  readonly kind: 'unknown'
  readonly operation: OperationId
  readonly reason: string
}

/** The result of an operation that involves other replicas. Check `kind`: `ok`, `failed` or `unknown`. */
export type Outcome<Value> = Ok<Value> | Failed | Unknown

/**
 * Creates an `ok` outcome.
 *
 * @example
 * ```ts
 * import { ok } from 'meldkit'
 *
 * ok(9, { needed: 2, got: 3 }) // => { kind: 'ok', value: 9, needed: 2, got: 3 }
 * ```
 */
export function ok<Value>(value: Value, answers?: Answers): Ok<Value> {
  return { ...answers, kind: 'ok', value }
}

/**
 * Creates a `failed` outcome, for an operation that had no effect and never will.
 *
 * @param reason A readable sentence with the cause and what to do.
 *
 * @example
 * ```ts
 * import { failed } from 'meldkit'
 *
 * failed('No quorum.', { needed: 2, got: 1 }).kind // => 'failed'
 * ```
 */
export function failed(reason: string, answers?: Answers): Failed {
  return { ...answers, kind: 'failed', reason }
}

/**
 * Creates an `unknown` outcome, for an operation that may have taken effect or still may.
 *
 * @param operation The id to retry with.
 * @param reason A readable sentence with the cause.
 *
 * @example
 * ```ts
 * import { operationId, unknown } from 'meldkit'
 *
 * unknown(operationId('alice', 3), 'No answer within 2 s.').operation // => 'alice/3'
 * ```
 */
export function unknown(operation: OperationId, reason: string, answers?: Answers): Unknown {
  return { ...answers, kind: 'unknown', operation, reason }
}

/**
 * Transforms the value of an `ok` outcome. Returns `failed` and `unknown` outcomes unchanged.
 *
 * @example
 * ```ts
 * import { failed, mapOutcome, ok } from 'meldkit'
 *
 * mapOutcome(ok(9), stock => stock > 0) // => { kind: 'ok', value: true }
 * mapOutcome(failed('No quorum.'), () => true) // => { kind: 'failed', reason: 'No quorum.' }
 * ```
 */
export function mapOutcome<Value, Next>(outcome: Outcome<Value>, change: (value: Value) => Next): Outcome<Next> {
  return outcome.kind === 'ok' ? { ...outcome, value: change(outcome.value) } : outcome
}
