/**
 * The sync machine with all extensions imported statically.
 */

import { usable } from '../../replica/copies'
import type { AnyCrdt } from '../../types/contract'
import type { SyncExtensions } from './core/extensions'
import { receiving } from './core/receiving'
import type { SyncEvent, SyncMachine, SyncOptions, SyncView } from './core/sync'
import { syncMachine } from './core/sync-machine'
import { fragments } from './fragments/fragments'
import { ranges } from './ranges/ranges'
import { sending } from './sending/sending'

/** Extensions that are always loaded. */
export const allExtensions: SyncExtensions = {
  ranges: () => ranges,
  fragments: () => fragments,
  sending: () => sending,
  receiving: () => receiving,
  isLoaded: () => true,
}

// Based on Almeida, Shoker & Baquero, "Delta State Replicated Data Types" (JPDC 2018), algorithm 2. Here, positions
// belong to a pair of sessions, so no counter must survive a crash. As in Enes, Almeida, Baquero & Leitao, "Efficient
// Synchronization of State-based CRDTs" (ICDE 2019), changes are not echoed, and only new ones are forwarded.
//
// Acknowledged data is not resent while both sessions last. Kept deltas, bytes in flight, held bytes and known
// non-members are bounded. A change costs O(1) while earlier ones are batched or in flight, and O(peers) otherwise. It
// is encoded once for all peers that lack the same changes. A message costs its decoding and `merge`.
/**
 * Creates the anti-entropy state machine that syncs a replica with its peers. A store runs it for you.
 *
 * It tolerates lost, duplicated, reordered and delayed messages. The first event must be `start`.
 *
 * @example
 * ```ts
 * import { pnCounter, replica, sync } from 'meldkit'
 * import { runMachine } from 'meldkit/quorum'
 *
 * const Likes = pnCounter()
 * const { effects } = runMachine(sync({ type: Likes, delivery: 'causal' }), [
 *   { kind: 'start', replica: replica(Likes, 'ann'), members: ['ann', 'bob'], epoch: 1,
 *     wallMs: 0, monotonicMs: 0, random: 7 },
 * ])
 * effects[0].kind === 'send' && effects[0].to // => 'bob'
 * ```
 *
 * @see docs/deltas-and-sync.md
 */
export function sync<T extends AnyCrdt>(options: SyncOptions<T>): SyncMachine<T, SyncView<T>> {
  const { type } = options
  const machine = syncMachine(options, allExtensions)
  const repaired = (event: SyncEvent<T>): SyncEvent<T> => {
    if (event.kind === 'start') return { ...event, replica: usable(type, event.replica) }
    if (event.kind !== 'made') return event
    return { ...event, replica: usable(type, event.replica), delta: usable(type, event.delta) }
  }
  return { ...machine, step: (state, event) => machine.step(state, repaired(event)) }
}
