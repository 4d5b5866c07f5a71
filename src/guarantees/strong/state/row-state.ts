/** A node's state for operations on maps and sets, as a member and as a client. */

import { DecodeError } from '../../../codec/format'
import type { Pace, Timing } from '../../../core/base/admission'
import type { OperationId, Outcome } from '../../../core/base/outcome'
import { type OrderedMap, orderedMap } from '../../../core/collections/ordered-map'
import type { NodeReply } from '../../../protocol/kernel/node-event'
import type { TypedField } from '../../membership/field-types'
import { shareRows } from '../../row-log/patch'
import { LogTail, logOf } from '../../row-log/row-log'
import { hasRows } from '../../row-log/used-keys'
import { decoded, isTypeConflict, type OtherVersions, rowTypeOf, withEntry } from '../register/field-data'
import {
  cutEntry,
  entriesOf,
  entryIn,
  isBytesOrLog,
  isSameEntry,
  layoutEntry,
  type RegisterEntry,
  type RegisterValue,
} from '../register/register-value'
import { completed, type Entries } from '../register/state-diff'
import type { FieldUse, RowsAsk, RowsRequest, StrongRequest } from '../wire/messages'

/** A request, with the client that waits for its answer. */
export interface RowRequest extends RowsAsk, Timing {
  /** The time of the rules for one write, if they are slow. */
  readonly checkMs?: number | undefined
  readonly from: string
  /** Set if its answer needs work outside of rounds. It joins no round until that is done, or until this time. */
  readonly pausedUntilMs?: number | undefined
}

/** Reserves some rows for one client until `untilMs`. */
export interface Turn {
  readonly from: string
  readonly attempt: number
  readonly uses: readonly FieldUse[]
  readonly untilMs: number
}

/** On a member: the requests for one register with maps or sets. Those that arrive during a round share the next. */
export interface RowQueue {
  /** The requests for a later round. A client's new request replaces its earlier one. */
  readonly waiting: readonly RowRequest[]
  /**
   * The requests of the round that is running, or queued behind another operation.
   *
   * Invariant: The register has one operation of the kind `batch` if `batch` has requests, and otherwise none. The end
   * of that operation answers them, and starts the next round. A removed member is exempt: it drops its queued
   * operations, and its clients ask another member.
   */
  readonly batch: readonly RowRequest[]
  /** When that round began. */
  readonly startMs: number
  /** When heartbeats were sent last. */
  readonly noticeMs: number
  readonly pace: Pace
  /**
   * The rows that are reserved for clients after their second conflict.
   *
   * Invariant: No two turns reserve the same row. Both clients would write it, and one would conflict again. So the
   * second request waits without an answer. An expired turn stays here until the next round starts.
   */
  readonly turns: readonly Turn[]
  readonly isTimed: boolean
}

/**
 * The data that a write depends on. `rows`: only changes to the keys that it used conflict. `whole`: every change of
 * the field conflicts. `plain`: like `whole`, and the write sends the full value instead of a patch.
 */
export type Scope = 'rows' | 'whole' | 'plain'

export type RowsOperation = Exclude<StrongRequest, { readonly kind: 'members' }> & { readonly rows: RowsRequest }

/**
 * An operation of this client. `rows/row-calls.ts` has the table of its transitions.
 *
 * - `waiting`: an earlier call of its register is running.
 * - `asking`: the member `to` has its request.
 * - `paused`: it has a request, but no member. Its timer looks for one.
 */
export type RowCall = WaitingCall | StartedCall

export type StartedCall = AskingCall | PausedCall

export interface WaitingCall extends CallBase {
  readonly state: 'waiting'
}

export interface AskingCall extends CallProgress {
  readonly state: 'asking'
  readonly ask: RowsAsk
  readonly to: string
}

export interface PausedCall extends CallProgress {
  readonly state: 'paused'
  readonly ask: RowsAsk
  readonly to: undefined
}

interface CallBase {
  readonly id: OperationId
  readonly request: RowsOperation
  /** Identifies the call in its messages and its timer. */
  readonly attempt: number
  /**
   * The copies of a write that were sent and not answered. An earlier call of a resumed operation counts as one.
   *
   * Invariant: `open` is at least 1 while a call is `asking` with a write. A call is `failed` only at 0, and otherwise
   * `unknown`. A timeout or a disconnect does not lower the count, since a member may still apply that copy.
   */
  readonly open: number
  /**
   * A position in the register's history before which the operation was not applied. Undefined until a member reports a
   * recent one. With it, a member can distinguish a new write from one that the register has forgotten.
   *
   * Invariant: `since` grows only when all copies of the write have been answered. An open copy may have been applied
   * meanwhile. Once the register has forgotten that, a later position would let the write apply twice.
   */
  readonly since: number | undefined
}

