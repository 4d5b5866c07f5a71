/** Computes the status of a store, the progress of its first sync, and the list of its pending changes. */

import {
  type CausalContext,
  contextLeq,
  countDots,
  emptyContext,
  highestOf,
  joinContexts,
  subtractContexts,
} from '../clocks/causal-context'
import type { ReplicaId } from '../clocks/replica-id'
import { invariant, show } from '../core/base/error'
import { type OperationId, operationId } from '../core/base/outcome'
import { classes, type DataClass } from '../protocol/base/data-class'
import { hasDots } from '../protocol/base/ledger'
import { baseOf, confirmedOf, shownOf } from '../protocol/kernel/outbox-context'
import {
  awaitsServer,
  awaitsTab,
  countPending,
  isConfirmedSynced,
  knownBy,
  reachesServer,
} from '../protocol/outbox/client/queries'
import { isDecided } from '../protocol/outbox/common/seen-dots'
import { schemaStatus } from '../protocol/schema-versions/status'
import { dotsOf } from '../protocol/state/entry'
import type { NodeState } from '../protocol/state/node-state'
import { allEntries } from '../protocol/state/pages'
import { schemasOf } from '../protocol/state/schema-state'
import { type NodeStatus, status as nodeStatus } from '../protocol/status'
import { namesHeld } from '../protocol/sync/core/leaf-fields'
import { loadedTransfers } from '../runtime/connections/framing'
import { contextBehind, type StoreContext } from '../runtime/context'
import { isOnlyDelayed, onDisk } from '../runtime/persistence/on-disk'
import { labelOf, shownFields } from '../runtime/plan'
import type { FieldStatus, FirstSync, PeerStatus, RelayStatus, StorageStatus, StoreStatus } from '../runtime/status'
import { byClass } from '../schema/schema'
import type { StructState } from '../types/struct'
import type { StoreEngines } from './engines'
import type { Ownership } from './ownership'
import { versionsOf } from './versions'

/** A change that the server has neither accepted nor rejected yet. */
export interface PendingChange {
  /** The id of the change, for `store.receipt(operation)`. */
  readonly operation: OperationId
  /** The fields that it changes. */
  readonly fields: readonly string[]
  /**
   * The time at which it was made, in milliseconds since 1970. It is later if a peer with a fast clock has written
   * before.
   */
  readonly timeMs: number
}

/**
 * Lists the changes that wait for the server, oldest first. They survive reloads, and include those of other tabs.
 *
 * @throws InvariantError `argument` if `store` does not come from `open`.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { memoryStorage } from 'meldkit/storage/memory'
 * import { open, pendingChanges } from 'meldkit/store'
 *
 * const shop = await open({ cart: eventual(addWinsSet<string>()) }, { storage: memoryStorage() })
 * shop.cart.change(cart => cart.add('milk'))
 * pendingChanges(shop).map(change => change.fields) // => [['cart']]
 * await shop.close()
 * ```
 *
 * @see docs/pending-changes.md
 */
export function pendingChanges(store: { readonly status: () => StoreStatus }): readonly PendingChange[] {
  const context = contextBehind(store)
  invariant(context !== undefined, 'argument', () => `pendingChanges: expected an open store, got ${show(store)}.`)
  return pendingIn(context)
}

export function pendingIn(context: StoreContext): readonly PendingChange[] {
  const state = context.state()
  const { plan } = context
  const changes = classes.flatMap(of => {
    const { follower, ledger } = state.outbox[of]
    const entries = follower === undefined ? [] : allEntries(plan[of], follower.outbox, schemasOf(state))
    const known = joinContexts(confirmedOf(state, of).seen, follower?.provisional ?? emptyContext())
    return entries
      .filter(({ delta, isVoid }) => !isVoid && !isDecided(plan[of], known, ledger, delta))
      .map(({ delta }): PendingChange => {
        const writer = dotsOf(delta).ids[0] as ReplicaId
        return {
          operation: operationId(writer, highestOf(delta.seen, writer)),
          fields: [...new Set(namesHeld(plan[of], delta.state).map(name => labelOf(plan, name)))],
          timeMs: Math.floor(delta.stamp / 1024),
        }
      })
  })
  return changes.sort((a, b) => a.timeMs - b.timeMs)
}

/** The changes that a peer had, and how many of them were missing when this replica had `seen`. */
interface Wanted {
  readonly had: CausalContext
  readonly seen: CausalContext | undefined
  readonly missing: number
}

/** Tracks the first sync. A store has caught up once it has everything that its first peer had on connecting. */
export class FirstSyncWatch {
  #last: FirstSync
  readonly #classes: readonly DataClass[]
  #wanted: { [Of in DataClass]?: Wanted } | undefined

