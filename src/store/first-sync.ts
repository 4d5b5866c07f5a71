/**
 * Tracks the first sync: a store has caught up once it has all that its first peer had on connecting.
 */

import { type CausalContext, contextLeq, countDots, emptyContext, subtractContexts } from '../core/clock/causal-context'
import type { DataClass } from '../node/node-message'
import type { NodeState } from '../node/node-state'
import { awaitsServer } from '../node/outbox/queries'
import { FewMap } from './few'

/** The progress of a store's first sync. */
export interface FirstSync {
  /** The peer or engine that the store is catching up with. Undefined until one responds. */
  readonly from: string | undefined
  /** The number of its writes that are known to be missing locally. */
  readonly missing: number
  /** True once the store has all data that the peer or engine had on connecting. */
  readonly isDone: boolean
}

/** Follows a first sync. */
export interface FirstSyncWatch {
  /** Looks at the state after a batch of events. */
  readonly look: (state: NodeState) => FirstSync
}

/**
 * @param isAlone whether there is nobody to hear: then it is done.
 * @param stream the engine whose stream was read to its end, once that is so: then it is done, too.
 * @param hasCausal whether there are causal data: without them nobody says what it has of them.
 */
export function firstSync(isAlone: boolean, stream: () => string | undefined, hasCausal: boolean): FirstSyncWatch {
  return new StoreFirstSync(isAlone ? alone : notBegun, stream, hasCausal ? bothClasses : onlyEventual)
}

const alone: FirstSync = { from: undefined, missing: 0, isDone: true }
const notBegun: FirstSync = { from: undefined, missing: 0, isDone: false }
const bothClasses: readonly DataClass[] = ['eventual', 'causal']
const onlyEventual: readonly DataClass[] = ['eventual']

/** What a peer had of a class of data, and how much of it was missing when this replica had `seen`. */
interface Wanted {
  readonly had: CausalContext
  readonly seen: CausalContext | undefined
  readonly missing: number
}

class StoreFirstSync implements FirstSyncWatch {
  private wanted: FewMap<DataClass, Wanted> | undefined = undefined

  constructor(
    private last: FirstSync,
    private readonly stream: () => string | undefined,
    private readonly classes: readonly DataClass[],
  ) {}

  look(state: NodeState): FirstSync {
    if (!this.last.isDone) this.last = this.next(state)
    if (this.last.isDone) this.wanted = undefined
    return this.last
  }

  /** The same reference until something is another. */
  private next(state: NodeState): FirstSync {
    const { last } = this
    const read = this.stream()
    if (read !== undefined) return { from: read, missing: 0, isDone: true }
    // A follower moves on to its next upstream.
    const from = (awaitsServer(state) ? this.firstHeard(state) : (last.from ?? this.firstHeard(state))) ?? last.from
    if (from === undefined) return last
    this.wanted ??= new FewMap()
    let missing = 0
    for (const of of this.classes) {
      const { peers, replica } = state[of].sync
      const { seen } = replica
      const before = this.wanted.get(of)
      const peer = peers.get(from)
      // A peer that has restarted may have lost writes, which would never arrive.
      const isKept = before && (peer?.heardMs === undefined || contextLeq(before.had, peer.seen))
      const had = isKept ? before.had : (peer?.seen ?? emptyContext())
      // There are many looks for each message that arrives.
      const now =
        isKept && before.seen === seen ? before : { had, seen, missing: countDots(subtractContexts(had, seen)) }
      this.wanted.set(of, now)
      missing += now.missing
    }
    const isSame = from === last.from && missing === last.missing && missing > 0
    return isSame ? last : { from, missing, isDone: missing === 0 }
  }

  /** The first peer that has said of all classes what it has. */
  private firstHeard(state: NodeState): string | undefined {
    const isHeard = (name: string) => this.classes.every(of => state[of].sync.peers.get(name)?.heardMs !== undefined)
    // Another tab does not count as the server, unless it reaches that.
    const isSource = (name: string) => !awaitsServer(state) || name === state.outbox.upstream
    return [...state.eventual.sync.peers.keys()].find(name => isSource(name) && isHeard(name))
  }
}
