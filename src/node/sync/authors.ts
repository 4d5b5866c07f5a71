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
  // A server that is no member passes the reports on to its own clients, whoever made the changes.
  state.authors = authors.filter(name => isServer(step, name))
  state.authorsBefore = isAllSaved(step) ? none : authors
  for (const name of options.isReliable ? new Set([...members, ...authors, ...authorsBefore]) : peers.keys()) {
    const peer = peers.get(name)
    if (peer === undefined || peer.isLost || peer.announcedSaved === saved) continue
    scheduleAckAt(step, editPeer(step, name), Math.min(peer.ackDueMs, step.nowMs + options.batchMs))
  }
}

const isServer = ({ state }: Step, name: string): boolean => state.peers.get(name)?.role === 'server'

function isAllSaved({ state }: Step): boolean {
  return versionLeq(versionOf(state.replica.seen), state.saved)
}

function mayWait({ state }: Step, name: string): boolean {
  const { id, seen } = state.replica
  const role = state.peers.get(name)?.role
  const made = role === 'client' ? getOf(versionOf(seen), id) : undefined
  return role === 'server' || !versionLeq(versionOf(seen), made ? setOf(state.saved, id, made) : state.saved)
}

/**
 * Adds the sender and the writers of some changes. A writer may have moved here from the server that forwards its
 * changes. Without changes, it adds the receiver of a handshake, which may have been the first to have what is not
 * saved here yet. No client was the first to have this node's own changes.
 */
export function addAuthors(step: Step, name: string, seen?: CausalContext): void {
  const { state } = step
  const { authors, peers } = state
  if (!isMember(step) || (seen === undefined && !mayWait(step, name))) return
  const names = [name, ...(seen?.ids ?? none).map(id => replicaIdParts(id).name)]
  const more = names.filter(each => peers.has(each) && !authors.includes(each))
  if (more.length > 0) state.authors = [...authors, ...more]
}