/** The state of a call that has begun. */
export interface CallProgress extends CallBase {
  readonly startMs: number
  /** The latest request. Undefined only while the first one is made. */
  readonly ask: RowsAsk | undefined
  /** The input of the recipe's last run (`whole` or `partial`), and its output (`made`). */
  readonly whole: RegisterValue
  readonly partial: RegisterValue | undefined
  readonly made: RegisterValue
  readonly scope: Scope
  /** How often a member has answered with data, and how many of those answers lacked a row that the next run used. */
  readonly answers: number
  readonly fetches: number
  /** The members that could not serve the latest request, and the last reason that one gave. */
  readonly refusedBy: readonly string[]
  readonly reason: string | undefined
  /** The time of the last sign of progress, and the timeouts since the last message. */
  readonly aliveMs: number
  readonly misses: number
  /** When a member has last reported that the request is waiting there. */
  readonly queuedMs?: number
  /** Set if its caller has left during a transfer. It sends nothing more, and later calls wait for its answer. */
  readonly isAbandoned?: true
}

/** Returns the call that runs on a register. */
export function startedCallOn(calls: readonly RowCall[], key: string): StartedCall | undefined {
  const first = calls.find(call => call.request.key === key)
  return first?.state === 'waiting' ? undefined : first
}

/** A client's cache of a register. */
export interface RowCopy {
  /** The fields that were read whole. */
  readonly whole: RegisterValue
  /** For each field, the rows that the last changes have used. The next one is likely to use them again. */
  readonly recent: OrderedMap<RegisterValue>
  /** The last write that succeeded after its caller had left. A retry need not upload it again. */
  readonly late?: { readonly id: OperationId; readonly outcome: Outcome<NodeReply> }
  /** The register's position in the last answer, and the time of that answer. */
  readonly place: number
  readonly aliveMs: number
}

export const noCopy = (): RowCopy => ({ whole: {}, recent: orderedMap(), place: 0, aliveMs: -Infinity })

/** Returns the data with other entries for some fields. */
export function replacing(data: RegisterValue, fields: readonly TypedField[], entries: RegisterValue): RegisterValue {
  const isReplaced = (name: string): boolean => fields.some(field => field.name === name)
  return { ...entriesOf(data, name => !isReplaced(name)), ...entriesOf(entries, isReplaced) }
}

/**
 * Returns these fields as a member's answer has them. Returns undefined if it extends a version that is no longer here.
 *
 * @param asked the fields at the time of the request.
 */
export function answeredFields(
  fields: readonly TypedField[],
  asked: RegisterValue,
  entries: Entries,
  versions: OtherVersions | undefined,
): RegisterValue | undefined {
  let data: RegisterValue = {}
  for (const field of fields) {
    const { name } = field
    const entry = entryIn(entries, name)
    const own = entryIn(asked, name)
    if (entry === undefined) continue
    const content = completed(entry, own)
    if (content === undefined) return undefined
    const layout = (entry instanceof LogTail ? asked : entries)[layoutEntry(name)] as RegisterEntry | undefined
    // An unchanged field keeps its identity.
    const isSame = isSameEntry(own, content)
    data = withEntry(data, name, isSame ? (own as RegisterEntry) : content, layout)
    const cut = entryIn(entries, cutEntry(name))
    if (typeof cut === 'string') data = { ...data, [cutEntry(name)]: cut }
    if (!(isSame || entry instanceof LogTail || own === undefined)) keepRows(field, asked, data, versions)
  }
  return data
}

/** A field that arrives whole keeps the identity of its unchanged rows. */
function keepRows(
  field: TypedField,
  before: RegisterValue,
  after: RegisterValue,
  versions: OtherVersions | undefined,
): void {
  const content = entryIn(after, field.name)
  if (!hasRows(field.type) || !isBytesOrLog(content)) return
  try {
    shareRows(rowTypeOf(field, after, versions), logOf(content), decoded(field, before, versions))
  } catch (error) {
    // The caller reports that when it reads the field.
    if (!(isTypeConflict(error) || error instanceof DecodeError)) throw error
  }
}
