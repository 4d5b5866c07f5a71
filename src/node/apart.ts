/**
 * Peers with different editions exchange no data: a client follows its server, and a new replica takes the edition of its first data.
 */

import { type CausalContext, contextLeq, emptyContext } from '../clock/causal-context'
import { type ReplicaId, replicaIdParts } from '../clock/replica-id'
import { countReplicas } from '../clock/replica-map'
import type { AnyCrdt } from '../crdt/contract'
import { deltaOf } from '../replica/replica'
import { helloBack } from '../sync/greet'
import { isReachable } from '../sync/known'
import type { SyncMessage } from '../sync/sync-message'
import type { SyncState } from '../sync/sync-state'
import type { Told } from './class-data'
import { tell } from './class-data'
import type { ClassState, Hello } from './class-state'
import { editionOf, retirePauseMs } from './edition'
import { isAlone } from './members'
import type { DataClass } from './node-message'
import type { Turn } from './part'
import { copyFor, peersOf, roleAt, syncWith } from './partial-state'
import type { Replicated } from './rebase'
import { send } from './turn'

/** Returns whether a message is dropped because its sender has another edition. A client then follows its server to the new edition. */
export function isApart(turn: Turn, classes: Replicated, of: DataClass, from: string, message: SyncMessage): boolean {
  if (message.kind === 'hello') return hasOtherEdition(turn, classes, of, from, message)
  const { retake, retired } = turn[of]
  const { peers, session } = syncWith(turn, of, from)
  const life = 'by' in message ? message.by : message.session
  if (retake?.peer !== from && retired.apart.get(from)?.session === life) {
    // A program that knows editions sends nothing before it has taken the copy.
    const isData = 'bytes' in message && message.to === session
    if (isData && peers.get(from)?.role === 'client' && isAlone(turn)) classes.rebase().rememberAll(turn, classes[of])
    return true
  }
  if (!('to' in message) || peers.get(from)?.out?.life === life) return false
  // Data came before the handshake that names their edition: they will be sent again.
  if (retake?.peer !== from || message.to === session) sendHandshake(turn, classes, of, from)
  return true
}

/** Compares the edition in a handshake with the own one. */
function hasOtherEdition(turn: Turn, classes: Replicated, of: DataClass, from: string, message: Hello): boolean {
  const parts = classes[of]
  const { sync, retake, retired } = turn[of]
  const followed = retake?.peer === from ? retake.edition?.hello : undefined
  if (followed?.session === message.session && editionOf(followed.seen) === editionOf(message.seen)) return false
  const role = roleAt(turn, of, from)
  const { seen } = sync.replica
  const isNewHere = retired.coming === undefined && (countReplicas(seen) === 0 || isUnsent(turn[of]))
  // A client decides for itself, once this replica has something. Between equals, neither knows which writers the other has retired.
  const canDecide = role === 'client' && !isNewHere && retired.coming === undefined
  const isNewThere = countReplicas(message.seen) === 0 || (canDecide && isNew(message.seen, from))
  const own = editionOf(seen) || editionOf(retired.coming?.seen ?? emptyContext())
  const isOther = own !== editionOf(message.seen) && !isNewHere && !isNewThere
  const coming = isNewHere && !isNewThere ? { peer: from, seen: message.seen } : retired.coming
  if (!retired.isMet || coming !== retired.coming)
    turn[of] = { ...turn[of], retired: { ...retired, isMet: true, coming } }
  setApart(turn, of, from, isOther ? message : undefined)
  if (isOther && classes.rebase().follow(turn, parts, from, message)) return true
  // A copy of an edition that is no more.
  if (retake?.peer === from && (isOther || followed !== undefined)) classes.rebase().stopFollowing(turn, parts, from)
  const view = syncWith(turn, of, from)
  if (isOther && message.heard !== view.session) send(turn, from, { to: of, sync: helloBack(view, message) })
  // It has dropped the last handshake.
  else if (!isOther && retired.apart.has(from)) sendHandshake(turn, classes, of, from)
  return isOther
}

/** Notes the handshake of a peer with another edition, or forgets it. */
export function setApart(turn: Turn, of: DataClass, peer: string, hello: Hello | undefined): void {
  const { retired } = turn[of]
  if (retired.apart.get(peer) === hello) return
  const apart = new Map(retired.apart)
  if (hello === undefined) apart.delete(peer)
  else apart.set(peer, hello)
  turn[of] = { ...turn[of], retired: { ...retired, apart } }
}

function sendHandshake(turn: Turn, classes: Replicated, of: DataClass, peer: string): void {
  const told = { kind: 'connected', peer, role: roleAt(turn, of, peer) } as const
  if (turn[of].retake?.peer === peer) classes.rebase().tellFetching(turn, classes[of], told)
  else tellFor(turn, classes, of, peer, told)
}

/** Passes an event to the machine that syncs a class with a peer: the main one, or that of a partial copy. */
export function tellFor(turn: Turn, classes: Replicated, of: DataClass, peer: string, told: Told): void {
  const copy = copyFor(turn, of, peer)
  if (copy === undefined) tell(turn, classes[of], told)
  else classes.rebase().tellCopy(turn, classes, copy, told)
}

/**
 * A new replica has its first data, or has lost the peer that sends them. Others took it for new until now, and may send data of other
 * editions: so it restarts, and they connect to a replica of which they know the edition.
 */
export function followFirst(turn: Turn, classes: Replicated, of: DataClass): void {
  const { retake, retired, sync } = turn[of]
  const { coming, apart } = retired
  // Following the server to its edition ends with a restart anyway.
  if (coming === undefined || retake !== undefined) return
  const peers = peersOf(turn, of)
  const isGone = !isReachable(syncWith(turn, of, coming.peer), coming.peer)
  const hasOthers = peers.size > (peers.has(coming.peer) ? 1 : 0)
  // The others were compared with data that will not come. The code is loaded early: an import may complete the data, and cannot wait.
  const restart =
    hasOthers && (isGone || editionOf(coming.seen) !== '' || apart.size > 0) ? classes.rebase() : undefined
  if (!isGone && !contextLeq(coming.seen, sync.replica.seen)) return
  if (restart !== undefined) restart.beginEdition(turn, classes[of], deltaOf(sync.replica), retired)
  else turn[of] = { ...turn[of], retired: { ...retired, coming: undefined } }
}

/** Returns whether all changes of a replica were made since its start, and have not been sent: they fit any edition. */
export function isUnsent({ sync, retired }: ClassState<AnyCrdt>): boolean {
  const { id, seen } = sync.replica
  const begin = (sync as SyncState<AnyCrdt>).begin?.seen
  return (
    !retired.isMet &&
    countReplicas(seen) === 1 &&
    seen.ids[0] === id &&
    begin !== undefined &&
    countReplicas(begin) === 0
  )
}

/** Whether a peer has nothing but its own changes: then the edition does not matter. */
function isNew(seen: CausalContext, name: string): boolean {
  return countReplicas(seen) === 1 && replicaIdParts(seen.ids[0] as ReplicaId).name === name
}

/** Before a peer connects that is not a client, and so would not follow: it never sees an edition. */
export function meetEqual(turn: Turn, classes: Replicated, of: DataClass): void {
  if (!isAlone(turn)) return
  const { retired, sync } = turn[of]
  if (editionOf(sync.replica.seen) !== '') classes.rebase().rememberAll(turn, classes[of])
  else turn[of] = { ...turn[of], retired: { ...retired, waitsMs: turn.moment.monotonicMs + retirePauseMs } }
}
