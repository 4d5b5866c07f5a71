/**
 * The record of one key on one server, as one line of text.
 *
 * Servers exchange only its version. The other fields describe what this server has written, and are never copied.
 */

import { fromBase64Url, toBase64Url } from '../../codec/byte-values'
import { putUint32 } from '../../codec/checksum'
import { messageOf } from '../../core/base/error'
import { hashKey } from '../../core/collections/key'
import { type Delta, withoutHistory } from '../../replica/replica'
import { type AnyCrdt, shownState } from '../../types/contract'
import type { BucketPlan } from './bucket'

export interface Version {
  /** Absent for a key that was never written, and for a deleted key with a single history. */
  readonly state: Delta<AnyCrdt> | undefined
  /** The encoded state, or an empty text. */
  readonly body: string
  /** The time of the latest change, by the servers' clocks. */
  readonly touchedMs: number
}

export interface KeyRecord extends Version {
  /** The writer id of this server's changes. Empty if its next change needs a new one. */
  readonly writer: string
  /** The digest of the server's generation at its last change. The writer id is valid only in that generation. */
  readonly generation: string
  /** The position of this server's last change. It only grows, so a record's text never repeats. */
  readonly count: number
  /** The tags of its last changes, oldest first, each `tagLength` characters long. */
  readonly tags: string
  /** The server's time when a repair found the key deleted on all servers, or 0. Any later change resets it. */
  readonly settledMs: number
}

export const tagLength = 10
export const noVersion: Version = { state: undefined, body: '', touchedMs: 0 }
const noRecord: KeyRecord = { ...noVersion, writer: '', generation: '', count: 0, tags: '', settledMs: 0 }

const prefix = 'meldkit-bucket-1'
const form = /^meldkit-bucket-1 (\d{1,15}) (\d{1,15}) (\d{1,15}) ([\w-]*) ([\w-]*) ([\w-]*) ([\w-]*)$/
/** Merging can make a value larger than any change may, and it must still be read. */
const decodeLimits = { sizeMax: 1 << 30 }

/** Hashes a text to at most 16 characters of base64url. */
export function digest(text: string, length: number): string {
  const bytes = new Uint8Array(12)
  for (let round = 0; round < 3; round++) putUint32(bytes, 4 * round, hashKey(text, round))
  return toBase64Url(bytes).slice(0, length)
}

export function versionOf({ stored, codec }: BucketPlan, state: Version['state'], touchedMs: number): Version {
  return { state, touchedMs, body: state === undefined ? '' : toBase64Url(codec.encode(withoutHistory(stored, state))) }
}

export function encodeRecord({ touchedMs, settledMs, count, writer, generation, tags, body }: KeyRecord): string {
  return `${prefix} ${touchedMs} ${settledMs} ${count} ${writer} ${generation} ${tags} ${body}`
}

/**
 * Reads what a server holds for a key. Throws for any other data, which is therefore never overwritten.
 *
 * @param known Versions that are already decoded. Servers mostly agree, so most calls decode once.
 */
export function decodeRecord(plan: BucketPlan, text: string | undefined, known: readonly Version[] = []): KeyRecord {
  if (text === undefined) return noRecord
  const [, touched, settled, count, writer = '', generation = '', tags = '', body] = form.exec(text) ?? []
  if (body === undefined || tags.length % tagLength !== 0)
    throw new Error('The key holds data that buckets did not write. Use another prefix or table, or remove the key.')
  const state = body === '' ? undefined : (known.find(each => each.body === body)?.state ?? decodeBody(plan, body))
  const numbers = { touchedMs: Number(touched), settledMs: Number(settled), count: Number(count) }
  return { state, body, writer, generation, tags, ...numbers }
}

function decodeBody({ codec, label }: BucketPlan, body: string): Delta<AnyCrdt> {
  try {
    return codec.decode(fromBase64Url(body) ?? new Uint8Array(), decodeLimits)
  } catch (cause) {
    throw new Error(`The stored value is damaged, or does not have the type of ${label}. ${messageOf(cause)}`, {
      cause,
    })
  }
}

/** Returns a version's value in a box, even if it has expired. Returns nothing if the key is missing or deleted. */
export function storedValue({ stored, merges }: BucketPlan, { state }: Version): readonly [unknown] | undefined {
  if (state === undefined) return undefined
  const value: unknown = stored.view(shownState(stored, state.state))
  if (!merges) return [value]
  const rows = value as ReadonlyMap<string, unknown>
  return rows.has('') ? [rows.get('')] : undefined
}

/** One clock that runs ahead expires nothing, as long as another server has answered. */
export function isExpired(plan: BucketPlan, version: Version, clocks: readonly number[]): boolean {
  return Math.min(...clocks) - version.touchedMs >= plan.expireMs && storedValue(plan, version) !== undefined
}

/** Returns the value that an application reads. */
export function shownValue(plan: BucketPlan, version: Version, clocks: readonly number[]): unknown {
  return isExpired(plan, version, clocks) ? undefined : storedValue(plan, version)?.[0]
}
