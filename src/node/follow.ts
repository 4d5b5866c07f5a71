/**
 * Chooses the peer whose edition a replica takes. Left out: comparing editions (`apart.ts`), and taking one (`adopt.ts`).
 */

import { isReachable } from '../sync/known'
import { ask, askForPast } from './adopt'
import type { ClassParts } from './class-data'
import type { Hello } from './class-state'
import { editionNumber, editionOf } from './edition'
import type { DataClass } from './node-message'
import type { Turn } from './part'
import { roleAt } from './partial-state'
import { endRetake } from './retake'

/** Looks for a peer to follow, after a connection has closed or the members have changed. */
export function followAny(turn: Turn, parts: ClassParts): void {
  for (const [peer, hello] of turn[parts.of].retired.apart)
    if (turn[parts.of].retake !== undefined || follow(turn, parts, peer, hello)) return
}

/** A question has no answer yet: asks again, or asks another server, since this one may be cut off. */
export function followAgain(turn: Turn, parts: ClassParts): void {
  const { retake, retired } = turn[parts.of]
  if (retake?.edition === undefined || retake.edition.past !== undefined) return
  const others = [...retired.apart].filter(
    ([peer, hello]) => peer !== retake.peer && leads(turn, parts.of, peer, hello),
  )
  const other = others[turn.moment.random % Math.max(1, others.length)]
  if (other === undefined) ask(turn, parts, retake, retake.edition, retake.sync.session !== 0)
  else {
    endRetake(turn, parts, retake.peer)
    follow(turn, parts, ...other)
  }
}

/** Starts to follow a peer to its edition, if it leads and no other one is followed. */
export function follow(turn: Turn, parts: ClassParts, peer: string, hello: Hello): boolean {
  const { of } = parts
  if ((turn[of].retake?.peer ?? peer) !== peer || !leads(turn, of, peer, hello)) return false
  askForPast(turn, parts, peer, roleAt(turn, of, peer), hello)
  return true
}

/** Members lead, whichever side has dialled, and servers lead their clients. Among members, the one without retired writers leads. */
function leads(turn: Turn, of: DataClass, peer: string, hello: Hello): boolean {
  const { members, removed, epoch } = turn.members
  const isServer = roleAt(turn, of, peer) === 'server'
  if (!(isServer || members.includes(peer)) || removed.includes(peer) || hasBetter(turn, of, peer)) return false
  const edition = editionOf(hello.seen)
  const isMember = members.includes(turn.self)
  if (members.includes(peer)) return !isMember || edition === ''
  const isGivenUp = edition !== '' && turn[of].retired.pasts.has(editionNumber(edition))
  return !(isMember && (epoch > 1 || isGivenUp))
}

/**
 * Returns whether a replica without retired writers is in step with a peer that counts at least as much as this one. The writers may have
 * been restored, and a client of both would change back and forth.
 */
function hasBetter(turn: Turn, of: DataClass, peer: string): boolean {
  const { members, removed } = turn.members
  if (editionOf(turn[of].sync.replica.seen) !== '') return false
  for (const [name, { role }] of turn[of].sync.peers) {
    const counts = members.includes(name) || (role === 'server' && !members.includes(peer) && !removed.includes(name))
    if (counts && isReachable(turn[of].sync, name) && !turn[of].retired.apart.has(name)) return true
  }
  return false
}
