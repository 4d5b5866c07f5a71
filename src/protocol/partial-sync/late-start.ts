/**
 * A server answers a follower's sync handshake together with `follow`. If the first patch then waits for hashes, that
 * answer has older fields than the patch has rows. So it is dropped unsent, and made again.
 */

import type { DataClass } from '../base/data-class'
import { broadcastTo, findContact } from '../kernel/outbox-context'
import { type Step, servingOf } from './patch'
import { servableFilters } from './servable'
import type { Sink } from './sink-state'
import { setSink } from './sinks'
import type { RowsContext } from './state'
import { jobIn } from './turns'
import { readerOf } from './updates'

/** Restarts anti-entropy with a follower whose first patch has waited, and will begin in this step. */
export function restartIfLate(context: RowsContext, peer: string, step: Step): void {
  const { of } = step
  const sink = context.rows.sinks.get(peer)
  const stream = sink?.streams?.[of]
  if (!sink?.isHeld || !sink.restartSync || stream?.mode !== 'first' || jobIn(sink, of)) return
  if (stream.comparison.state === 'requested' || !findContact(context, peer)?.isSink) return
  const serving = servingOf({ context, peer }, step, sink, stream)
  if (!stream.maps.every(map => servableFilters(serving, readerOf(context, peer, map)))) return
  setSink(context, peer, { queue: sink.queue.filter(item => !isSyncTo(item, peer, of)) })
  for (const effect of context.effects.splice(0))
    if (!isSyncTo(effect, peer, of)) context.effects.push(effect)
    else if (effect.kind === 'broadcast') context.effects.push(broadcastTo(effect, each => each !== peer))
  sink.restartSync(context, of)
}

function isSyncTo(item: Sink['queue'][number], peer: string, of: DataClass): boolean {
  if (item.kind === 'broadcast') return item.of === of && item.to.includes(peer)
  return item.kind === 'send' && item.to === peer && item.message.to === of
}
