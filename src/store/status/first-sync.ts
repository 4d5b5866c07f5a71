/**
 * Tracks the first sync: a store has caught up once it has all that its first peer had on connecting.
 */

import { type CausalContext, contextLeq, countDots, emptyContext, subtractContexts } from '../../clocks/causal-context'
import { classes, type DataClass } from '../../node/node-message'
import type { NodeState } from '../../node/node-state'
import { awaitsServer } from '../../node/outbox/queries'
import type { FirstSync, RelayStatus } from './status'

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
    // Another tab does not count as the server, unless it reaches that.
    const isSource = (name: string) => !awaitsServer(state) || name === state.outbox.upstream
    return [...state.eventual.sync.peers.keys()].find(name => isSource(name) && hasReported(name))
  }
}
