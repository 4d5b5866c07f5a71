// Injected bugs in anti-entropy. Each wraps the real machine.

import {
  type AnyCrdt,
  contextOf,
  emptyContext,
  highestOf,
  type ReplicaId,
  type SyncEffect,
  type SyncMessage,
  stableVector,
  versionOf,
} from 'meldkit'
import type { BufferEntry } from '../../../../src/protocol/sync/core/delta-buffer'
import type { SyncState } from '../../../../src/protocol/sync/core/sync-state'
import type { SyncScenarioOptions } from '../support/scenarios'
import { onReceive, onSend, type Tampering, tampered } from './tampering'

export interface SyncMutant {
  readonly name: string
  readonly story: string
  /** The failures in 4,000 random runs of the design prototype: no convergence, and broken causality. */
  readonly known?: readonly [converged: number, causal: number]
  /** The maximum number of schedules for finding it. */
  readonly within: number
  readonly options: SyncScenarioOptions
}

const end = (state: SyncState<AnyCrdt>): number => state.buffer.entries.dropped + state.buffer.entries.length + 1

/** Alters the record of each peer. */
function withPeers(
  state: SyncState<AnyCrdt>,
  change: (peer: SyncState<AnyCrdt>['peers'] extends ReadonlyMap<string, infer P> ? P : never, name: string) => unknown,
): SyncState<AnyCrdt> {
  let { peers } = state
  for (const [name, peer] of peers) peers = peers.with(name, change(peer, name) as never)
  return { ...state, peers }
}

const mutant = (
  name: string,
  story: string,
  tampering: Tampering,
  rest: Partial<SyncMutant> & { readonly also?: SyncScenarioOptions } = {},
): SyncMutant => {
  const { also = {}, ...more } = rest
  return { name, story, within: 100, options: { faults: 'honest', ...also, tamper: tampered(tampering) }, ...more }
}

