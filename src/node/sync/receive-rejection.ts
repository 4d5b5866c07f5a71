/**
 * Handles a peer's rejection: finds the rejected delta by resending one at a time, then reports it to the node.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
} from '../../clocks/causal-context'
import { authoredDots } from '../../clocks/initial-writer'
import { logItems } from '../../core/collections/log'
import type { AnyCrdt } from '../../types/contract'
import type { Receiver, Step } from './extensions'
import { placesOf } from './leaf-fields'
import { outboxFirst } from './outbox'
import { activePeer, note, streamOf } from './step'
import { rewind } from './stream'
import type { MessageOf } from './sync-message'
import type { Peer, SyncState } from './sync-state'

/** Resends rejected deltas one at a time. When a single one is rejected, reports it and stops the stream. */
export function receiveRejection(step: Step, name: string, message: MessageOf<'rejected'>): void {
  const { state } = step
  const { again, data, reason, word, wallMs } = message
  const out = streamOf(step, name, message)
  const seen = authoredDots(message.seen)
  if (out === undefined) note(step, 'old session dropped')
  // Ignore duplicates: the peer repeats its rejection for each retry.
  if (out === undefined || out.isStopped || contextLeq(seen, (state.peers.get(name) as Peer).seen)) return
  const [flight] = out.flights
  const isSingle = out.base < out.singlyUpTo
  // Ignore a rejection of an earlier message. The one in flight gets its own answer.
  if (isSingle && !(flight && contextLeq(seen, flight.seen))) return
  const { count, upTo, isMixed, isMade, isServed, fields } = findRejected(
    step.options.type,
    state,
    name,
    out.base,
    seen,
  )
  const isSplit = !isSingle && (isMixed ? count > 0 && state.begin !== undefined : count > 1)
  const peer = activePeer(step, name) as Receiver
  peer.transfer = undefined
  rewind(peer.out)
  Object.assign(peer.out, { retries: 0, singlyUpTo: isSplit ? upTo : 0, isStopped: !isSplit })
  if (isSplit) step.sending?.sendTo(step, name)
  // The two servers settle this directly. If this node discarded the change, its source would send it again.
  else if (isServed) note(step, 'change of another server rejected')
  else {
    // `mixed`: the changes could not be sent separately from older data that the peer lacked.
    const origin = isMixed || (count > 1 && state.begin === undefined) ? 'mixed' : isMade ? 'made' : 'passed'
    step.effects.push({
      kind: 'rejected',
      from: name,
      dots: seen,
      again,
      data: data.length > 0 ? data : fields,
      reason,
      word,
      wallMs,
      origin,
    })
  }
}

/**
 * Finds the outbox entries with the rejected changes. `isMade`: all were made here. `isServed`: all came from reachable
 * servers. `isMixed`: some changes are older than the entries.
 */
function findRejected(
  type: AnyCrdt,
  { outbox, peers, copied }: SyncState<AnyCrdt>,
  name: string,
  base: number,
  seen: CausalContext,
) {
  // The rejecting peer does not count as a source: it has lost the change in a crash, or discarded it.
  const isServer = (from: string | undefined): boolean => {
    const source = from === undefined || from === name ? undefined : peers.get(from)
    return source?.role === 'server' && !source.isLost
  }
  const first = outboxFirst(outbox)
  let known = emptyContext()
  let [count, upTo, isMade, isServed] = [0, 0, true, true]
  const fields = new Set<string>()
  let number = Math.max(base, first)
  for (const { delta, from } of logItems(outbox.entries, number - first)) {
    number++
    if (contextsDisjoint(delta.seen, seen)) continue
    known = joinContexts(known, delta.seen)
    count++
    upTo = number
    isMade &&= from === undefined
    isServed &&= isServer(from)
    for (const { names, type: of, get } of placesOf(type, delta.state))
      if (get(delta.state) !== of.bottom) fields.add(names[0] ?? '')
  }
  const isMixed = !contextLeq(seen, known)
  // Another server's snapshot cannot be sent separately from later changes. Resetting to each server in turn would
  // never end.
  const isCopied = copied !== undefined && isServer(copied.from) && !contextsDisjoint(copied.seen, seen)
  return {
    count,
    upTo,
    isMade,
    isMixed,
    isServed: isMixed ? isCopied : isServed && count > 0,
    // If the changes cannot be separated, the fields at fault are unknown.
    fields: isMixed ? [] : [...fields],
  }
}
