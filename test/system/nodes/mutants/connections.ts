// Injected bugs in syncing over reliable connections. Each wraps a correct node.

import { type AnyCrdt, decode, emptyContext, type SyncMessage } from 'meldkit'
import { byteReader } from '../../../../src/codec/byte-reader'
import { byteWriter } from '../../../../src/codec/byte-writer'
import { bufferEnd, bufferInterval } from '../../../../src/protocol/sync/core/delta-buffer'
import type { Inbox } from '../../../../src/protocol/sync/core/stream'
import type { Peer, SyncState } from '../../../../src/protocol/sync/core/sync-state'
import { writeNextChange } from '../../../../src/replica/next-change'
import type { NodeEffect, NodeEvent, NodeMachine, NodeState } from '../../../protocol/support/full-node'
import { connectionCodec } from '../../../protocol/support/full-node'
import { dataClasses } from '../support/connections'
import { type Mistake, Page } from '../support/reliable-run'

export interface ConnectionMutant extends Mistake {
  readonly name: string
  /** The maximum number of schedules for finding it. */
  readonly within: number
  /** The first seed of quick runs, shortly before one that finds the bug. */
  readonly from?: number
}

type Wrap = NonNullable<Mistake['wrap']>
type Sync = SyncState<AnyCrdt>
type Of = (typeof dataClasses)[number]

const syncOf = (state: NodeState, of: Of): Sync => state[of].sync as unknown as Sync

const withSync = (state: NodeState, of: Of, sync: Sync): NodeState => ({ ...state, [of]: { ...state[of], sync } })

const withPeers = (state: NodeState, change: (peer: Peer, name: string, sync: Sync, of: Of) => Peer): NodeState =>
  dataClasses.reduce((all, of) => {
    const sync = syncOf(all, of)
    let { peers } = sync
    for (const [name, peer] of peers) {
      const next = change(peer, name, sync, of)
      if (next !== peer) peers = peers.with(name, next)
    }
    return peers === sync.peers ? all : withSync(all, of, { ...sync, peers })
  }, state)

/** Alters each step of a machine. */
const stepping =
  (
    change: (
      step: ReturnType<NodeMachine['step']>,
      event: NodeEvent,
      before: NodeState,
    ) => ReturnType<NodeMachine['step']>,
  ): Wrap =>
  ({ initial, step }) => ({ initial, step: (state, event) => change(step(state, event), event, state) })

/** Alters the state after each step. */
const remembering = (change: (state: NodeState, event: NodeEvent, before: NodeState) => NodeState): Wrap =>
  stepping(({ state, effects }, event, before) => ({ state: change(state, event, before), effects }))

type ChangesMessage = Omit<Extract<SyncMessage, { kind: 'changes' }>, 'to'>

/** Alters the compact encoding of outgoing changes. */
const withBrief = (change: (message: ChangesMessage) => ChangesMessage['brief']): Wrap =>
  stepping(({ state, effects }) => ({
    state,
    effects: effects.map((effect): NodeEffect => {
      if (effect.kind === 'broadcast')
        return { ...effect, message: { ...effect.message, brief: change(effect.message) } }
      if (effect.kind !== 'send' || !('sync' in effect.message) || effect.message.sync.kind !== 'changes') return effect
      const { to, sync } = effect.message
      return { ...effect, message: { to, sync: { ...sync, brief: change(sync) } } }
    }),
  }))

const changesFrom = (event: NodeEvent): string | undefined =>
  event.kind === 'message' && 'sync' in event.message && event.message.sync.kind === 'changes' ? event.from : undefined

