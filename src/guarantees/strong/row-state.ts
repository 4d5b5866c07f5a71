/** A node's state for operations on maps and sets, as a member and as a client. */

import type { OperationId } from '../../core/base/operation-id'
import type { OrderedMap } from '../../core/collections/ordered-map'
import type { FieldUse, RowsAsk, RowsRequest, StrongRequest } from './messages'
import type { RegisterValue } from './register-value'

/** A request, with the client that waits for its answer. */
export interface RowRequest extends RowsAsk {
  readonly from: string
  readonly sinceMs: number
}

/** Reserves some rows for one client until `untilMs`. */
export interface Turn {
  readonly from: string
  readonly attempt: number
  readonly uses: readonly FieldUse[]
  readonly untilMs: number
}

export interface RowQueue {
  readonly waiting: readonly RowRequest[]
  /** The requests of the running round. */
  readonly batch: readonly RowRequest[]
  readonly turns: readonly Turn[]
  readonly isTimed: boolean
}

/**
 * `rows`: only the used keys count. `whole`: every change of the field conflicts. `plain`: the member takes no patch
 * either.
 */
export type Scope = 'rows' | 'whole' | 'plain'

export type RowsOperation = Exclude<StrongRequest, { readonly kind: 'members' }> & { readonly rows: RowsRequest }

/** An operation of this client. It waits for earlier ones of its register until it has an `ask`. */
export interface RowCall {
  readonly id: OperationId
  readonly request: RowsOperation
  readonly attempt: number
  readonly startMs: number
  readonly ask: RowsAsk | undefined
  /** The input of the recipe's last run (`whole` or `partial`), and its output (`made`). */
  readonly whole: RegisterValue
  readonly partial: RegisterValue | undefined
  readonly made: RegisterValue
  readonly scope: Scope
  /** How often a member has answered with data, and how many of those answers lacked a row that the next run used. */
  readonly answers: number
  readonly fetches: number
  /** Copies of a write that were sent and not answered. An earlier call of a resumed operation counts as one. */
  readonly open: number
  /**
   * A position in the register's history before which the operation was not applied. Undefined until a member reports a
   * recent one.
   */
  readonly since: number | undefined
  /** The member that has the current request, and the members that could not serve it. */
  readonly to: string | undefined
  readonly refusedBy: readonly string[]
  readonly reason: string | undefined
  readonly aliveMs: number
  readonly misses: number
}

/** A client's cache of a register. */
export interface RowCopy {
  /** The fields that were read whole. */
  readonly whole: RegisterValue
  /** For each field, the rows that the last changes have used. The next one is likely to use them again. */
  readonly recent: OrderedMap<RegisterValue>
  /** The register's position in the last answer, and the time of that answer. */
  readonly place: number
  readonly aliveMs: number
}
