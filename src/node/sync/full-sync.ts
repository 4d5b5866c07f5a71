/**
 * The sync machine with all extensions imported statically.
 */
import type { AnyCrdt } from '../../types/contract'
import { broadcast } from './broadcast'
import type { SyncExtensions } from './extensions'
import { fragments } from './fragments/fragments'
import { ranges } from './ranges/ranges'
import type { SyncMachine, SyncOptions, SyncView } from './sync'
import { syncMachine } from './sync-machine'

/** Extensions that are always loaded. */
export const allExtensions: SyncExtensions = {
  ranges: () => ranges,
  fragments: () => fragments,
  broadcast: () => broadcast,
  isLoaded: () => true,
}

/**
 * The machine that keeps one class of data in step with peers, over a network that loses, doubles, reorders and delays.
 *
 * Concurrent changes of all replicas come to every one, and what comes of them is the rule of the type. With delivery `causal`
 * no replica ever has a change without everything that its author had seen; with `arrival` it may, for a while. Nothing that was
 * acknowledged in the sessions of both is sent again. Bounded are the deltas kept, the bytes in flight to a peer, the bytes held,
 * and the peers known that are no members.
 *
 * A change costs O(1) while others are gathered or in flight, and O(peers) else; what is sent is joined and encoded once for
 * all who lack the same. A message costs what decoding and `merge` cost.
 *
 * Before `start` no other event means anything.
 *
 * @example
 * ```ts
 * import { change, pnCounter, replica, sync } from 'meldkit'
 * import { runMachine } from 'meldkit/quorum'
 *
 * const Likes = pnCounter()
 * const now = { wallMs: 0, monotonicMs: 0, random: 7 }
 * const alice = replica(Likes, 'alice')
 * const machine = sync({ type: Likes, delivery: 'causal' })
 * const { effects } = runMachine(machine, [
 *   { ...now, kind: 'start', replica: alice, members: ['alice', 'bob'], epoch: 1 },
 * ])
 * effects[0].kind === 'send' && [effects[0].to, effects[0].message.kind] // => ['bob', 'hello']
 * ```
 *
 * @see Almeida, Shoker & Baquero, "Delta State Replicated Data Types" (JPDC 2018), algorithm 2. We differ: positions hold
 *   between one session of the sender and one of the receiver, so no counter needs to survive a crash.
 * @see Enes, Almeida, Baquero & Leitao, "Efficient Synchronization of State-based CRDTs" (ICDE 2019): no echo, and only what
 *   is news is passed on.
 */
export function sync<T extends AnyCrdt>(options: SyncOptions<T>): SyncMachine<T, SyncView<T>> {
  return syncMachine(options, allExtensions)
}
