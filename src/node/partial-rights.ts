/**
 * Who lacks which fields, as nodes tell each other, and which writers never change some.
 *
 * A node that lacks fields synchronizes with nobody who has not answered what it says of that: who takes its copy for the whole would
 * believe that the missing fields were emptied.
 */

import { type CausalContext, contextLeq, emptyContext, joinContexts, subtractContexts } from '../clock/causal-context'
import { replicaIdParts } from '../clock/replica-id'
import { mapReplicas } from '../clock/replica-map'
import type { AnyCrdt } from '../crdt/contract'
import type { StructState } from '../crdt/struct'
import { loggedDeltas, type Replica } from '../replica/replica'
import { broughtBy, isReachable } from '../sync/known'
import type { PeerRole } from '../sync/sync'
import { type Classes, tell } from './class-data'
import { followWriters, isIn, lacksFor, lacksOf, learn, setLacks, tellLacks, union } from './lacking'
import type { DataClass, PartialMessage } from './node-message'
import { classes } from './node-message'
import type { Taken, Turn } from './part'
import { endCopies, share, unshare } from './partial'
import { isSame, type PartialPeer, partialWith, peersOf, type Rights, syncWith } from './partial-state'
import { endRetake, retake } from './retake'
import { note } from './turn'

/** With how many peers known it is forgotten what those lack that are gone. */
const peersMax = 1000

/** A new connection. See `PeerEvent`. */
export interface Connected extends Pick<Rights, 'peer' | 'role'> {
  readonly hidden: readonly string[]
  readonly denied: readonly string[] | undefined
}

/** A connection has opened. */
export function connectPeer(turn: Turn, parts: Classes, { peer, role, hidden, denied }: Connected): void {
  for (const of of classes) endRetake(turn, parts[of], peer)
  if (denied !== undefined) followRights(turn, parts, { peer, role, denied: union(denied) })
  // What a peer has said in a connection before, it may have said before this one was known here.
  const lacks = turn.partial.peers.get(peer)?.lacks ?? []
  introduce(turn, parts, peer, { role, denied: union(hidden), lacks, hidden: [], isSilent: lacks.length > 0 })
}

/** Tells a peer what is lacking here, and synchronizes the rest with it: at once if it knows that already. */
function introduce(turn: Turn, parts: Classes, peer: string, known: PartialPeer): void {
  const { denied, lacks } = known
  const told = lacksFor(turn, parts, peer)
  const isSilent = known.isSilent || !told.every(name => denied.includes(name))
  meet(turn, parts, peer, { ...known, hidden: union(denied, told, lacks), isSilent })
  if (told.length > 0 || isSilent || turn.partial.writers.size > 0) tellLacks(turn, parts, peer, !isSilent)
}

/** Other fields are lacking here than before: all peers are told, and share others. */
function refresh(turn: Turn, parts: Classes, except?: string): void {
  const { peers } = turn.partial
  for (const name of new Set([
    ...classes.flatMap(of => [...peersOf(turn, of).keys()].filter(name => isReachable(syncWith(turn, of, name), name))),
    ...peers.keys(),
  ])) {
    if (name === except) continue
    const known = peers.get(name) ?? { role: roleOf(turn, name), denied: [], lacks: [], hidden: [], isSilent: false }
    if (known.isSilent) tellLacks(turn, parts, name, false)
    else introduce(turn, parts, name, known)
  }
}

/** A connection has closed. */
export function disconnectPeer(turn: Turn, parts: Classes, peer: string): void {
  const isFetching = classes.some(of => turn[of].retake?.peer === peer && turn[of].retake?.fewer !== undefined)
  for (const of of classes) endRetake(turn, parts[of], peer)
  unshare(turn, parts, peer)
  if (isFetching) refresh(turn, parts, peer)
  const { peers } = turn.partial
  const known = peers.get(peer)
  const isKept = known !== undefined && known.lacks.length > 0 && peers.size < peersMax
  remember(turn, peer, isKept ? { ...known, isSilent: true } : undefined)
}

/** A peer tells what it lacks, of its own accord or as an answer. */
export function hearPartial(
  turn: Turn,
  parts: Classes,
  from: string,
  { isAnswer, lacks, writers }: PartialMessage,
): void {
  learn(
    turn,
    writers.filter(({ writer }) => isBelieved(turn, from, writer)),
  )
  const before = turn.partial.peers.get(from)
  const { role, denied } = before ?? { role: roleOf(turn, from), denied: [] }
  const hidden = union(denied, lacks, lacksFor(turn, parts, from))
  if (!isAnswer) tellLacks(turn, parts, from, true)
  if (before?.isSilent || !isSame(before?.hidden ?? [], hidden))
    meet(turn, parts, from, { role, denied, lacks, hidden, isSilent: false })
}

function roleOf(turn: Turn, peer: string): PeerRole | undefined {
  return syncWith(turn, 'eventual', peer).peers.get(peer)?.role
}

