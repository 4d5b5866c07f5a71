/**
 * Runs a node, which is a pure state machine: feeds it events with the time and a random number, and runs its effects
 * in order.
 *
 * Steps never nest. The effects of local changes run together in a microtask. Events from connections are queued, and
 * processed one at a time.
 */

import { InvariantError } from '../core/base/error'
import type { Outcome } from '../core/base/outcome'
import { type OperationId, operationId } from '../core/base/outcome'
import type { NodeMachine } from '../node/node'
import type { NodeEffect, NodeEvent, NodeReply, NodeRequest } from '../node/node-event'
import type { NodeMessage } from '../node/node-message'
import type { NodeState } from '../node/node-state'
import type { Mutable, Part } from '../node/part'
import type { PeerEvent } from '../node/peer-event'
import { Queue } from './collections'
import type { StoreHost } from './host'
import { NotLoadedError, type Suspended, suspended } from './lazy'
import type { Disk } from './persistence/disk'
import { afterTurn, type Clock, logWarning, soon } from './platform'
import { Timers } from './timers'

/**
 * The time after which the queue yields to the event loop. Even if the last event doubles it, a slice takes only half a
 * frame at 60 Hz.
 */
const sliceMs = 4

/**
 * Processes events in arrival order, in time slices that keep the page responsive. It needs no size limit, because
 * connections stop reading before it grows too long (`connections/link.ts`).
 */
export class InboundQueue<Event> {
  readonly #events = new Queue<Event>()
  #whenIdle: (() => void)[] | undefined
  #isScheduled = false
  #isPaused = false
  #isStopped = false
  readonly #clock: Clock
  readonly #take: (event: Event) => void
  readonly #rest: () => void

  /**
   * @param take is called with each event; it must not throw.
   * @param rest is called after each slice.
   */
  constructor(clock: Clock, take: (event: Event) => void, rest: () => void) {
    this.#clock = clock
    this.#take = take
    this.#rest = rest
  }

  push(event: Event): void {
    if (this.#isStopped) return
    this.#events.push(event)
    this.#schedule()
  }

  isEmpty(): boolean {
    return this.#events.first() === undefined
  }

  /** Calls `run` once nothing waits. */
  idle(run: () => void): void {
    if (this.isEmpty()) run()
    else this.#whenIdle = [...(this.#whenIdle ?? []), run]
  }

  /** Called within `take`: keeps this event first in the queue, and takes none until `resume`. */
  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#schedule()
  }

  stop(): void {
    this.#isStopped = true
    this.#events.clear()
    this.#schedule()
  }

  #slice(): void {
    const clock = this.#clock
    const events = this.#events
    this.#isScheduled = false
    const endMs = clock.monotonicMs() + sliceMs
    for (let event = events.first(); event !== undefined && !this.#isPaused; event = events.first()) {
      try {
        this.#take(event)
      } finally {
        // The event is removed even if one of its effects has thrown, so that it never runs twice.
        if (!this.#isPaused) events.shift()
      }
      if (clock.monotonicMs() >= endMs) break
    }
    this.#rest()
    this.#schedule()
  }

  /** Plans the next slice, or calls those that wait for the queue to be empty. */
  #schedule(): void {
    if (this.isEmpty()) {
      const due = this.#whenIdle
      this.#whenIdle = undefined
      if (due) for (const run of due) run()
    } else if (!this.#isScheduled && !this.#isPaused) {
      this.#isScheduled = true
      ;(this.#clock.afterTurn ?? afterTurn)(() => this.#slice())
    }
  }
}

/** Runs the effects that concern peers. */
export interface ShellPeers {
  readonly send: (to: string, message: NodeMessage) => void
  readonly broadcast: (effect: Extract<NodeEffect, { kind: 'broadcast' }>) => void
  readonly disconnect: (peer: string, reason: string) => void
  /** The node has processed a new connection to this peer. */
  readonly met: (peer: string) => void
  /** A peer rejected a change that was made here. */
  readonly rejected: (rejection: Extract<NodeEffect, { kind: 'rejected' }>) => void
}

export interface ShellStart {
  readonly members: readonly string[]
  readonly epoch: number
  readonly records: ReadonlyMap<string, Uint8Array>
  readonly damaged: readonly string[]
  readonly uncopiedId?: string
  readonly previous?: NodeState | undefined
}

/** An event from the connections. */
export type OutsideEvent =
  | { readonly kind: 'message'; readonly from: string; readonly message: NodeMessage }
  | PeerEvent

/** An event, or a function that decodes it when its turn has come. */
type Inbound = OutsideEvent | (() => OutsideEvent | undefined)

/** An event without its time and random number. */
type UntimedEvent = NodeEvent extends infer Event
  ? Event extends NodeEvent
    ? Omit<Event, 'wallMs' | 'monotonicMs' | 'random'>
    : never
  : never

/** The placeholder id of synchronous requests. It is never sent to peers. */
const atOnce = /* @__PURE__ */ operationId('local', 1)

/** A running node. Nothing happens before `start`. */
export class Shell {
  state!: NodeState
  readonly inbound: InboundQueue<Inbound>
  /** The steps that wait for lazy code. Created on first use. */
  suspended: Suspended | undefined
  #node!: NodeMachine
  #peers!: ShellPeers
  #disk!: Disk
  #waiting: NodeEffect[] = []
  #isStepping = false
  #isSettling = false
  #isStopped = false
  readonly #timers: Timers
  readonly #host: StoreHost

  constructor(host: StoreHost) {
    this.#host = host
    this.#timers = new Timers(host.clock, (timer, detail) => this.#dispatch({ kind: 'timer', timer, detail }))
    this.inbound = new InboundQueue<Inbound>(
      host.clock,
      event => this.#take(event),
      () => this.#settle(),
    )
  }

