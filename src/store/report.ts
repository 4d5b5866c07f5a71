/**
 * Makes the status of a store from what its node and its disk know.
 *
 * Left out: telling anybody (`watchers.ts`). Nothing is computed before somebody asks for the first time.
 */

import { contextLeq, countDots, joinContexts } from '../core/clock/causal-context'
import type { DataClass } from '../node/node-message'
import type { NodeState } from '../node/node-state'
import { confirmedOf, savedOf, shownOf } from '../node/outbox/context'
import { hasDots } from '../node/outbox/ledger'
import {
  awaitsServer,
  countPending,
  isConfirmedSynced,
  knownBy,
  reachesServer,
  type Types,
} from '../node/outbox/queries'
import type { SchemaStatus } from '../node/schema/status'
import { type NodeStatus, status as nodeStatus } from '../node/status'
import type { StructState } from '../types/struct'
import type { Ended } from './connections/peer-events'
import type { FewSet } from './few'
import type { FirstSync } from './first-sync'
import type { LocalField } from './plan'
import type { Clock } from './platform'
import type { EnginesStatus, FieldStatus, PeerStatus, StorageStatus, StoreStatus } from './status'

/** What a status is made from. */
export interface ReportSource {
  readonly clock: Clock
  readonly types: Types
  readonly local: readonly LocalField[]
  readonly self: () => string
  readonly state: () => NodeState
  readonly storage: () => StorageStatus
  readonly firstSync: () => FirstSync
  /** The peers to which there is a way. */
  readonly connected: () => FewSet<string>
  readonly isSlow: (peer: string) => boolean
  /** How the last way to a peer ended. */
  readonly ended: (peer: string) => Ended | undefined
  /** When a connected peer has sent something last, by the monotonic clock. The node hears nothing while nothing changes. */
  readonly heardMs: (peer: string) => number | undefined
  /** The connections that are refused now, with the reason. */
  readonly refused: () => StoreStatus['refused']
  readonly isRefusedForGood: () => boolean
  readonly user: () => unknown
  readonly readOnly: () => readonly string[]
  readonly schema: () => SchemaStatus
  readonly engines: () => EnginesStatus
  /** Whether a stream in an engine has all that is here, and the other way round. */
  readonly isInStream: () => boolean
}

/** A status, kept up to date. */
export interface Report {
  /** The status; the same reference until something is another; of when a peer was heard ten seconds count. */
  readonly status: () => StoreStatus
  /** Notes at which versions everything was saved, or synced, once somebody has asked. */
  readonly settle: () => void
}

/** The newest version of a class that was saved as a whole, and that a peer had as a whole. */
interface Marks {
  saved: StructState | undefined
  synced: StructState | undefined
}

const classes = ['eventual', 'causal'] as const

/** Follows a store. */
export function report(source: ReportSource): Report {
  const marks = { eventual: newMarks(), causal: newMarks() }
  let last: { readonly status: StoreStatus; readonly key: string } | undefined

  function settle(): void {
    if (last === undefined) return
    for (const of of classes) mark(marks[of], source.state(), of, source)
  }

  function status(): StoreStatus {
    const state = source.state()
    for (const of of classes) mark(marks[of], state, of, source)
    const next = statusOf(source, marks, last?.status.peers)
    const key = JSON.stringify(next)
    if (last?.key !== key) last = { status: next, key }
    return last.status
  }

  return { status, settle }
}

/**
 * The first word of a peer makes a new status; after that one is worth it only now and then. Measured from what was said last, not in fixed
 * steps: two clocks are never read at the same moment, and a peer heard at the edge of a step would be another with each look.
 */
function coarse(heardMs: number, saidMs: number | undefined): number {
  return saidMs !== undefined && Math.abs(heardMs - saidMs) < 10_000 ? saidMs : heardMs
}

const newMarks = (): Marks => ({ saved: undefined, synced: undefined })