/** Whether nothing that a peer says of a class of data is heard yet. It is asked again, as the question may be lost. */
export function isSilent(turn: Turn, parts: Classes, of: DataClass, from: string): boolean {
  const { retake } = turn[of]
  if (retake?.fewer !== undefined) return retake.peer !== from
  const { lacks, peers } = turn.partial
  if (!(peers.get(from)?.isSilent ?? lacks.length > 0)) return false
  note(turn, 'peer has not said what it lacks')
  tellLacks(turn, parts, from, false)
  return true
}

/** The replica of a class was replaced by the copy of a peer, which may have other fields. */
export function followCopy(turn: Turn, parts: Classes, { of, without }: Taken): void {
  const { size } = turn.partial.copies
  if (without !== undefined) setLacks(turn, parts, of, without)
  endCopies(turn, of)
  // Else a server that is about to send more fields would hear that they are lacking, and leave them out.
  if (without !== undefined || turn.partial.copies.size < size) {
    followWriters(turn, parts)
    refresh(turn, parts)
  }
  const { rights } = turn.partial
  if (rights !== undefined && isReachable(syncWith(turn, of, rights.peer), rights.peer))
    followRights(turn, parts, rights)
}

function meet(turn: Turn, parts: Classes, peer: string, known: PartialPeer): void {
  const { hidden, role } = known
  remember(turn, peer, hidden.length + turn.partial.lacks.length > 0 ? known : undefined)
  if (known.isSilent) unshare(turn, parts, peer)
  else share(turn, parts, { kind: 'connected', peer, ...(role && { role }) }, hidden)
}

function remember(turn: Turn, peer: string, known: PartialPeer | undefined): void {
  if (known === undefined && !turn.partial.peers.has(peer)) return
  const peers = new Map(turn.partial.peers)
  if (known === undefined) peers.delete(peer)
  else peers.set(peer, known)
  turn.partial = partialWith(turn.partial, { peers })
}

/** Nobody speaks for others that are here themselves. Of others, a peer is believed as it is with what it passes on of them. */
function isBelieved(turn: Turn, from: string, writer: string): boolean {
  const name = writer.split('#')[0] as string
  return name === from || (name !== turn.self && !peersOf(turn, 'eventual').has(name))
}

/**
 * A peer decides which fields this node can read. If they are others than before, its copy is taken: what is here has seen changes
 * whose content in these fields it never had, or holds what must not be sent any more.
 */
function followRights(turn: Turn, parts: Classes, rights: Rights): void {
  const { peer, role, denied } = rights
  turn.partial = partialWith(turn.partial, { rights })
  let isChanged = false
  for (const of of classes) {
    const before = lacksOf(turn, parts, of)
    const fields = denied.filter(name => isIn(parts, of, name))
    const { replica } = turn[of].sync
    // A record that only a newer program can read would be lost.
    const isKept = turn.kept.some(key => key.startsWith(`${of}/`))
    if (isSame(before, fields) || turn[of].retake !== undefined || isKept) continue
    isChanged = true
    const more = before.filter(name => !fields.includes(name))
    if (more.length === 0 && neverHeld(replica, parts[of].type, fields)) {
      setLacks(turn, parts, of, fields)
      learn(
        turn,
        ownWriters(turn, of).map(writer => ({ writer, without: fields })),
      )
      continue
    }
    // What writers did who may have changed these fields is complete there only.
    const isWhole = (id: string) => more.every(name => turn.partial.writers.get(id)?.includes(name))
    const awaited = mapReplicas(replica.seen, (runs, id) => (more.length === 0 || isWhole(id) ? undefined : runs))
    tell(turn, parts[of], { kind: 'connected', peer, role })
    retake(turn, parts[of], peer, undefined, { fields, awaited })
  }
  if (!isChanged) return
  followWriters(turn, parts)
  refresh(turn, parts, peer)
}

/** The writers that this node has used since its start: a page takes a new one each time it is hidden. */
function ownWriters(turn: Turn, of: DataClass): readonly string[] {
  const { sync } = turn[of]
  const made = subtractContexts(
    sync.replica.seen,
    broughtBy(sync, () => true),
  ).ids
  return made.filter(id => id !== sync.replica.id && replicaIdParts(id).name === turn.self)
}

/** Whether no change of a replica concerns these fields, as far as its log tells. */
function neverHeld({ seen, log }: Replica<AnyCrdt>, { children }: AnyCrdt, fields: readonly string[]): boolean {
  const places = children.flatMap(([name], at) => (fields.includes(name) ? [at] : []))
  let known: CausalContext = emptyContext()
  for (const delta of loggedDeltas(log)) {
    if (places.some(at => (delta.state as StructState)[at] !== children[at]?.[1].bottom)) return false
    known = joinContexts(known, delta.seen)
  }
  return contextLeq(seen, known)
}