export const connectionMutants: readonly ConnectionMutant[] = [
  {
    name: 'a message tailored to one peer is broadcast',
    within: 200,
    from: 143,
    wrap: stepping(({ state, effects }) => ({
      state,
      effects: effects.map((effect): NodeEffect => {
        if (effect.kind !== 'broadcast') return effect
        const { message, of } = effect
        const { buffer, peers } = syncOf(state, of)
        for (const [peer, { inbox }] of peers) {
          const reader = { peer, life: inbox?.life ?? 0, seen: emptyContext() }
          const { interval } = bufferInterval(Page as AnyCrdt, buffer, message.from, reader, 1e6)
          if (interval?.bytes !== undefined && !interval.isWhole)
            return { ...effect, message: { ...message, bytes: interval.bytes, brief: undefined } }
        }
        return effect
      }),
    })),
  },
  {
    name: 'a peer stays in step although it was sent something else',
    within: 40,
    wrap: stepping(({ state, effects }) => {
      const sent = new Set(
        effects.flatMap(each =>
          each.kind === 'send' && 'sync' in each.message && each.message.sync.kind === 'changes' ? [each.to] : [],
        ),
      )
      const next = withPeers(state, (peer, name) =>
        sent.has(name) && peer.out?.isInStep === false ? { ...peer, out: { ...peer.out, isInStep: true } } : peer,
      )
      return { state: next, effects }
    }),
  },
  {
    name: 'an author is assumed to have the changes of other writers',
    within: 200,
    from: 19,
    wrap: remembering((state, event) => {
      const from = changesFrom(event)
      return withPeers(state, (peer, name, { replica }) => (name === from ? { ...peer, seen: replica.seen } : peer))
    }),
  },
  {
    name: 'several changes are encoded as one compact change',
    within: 40,
    wrap: withBrief(({ bytes, brief }) => {
      const delta = brief === undefined && bytes.length > 0 ? decode(Page, bytes) : undefined
      const [id, marks] = [delta?.seen.ids[0], delta?.chains.values[0]]
      const [before, mark] = [marks?.[0], marks?.at(-1)]
      if (delta?.seen.ids.length !== 1 || !id || !before || !mark || before === mark) return brief
      const writer = byteWriter([id])
      writer.uint(before.counter)
      writer.uint(before.hash & 0x7f)
      writeNextChange(Page, writer, { id, before, mark }, delta.state)
      return { writer: id, bytes: writer.copy() }
    }),
  },
  {
    name: 'a compact change is decoded against the wrong predecessor',
    within: 40,
    wrap: withBrief(({ brief }) => {
      if (brief === undefined) return undefined
      const reader = byteReader(brief.bytes, 0, brief.bytes.length)
      const counter = reader.uint()
      if (counter < 2) return brief
      const writer = byteWriter()
      writer.uint(counter - 1)
      return { ...brief, bytes: Buffer.concat([writer.copy(), brief.bytes.subarray(reader.offset())]) }
    }),
  },
  {
    name: 'a late acknowledgement never comes',
    within: 40,
    wrap: stepping(({ state, effects }) => ({
      state,
      effects: effects.filter(each => !(each.kind === 'timer' && each.timer.endsWith(' saved') && each.afterMs > 100)),
    })),
  },
  {
    name: 'a position of the previous session is reused',
    within: 40,
    from: 6,
    wrap(machine, name) {
      const known = new Map<string, Inbox>()
      const wrong = remembering(state =>
        withPeers(state, (peer, other, _sync, of) => {
          const before = known.get(`${of} ${other}`)
          const { inbox } = peer
          if (inbox === undefined || inbox.life === before?.life) return peer
          const next = before === undefined ? inbox : { ...inbox, position: Math.max(inbox.position, before.position) }
          known.set(`${of} ${other}`, next)
          return { ...peer, inbox: next }
        }),
      ) as NonNullable<Mistake['wrap']>
      return wrong(machine, name)
    },
  },
  {
    name: 'messages in flight at a disconnect count as received',
    within: 40,
    from: 4,
    wrap(machine, name) {
      const gone = new Map<string, Peer>()
      const wrong = remembering((state, event, before) => {
        if (event.kind === 'disconnected')
          for (const of of dataClasses) {
            const peer = syncOf(before, of).peers.get(event.peer)
            if (peer !== undefined) gone.set(`${of} ${event.peer}`, peer)
          }
        return withPeers(state, (peer, name, { buffer }, of) => {
          const { out } = gone.get(`${of} ${name}`) ?? {}
          if (peer.out === undefined || out === undefined || peer.out.life !== out.life) return peer
          gone.delete(`${of} ${name}`)
          const next = Math.min(out.next, bufferEnd(buffer))
          return { ...peer, out: { ...peer.out, base: next, next, flights: [] } }
        })
      }) as NonNullable<Mistake['wrap']>
      return wrong(machine, name)
    },
  },
  {
    name: 'the memory of a codec survives its connection',
    within: 40,
    codec: (() => {
      const known = new Map<string, ReturnType<typeof connectionCodec>>()
      return (from, to, isShort, last) => {
        // One end forgets, the other does not.
        const before = from < to ? known.get(`${from} ${to} ${isShort}`) : undefined
        const codec = before ?? connectionCodec(isShort, last)
        known.set(`${from} ${to} ${isShort}`, codec)
        return codec
      }
    })(),
  },
]
