/**
 * Announces what a member has saved. On reliable connections only members and recent authors wait for that, so other
 * clients are spared.
 */
import { type CausalContext, versionOf } from '../../clocks/causal-context'
import { replicaIdParts } from '../../clocks/replica-id'
import { getOf, setOf } from '../../clocks/replica-map'
import { versionLeq } from '../../clocks/version-vector'
import { scheduleAckAt } from './acks'
import type { Step } from './extensions'
import { editPeer, isMember } from './step'
import { none } from './sync-state'

/** Schedules acknowledgements for the peers that wait to learn what is saved here. */
export function announceSaved(step: Step): void {
  const { state, options } = step
  const { members, authors, authorsBefore, peers, saved } = state
  if (options.isReliable && !isMember(step)) return
  // A server always stays in the list: even as a non-member, it forwards all reports to its own clients.
  state.authors = authors.filter(name => peers.get(name)?.role === 'server')
  state.authorsBefore = versionLeq(versionOf(state.replica.seen), saved) ? none : authors
  for (const name of options.isReliable ? new Set([...members, ...authors, ...authorsBefore]) : peers.keys()) {
    const peer = peers.get(name)
    if (peer === undefined || peer.isLost || peer.announcedSaved === saved) continue
    scheduleAckAt(step, editPeer(step, name), Math.min(peer.ackDueMs, step.nowMs + options.batchMs))
  }
}

function mayWait({ state }: Step, name: string): boolean {
  const { id, seen } = state.replica
  const role = state.peers.get(name)?.role
  const made = role === 'client' ? getOf(versionOf(seen), id) : undefined
  return role === 'server' || !versionLeq(versionOf(seen), made ? setOf(state.saved, id, made) : state.saved)
}

/**
 * Adds the sender and the writers of some changes to the peers that wait for a save. A writer counts because it may
 * have reconnected here from the server that forwards its changes.
 *
 * Without `seen`, it adds the receiver of a handshake if that may be the source of unsaved changes. A client is never
 * the source of this node's own changes.
 */
export function addAuthors(step: Step, name: string, seen?: CausalContext): void {
  const { state } = step
  const { authors, peers } = state
  if (!isMember(step) || (seen === undefined && !mayWait(step, name))) return
  const names = [name, ...(seen?.ids ?? none).map(id => replicaIdParts(id).name)]
  const more = names.filter(each => peers.has(each) && !authors.includes(each))
  if (more.length > 0) state.authors = [...authors, ...more]
}
