/**
 * Deduplicates calls. For each caller, the server keeps the highest acknowledged call number and all later results.
 *
 * Each result is a separate record, so the cost of a call does not grow with the number of callers or earlier calls.
 */

import { heapSize } from '../../core/base/heap-size'
import { type OperationId, operationIdParts } from '../../core/base/outcome'
import {
  type Champ,
  champDelete,
  champEach,
  champEntries,
  champGet,
  champSet,
  emptyChamp,
  sortedEntries,
} from '../../core/collections/champ'
import { persist } from '../../protocol/kernel/effects'
import type { NodeStart } from '../../protocol/kernel/node-event'
import type { Mutable, StepContext } from '../../protocol/kernel/part'
import { number } from '../../protocol/wire/formats'
import {
  findReceived,
  keepReceived,
  loadReceived,
  noneReceived,
  type Received,
  receivedRecords,
} from './follow-up-results'
import {
  encodeRecord,
  isCallId,
  isFollowUp,
  type Result,
  readRecords,
  rememberedMs,
  type StoredRecord,
  startOf,
  unknownResult,
} from './messages'
import {
  callerPrefix,
  dropped,
  entryBytes,
  type KeptResult,
  keptFormat,
  resultPrefix,
  sweepMax,
} from './result-records'
import { type Schedule, withItem, withoutFirst } from './schedule'

interface Caller {
  /** No call up to this number runs any more. */
  readonly floor: number
  readonly results: Champ<number, KeptResult & { readonly bytes: number }>
}

export interface Results {
  readonly callers: Champ<string, Caller>
  readonly expiries: Schedule<string>
  /** The latest start of a forgotten caller. It keeps old calls from running if the clock is set back. */
  readonly forgottenMs: number
  /** The results of follow-ups from other rooms. */
  readonly received: Received
  /** The records for the next write. Null deletes one. */
  readonly unsaved: Champ<string, Uint8Array | null>
  /** The records about refused calls, which wait until the storage has time for them. */
  readonly deferred: Champ<string, Uint8Array>
  /** Approximate memory use. */
  readonly bytes: number
}

/** A copy that one step changes in place. */
type Draft = Mutable<Results>

export const noResults = (): Results => ({
  callers: emptyChamp(),
  expiries: undefined,
  forgottenMs: -1,
  received: noneReceived(),
  unsaved: emptyChamp(),
  deferred: emptyChamp(),
  bytes: 0,
})

const forgottenKey = 'actions/forgotten'
/** A caller that acknowledges nothing keeps between half and all of this many results. */
const resultsMax = 2048

const expired = /* @__PURE__ */ unknownResult(
  'The call is older than 30 days, so the server does not run it and has forgotten whether it ran. ' +
    'Check the clock of this device.',
)

/** Returns the result of a call that must not run, or undefined for a new call. */
export function findResult(results: Results, operation: OperationId, nowMs: number): KeptResult | Result | undefined {
  if (isFollowUp(operation)) return findReceived(results.received, operation)
  const { replica: name, number } = operationIdParts(operation)
  const caller = champGet(results.callers, name)
  const kept = caller && champGet(caller.results, number)
  if (kept !== undefined) return kept
  if (caller !== undefined && number <= caller.floor) return dropped
  const startMs = startOf(name)
  return startMs + rememberedMs <= nowMs || (!caller && startMs <= results.forgottenMs) ? expired : undefined
}

export const hasCaller = ({ callers }: Results, operation: OperationId): boolean =>
  champGet(callers, operationIdParts(operation).replica) !== undefined

function put(draft: Draft, key: string, bytes: Uint8Array | null): void {
  draft.unsaved = champSet(draft.unsaved, key, bytes)
  draft.deferred = champDelete(draft.deferred, key)
}

function defer(draft: Draft, key: string, bytes: Uint8Array): void {
  draft.deferred = champSet(draft.deferred, key, bytes)
}

/** Adds the deferred records about a call to the next write, because an answer relies on them. */
export function includeRefusal(draft: Draft, operation: OperationId): void {
  for (const key of [resultPrefix + operation, callerPrefix + operationIdParts(operation).replica]) {
    const bytes = champGet(draft.deferred, key)
    if (bytes !== undefined) put(draft, key, bytes)
  }
}

/** Adds up to `count` deferred records to the next write. */
export function includeDeferred(draft: Draft, count: number): void {
  let left = count
  for (const [key, bytes] of champEntries(draft.deferred)) {
    if (left-- === 0) return
    put(draft, key, bytes)
  }
}

function callerIn(draft: Draft, name: string): Caller {
  const known = champGet(draft.callers, name)
  if (known !== undefined) return known
  draft.bytes += entryBytes
  draft.expiries = withItem(draft.expiries, name, startOf(name) + rememberedMs)
  return { floor: 0, results: emptyChamp() }
}

function add(draft: Draft, operation: OperationId, kept: KeptResult, recordBytes: number): Caller {
  const { replica: name, number } = operationIdParts(operation)
  const { floor, results } = callerIn(draft, name)
  const bytes = entryBytes + Math.max(2 * recordBytes, heapSize(kept.result.value))
  const { result, action, owner, read } = kept
  const caller = { floor, results: champSet(results, number, { result, action, owner, read, bytes }) }
  draft.callers = champSet(draft.callers, name, caller)
  draft.bytes += bytes
  return caller
}

