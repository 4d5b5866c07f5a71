/**
 * Sends each follower (a client, or a server that is the client of another) its rows. A patch is sent before the
 * anti-entropy message with the other fields of its changes, and the follower waits for both. So they take effect
 * together.
 */

import { memoByIdentity } from '../../core/base/memo'
import { encodeQuickly } from '../../replica/encode'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { setTimer } from '../effects'
import type { NodeEffect } from '../node-event'
import { classes } from '../node-message'
import type { NodeState } from '../node-state'
import { broadcastTo, contactOf, findContact, syncedOf } from '../outbox/context'
import type { RowsSettings } from './fields'
import type { RowsMessage } from './messages'
import { patchFor, readerOf, type Sending, type Step, stepOf } from './patch'
import { mention, setSink, streamsOf } from './sinks'
import { type RowsContext, type Sink, setRows, type Unsent } from './state'
import { holderOf, holdsAny } from './updates'

/** Sends the patches of a step, and puts them before its anti-entropy messages. */
export function sendPatches(context: RowsContext, settings: RowsSettings, earlier: NodeState): void {
  if (context.hasNewDemand) setRows(context, { holders: undefined })
  if (context.rows.sinks.size === 0) return
  const steps = classes.map(of => stepOf(context, settings, earlier, of))
  const isDeciding = classes.some(of => syncedOf(context, of) !== syncedOf(earlier, of))
  for (const peer of context.outbox.awaiting) {
    const [contact, old] = [findContact(context, peer), findContact(earlier, peer)]
    if (contact !== undefined && (contact !== old || isDeciding))
      for (const of of classes) mention(context, peer, of, contact[of].awaits)
  }
  const { sinks, due: named } = context.rows
  const hasLoaded = classes.some(
    of => context.rows[of].loaded !== (earlier as RowsContext & NodeState).rows?.[of].loaded,
  )
  const peers = new Set(hasLoaded ? sinks.keys() : named)
  if (steps.some(({ hasChanged }) => hasChanged)) addAffected(context, steps, peers)
  if (peers.size === 0) return
  const [sent, due, builder] = [new Map<string, NodeEffect[]>(), [] as string[], {}]
  let next = sinks
  for (const peer of peers) {
    const sink = sinks.get(peer)
    if (sink?.streams === undefined || !findContact(context, peer)?.isSink) continue
    const effects: NodeEffect[] = []
    const advanced = advance({ context, peer, effects, isNamed: hasLoaded || named.includes(peer) }, steps, sink)
    if (advanced === sink) continue
    next = next.with(peer, advanced, builder)
    sent.set(peer, effects)
    if (classes.some(of => advanced.streams?.[of]?.served !== sink.streams?.[of]?.served))
      setRows(context, { holders: undefined })
    if (isBehind(advanced)) due.push(peer)
  }
  setRows(context, { sinks: next, due })
  if (sent.size > 0) reorder(context, sent)
  if (due.some(peer => sent.get(peer)?.length)) setTimer(context, ['rows', 'send'], 0)
}

/** Most followers have none of the rows that a step changes. */
function addAffected(context: RowsContext, steps: readonly Step[], peers: Set<string>): void {
  const holders =
    context.rows.holders ??
    [...context.rows.sinks].flatMap(([peer, sink]) =>
      streamsOf(sink).flatMap(stream =>
        stream.maps.map(map =>
          holderOf(peer, readerOf(context, peer, map), stream.mode === 'next' ? stream.served : undefined),
        ),
      ),
    )
  setRows(context, { holders })
  for (const { of, differences } of steps)
    for (const holder of differences.length > 0 ? holders : []) {
      const difference = holder.map.of === of ? differences[holder.map.at] : undefined
      if (difference !== undefined && holdsAny(holder, difference)) peers.add(holder.peer)
    }
}

const isBehind = ({ queue, streams }: Sink): boolean =>
  queue.length > 0 || classes.some(of => streams?.[of]?.isDue === true)

/**
 * Appends the patches to the effects, and behind them the anti-entropy messages of their peers. Those of a peer that is
 * behind wait.
 */
function reorder(context: RowsContext, sent: ReadonlyMap<string, readonly NodeEffect[]>): void {
  const { due } = context.rows
  const later: NodeEffect[] = []
  const delay = (peer: string, effect: NodeEffect): void => {
    setSink(context, peer, { delayed: [...(context.rows.sinks.get(peer) as Sink).delayed, effect] })
  }
  for (const effect of context.effects.splice(0)) {
    if (effect.kind === 'send' && 'sync' in effect.message && sent.has(effect.to)) {
      if (due.includes(effect.to)) delay(effect.to, effect)
      else later.push(effect)
    } else if (effect.kind === 'broadcast' && effect.to.some(peer => sent.has(peer))) {
      for (const peer of due)
        if (effect.to.includes(peer))
          delay(
            peer,
            broadcastTo(effect, each => each === peer),
          )
      later.push(due.length === 0 ? effect : broadcastTo(effect, peer => !due.includes(peer)))
    } else context.effects.push(effect)
  }
  for (const effects of [...sent.values(), later]) for (const effect of effects) context.effects.push(effect)
}

/** The most that one step sends to a peer. The connection reports backpressure between steps. */
const stepBytes = 512 * 1024

/** Sends one follower's patches. Returns `sink` itself if the step does not affect it. */
function advance(sending: Sending, steps: readonly Step[], sink: Sink): Sink {
  const { context, peer, effects, isNamed } = sending
  const { isSlow } = contactOf(context, peer)
  const queue = [...sink.queue]
  let bytes = 0
  const sendQueued = (): void => {
    while (!isSlow && bytes < stepBytes && queue.length > 0) {
      const part = queue.shift() as Unsent
      const rows = encodedBy(steps[classes.indexOf(part.of)]?.type as AnyCrdt)(part.rows)
      const message: RowsMessage = { to: 'rows', body: { kind: 'patch', ...part, rows } }
      effects.push({ kind: 'send', to: peer, message })
      bytes += rows.length
    }
  }
  sendQueued()
  let streams = sink.streams as NonNullable<Sink['streams']>
  for (const step of steps) {
    const stream = streams[step.of]
    if (stream === undefined || !(step.hasChanged || isNamed)) continue
    const patch = isSlow || queue.length > 0 ? 'later' : patchFor(sending, step, sink, stream)
    if (patch === undefined) continue
    const next = patch === 'later' ? { ...stream, base: stream.base ?? step.before, isDue: true } : patch.stream
    streams = { ...streams, [step.of]: next }
    if (patch !== 'later') for (const part of patch.parts) queue.push(part)
    sendQueued()
  }
  if (streams === sink.streams && !isNamed) return sink
  const next = { ...sink, streams, queue }
  if (isBehind(next)) return next
  for (const effect of sink.delayed) effects.push(effect)
  return { ...next, delayed: [] }
}

const encodedBy = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity((version: Delta<AnyCrdt>) => encodeQuickly(type, version)),
)
