/** The stored forms of a server's marker and of its list of members. Other data under their keys is left alone. */

import { foreignDataError, markerKey, membersKey } from './record'

/** A marker starts as `undecided`, and becomes `original` or `emptied`. `repair` turns `emptied` into `restored`. */
const states = ['undecided', 'original', 'emptied', 'restored'] as const

export interface Marker {
  /** Unique. Once the marker is decided, it changes only when the server is emptied. */
  readonly id: string
  readonly state: (typeof states)[number]
  readonly joined: readonly string[]
}

const markerPrefix = 'meldkit-server-1 '
const membersPrefix = 'meldkit-members-1 '
const remedy = 'Use another prefix or table.'

/** Reads a JSON array of strings that follows a prefix. Returns nothing for any other text. */
export function stringsAfter(prefix: string, text: string): readonly string[] | undefined {
  try {
    const parts: unknown = text.startsWith(prefix) && JSON.parse(text.slice(prefix.length))
    return Array.isArray(parts) && parts.every(part => typeof part === 'string') ? parts : undefined
  } catch {
    return undefined
  }
}

export const encodeMarker = ({ id, state, joined }: Marker): string =>
  markerPrefix + JSON.stringify([id, state, ...joined])

export function decodeMarker(text: string): Marker {
  const [id = '', name, ...joined] = stringsAfter(markerPrefix, text) ?? []
  const state = states.find(each => each === name)
  if (state === undefined) throw foreignDataError(markerKey, remedy)
  return { id, state, joined }
}

export const encodeMembers = (names: readonly string[]): string => membersPrefix + JSON.stringify([...names].sort())

export function decodeMembers(text: string): readonly string[] {
  const names = stringsAfter(membersPrefix, text)
  if (names === undefined) throw foreignDataError(membersKey, remedy)
  return names
}
