/**
 * Decides whether a client's list of servers is the one that the data was written with.
 *
 * Each server stores the names of the first list. Earlier releases stored only the names that have ever joined, which
 * lack a server that was never reached, and include the former names of replaced and renamed servers.
 */

import { show } from '../../core/base/error'
import { majorityOf } from '../systems/standard'
import type { Marker } from './server-records'

/** The records that one server keeps about all servers. */
export interface ServerView {
  readonly members: readonly string[] | undefined
  readonly marker: Marker | undefined
}

export interface ClientList {
  readonly names: readonly string[]
  readonly formerNames: readonly string[]
  readonly needed: number
  readonly write: number
}

export interface ListVerdict {
  /** Why the client must not use any server. */
  readonly refusal: string | undefined
  /** The list that each server should store, unless the records leave it open. */
  readonly members: readonly string[] | undefined
  /** The names that the markers show. */
  readonly joined: readonly string[]
  /** The servers that hold the data of another list. */
  readonly foreign: readonly string[]
  /** The servers that were either added to the list or never reached. They need a repair. */
  readonly unlisted: readonly string[]
  /** True if a quorum shows that every member has joined, so slower servers need not be awaited. */
  readonly isEstablished: boolean
}

type Entry = ServerView & { readonly server: string }

const includesAll = (all: readonly string[], some: readonly string[]): boolean => some.every(name => all.includes(name))
const isSame = (a: readonly string[], b: readonly string[]): boolean => a.length === b.length && includesAll(a, b)
const isDecided = ({ marker }: Entry): boolean => marker !== undefined && marker.state !== 'undecided'
const joinedOf = (entries: readonly Entry[]): string[] => [...new Set(entries.flatMap(it => it.marker?.joined ?? []))]
const listText = (names: readonly string[]): string =>
  [...names]
    .sort()
    .map(name => show(name))
    .join(', ')

export function checkList(client: ClientList, views: ReadonlyMap<string, ServerView>): ListVerdict {
  const { names, needed, write } = client
  const entries = [...views].map(([server, view]) => ({ ...view, server }))
  const stored = commonestList(entries, names.length)
  const others = foreignEntries(entries, stored)
  const own = entries.filter(entry => !others.includes(entry))
  const joined = joinedOf(own)
  const { members, known, isShrunk } = stored ? { members: stored, known: stored, isShrunk: false } : infer(client, own)
  const unlisted = members === undefined ? names.filter(name => !known.includes(name)) : []
  const isEstablished = own.filter(isDecided).length >= needed && includesAll(joined, members ?? names)
  const added = own.filter(it => !known.includes(it.server) && (!isDecided(it) || it.marker?.state === 'emptied'))

  const changed = (before: readonly string[]): string =>
    `The list of backends has changed from ${listText(before)} to ${listText(names)}. ` +
    'Use the old list, or copy the data to a new one: see docs/quorums.md#changing-the-list-of-servers.'
  function refusal(): string | undefined {
    const [other] = others
    if (other !== undefined && !isEstablished) return changed(other.members ?? joinedOf([other]))
    if (isShrunk) return `${changed(known)} If servers were only replaced or renamed, pass formerNames.`
    // An acknowledged write may be only on the servers that were left out.
    return added.length >= write || names.length - unlisted.length < needed ? changed(known) : undefined
  }
  return { refusal: refusal(), members, joined, foreign: others.map(it => it.server), unlisted, isEstablished }
}

/** Only the length must be the client's, because servers may be renamed, or replaced under another name. */
function commonestList(entries: readonly Entry[], length: number): readonly string[] | undefined {
  const lists = entries.flatMap(({ members }) => (members?.length === length ? [members] : []))
  const counts = lists.map(list => lists.filter(other => isSame(list, other)).length)
  return lists[counts.indexOf(Math.max(...counts))]
}

function foreignEntries(entries: readonly Entry[], stored: readonly string[] | undefined): Entry[] {
  if (stored === undefined) return entries.filter(entry => entry.members !== undefined)
  const agrees = (entry: Entry): boolean =>
    entry.members === undefined ? includesAll(joinedOf([entry]), stored) : isSame(entry.members, stored)
  const joined = joinedOf(entries.filter(agrees))
  const isUnrelated = (entry: Entry): boolean =>
    isDecided(entry) && !joinedOf([entry]).some(name => joined.includes(name))
  return entries.filter(entry => !agrees(entry) && (entry.members !== undefined || isUnrelated(entry)))
}

interface Inferred {
  readonly members: readonly string[] | undefined
  readonly known: readonly string[]
  readonly isShrunk: boolean
}

/** Derives the list from the markers, for servers that store none. */
function infer({ names, formerNames, needed }: ClientList, entries: readonly Entry[]): Inferred {
  const joined = joinedOf(entries)
  if (joined.length === 0) return { members: names, known: names, isShrunk: false }
  const joining = entries.filter(entry => entry.marker?.state === 'undecided').map(entry => entry.server)
  const all = [...new Set([...joined, ...joining])]
  const n = names.length
  if (all.length === n) return { members: all, known: all, isShrunk: false }

  // A replacement under a new name joined after the first servers, and as an emptied server.
  const originals = entries.filter(entry => entry.marker?.state === 'original')
  const isLate = (name: string): boolean => originals.every(entry => joinedOf([entry]).indexOf(name) >= n)
  const replacements = entries.filter(entry => isDecided(entry) && !originals.includes(entry) && isLate(entry.server))
  const known = all.filter(name => names.includes(name) || !formerNames.includes(name))
  const count = Math.min(known.length, Math.max(n, all.length - replacements.length))
  const isRenamed = all.length === 2 * n && names.every(isLate)
  // A shorter list is harmless if its quorums meet every majority of the longer one.
  const isShrunk = !isRenamed && needed + majorityOf(Math.max(count, 1)) <= count
  return { members: count === n && includesAll(known, names) ? names : undefined, known, isShrunk }
}
