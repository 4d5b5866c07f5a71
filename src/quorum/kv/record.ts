/**
 * The stored form of one key on one server: the state of a CASPaxos acceptor as text.
 *
 * The first line is a prefix and a JSON header. The second line, absent without a value, is the value's JSON.
 */

import { checkValue } from '../../codec/check-value'
import { withBytes, withoutBytes } from '../../codec/json-bytes'
import { show } from '../../core/base/error'
import { isProgramError } from '../../core/base/realms'
import { type AcceptorState, acceptor, ballotOf } from '../protocols/acceptor'
import type { CasRow, CasState } from '../protocols/cas-state'

/** A register whose value is JSON text, so that no two callers share an object. */
export type Register = CasState<string>
export type KvRecord = AcceptorState<Register>

const confirmed = 'meldkit-kv-1 '
const provisional = 'meldkit-kv-1?'

/** Returns true for a record that can be trusted without checking whether its server has lost data. See `server.ts`. */
export const isConfirmed = (text: string | undefined): boolean => text?.startsWith(confirmed) === true

/** The backend key of a server's marker, which shows whether the server has lost its data. See `markers.ts`. */
export const markerKey = '~server'

/** The backend key of the list of servers that the data was written with. See `members.ts`. */
export const membersKey = '~members'

/** The backend key with which Redis and PostgreSQL backends notice that their server was emptied. See `Inspection`. */
export const generationKey = '~generation'

/** Returns the backend key of a user's key. Keys with one leading `~` are internal. */
export const recordKey = (key: string): string => (key.startsWith('~') ? `~${key}` : key)

/** Returns the user's key of a backend key, or nothing for an internal one. */
export function userKey(stored: string): string | undefined {
  if (!stored.startsWith('~')) return stored
  return stored.startsWith('~~') ? stored.slice(1) : undefined
}

/** Returns the backend key of the ticket with which clients take turns on a user's key. See `key-queue.ts`. */
export const turnKey = (key: string): string => `~turn:${key}`

const notePrefix = '~purge:'

/** Returns the backend key under which `purge` notes since when a user's key is unchanged. See `purge-rules.ts`. */
export const noteKey = (key: string): string => notePrefix + key

/** Returns the user's key of a note's backend key, or nothing for any other. */
export const notedKey = (stored: string): string | undefined =>
  stored.startsWith(notePrefix) ? stored.slice(notePrefix.length) : undefined

/** Returns the JSON of a value. Throws if it is not JSON or bytes. */
export const encodeValue = (value: unknown): string => JSON.stringify(withoutBytes(checkValue(value)))

/** Returns a frozen value for the JSON of `encodeValue`. */
export function decodeValue(json: string | undefined): unknown {
  return json === undefined ? undefined : checkValue(withBytes(JSON.parse(json), malformed))
}

export function encodeRecord({ promised, accepted, value: register }: KvRecord, confirms = true): string {
  const header: unknown[] = [promised.counter, promised.proposer, accepted.counter, accepted.proposer]
  if (register !== undefined) {
    const rows = register.rows.map(row => [row.writer, row.number, row.version, row.place])
    header.push(register.version, register.places, register.dropped, rows)
  }
  const prefix = confirms ? confirmed : provisional
  return `${prefix}${JSON.stringify(header)}${register?.value === undefined ? '' : `\n${register.value}`}`
}

/** Reads what a backend holds for a key. Throws for any other data, which is therefore never overwritten. */
export function decodeRecord(key: string, text: string | undefined): KvRecord {
  if (text === undefined) return acceptor<Register>().initial
  try {
    return parseRecord(text)
  } catch (error) {
    // No input causes these, and a bug must not lead to the advice to remove good data.
    if (isProgramError(error)) throw error
    throw foreignDataError(key, 'Use another key, prefix or table, or remove it.')
  }
}

export const foreignDataError = (key: string, remedy: string): Error =>
  new Error(`The key ${show(key)} holds data that quorumKv did not write. ${remedy}`)

function parseRecord(text: string): KvRecord {
  const [first = '', value, ...rest] = text.split('\n', 3)
  if (!(isConfirmed(first) || first.startsWith(provisional)) || rest.length > 0) malformed()
  const header = list(JSON.parse(first.slice(confirmed.length)))
  const promised = ballotOf(count(header[0]), name(header[1]))
  const accepted = ballotOf(count(header[2]), name(header[3]))
  if (header.length === 4 && accepted.counter === 0 && value === undefined)
    return { promised, accepted, value: undefined }
  if (header.length !== 8) malformed()
  decodeValue(value)
  const rows = list(header[7]).map(parseRow)
  const register = { value, version: count(header[4]), places: count(header[5]), dropped: count(header[6]), rows }
  return { promised, accepted, value: register }
}

function parseRow(json: unknown): CasRow {
  const [writer, number, version, place] = list(json)
  return { writer: name(writer), number: count(number), result: null, version: count(version), place: count(place) }
}

const list = (json: unknown): readonly unknown[] => (Array.isArray(json) ? json : malformed())
const name = (json: unknown): string => (typeof json === 'string' ? json : malformed())
const count = (json: unknown): number =>
  typeof json === 'number' && Number.isSafeInteger(json) && json >= 0 ? json : malformed()

function malformed(): never {
  throw new Error('The record is malformed.')
}
