// A step of a sync machine in a given state. The node is `hub`, its session is 5, and that of each peer is 9.

import { type AnyCrdt, change, type Delta, lwwMap, merge, type Replica, replica, struct } from 'meldkit'
import { vi } from 'vitest'
import { emptyContext } from '../../../../src/clocks/causal-context'
import { orderedMap } from '../../../../src/core/collections/ordered-map'
import { bufferPush, emptyBuffer } from '../../../../src/protocol/sync/core/delta-buffer'
import type { Receiver, Step } from '../../../../src/protocol/sync/core/extensions'
import { editPeer } from '../../../../src/protocol/sync/core/step'
import { copyStream } from '../../../../src/protocol/sync/core/stream'
import { syncMachine } from '../../../../src/protocol/sync/core/sync-machine'
import { copyPeer, copyState, type Peer } from '../../../../src/protocol/sync/core/sync-state'
import { allExtensions } from '../../../../src/protocol/sync/full-sync'

export const type: AnyCrdt = struct({ cells: lwwMap() })
export const written = (from: Replica<AnyCrdt>, key: string, value: unknown = 1) =>
  change(type, from, ({ cells }) => void cells.set(key, value), { now: 0 })

const versions = [replica(type, 'hub')]
const deltas: Delta<AnyCrdt>[] = []

/** Returns the node's replica after some changes of its own. */
export function hubAt(count: number): Replica<AnyCrdt> {
  while (deltas.length < count) {
    const [next, delta] = written(versions.at(-1)!, `${deltas.length}`)
    versions.push(next)
    deltas.push(delta)
  }
  return versions[count]!
}

/** A change of another writer. */
export const changeOf = (name: string, value?: unknown) => written(replica(type, name), name, value)[1]

/** The stream to a peer that has acknowledged everything before a position. */
export const at = (position: number) => ({ base: position, next: position, at: position })

/** Properties of a peer. With `out: null` its handshake has not arrived. */
export type PeerSetup = { readonly out?: object | null } & Record<string, unknown>

export interface Setup {
  /** The node's own changes in the delta buffer. Default: 3, so that it ends at position 4. */
  readonly count?: number
  /** Further changes, with the peers that have sent them. */
  readonly received?: readonly (readonly [from: string, delta: Delta<AnyCrdt>])[]
  readonly ann?: PeerSetup
  readonly peers?: Record<string, PeerSetup>
  readonly options?: object
  readonly state?: object
  readonly event?: object
  readonly isLoaded?: boolean
}

export const reliable = { isReliable: true }

/** The time is 1,000. `peer` is the client `ann`, which has acknowledged position 1. */
export function openStep({ count = 3, received = [], isLoaded = true, ...setup }: Setup = {}) {
  const options = {
    ...{ type, delivery: 'arrival', isReliable: false, batchMs: 5, heartbeatMs: Infinity, retryMs: 500, ackMs: 4000 },
    ...{ outboxMax: 1024, windowBytes: 100_000, messageBytes: 1_000_000, largeEntries: 2000, limits: {} },
    ...setup.options,
  }
  let held = hubAt(count)
  let buffer = emptyBuffer<AnyCrdt>(emptyContext(), options.outboxMax)
  deltas.slice(0, count).forEach((delta, i) => {
    buffer = bufferPush(type, buffer, { delta, bytes: undefined, from: undefined, life: 0 }, hubAt(i).seen)
  })
  for (const [from, delta] of received) {
    buffer = bufferPush(type, buffer, { delta, bytes: undefined, from, life: 9 }, held.seen)
    held = merge(type, held, delta)
  }
  let peers = orderedMap<Peer>()
  for (const [name, { out, ...rest }] of Object.entries<PeerSetup>({ ann: setup.ann ?? {}, ...setup.peers })) {
    const stream = out === null ? undefined : copyStream({ life: 9, ...at(1), ...out })
    peers = peers.with(name, copyPeer(name, { role: 'client', helloMs: 1000, out: stream, ...rest }))
  }
  const node = { self: 'hub', session: 5, members: ['hub'], isSending: true }
  const before = copyState({ ...node, replica: held, buffer, peers, ...setup.state })
  const transfers = { begin: vi.fn(), resend: vi.fn(), compare: vi.fn() }
  const event = { wallMs: 0, monotonicMs: 1000, random: 1, ...setup.event }
  const step = {
    ...{ options, event, before, state: copyState(before), nowMs: 1000, effects: [], sending: allExtensions.sending() },
    extensions: { ...allExtensions, fragments: () => transfers, ranges: () => transfers, isLoaded: () => isLoaded },
  } as unknown as Step
  const { state, effects } = step
  return {
    step,
    state,
    effects,
    /** The calls that the step has made to start or continue a transfer. */
    transfers,
    get peer() {
      return editPeer(step, 'ann') as Receiver
    },
    sent: () => effects.flatMap(effect => (effect.kind === 'send' ? [effect.message] : [])),
    notes: () => effects.flatMap(effect => (effect.kind === 'note' ? [effect.note] : [])),
    timers: () => effects.flatMap(effect => (effect.kind === 'timer' ? [`${effect.timer} ${effect.afterMs}`] : [])),
    /** Lets the whole machine handle an event. */
    handle(happening: object) {
      const machine = syncMachine(options as never, { ...allExtensions, isLoaded: () => isLoaded })
      const next = machine.step(state, { ...event, ...happening } as never)
      Object.assign(state, next.state)
      effects.push(...(next.effects as typeof effects))
    },
  }
}

/** Opens a step, and returns it after an event. */
export function handled(setup: Setup, event: object) {
  const opened = openStep(setup)
  opened.handle(event)
  return opened
}