  /**
   * @param isAlone true without peers and a stream: then it is done.
   * @param hasCausal false without causal fields: then no peer reports causal data.
   */
  constructor(isAlone: boolean, hasCausal: boolean) {
    this.#last = { from: undefined, missing: 0, isDone: isAlone }
    this.#classes = hasCausal ? classes : ['eventual']
  }

  /** Returns the progress after a batch of events. */
  look(state: NodeState, relay?: RelayStatus): FirstSync {
    if (!this.#last.isDone) this.#last = this.#next(state, relay)
    if (this.#last.isDone) this.#wanted = undefined
    return this.#last
  }

  /** Returns the same reference until something changes. */
  #next(state: NodeState, relay: RelayStatus | undefined): FirstSync {
    const last = this.#last
    if (relay?.isCaughtUp) return { from: relay.label, missing: 0, isDone: true }
    // The other tab may be behind the server.
    if (awaitsTab(state)) return last
    // A client follows whichever peer currently connects it to the server.
    const from = awaitsServer(state) || last.from === undefined ? (this.#firstSource(state) ?? last.from) : last.from
    if (from === undefined) return last
    this.#wanted ??= {}
    let missing = 0
    for (const of of this.#classes) {
      const { peers, replica } = state[of].sync
      const { seen } = replica
      const before = this.#wanted[of]
      const peer = peers.get(from)
      // A peer that has restarted may have lost writes, which would never arrive.
      const isKept = before && (peer?.heardMs === undefined || contextLeq(before.had, peer.seen))
      const had = isKept ? before.had : (peer?.seen ?? emptyContext())
      // Cached, because this runs many times for each incoming message.
      const now =
        isKept && before.seen === seen ? before : { had, seen, missing: countDots(subtractContexts(had, seen)) }
      this.#wanted[of] = now
      missing += now.missing
    }
    const isSame = from === last.from && missing === last.missing && missing > 0
    return isSame ? last : { from, missing, isDone: missing === 0 }
  }

  /** Returns the first peer that has reported its version of all synced data. */
  #firstSource(state: NodeState): string | undefined {
    const hasReported = (name: string) =>
      this.#classes.every(of => state[of].sync.peers.get(name)?.heardMs !== undefined)
    // Another tab counts only if it is this store's route to the server.
    const isSource = (name: string) => !awaitsServer(state) || name === state.outbox.upstream
    return [...state.eventual.sync.peers.keys()].find(name => isSource(name) && hasReported(name))
  }
}

export interface ReportSource extends StoreContext {
  readonly supervisor: { readonly storage: () => StorageStatus }
  readonly ownership: Ownership | undefined
  readonly engines: StoreEngines | undefined
  readonly firstSync: () => FirstSync
}

/** A status, kept up to date. */
export interface Report {
  /**
   * Returns the same object until something changes. A peer's `heardMs` changes only in steps of ten seconds or more.
   */
  readonly status: () => StoreStatus
  /** Records the latest fully saved and fully synced states. */
  readonly settle: () => void
}

/** The latest state of eventual or causal data that was fully saved, and the latest that a peer fully had. */
interface Marks {
  saved?: StructState
  synced?: StructState
}

export function report(source: ReportSource): Report {
  const marks: { readonly [Of in DataClass]: Marks } = { eventual: {}, causal: {} }
  let last: StoreStatus | undefined
  let lastKey: string | undefined

  function settle(): void {
    for (const of of classes) mark(marks[of], source, of)
  }

  function status(): StoreStatus {
    settle()
    const next = statusOf(source, marks, last?.peers)
    const key = JSON.stringify(next)
    if (key !== lastKey) last = next
    lastKey = key
    return last as StoreStatus
  }

  return { status, settle }
}

/**
 * Keeps the reported time until it is ten seconds off, so that not every message changes the status. Rounding would not
 * work: the time is derived from two clocks, so it would flicker at a rounding boundary.
 */
function coarse(lastMs: number, reportedMs: number | undefined): number {
  return reportedMs !== undefined && Math.abs(lastMs - reportedMs) < 10_000 ? reportedMs : lastMs
}

function mark(marks: Marks, source: ReportSource, of: DataClass): void {
  const node = source.state()
  const { peers } = node[of].sync
  const replica = shownOf(node, of)
  const state = replica.state as StructState
  if (marks.saved !== state && contextLeq(replica.seen, onDisk(source.currentNode(), of))) marks.saved = state
  if (marks.synced === state) return
  const { follower } = node.outbox[of]
  if (follower !== undefined && awaitsServer(node)) {
    if (!isConfirmedSynced(node, of)) return
    const last = marks.synced
    const confirmed = baseOf(node, of).state as StructState
    const isCovered = () =>
      contextLeq(follower.outbox.dots, joinContexts(confirmedOf(node, of).seen, follower.provisional))
    const isPending = follower.hasPending && !(hasDots(follower.provisional) && isCovered())
    marks.synced = isPending ? state.map((part, at) => (last?.[at] === part ? part : confirmed[at])) : state
    return
  }
  let isSynced = source.relay?.isEqual()
  const { names } = source.currentNode().peers
  for (const [name, { seen }] of peers) {
    if (!names.has(name)) continue
    if (!contextLeq(seen, replica.seen)) return
    isSynced ||= contextLeq(replica.seen, knownBy(node, of, name, seen))
  }
  if (isSynced) marks.synced = state
}

function statusOf(
  source: ReportSource,
  marks: { readonly [of in DataClass]: Marks },
  reported: StoreStatus['peers'] | undefined,
): StoreStatus {
  const { plan, refusals, rights, ownership } = source
  const state = source.state()
  const { members, isMember, isRemoved, peers, damaged, kept } = nodeStatus(state)
  const needsUpgrade = (of: DataClass) =>
    kept.some(key => key.startsWith(`${of}/`)) || [...state[of].sync.peers.values()].some(peer => peer.needsUpgrade)
  const callsPaused = source.state<{ readonly calls?: { readonly pause?: string } }>().calls?.pause
  const upgrades = byClass(needsUpgrade)
  const isDelayed = byClass(of => isOnlyDelayed(source.currentNode(), of))
  const data = shownFields(plan.local).map(({ label, of, at, type }): [string, FieldStatus] => {
    const now = (shownOf(state, of).state as StructState)[at]
    const isAsIn = (then: StructState | undefined) => (then === undefined ? now === type.bottom : then[at] === now)
    const { saved, synced } = marks[of]
    const isSaved = isDelayed[of] || isAsIn(saved)
    return [label, { isSaved, isSynced: synced !== undefined && isAsIn(synced), needsUpgrade: upgrades[of] }]
  })
  return {
    replica: source.self(),
    storage: source.supervisor.storage(),
    firstSync: source.firstSync(),
    server: {
      isConnected: reachesServer(state),
      pending: countPending(state, plan),
      ...(callsPaused && { callsPaused }),
    },
    ...loadedTransfers()?.progressOf(source.currentNode().peers.links.setup),
    members,
    isMember,
    isRemoved,
    recovering: Object.fromEntries(state.voting.lost),
    peers: peersOf(source, peers, reported),
    refused: refusals.reasons,
    isRefusedForGood: refusals.isFinal(),
    user: rights.grant?.user,
    ...(ownership?.mismatch && { userMismatch: ownership.mismatch }),
    readOnly: rights.readOnly,
    schema: schemaStatus(state, plan, versionsOf(plan).usedTranslator(), name => labelOf(plan, name)),
    engines: source.engines?.status() ?? {},
    data: Object.fromEntries(data),
    damaged,
    kept,
  }
}

function peersOf(
  source: ReportSource,
  known: NodeStatus['peers'],
  reported: StoreStatus['peers'] = {},
): StoreStatus['peers'] {
  const { clock } = source
  const { peers } = source.currentNode()
  const state = source.state()
  const ended = (name: string) => peers.known.get(name)?.ended
  const sinceMs = clock.wallMs() - clock.monotonicMs()
  const entries = [...new Set([...peers.names, ...known.keys(), ...state.members.members.filter(ended)])]
    .sort()
    .map((name): [string, PeerStatus] => {
      const { behind, ahead, heardMs, needsUpgrade = false } = known.get(name) ?? {}
      const end = ended(name)
      // Two connected clients that both reach the server, such as tabs, exchange only their pending changes.
      const isNeighbor = state.outbox.contacts.get(name)?.hello?.role === 'follower' && state.outbox.role === 'follower'
      const link = peers.links.to(name)
      // An idle peer sends only heartbeats, which reach the link but not the node.
      const lastMs =
        heardMs === undefined
          ? isNeighbor
            ? link?.heardMs
            : undefined
          : Math.max(heardMs, link?.heardMs ?? end?.lastMs ?? 0)
      return [
        name,
        {
          isConnected: peers.names.has(name),
          ended: end?.reason,
          // A peer that has not reported its version yet may lack everything.
          behind: behind === undefined ? writesIn(state) : sumOf(behind),
          isSlow: link?.outbound.isSlow ?? false,
          ...(peers.hasDatagrams(name) && { usesDatagrams: true }),
          ahead: sumOf(ahead),
          heardMs: lastMs === undefined ? undefined : coarse(lastMs + sinceMs, reported[name]?.heardMs),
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
