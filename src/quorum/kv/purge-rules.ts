/**
 * Decides what `purge` does with a key, from what all servers hold. docs/internals/quorum.md has the reasons.
 *
 * A key without a value goes from tombstones to bare promises to nothing. Each state must last for a grace period.
 * A note beside the record stores when the state was first seen.
 */

import { noBallot } from '../protocols/acceptor'
import type { Inspection } from './backend'
import { decodeRecord, encodeRecord, foreignDataError, isConfirmed, type KvRecord, noteKey } from './record'
import { stringsAfter } from './server-records'

/** A key on one server. `other` is the text of its note. */
export interface View extends Inspection {
  readonly record: KvRecord
}

export type Stage = 'value' | 'tombstones' | 'promises' | 'nothing'

const notePrefix = 'meldkit-purge-1 '

/** Throws if the record or the note is another program's data. */
export function viewOf(key: string, found: Inspection): View {
  if (found.other !== undefined && stringsAfter(notePrefix, found.other) === undefined)
    throw foreignDataError(noteKey(key), 'Remove it.')
  return { ...found, record: decodeRecord(key, found.text) }
}

export const holdsValue = ({ record }: View): boolean => record.value?.value !== undefined
export const holdsEmptyRecord = (view: View): boolean => view.text !== undefined && !holdsValue(view)

export function stageOf(views: readonly View[]): Stage {
  if (views.some(holdsValue)) return 'value'
  if (views.some(({ text, record }) => record.value !== undefined || isConfirmed(text))) return 'tombstones'
  return views.some(({ text }) => text !== undefined) ? 'promises' : 'nothing'
}

/** Identifies the records of all servers. Every vote changes a ballot. */
export const stampOf = (views: readonly View[]): string =>
  views
    .flatMap(({ record }) => [record.promised, record.accepted].map(each => `${each.counter} ${each.proposer}`))
    .join()

export const noteOf = ({ now, generation }: View, stamp: string): string =>
  notePrefix + JSON.stringify([`${now}`, generation, stamp])

/** Returns the age of a server's note by its own clock, or nothing if the note must be written again. */
export function ageOf({ other = '', generation, now }: View, stamp: string): number | undefined {
  const [since, notedGeneration, notedStamp] = stringsAfter(notePrefix, other) ?? []
  const ageMs = now - Number(since)
  // In another generation, the server may have another clock.
  return notedStamp === stamp && notedGeneration === generation && ageMs >= 0 ? ageMs : undefined
}

/** Returns true if no record has changed for the grace period, by the clock of every server. */
export function isDue(views: readonly View[], graceMs: number): boolean {
  const stamp = stampOf(views)
  return views.every(view => (ageOf(view, stamp) ?? -1) >= graceMs)
}

/** Returns the text of a record that keeps only its promise. It is provisional, because it may soon be the last one. */
export const promiseOf = ({ record }: View): string =>
  encodeRecord({ promised: record.promised, accepted: noBallot, value: undefined }, false)