/** Records the result of a new call. */
export function keepResult(draft: Draft, operation: OperationId, kept: KeptResult): void {
  if (isFollowUp(operation)) keepReceived(draft, operation, kept.result)
  else keep(draft, operation, kept, put)
}

/** Records that a new call was refused as overloaded, without adding to the next write. */
export function keepRefusal(draft: Draft, operation: OperationId, kept: KeptResult): void {
  keep(draft, operation, kept, defer)
}

function keep(draft: Draft, operation: OperationId, kept: KeptResult, write: typeof defer): void {
  const record = encodeRecord(keptFormat, kept)
  const { results } = add(draft, operation, kept, record.length)
  write(draft, resultPrefix + operation, record)
  if (results.size > resultsMax)
    raiseFloor(draft, operationIdParts(operation).replica, sortedEntries(results)[resultsMax / 2]?.[0] as number)
}

/** Forgets the results of a caller up to this call. */
export function acknowledge(draft: Draft, operation: OperationId): void {
  const { replica: name, number } = operationIdParts(operation)
  const caller = champGet(draft.callers, name)
  if (caller === undefined || number <= caller.floor) return
  raiseFloor(draft, name, number)
}

function raiseFloor(draft: Draft, name: string, floor: number): void {
  const caller = champGet(draft.callers, name) as Caller
  const { unsaved, deferred } = draft
  let { results } = caller
  const drop = (number: number): void => {
    const kept = number <= floor ? champGet(results, number) : undefined
    if (kept === undefined) return
    results = champDelete(results, number)
    draft.bytes -= kept.bytes
    const key = `${resultPrefix}${name}/${number}`
    if (champGet(deferred, key) === undefined) put(draft, key, null)
    else draft.deferred = champDelete(draft.deferred, key)
  }
  if (floor - caller.floor > results.size) champEach(results, (_, number) => drop(number))
  else for (let number = caller.floor + 1; number <= floor; number++) drop(number)
  draft.callers = champSet(draft.callers, name, { floor, results })
  // The write that deletes a result must also hold the number that replaces it.
  const isOnlyRefusals = draft.unsaved === unsaved && draft.deferred !== deferred
  const write = isOnlyRefusals ? defer : put
  write(draft, callerPrefix + name, encodeRecord(number, floor))
}

/** Forgets the callers whose time has passed. */
export function forgetExpired(draft: Draft, nowMs: number): void {
  for (let left = sweepMax; left > 0 && draft.expiries !== undefined && draft.expiries.atMs <= nowMs; left--) {
    const name = draft.expiries.item
    draft.expiries = withoutFirst(draft.expiries)
    raiseFloor(draft, name, Number.MAX_SAFE_INTEGER)
    draft.callers = champDelete(draft.callers, name)
    draft.bytes -= entryBytes
    put(draft, callerPrefix + name, null)
    if (startOf(name) <= draft.forgottenMs) continue
    draft.forgottenMs = startOf(name)
    put(draft, forgottenKey, encodeRecord(number, draft.forgottenMs))
  }
}

/** Writes the records that have changed. */
export function saveResults(context: StepContext, results: Results): Results {
  champEach(results.unsaved, (bytes, key) => persist(context, key, bytes ?? undefined))
  return { ...results, unsaved: emptyChamp() }
}

/** Returns all records, for a backup. */
export function resultRecords({ callers, forgottenMs, received }: Results): readonly StoredRecord[] {
  const records = forgottenMs < 0 ? [] : [{ key: forgottenKey, value: encodeRecord(number, forgottenMs) }]
  champEach(callers, ({ floor, results }, name) => {
    records.push({ key: callerPrefix + name, value: encodeRecord(number, floor) })
    champEach(results, (kept, at) =>
      records.push({ key: `${resultPrefix}${name}/${at}`, value: encodeRecord(keptFormat, kept) }),
    )
  })
  return [...records, ...receivedRecords(received)]
}

/** A damaged record never lets a call run again. */
export function loadResults(context: StepContext, start: NodeStart): Results {
  const draft: Draft = noResults()
  const followUpCallers: string[] = []
  const followUpResults = new Map<OperationId, Result>()
  for (const [name, floor = Number.MAX_SAFE_INTEGER] of readRecords(context, start, callerPrefix, number)) {
    if (!isCallId(`${name}/1`)) continue
    if (isFollowUp(name)) followUpCallers.push(name)
    else draft.callers = champSet(draft.callers, name, { ...callerIn(draft, name), floor })
  }
  const damaged: KeptResult = { result: dropped, action: '', owner: '', read: undefined }
  for (const [operation, kept = damaged, bytes] of readRecords(context, start, resultPrefix, keptFormat)) {
    if (!isCallId(operation)) continue
    if (isFollowUp(operation)) followUpResults.set(operation, kept.result)
    else add(draft, operation, kept, bytes)
  }
  loadReceived(context, start, draft, followUpResults, followUpCallers)
  draft.forgottenMs = readRecords(context, start, forgottenKey, number)[0]?.[1] ?? -1
  return draft
}