function mark(
  marks: Marks,
  node: NodeState,
  of: DataClass,
  { connected, isInStream }: Pick<ReportSource, 'connected' | 'isInStream'>,
): void {
  const { peers } = node[of].sync
  const replica = shownOf(node, of)
  const state = replica.state as StructState
  if (marks.saved !== state && contextLeq(replica.seen, savedOf(node, of))) marks.saved = state
  if (marks.synced === state) return
  const { follower } = node.outbox[of]
  if (follower !== undefined && awaitsServer(node)) {
    if (!isConfirmedSynced(node, of)) return
    const [last, confirmed] = [marks.synced, confirmedOf(node, of).state as StructState]
    const isPending =
      follower.hasPending &&
      !contextLeq(follower.outbox.dots, joinContexts(confirmedOf(node, of).seen, follower.provisional))
    marks.synced = (hasDots(follower.provisional) ? isPending : follower.hasPending)
      ? state.map((part, at) => (last?.[at] === part ? part : confirmed[at]))
      : state
    return
  }
  let isSynced = isInStream()
  const ways = connected()
  for (const [name, { seen }] of peers) {
    if (!ways.has(name)) continue
    if (!contextLeq(seen, replica.seen)) return
    isSynced ||= contextLeq(replica.seen, knownBy(node, of, name, seen))
  }
  if (isSynced) marks.synced = state
}

function statusOf(
  source: ReportSource,
  marks: { readonly [of in DataClass]: Marks },
  said: StoreStatus['peers'] | undefined,
): StoreStatus {
  const state = source.state()
  const { members, isMember, isRemoved, peers, damaged, kept } = nodeStatus(state)
  const needsUpgrade = (of: DataClass) =>
    kept.some(key => key.startsWith(`${of}/`)) || [...state[of].sync.peers.values()].some(peer => peer.needsUpgrade)
  const upgrades = { eventual: needsUpgrade('eventual'), causal: needsUpgrade('causal') }
  const data = source.local.map(({ label, of, at, type }): [string, FieldStatus] => {
    const now = (shownOf(state, of).state as StructState)[at]
    const isAsIn = (then: StructState | undefined) => (then === undefined ? now === type.bottom : then[at] === now)
    const { saved, synced } = marks[of]
    return [
      label,
      { isSaved: isAsIn(saved), isSynced: synced !== undefined && isAsIn(synced), needsUpgrade: upgrades[of] },
    ]
  })
  return {
    replica: source.self(),
    storage: source.storage(),
    firstSync: source.firstSync(),
    server: { isConnected: reachesServer(state), pending: countPending(state, source.types) },
    members,
    isMember,
    isRemoved,
    recovering: Object.fromEntries(state.voting.lost),
    peers: peersOf(source, peers, state, said),
    refused: source.refused(),
    isRefusedForGood: source.isRefusedForGood(),
    user: source.user(),
    readOnly: source.readOnly(),
    schema: source.schema(),
    engines: source.engines(),
    data: Object.fromEntries(data),
    damaged,
    kept,
  }
}

function peersOf(
  { clock, connected, ended, heardMs: heardLastMs, isSlow }: ReportSource,
  known: NodeStatus['peers'],
  state: NodeState,
  said: StoreStatus['peers'] = {},
): { readonly [name: string]: PeerStatus } {
  const isConnected = connected()
  const sinceMs = clock.wallMs() - clock.monotonicMs()
  const entries = [...new Set([...isConnected, ...known.keys(), ...state.members.members.filter(ended)])]
    .sort()
    .map((name): [string, PeerStatus] => {
      const { behind, ahead, heardMs, needsUpgrade = false } = known.get(name) ?? {}
      const end = ended(name)
      // Neighbors that both reach the server exchange only their pending changes.
      const isNeighbor = state.outbox.contacts.get(name)?.hello?.role === 'follower' && state.outbox.role === 'follower'
      const lastMs =
        heardMs === undefined
          ? isNeighbor
            ? heardLastMs(name)
            : undefined
          : Math.max(heardMs, heardLastMs(name) ?? end?.heardMs ?? 0)
      return [
        name,
        {
          isConnected: isConnected.has(name),
          ended: end?.reason,
          // Of a peer that the node has not met yet nothing is known, so it may lack everything.
          behind: behind === undefined ? writesIn(state) : sumOf(behind),
          isSlow: isSlow(name),
          ahead: sumOf(ahead),
          heardMs: lastMs === undefined ? undefined : coarse(lastMs + sinceMs, said[name]?.heardMs),
          needsUpgrade,
        },
      ]
    })
  return Object.fromEntries(entries)
}

const writesIn = (state: NodeState): number => classes.reduce((sum, of) => sum + countDots(shownOf(state, of).seen), 0)

function sumOf(dots: { readonly [of in DataClass]: number } | undefined): number {
  return dots === undefined ? 0 : dots.eventual + dots.causal
}
