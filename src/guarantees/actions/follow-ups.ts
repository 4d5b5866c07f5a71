/**
 * The follow-ups that actions have scheduled with `later`. Each is a record until it has run, here or in another room.
 */

import type { Json } from '../../codec/value'
import { heapSize } from '../../core/base/heap-size'
import type { OperationId } from '../../core/base/outcome'
import { type Champ, champEntries, emptyChamp } from '../../core/collections/champ'
import { persist } from '../../protocol/kernel/effects'
import type { NodeStart } from '../../protocol/kernel/node-event'
import type { Mutable, StepContext } from '../../protocol/kernel/part'
import { number, optional, recordOf } from '../../protocol/wire/formats'
import { encodeRecord, isCallId, json, readRecords, type StoredRecord, text } from './messages'
import { type Schedule, withItem, withoutFirst } from './schedule'

/** An action with its arguments. */
export interface Invocation {
  readonly action: string
  readonly args: Json | undefined
}

/** A validated argument of `later`. */
export interface Planned extends Invocation {
  readonly atMs: number
  readonly user: Json | undefined
  /** Undefined for this room. */
  readonly room: string | undefined
  readonly orElse: Invocation | undefined
}

interface Stored extends Planned {
  /** Keeps follow-ups with the same time in the order in which they were scheduled. */
  readonly order: number
}

export interface FollowUp extends Stored {
  readonly operation: OperationId
  readonly bytes: number
}

export interface FollowUps {
  readonly scheduled: Schedule<FollowUp>
  /** The due follow-ups for other rooms. Each stays here until its result is saved. */
  readonly outgoing: Champ<string, FollowUp>
  /** The next `order`. */
  readonly count: number
  /** When the room was last restored from a backup, or -1. Follow-ups that were due by then may have run before. */
  readonly restoredMs: number
  /** Approximate memory use. */
  readonly bytes: number
}

type Draft = Mutable<FollowUps>

export const noFollowUps = (): FollowUps => ({
  scheduled: undefined,
  outgoing: emptyChamp(),
  count: 0,
  restoredMs: -1,
  bytes: 0,
})

export const followUpPrefix = 'actions/later/'
const restoredKey = 'actions/restored'

export const restoredRecord = (atMs: number): StoredRecord => ({
  key: restoredKey,
  value: encodeRecord(number, Math.ceil(atMs)),
})

const format = /* @__PURE__ */ recordOf<Stored>({
  action: text,
  args: json,
  atMs: number,
  order: number,
  user: json,
  room: optional(text),
  orElse: optional(recordOf<Invocation>({ action: text, args: json })),
})

function add(draft: Draft, operation: OperationId, stored: Stored, recordBytes: number): void {
  const bytes = 300 + Math.max(2 * recordBytes, heapSize(stored.args) + heapSize(stored.orElse?.args))
  draft.scheduled = withItem(draft.scheduled, { ...stored, operation, bytes }, stored.atMs, stored.order)
  draft.count = Math.max(draft.count, stored.order + 1)
  draft.bytes += bytes
}

/** Schedules a follow-up, and writes its record. */
export function addFollowUp(context: StepContext, draft: Draft, operation: OperationId, planned: Planned): void {
  const stored = { ...planned, order: draft.count }
  const record = encodeRecord(format, stored)
  persist(context, followUpPrefix + operation, record)
  add(draft, operation, stored, record.length)
}

/** Deletes the record of a follow-up that is no longer scheduled. */
export function endFollowUp(context: StepContext, draft: Draft, { operation, bytes }: FollowUp): void {
  persist(context, followUpPrefix + operation, undefined)
  draft.bytes -= bytes
}

/** Returns all records, for a backup. */
export function followUpRecords({ scheduled, outgoing, restoredMs }: FollowUps): readonly StoredRecord[] {
  const all = Array.from(champEntries(outgoing), ([, followUp]) => followUp)
  for (let left = scheduled; left !== undefined; left = withoutFirst(left)) all.push(left.item)
  const records = all.map(each => ({ key: followUpPrefix + each.operation, value: encodeRecord<Stored>(format, each) }))
  return restoredMs < 0 ? records : [...records, restoredRecord(restoredMs)]
}

export function loadFollowUps(context: StepContext, start: NodeStart): FollowUps {
  const draft: Draft = noFollowUps()
  for (const [operation, stored, bytes] of readRecords(context, start, followUpPrefix, format))
    if (stored !== undefined && isCallId(operation)) add(draft, operation, stored, bytes)
    else {
      context.effects.push({ kind: 'error', text: `Actions: the follow-up ${operation} is damaged, and cannot run.` })
      persist(context, followUpPrefix + operation, undefined)
    }
  for (const [, atMs = context.moment.wallMs] of readRecords(context, start, restoredKey, number))
    draft.restoredMs = atMs
  return draft
}