  /** Throws if the node cannot start with these records. Nothing was written then. */
  start(node: NodeMachine, peers: ShellPeers, disk: Disk, start: ShellStart): void {
    this.#node = node
    this.#peers = peers
    this.#disk = disk
    this.state = node.initial
    this.#stepNow({ kind: 'start', ...start })
    this.#schedule()
  }

  parts(): readonly Part[] {
    return this.#node.partsIn(this.state)
  }

  /** Makes a request that is answered in the same step, such as a change. */
  request(request: NodeRequest, wallMs: number = this.#host.clock.wallMs()): Outcome<NodeReply> | undefined {
    const { clock, random } = this.#host
    const monotonicMs = clock.monotonicMs()
    const effects = this.#step({ kind: 'request', operation: atOnce, request, wallMs, monotonicMs, random: random() })
    this.#schedule()
    for (const effect of effects) if (effect.kind === 'reply' && effect.operation === atOnce) return effect.outcome
    return undefined
  }

  /** Makes a request that is answered later, through the store's `questions`. */
  ask(operation: OperationId, request: NodeRequest, isRetry: boolean): void {
    this.#dispatch({ kind: 'request', operation, request, isRetry })
  }

  /** Makes the node write its pending data before it stops. */
  write(): void {
    this.#command('save', 'leave')
  }

  /** Makes the node send its pending messages, and announce that it is leaving. */
  quit(): void {
    this.#command('flush', 'quit')
  }

  /** Returns the requests that repeat what `quit` withdraws, such as presence. */
  resumeRequests(): readonly NodeRequest[] {
    return this.parts().flatMap(part => part.resume?.(this.state) ?? [])
  }

  /** Reports that all writes up to the sequence number `token` are durable. */
  saved(token: number): void {
    this.#dispatch({ kind: 'persisted', token })
  }

  /** Runs the remaining effects, and stops. */
  stop(): void {
    this.#settle()
    this.#isStopped = true
    this.#timers.stop()
    this.inbound.stop()
    this.suspended?.stop()
    this.#waiting = []
  }

  /** Completes the event in place, which is safe because each caller creates its own object. */
  #stepNow(untimed: UntimedEvent): void {
    const { clock, random } = this.#host
    const event = untimed as Mutable<NodeEvent>
    event.wallMs = clock.wallMs()
    event.monotonicMs = clock.monotonicMs()
    event.random = random()
    this.#step(event)
  }

  /** Runs one step, and queues its effects. */
  #step(event: NodeEvent): readonly NodeEffect[] {
    if (this.#isStepping)
      throw new InvariantError(
        'edit-outside-change',
        'A recipe cannot call the store. Move the call before or after the change.',
      )
    this.#isStepping = true
    try {
      const next = this.#node.step(this.state, event)
      this.state = next.state
      for (const effect of next.effects)
        if (effect.kind !== 'reply' || effect.operation !== atOnce) this.#waiting.push(effect)
      return next.effects
    } finally {
      this.#isStepping = false
    }
  }

  #command(...kinds: readonly string[]): void {
    for (const kind of kinds) this.#dispatch({ kind: 'request', operation: atOnce, request: { kind } })
    this.#drain()
  }

  /** An event that needs lazy code is replayed once that has loaded. Other events do not wait for it. */
  #dispatch(untimed: UntimedEvent): void {
    if (this.#isStopped) return
    try {
      this.#stepNow(untimed)
    } catch (error) {
      if (error instanceof NotLoadedError) this.#suspend(error, () => this.#dispatch(untimed))
      else this.#host.onError(error)
    }
    this.#schedule()
  }

  /** Events of connections keep their order, so all of them wait while one lacks code. */
  #take(inbound: Inbound): void {
    try {
      const event = typeof inbound === 'function' ? inbound() : inbound
      if (event !== undefined) this.#stepNow(event)
    } catch (error) {
      if (error instanceof NotLoadedError) {
        this.inbound.pause()
        this.#suspend(error, () => this.inbound.resume())
        return
      }
      this.#host.onError(error)
    }
    if (typeof inbound !== 'function' && inbound.kind === 'connected') this.#peers.met(inbound.peer)
    this.#drain()
  }

  #suspend(missing: NotLoadedError, resume: () => void): void {
    this.suspended ??= suspended(this.#host.clock, this.#host.onError)
    this.suspended.add(missing, resume)
  }

  #schedule(): void {
    if (this.#isSettling) return
    this.#isSettling = true
    soon(() => this.#settle())
  }

  #settle(): void {
    this.#isSettling = false
    if (this.#isStopped) return
    this.#drain()
    this.#host.settled()
  }

  #drain(): void {
    // An effect may cause further steps, and so further effects.
    while (this.#waiting.length > 0) {
      const now = this.#waiting
      this.#waiting = []
      for (const effect of now) this.#run(effect)
    }
    this.#disk.flush()
  }

  #run(effect: NodeEffect): void {
    const host = this.#host
    const peers = this.#peers
    switch (effect.kind) {
      case 'send':
        peers.send(effect.to, effect.message)
        break
      case 'broadcast':
        peers.broadcast(effect)
        break
      case 'timer':
        this.#timers.set(effect.timer, effect.afterMs, effect.detail)
        break
      case 'cancel':
        this.#timers.cancel(effect.timer)
        break
      case 'persist':
        this.#disk.put(effect.key, effect.value, effect.token)
        break
      case 'disconnect':
        peers.disconnect(effect.peer, effect.reason)
        break
      case 'rejected':
        peers.rejected(effect)
        break
      case 'warning':
        logWarning(effect.text)
        break
      case 'error':
        host.onError(new Error(effect.text))
        break
      case 'reply':
        host.questions?.replied(effect.operation, effect.outcome)
    }
  }
}
