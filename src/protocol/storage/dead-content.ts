/**
 * Decides when a snapshot should replace the records of a class. Large records are never merged, so they keep what was
 * later deleted or overwritten. That is their *dead content*.
 */

import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DiskRecord } from '../state/class-state'
import { contentOf } from './record-log'

/** A start that finds more records than this replaces them with a snapshot. */
const recordsMax = 64

/** Returns true if the records are too small in all to be worth a snapshot. */
export function areSmall(records: readonly DiskRecord<AnyCrdt>[], snapshotBytes: number): boolean {
  return bytesIn(records) <= snapshotBytes
}

const bytesIn = (records: readonly DiskRecord<AnyCrdt>[]): number => records.reduce((sum, { bytes }) => sum + bytes, 0)

/**
 * Returns true if a third of the records' content is dead. A snapshot then writes at most twice what it frees, and data
 * that only grows is never written again. O(what has changed since the last call).
 */
export function hasMuchDead(records: readonly DiskRecord<AnyCrdt>[], version: Delta<AnyCrdt>): boolean {
  const all = records.reduce((sum, { delta, content }) => sum + (delta ? contentOf(delta) : content), 0)
  const dead = all - contentOf(version)
  const bytes = bytesIn(records)
  // Content counts before compression. If the live content compresses far better, less can fill most of the records.
  return 3 * dead > all || (2 * dead > bytes && bytes > 2 * (records[0]?.bytes ?? 0))
}

/** Less dead content is not worth a snapshot of a strong or quorum field. */
export const deadBytesMin = 16_384

/** Returns true if data has lost a third of its size since its snapshot. This is the rule of all other logs. */
export const hasShrunk = (before: number, now: number): boolean => before > 1.5 * now + deadBytesMin

/** Returns true if a start should replace the records that it has loaded. */
export function needsSnapshot(
  records: readonly DiskRecord<AnyCrdt>[],
  version: Delta<AnyCrdt>,
  snapshotBytes: number,
): boolean {
  return records.length > recordsMax || (!areSmall(records, snapshotBytes) && hasMuchDead(records, version))
}
