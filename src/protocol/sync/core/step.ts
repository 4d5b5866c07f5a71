/**
 * A step of the sync machine in progress.
 *
 * The step has a copy of the state, and copies a peer when it first edits it. Handlers change those copies and add
 * effects. So the machine stays pure, and a step that throws has changed nothing.
 */

import { matrixUpdate } from '../../../clocks/matrix-clock'
import { isReplicaId, type ReplicaId } from '../../../clocks/replica-id'
import { getOf, setOf } from '../../../clocks/replica-map'
import { type VersionVector, versionLeq } from '../../../clocks/version-vector'
import type { PeerDraft, Receiver, Step } from './extensions'
import type { OutStream } from './stream'
import type { Estimate, SyncMessage, SyncSession, WithPast } from './sync-message'
import { copyPeer, type Peer, unknownPeer } from './sync-state'

/**
 * Returns the step's own copy of a peer, and adds the peer if it is unknown. For `builder`, see `OrderedMap`. `known`
 * saves a lookup.
 */
export function editPeer(step: Step, name: string, builder?: object, known = step.state.peers.get(name)): PeerDraft {
  const { state, before } = step
  if (state.peers !== before.peers && known !== undefined && known !== before.peers.get(name)) return known
  const peer = copyPeer(name, known ?? unknownPeer)
  state.peers = state.peers.with(name, peer, builder)
  return peer
}

/** Like `editPeer`, and records that a message from the peer has just arrived. */
export function activePeer(step: Step, name: string, known?: Peer): PeerDraft {
  const peer = editPeer(step, name, undefined, known)
  peer.heardMs = step.nowMs
  peer.unanswered = 0
  peer.isLost = false
  return peer
}

/** Returns the sender of a reply, or undefined if one of the two sessions that it names has ended. */
export function currentPeer(
  { state }: Step,
  name: string,
  { session, by }: { readonly session: SyncSession; readonly by: SyncSession },
): (Peer & { readonly out: OutStream }) | undefined {
  const peer = state.peers.get(name)
  return session === state.session && by === peer?.out?.life ? (peer as Receiver) : undefined
}

export function isMember({ state }: Step, name = state.self): boolean {
  return state.members.includes(name)
}

/**
 * Records what a member has saved. Non-members, and reports for another version of the member list (`epoch`), are
 * ignored. After a restart, it may have less than before.
 */
export function setRow(step: Step, name: string, epoch: number, row: VersionVector, isRestarted = false): void {
  const { state } = step
  const { matrix } = state
  if (epoch !== state.epoch || !isMember(step, name) || !isReplicaId(name)) return
  state.matrix =
    isRestarted && !versionLeq(getOf(matrix.rows, name as ReplicaId) ?? row, row)
      ? { epoch, rows: setOf(matrix.rows, name as ReplicaId, row) }
      : matrixUpdate(matrix, epoch, name, row)
}

export function send({ effects }: Step, to: string, message: SyncMessage & Estimate & WithPast): void {
  effects.push({ kind: 'send', to, message })
}

export function note({ effects }: Step, text: string): void {
  effects.push({ kind: 'note', note: text })
}

/** Reports a message that is malformed, forged or forbidden. */
export function refuse({ effects }: Step, from: string, reason: string): void {
  effects.push({ kind: 'refused', from, reason })
}

export function setTimer({ effects }: Step, timer: 'batch' | 'saved' | 'tick' | 'warm', afterMs: number): void {
  effects.push({ kind: 'timer', timer, afterMs })
}

/** Sets the `batch` timer, unless it is running. */
export function scheduleBatch(step: Step): void {
  if (step.state.isBatching) return
  step.state.isBatching = true
  setTimer(step, 'batch', Math.max(step.options.batchMs, spacingMs(step)))
}

/**
 * Returns the least time between two messages to a peer. It grows with the number of peers, to leave time for other
 * work.
 */
export function spacingMs({ options, state }: Step): number {
  return options.isReliable ? Math.min(100, Math.floor(state.peers.size / 20)) : 0
}
