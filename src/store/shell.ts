/**
 * Runs a node: gives it events with the time and a random number, and carries out what it asks for, in order.
 *
 * A step never begins inside another. What a local change causes outside is done after the change, in a microtask, together
 * with that of other changes; what came from outside is taken in one event at a time (`inbound-queue.ts`). Left out: what handles and
 * receipts make of it, and connections, which are given.
 */

import { InvariantError } from '../core/base/error'
import { type OperationId, operationId } from '../core/base/operation-id'
import type { Outcome } from '../core/base/outcome'
import type { NodeMachine } from '../node/node'
import type { NodeEffect, NodeEvent, NodeReply, NodeRequest } from '../node/node-event'
import type { NodeMessage } from '../node/node-message'
import type { NodeState } from '../node/node-state'
import type { Part } from '../node/part'
import type { PeerEvent } from '../node/peer-event'
import type { Disk } from './disk'
import { type InboundQueue, inboundQueue } from './inbound-queue'
import type { Suspended } from './lazy'
import { NotLoadedError, suspended } from './lazy'
import { type Clock, logWarning, soon } from './platform'
import { namedTimers, type Timers } from './timers'

/** What a shell needs. */
export interface ShellOptions {
  readonly node: NodeMachine
  readonly clock: Clock
  readonly random: () => number
  readonly send: (to: string, message: NodeMessage) => void
  readonly broadcast: (effect: Extract<NodeEffect, { kind: 'broadcast' }>) => void
  readonly disconnect: (peer: string, reason: string) => void
  /** The node has processed a new connection to this peer. */
  readonly met: (peer: string) => void
  /** A peer rejected a change that was made here. */
  readonly rejected: (rejection: Extract<NodeEffect, { kind: 'rejected' }>) => void
  /** An operation that was asked for is over. */
  readonly replied: (operation: OperationId, outcome: Outcome<NodeReply>) => void
  /** After a batch of events, when all their effects are under way. */
  readonly settled: () => void
  /** Is called with what a step for which nobody waits throws: a bug. The state is as before that step. */
  readonly onError: (error: unknown) => void
}

/** What the node is started with. */
export interface ShellStart {
  readonly members: readonly string[]
  readonly epoch: number
  readonly records: ReadonlyMap<string, Uint8Array>
  readonly damaged: readonly string[]
  readonly uncopiedId?: string
  readonly previous?: NodeState | undefined
}

/** What comes from the connections. */
export type OutsideEvent =
  | { readonly kind: 'message'; readonly from: string; readonly message: NodeMessage }
  | PeerEvent

/** An event, or a function that decodes it when its turn has come. */
type Inbound = OutsideEvent | (() => OutsideEvent | undefined)

/** A running node. */
export interface Shell {
  readonly state: () => NodeState
  readonly parts: () => readonly Part[]
  /** Resolves when the code that steps wait for is loaded, or has failed to; undefined if no step ever waited. */
  readonly loading: () => Promise<void> | undefined
  /** Throws what the node does not start with; nothing was written then. */
  readonly start: (start: ShellStart, disk: Disk) => void
  /** Asks for what is answered at once, as changes are. Throws what the recipe throws. */
  readonly request: (request: NodeRequest, wallMs?: number) => Outcome<NodeReply> | undefined
  /** Asks for what is answered later, through `replied`. */
  readonly ask: (operation: OperationId, request: NodeRequest, isRetry: boolean) => void
  /** Takes something in after what came before it. */
  readonly push: (event: Inbound) => void
  /** Calls `run` once all that came was taken in. */
  readonly idle: (run: () => void) => void
  /** Lets the node write now what it has gathered, since it ends. */
  readonly write: () => void
  /** Lets the node tell others now what it has gathered for them, and that it goes. */
  readonly quit: () => void
  /** Says that what was written up to this token is safe. */
  readonly saved: (token: number) => void
  /** Carries out what is to be done, and ends it. */
  readonly stop: () => void
}

/** An event without its moment. */
type Happening = NodeEvent extends infer Event ? (Event extends NodeEvent ? Omit<Event, 'wallMs' | 'monotonicMs' | 'random'> : never) : never // biome-ignore format: one line

/** The name of requests that are answered at once: nobody else hears of it. */
const atOnce = /* @__PURE__ */ operationId('local', 1)

/** Makes a shell; nothing happens before its start. */
export function shell(options: ShellOptions): Shell {
  return new NodeShell(options)
}

class NodeShell implements Shell {
  private now: NodeState
  private disk: Disk | undefined = undefined
  private waiting: NodeEffect[] = []
  private isStepping = false
  private isSettling = false
  private isStopped = false
  private readonly timers: Timers
  private readonly outside: InboundQueue<Inbound>
  private suspended: Suspended | undefined = undefined

  constructor(private readonly options: ShellOptions) {
    const { node, clock } = options
    this.now = node.initial
    this.timers = namedTimers(clock, (timer, detail) => this.happen({ kind: 'timer', timer, detail }))
    this.outside = inboundQueue<Inbound>(
      clock,
      event => this.take(event),
      () => this.settle(),
    )
  }

