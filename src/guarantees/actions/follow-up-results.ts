/**
 * The results of follow-ups from other rooms. A backup or a copy of such a room can retry at any time.
 *
 * Invariant: a follow-up runs only if this room knows that it has not run here. `findReceived` decides that.
 */

import { invariant } from '../../core/base/error'
import { type OperationId, operationId, operationIdParts } from '../../core/base/outcome'
import { type Champ, champDelete, champEach, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import type { NodeStart } from '../../protocol/kernel/node-event'
import type { StepContext } from '../../protocol/kernel/part'
import { number } from '../../protocol/wire/formats'
import { identityOf, lineageOf, runsPerInput } from './follow-up-ids'
import {
  encodeRecord,
  isCallId,
  type Result,
  readRecords,
  rememberedMs,
  type StoredRecord,
  startOf,
  unknownResult,
} from './messages'
import { callerPrefix, dropped, entryBytes, keptFormat, resultPrefix, sweepMax } from './result-records'
import { type Schedule, withItem, withoutFirst } from './schedule'

interface Entry {
  readonly operation: OperationId
  readonly result: Result
  /** When its source room saved the result. Until then it never expires. */
  readonly acknowledgedMs: number | undefined
}

export interface Received {
  /** By lineage, with one entry for each input. */
  readonly entries: Champ<string, readonly Entry[]>
  readonly expiries: Schedule<OperationId>
  /** The latest start of a forgotten follow-up. */
  readonly forgottenMs: number
}

/** The properties of the results that this module changes. */
interface Draft {
  received: Received
  unsaved: Champ<string, Uint8Array | null>
  bytes: number
}

export const noneReceived = (): Received => ({ entries: emptyChamp(), expiries: undefined, forgottenMs: -1 })

const acknowledgedPrefix = 'actions/received/at/'
const forgottenKey = 'actions/received/forgotten'

const succeeded: Result = { kind: 'ok', value: undefined }
const forgotten = /* @__PURE__ */ unknownResult(
  'It was due more than 30 days ago, and that room has forgotten whether it ran.',
)
const differs = /* @__PURE__ */ unknownResult('It has run with other arguments, before its room was restored.')

const bytesOf = ({ value }: Result): number => entryBytes + (typeof value === 'string' ? 2 * value.length : 0)
const recordOf = (result: Result): Uint8Array =>
  encodeRecord(keptFormat, { result, action: '', owner: '', read: undefined })

const entriesOf = ({ entries }: Received, id: string): readonly Entry[] => champGet(entries, lineageOf(id)) ?? []

function entryOf(received: Received, id: string): Entry | undefined {
  const identity = identityOf(id)
  return entriesOf(received, id).find(({ operation }) => identityOf(operation) === identity)
}

/** Returns the result of a follow-up that must not run, or undefined for a new one. */
export function findReceived(received: Received, operation: OperationId): Result | undefined {
  const same = entryOf(received, operation)
  if (same !== undefined) return same.result
  const others = runsPerInput(operation) ? [] : entriesOf(received, operation)
  if (others.some(({ result }) => result.kind !== 'failed')) return differs
  return others[0]?.result ?? (startOf(operation) <= received.forgottenMs ? forgotten : undefined)
}

/** Sets or deletes an entry in memory. */
function setEntry(draft: Draft, operation: OperationId, entry: Entry | undefined): void {
  const { received } = draft
  const before = entryOf(received, operation)
  const all = entriesOf(received, operation)
    .filter(each => each !== before)
    .concat(entry ?? [])
  const lineage = lineageOf(operation)
  const entries = all.length > 0 ? champSet(received.entries, lineage, all) : champDelete(received.entries, lineage)
  const sinceMs = entry?.acknowledgedMs
  const expiries =
    sinceMs === undefined ? received.expiries : withItem(received.expiries, operation, sinceMs + rememberedMs)
  draft.received = { ...received, entries, expiries }
  draft.bytes += (entry ? bytesOf(entry.result) : 0) - (before ? bytesOf(before.result) : 0)
}

function put(draft: Draft, key: string, bytes: Uint8Array | null): void {
  draft.unsaved = champSet(draft.unsaved, key, bytes)
}

/** Nobody receives the return value of a follow-up. */
const withoutValue = (result: Result): Result => (result.kind === 'ok' ? succeeded : result)

/** Records the result of a new follow-up. */
export function keepReceived(draft: Draft, operation: OperationId, given: Result): void {
  invariant(findReceived(draft.received, operation) === undefined, 'operation-id', () => {
    return `The follow-up ${operation} may have run before.`
  })
  const result = withoutValue(given)
  setEntry(draft, operation, { operation, result, acknowledgedMs: undefined })
  put(draft, resultPrefix + operation, recordOf(result))
}

/** Starts the 30 days for which a result stays at least. */
export function acknowledgeReceived(draft: Draft, operation: OperationId, nowMs: number): void {
  const entry = entryOf(draft.received, operation)
  if (entry === undefined || entry.acknowledgedMs !== undefined) return
  const acknowledgedMs = Math.ceil(Math.max(nowMs, startOf(entry.operation)))
  setEntry(draft, entry.operation, { ...entry, acknowledgedMs })
  put(draft, acknowledgedPrefix + entry.operation, encodeRecord(number, acknowledgedMs))
}

/** Forgets expired results, oldest first, until all results of the room fit into `spareBytes`. */
export function forgetReceived(draft: Draft, nowMs: number, spareBytes: number): void {
  for (let left = sweepMax; left > 0 && draft.bytes > spareBytes; left--) {
    const { expiries } = draft.received
    if (expiries === undefined || expiries.atMs > nowMs) return
    const operation = expiries.item
    const forgottenMs = Math.max(draft.received.forgottenMs, startOf(operation))
    draft.received = { ...draft.received, expiries: withoutFirst(expiries), forgottenMs }
    setEntry(draft, operation, undefined)
    put(draft, resultPrefix + operation, null)
    put(draft, acknowledgedPrefix + operation, null)
    put(draft, callerPrefix + operationIdParts(operation).replica, null)
    put(draft, forgottenKey, encodeRecord(number, forgottenMs))
  }
}

/** Returns all records, for a backup. */
export function receivedRecords({ entries, forgottenMs }: Received): readonly StoredRecord[] {
  const records = forgottenMs < 0 ? [] : [{ key: forgottenKey, value: encodeRecord(number, forgottenMs) }]
  champEach(entries, all => {
    for (const { operation, result, acknowledgedMs } of all) {
      records.push({ key: resultPrefix + operation, value: recordOf(result) })
      if (acknowledgedMs !== undefined)
        records.push({ key: acknowledgedPrefix + operation, value: encodeRecord(number, acknowledgedMs) })
    }
  })
  return records
}

/**
 * A damaged record never lets a follow-up run again.
 *
 * @param callers the follow-ups whose results release b8cbf21 has replaced by the record of a caller.
 */
export function loadReceived(
  context: StepContext,
  start: NodeStart,
  draft: Draft,
  results: ReadonlyMap<OperationId, Result>,
  callers: readonly string[],
): void {
  const nowMs = Math.ceil(context.moment.wallMs)
  const add = (operation: OperationId, acknowledgedMs: number | undefined): void => {
    const result = withoutValue(results.get(operation) ?? dropped)
    if (entryOf(draft.received, operation) === undefined)
      setEntry(draft, operation, { operation, result, acknowledgedMs })
  }
  for (const [operation, acknowledgedMs = nowMs] of readRecords(context, start, acknowledgedPrefix, number))
    if (isCallId(operation)) add(operation, acknowledgedMs)
  for (const operation of results.keys()) add(operation, undefined)
  for (const name of callers) add(operationId(name, 1), startOf(name))
  for (const [, forgottenMs = nowMs - rememberedMs] of readRecords(context, start, forgottenKey, number))
    draft.received = { ...draft.received, forgottenMs }
}
