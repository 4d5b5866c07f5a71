/**
 * Applies a recipe to the record of one server, called the change's home.
 *
 * The server is the writer, not the caller. So a key has one writer for each generation of a server, however many
 * processes change it. A change counts only once its home has stored the new record with a compare-and-set.
 */

import { versionOf as vectorOf } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { utf8Length } from '../../codec/utf8'
import { change } from '../../replica/change'
import { compact } from '../../replica/compact'
import { emptyDeltaLog, type Replica, replica, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { OrMapEdit } from '../../types/or-map'
import type { BucketPlan } from './bucket'
import { absorb } from './merge'
import { tagsMaxOf } from './operation'
import { isExpired, type KeyRecord, shownValue, storedValue, tagLength, type Version, versionOf } from './record'

/** A user's recipe, or `null` for a delete. */
export type Recipe = ((edit: unknown, value: unknown) => unknown) | null

export interface CommitFacts {
  /** The digest of the home's current generation. */
  readonly generation: string
  /** The times of the servers that answered. */
  readonly clocks: readonly number[]
  readonly tag: string
  /** An unused writer id, in case the record needs one. */
  readonly newWriter: string
  /** Set if an earlier request of this call may still arrive: the position that it expected. */
  readonly sentCount?: number | undefined
}

/** The value after a change, and the result of its recipe. */
export interface Applied {
  readonly value: unknown
  readonly result?: unknown
}

export interface Commit {
  /** The record to store. Absent if the recipe changed nothing. */
  readonly next: KeyRecord | undefined
  readonly version: Version
  readonly applied: Applied
}

/** A single history cannot fork, so it keeps one writer id. A `boundedCounter` thus keeps its quota. */
const onlyWriter = 's'

/** Throws if the recipe does, or if the value becomes too large. */
export function commit(
  plan: BucketPlan,
  record: KeyRecord,
  others: Version,
  recipe: Recipe,
  facts: CommitFacts,
): Commit {
  const { generation, clocks, sentCount } = facts
  const base = absorb(plan, record, others)
  // A server that may have lost changes must not reuse their write ids.
  const isOwn = base.writer !== '' && base.generation === generation
  const writer = !plan.merges ? onlyWriter : isOwn ? base.writer : facts.newWriter
  const before = shownValue(plan, base, clocks)
  const nowMs = Math.max(...clocks)
  let result = before
  const run = recipe && ((edit: unknown): unknown => (result = recipe(edit, before)))
  const state = edited(plan, base, writer, { clears: run === null || isExpired(plan, base, clocks), run, nowMs })
  const version = state === base.state ? base : versionOf(plan, state, Math.max(base.touchedMs, nowMs))
  if (version !== base) checkSize(plan, base, version)
  const applied = { value: storedValue(plan, version)?.[0], result }
  // A retry always stores something, so that the earlier request can no longer succeed.
  if (version === base && sentCount === undefined) return { next: undefined, version, applied }
  const count = Math.max(base.count, sentCount ?? 0) + 1
  const tags = (base.tags + facts.tag).slice(-tagsMaxOf(plan) * tagLength)
  return { next: { ...version, writer, generation, count, tags, settledMs: 0 }, version, applied }
}

interface Editing {
  /** True if the current value is deleted first. */
  readonly clears: boolean
  readonly run: ((edit: unknown) => unknown) | null
  readonly nowMs: number
}

/** Returns the next state, which is the same object if nothing has changed. */
function edited(plan: BucketPlan, base: Version, writer: string, { clears, run, nowMs }: Editing): Version['state'] {
  const { stored, merges } = plan
  const from = clears && !merges ? undefined : base.state
  const own: Replica<AnyCrdt> = from ? replicaOf(writer as ReplicaId, from, emptyDeltaLog()) : replica(stored, writer)
  function editRow(rows: OrMapEdit<unknown>): unknown {
    if (clears) rows.delete('')
    return run?.(rows.at(''))
  }
  const [next] = change(stored, own, merges ? editRow : edit => run?.(edit), { now: nowMs })
  if (next === own) return from
  // In a single history, no concurrent change can need a tombstone.
  return merges ? next : compact(stored, next, vectorOf(next.seen))[0]
}

/** A value that merging has made too large may stay as it is, or shrink. */
function checkSize(plan: BucketPlan, before: Version, after: Version): void {
  const jsonSize = (version: Version): number => utf8Length(JSON.stringify(storedValue(plan, version)) ?? '')
  const json = jsonSize(after)
  const size = Math.max(json, Math.floor(after.body.length * 0.75))
  if (size <= plan.sizeMax) return
  // A removal can add a few bytes to the stored form, so the value's own size decides first.
  if ((json - jsonSize(before) || after.body.length - before.body.length) <= 0) return
  const remedy = 'Split it over several keys, or raise the option sizeMax.'
  throw new Error(`The value is too large: it would have ${size} bytes, and the limit is ${plan.sizeMax}. ${remedy}`)
}