  state(): NodeState {
    return this.now
  }

  parts(): readonly Part[] {
    return this.options.node.partsIn(this.now)
  }

  loading(): Promise<void> | undefined {
    return this.suspended?.settled()
  }

  start(start: ShellStart, onto: Disk): void {
    this.step({ kind: 'start', ...start, ...this.moment() })
    this.disk = onto
    this.schedule()
  }

  request(request: NodeRequest, wallMs: number = this.options.clock.wallMs()): Outcome<NodeReply> | undefined {
    const { clock, random } = this.options
    const monotonicMs = clock.monotonicMs()
    const effects = this.step({ kind: 'request', operation: atOnce, request, wallMs, monotonicMs, random: random() })
    this.schedule()
    for (const effect of effects) if (effect.kind === 'reply' && effect.operation === atOnce) return effect.outcome
    return undefined
  }

  ask(operation: OperationId, request: NodeRequest, isRetry: boolean): void {
    this.happen({ kind: 'request', operation, request, isRetry })
  }

  push(event: Inbound): void {
    this.outside.push(event)
  }

  idle(run: () => void): void {
    this.outside.idle(run)
  }

  write(): void {
    this.command('save', 'leave')
  }

  quit(): void {
    this.command('flush', 'quit')
  }

  saved(token: number): void {
    this.happen({ kind: 'persisted', token })
  }

  stop(): void {
    this.settle()
    this.isStopped = true
    this.timers.stop()
    this.outside.stop()
    this.suspended?.stop()
    this.waiting = []
  }

  private moment(): Pick<NodeEvent, 'wallMs' | 'monotonicMs' | 'random'> {
    const { clock, random } = this.options
    return { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs(), random: random() }
  }

  /** One step. What it asks for is done later, in the order of the steps. */
  private step(event: NodeEvent): readonly NodeEffect[] {
    if (this.isStepping)
      throw new InvariantError(
        'edit-outside-change',
        'A recipe cannot call the store. Move the call before or after the change.',
      )
    this.isStepping = true
    try {
      const next = this.options.node.step(this.now, event)
      this.now = next.state
      for (let i = 0; i < next.effects.length; i++) this.waiting.push(next.effects[i] as NodeEffect)
      return next.effects
    } finally {
      this.isStepping = false
    }
  }

  private command(...kinds: readonly string[]): void {
    for (const kind of kinds) this.happen({ kind: 'request', operation: atOnce, request: { kind } })
    this.drain()
  }

  /** Happenings are made for one call each, so they become the event. One that lacks code is repeated later; others go on. */
  private happen(happening: Happening): void {
    if (this.isStopped) return
    try {
      this.step(Object.assign(happening, this.moment()) as NodeEvent)
    } catch (error) {
      if (error instanceof NotLoadedError) this.suspend(error, () => this.happen(happening))
      else this.options.onError(error)
    }
    this.schedule()
  }

  /** Events of connections keep their order, so all of them wait while one lacks code. */
  private take(inbound: Inbound): void {
    try {
      const event = typeof inbound === 'function' ? inbound() : inbound
      if (event !== undefined) this.step(Object.assign(event, this.moment()))
    } catch (error) {
      if (error instanceof NotLoadedError) {
        this.outside.pause()
        this.suspend(error, () => this.outside.resume())
        return
      }
      this.options.onError(error)
    }
    if (typeof inbound !== 'function' && inbound.kind === 'connected') this.options.met(inbound.peer)
    this.drain()
  }

  private suspend(missing: NotLoadedError, resume: () => void): void {
    this.suspended ??= suspended(this.options.clock, this.options.onError)
    this.suspended.add(missing, resume)
  }

  private schedule(): void {
    if (this.isSettling) return
    this.isSettling = true
    soon(() => this.settle())
  }

  private settle(): void {
    this.isSettling = false
    if (this.isStopped) return
    this.drain()
    this.options.settled()
  }

  private drain(): void {
    // What is done may cause more: a disk in memory answers at once.
    while (this.waiting.length > 0) {
      const now = this.waiting
      this.waiting = []
      for (const effect of now) this.run(effect)
    }
    this.disk?.flush()
  }

  private run(effect: NodeEffect): void {
    const { options } = this
    switch (effect.kind) {
      case 'send':
        options.send(effect.to, effect.message)
        break
      case 'broadcast':
        options.broadcast(effect)
        break
      case 'timer':
        this.timers.set(effect.timer, effect.afterMs, effect.detail)
        break
      case 'cancel':
        this.timers.cancel(effect.timer)
        break
      case 'persist':
        this.disk?.put(effect.key, effect.value, effect.token)
        break
      case 'disconnect':
        options.disconnect(effect.peer, effect.reason)
        break
      case 'rejected':
        options.rejected(effect)
        break
      case 'warning':
        logWarning(effect.text)
        break
      case 'error':
        options.onError(new Error(effect.text))
        break
      case 'reply':
        if (effect.operation !== atOnce) options.replied(effect.operation, effect.outcome)
    }
  }
}