export const syncMutants: readonly SyncMutant[] = [
  mutant(
    'restarts share a session',
    'A node draws no new session when it starts, and counts from the beginning: acknowledgements of its last run ' +
      'count in this one.',
    { event: (_, event) => (event.kind === 'start' ? { ...event, random: 7, wallMs: 0 } : event) },
    { known: [2726, 2628] },
  ),
  mutant(
    'fire and forget',
    'What was sent counts as acknowledged, and nothing is sent again.',
    {
      besides: (state, event, effects) =>
        effects.flatMap(effect => {
          if (effect.kind !== 'send' || effect.message.kind !== 'changes') return []
          const { to: by, upTo, session } = effect.message
          const { wallMs, monotonicMs, random } = event
          const message: SyncMessage = {
            kind: 'ack',
            session,
            by,
            upTo,
            saved: versionOf(emptyContext()),
            epoch: state.epoch,
          }
          return [{ wallMs, monotonicMs, random, kind: 'message', from: effect.to, message }]
        }),
    },
    { known: [2626, 2515] },
  ),
  mutant(
    'acknowledged when sent',
    'The position of a peer moves when something is sent to it. Messages in flight are still resent.',
    {
      state: after =>
        withPeers(after, peer => ({
          ...peer,
          out: peer.out && { ...peer.out, base: Math.max(peer.out.base, peer.out.next) },
        })),
    },
    { known: [485, 2405] },
  ),
  mutant(
    'a peer that is far behind never catches up',
    'Only the delta buffer is sent, even if it does not reach back far enough.',
    onSend('changes', (message, _, effects) => (isFallback(effects) ? undefined : message)),
    { known: [2634, 2531] },
  ),
  mutant(
    'only own changes are passed on',
    'The changes of a peer are merged but not forwarded.',
    {
      state: (after, event) =>
        event.kind === 'message' && event.message.kind === 'changes'
          ? withPeers(after, peer => ({
              ...peer,
              out: peer.out && { ...peer.out, base: end(after), next: end(after) },
            }))
          : after,
    },
    { known: [0, 2643] },
  ),
  mutant('an early interval is acknowledged', 'The acknowledgement ignores the gap.', {
    more: (event, before) => {
      if (event.kind !== 'message' || event.message.kind !== 'changes') return []
      const { session, to, upTo } = event.message
      if (to !== before.session) return []
      const { epoch, saved } = before
      return [{ kind: 'send', to: event.from, message: { kind: 'ack', session, by: to, upTo, saved, epoch } }]
    },
  }),
  mutant(
    'an early interval is acknowledged, on arrival',
    'The acknowledgement ignores the gap.',
    {
      state: after =>
        withPeers(after, peer => {
          const last = peer.inbox?.early.at(-1)
          return last === undefined ? peer : { ...peer, inbox: { ...peer.inbox, position: last.upTo } }
        }),
    },
    { also: { delivery: 'arrival' } },
  ),
  mutant(
    'an acknowledgement of another session counts',
    'The acknowledging session is not checked.',
    onReceive('ack', (ack, state, from) => {
      const peerSession = state.peers.get(from)?.out?.life
      return peerSession === undefined ? ack : { ...ack, session: state.session, by: peerSession }
    }),
    {
      within: 400,
      also: { nodes: 2, faults: ['loss', 'delay', 'reordering', 'replay', 'crash', 'lost-write'], operations: 30 },
    },
  ),
  mutant(
    'changes for another session are merged',
    'An interval tailored to the previous session is merged after a restart.',
    onReceive('changes', (changes, state) => ({ ...changes, to: state.session })),
  ),
  mutant(
    'early intervals are merged on arrival',
    'Under causal delivery, held bytes are joined before what precedes them.',
    onReceive('changes', changes => ({ ...changes, from: 0 })),
  ),
  mutant('a save is reported too early', 'What was joined counts as saved.', {
    besides: (state, event) => {
      const { wallMs, monotonicMs, random } = event
      return [{ wallMs, monotonicMs, random, kind: 'saved', seen: state.replica.seen }]
    },
  }),
  mutant('the saves of one peer count for all', 'One report of a save is recorded for every peer.', {
    state: (after, event) => {
      if (event.kind !== 'message' || !('saved' in event.message)) return after
      const { saved } = event.message
      const { rows } = after.matrix
      return { ...after, matrix: { ...after.matrix, rows: { ids: rows.ids, values: rows.values.map(() => saved) } } }
    },
  }),
  mutant(
    'silent members do not count for stability',
    'A change is stable once the active members have saved it.',
    {},
    { also: { stable: ({ sync, epoch }) => stableVector(sync.matrix, { epoch, members: sync.matrix.rows.ids }) } },
  ),
  mutant(
    'seen counts as saved for stability',
    'A change is stable once all members have received it.',
    {},
    {
      also: {
        stable: ({ name, sync }) => {
          let least = versionOf(sync.replica.seen)
          for (const [peer, { seen }] of sync.peers)
            if (peer !== name) {
              const theirs = versionOf(seen)
              least = {
                ids: least.ids.filter(id => theirs.ids.includes(id)),
                values: least.ids.flatMap((id, i) =>
                  theirs.ids.includes(id)
                    ? [Math.min(least.values[i] as number, theirs.values[theirs.ids.indexOf(id)] as number)]
                    : [],
                ),
              }
            }
          return least
        },
      },
    },
  ),
  mutant(
    'the restart of a peer goes unnoticed',
    'A handshake is attributed to the known session.',
    onReceive('hello', (hello, state, from) => ({
      ...hello,
      session: state.peers.get(from)?.out?.life ?? hello.session,
    })),
  ),
  mutant('a new peer is assumed to have everything', 'A stream begins at the end of the delta buffer.', {
    state: (after, _, before) =>
      withPeers(after, (peer, name) => {
        const isNew = peer.out !== undefined && before.peers.get(name)?.out?.life !== peer.out.life
        return isNew ? { ...peer, out: { ...peer.out, base: end(after), next: end(after), flights: [] } } : peer
      }),
  }),
  mutant(
    'changes are never sent back, even after a restart',
    'A peer is assumed to keep every change that it sent, although it may have lost some.',
    {
      // With two nodes, assume that the peer still has everything that it once sent.
      state: after => {
        const { entries } = after.buffer
        const known = (entry: BufferEntry<AnyCrdt>) =>
          entry.from === undefined ? entry : { ...entry, delta: { ...entry.delta, seen: emptyContext() } }
        const changed = { ...entries, full: entries.full.map(chunk => chunk.map(known)), tail: entries.tail.map(known) }
        return { ...after, buffer: { ...after.buffer, entries: changed } }
      },
    },
    { within: 100, also: { nodes: 2 } },
  ),
  mutant('nothing is sent again', 'What is lost stays lost until the next change.', {
    state: after => withPeers(after, peer => ({ ...peer, out: peer.out && { ...peer.out, sinceMs: 1e9 } })),
  }),
  mutant(
    'early intervals are forgotten and counted',
    'Held bytes are dropped when there are too many, and the position moves on.',
    {
      state: after =>
        withPeers(after, peer => {
          const last = peer.inbox?.early.at(-1)
          return last === undefined ? peer : { ...peer, inbox: { ...peer.inbox, position: last.upTo, early: [] } }
        }),
    },
  ),
  mutant(
    'the state before the delta buffer is assumed to be empty',
    'All peers are assumed to have the data that was on disk at the start.',
    {
      state: after => {
        const milestones = after.buffer.milestones.map(milestone => ({ ...milestone, before: emptyContext() }))
        return { ...after, buffer: { ...after.buffer, milestones } }
      },
    },
  ),
  mutant('a handshake claims changes that have not arrived', 'It includes the versions that peers have reported.', {
    send: (message, state) => {
      if (message.kind !== 'hello') return message
      let seen = message.seen
      for (const { saved } of state.peers.values()) seen = joined(seen, contextOf(saved))
      return { ...message, seen }
    },
  }),
]

function isFallback(effects: readonly SyncEffect<AnyCrdt>[]): boolean {
  return effects.some(
    effect => effect.kind === 'note' && (effect.note === 'full-state fallback' || effect.note === 'changes since'),
  )
}

function joined(a: ReturnType<typeof emptyContext>, b: ReturnType<typeof emptyContext>): typeof a {
  const ids = [...new Set([...a.ids, ...b.ids])].sort()
  const most = (id: ReplicaId) => Math.max(highestOf(a, id), highestOf(b, id))
  return { ids, values: ids.map(id => [1, most(id)]) }
}
