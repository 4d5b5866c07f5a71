/**
 * What a node remembers about operations on maps and sets: as a member, and as a client.
 */

import type { OperationId } from '../../core/base/operation-id'
import type { OrderedMap } from '../../core/collections/ordered-map'
import type { FieldUse, RowsAsk, RowsRequest, StrongRequest } from './messages'
import type { RegisterValue } from './register-value'

/** An ask, with the client that waits for its answer. */
export interface RowRequest extends RowsAsk {
  readonly from: string
  readonly sinceMs: number
}

/** Other clients leave these rows alone until then. */
export interface Turn {
  readonly from: string
  readonly attempt: number
  readonly uses: readonly FieldUse[]
  readonly untilMs: number
}

export interface RowQueue {
  readonly waiting: readonly RowRequest[]
  /** The requests of the round under way. */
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
  /** What the last run has assumed, and what it has made of that. */
  readonly whole: RegisterValue
  readonly partial: RegisterValue | undefined
  readonly made: RegisterValue
  readonly scope: Scope
  /** How often a member has answered with data, and how many of those answers lacked a row that the next run used. */
  readonly answers: number
  readonly fetches: number
  /** Copies of a write that were sent and not answered. An earlier call of a resumed operation counts as one. */
  readonly open: number
  /** A place before which the operation was not applied. Undefined until a member has named a recent one. */
  readonly since: number | undefined
  /** The member that has the current ask, and the members that could not serve it. */
  readonly to: string | undefined
  readonly refusedBy: readonly string[]
  readonly reason: string | undefined
  readonly heardMs: number
  readonly misses: number
}

/** What a client knows of a register (`row-copy.ts`). */
export interface RowCopy {
  /** The fields that were read whole. */
  readonly whole: RegisterValue
  /** For each field, the rows that the last changes have used. The next one is likely to use them again. */
  readonly recent: OrderedMap<RegisterValue>
  /** The register's place in the last answer, and when that came. */
  readonly place: number
  readonly heardMs: number
}
