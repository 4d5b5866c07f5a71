/**
 * Peers with different editions exchange no data: a client follows its server, and a new replica takes the edition of its first data.
 */

import { type CausalContext, contextLeq, emptyContext } from '../../core/clock/causal-context'
import { type ReplicaId, replicaIdParts } from '../../core/clock/replica-id'
import { countReplicas } from '../../core/clock/replica-map'
import { deltaOf } from '../../replica/replica'
import { send } from '../effects'
import type { DataClass } from '../node-message'
import type { StepContext } from '../part'
import type { Rebasing } from '../rebase/rebase'
import { handshakeReply } from '../sync/handshake'
import { isReachable } from '../sync/queries'
import type { SyncMessage } from '../sync/sync-message'
import type { Hello } from './class-state'
import { isUnsent } from './deferred-merge'
import { editionOf } from './edition'
import { peersOf, roleAt, syncWith } from './partial-state'
import { tellFor } from './tell-peer'

/** Returns whether a message is dropped because its sender has another edition. A client then follows its server to the new edition. */
export function isApart(
  context: StepContext,
  replicated: Rebasing,
  of: DataClass,
  from: string,
  message: SyncMessage,
): boolean {
  if (message.kind === 'hello') return hasOtherEdition(context, replicated, of, from, message)
  const { retake, retired } = context[of]
  const { peers, session } = syncWith(context, of, from)
  const life = 'by' in message ? message.by : message.session
  if (retake?.peer !== from && retired.apart.get(from)?.session === life) return true
  if (!('to' in message) || peers.get(from)?.out?.life === life) return false
  // Data came before the handshake that names their edition: they will be sent again.
  if (retake?.peer !== from || message.to === session) sendHandshake(context, replicated, of, from)
  return true
}

/** Compares the edition in a handshake with the own one. */
function hasOtherEdition(
  context: StepContext,
  replicated: Rebasing,
  of: DataClass,
  from: string,
  message: Hello,
): boolean {
  const settings = replicated[of]
  const { sync, retake, retired } = context[of]
  const followed = retake?.peer === from ? retake.edition?.hello : undefined
  if (followed?.session === message.session && editionOf(followed.seen) === editionOf(message.seen)) return false
  const role = roleAt(context, of, from)
  const { seen } = sync.replica
  const isNewHere = retired.coming === undefined && (countReplicas(seen) === 0 || isUnsent(context[of]))
  // A client decides for itself, once this replica has something. Between equals, neither knows which writers the other has retired.
  const canDecide = role === 'client' && !isNewHere && retired.coming === undefined
  const isNewThere = countReplicas(message.seen) === 0 || (canDecide && isNew(message.seen, from))
  const own = editionOf(seen) || editionOf(retired.coming?.seen ?? emptyContext())
  const isOther = own !== editionOf(message.seen) && !isNewHere && !isNewThere
  const coming = isNewHere && !isNewThere ? { peer: from, seen: message.seen } : retired.coming
  if (!retired.isMet || coming !== retired.coming)
    context[of] = { ...context[of], retired: { ...retired, isMet: true, coming } }
  setApart(context, of, from, isOther ? message : undefined)
  if (isOther && replicated.rebase().follow(context, settings, from, message)) return true
  // A copy of an edition that is no more.
  if (retake?.peer === from && (isOther || followed !== undefined))
    replicated.rebase().stopFollowing(context, settings, from)
  const view = syncWith(context, of, from)
  if (isOther && message.heard !== view.session) send(context, from, { to: of, sync: handshakeReply(view, message) })
  // It has dropped the last handshake.
  else if (!isOther && retired.apart.has(from)) sendHandshake(context, replicated, of, from)
  return isOther
}

/** Notes the handshake of a peer with another edition, or forgets it. */
export function setApart(context: StepContext, of: DataClass, peer: string, hello: Hello | undefined): void {
  const { retired } = context[of]
  if (retired.apart.get(peer) === hello) return
  const apart = new Map(retired.apart)
  if (hello === undefined) apart.delete(peer)
  else apart.set(peer, hello)
  context[of] = { ...context[of], retired: { ...retired, apart } }
}

function sendHandshake(context: StepContext, replicated: Rebasing, of: DataClass, peer: string): void {
  const told = { kind: 'connected', peer, role: roleAt(context, of, peer) } as const
  if (context[of].retake?.peer === peer) replicated.rebase().tellFetching(context, replicated[of], told)
  else tellFor(context, replicated, of, peer, told)
}

/**
 * A new replica has its first data, or has lost the peer that sends them. Others took it for new until now, and may send data of other
 * editions: so it restarts, and they connect to a replica of which they know the edition.
 */
export function followFirst(context: StepContext, replicated: Rebasing, of: DataClass): void {
  const { retake, retired, sync } = context[of]
  const { coming, apart } = retired
  // Following the server to its edition ends with a restart anyway.
  if (coming === undefined || retake !== undefined) return
  const peers = peersOf(context, of)
  const isGone = !isReachable(syncWith(context, of, coming.peer), coming.peer)
  const hasOthers = peers.size > (peers.has(coming.peer) ? 1 : 0)
  // The others were compared with data that will not come. The code is loaded early: an import may complete the data, and cannot wait.
  const restart =
    hasOthers && (isGone || editionOf(coming.seen) !== '' || apart.size > 0) ? replicated.rebase() : undefined
  if (!isGone && !contextLeq(coming.seen, sync.replica.seen)) return
  if (restart !== undefined) restart.beginEdition(context, replicated[of], deltaOf(sync.replica))
  else context[of] = { ...context[of], retired: { ...retired, coming: undefined } }
}

/** Whether a peer has nothing but its own changes: then the edition does not matter. */
function isNew(seen: CausalContext, name: string): boolean {
  return countReplicas(seen) === 1 && replicaIdParts(seen.ids[0] as ReplicaId).name === name
}
