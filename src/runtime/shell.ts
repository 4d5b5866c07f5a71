/**
 * Runs a node, which is a pure state machine: feeds it events with the time and a random number, and runs its effects
 * in order.
 *
 * Steps never nest. The effects of local changes run together in a microtask. Events from connections are queued, and
 * processed one at a time.
 *
 * A step that throws has changed nothing. Its event is repeated, here or by the peer on its next connection
 * (docs/internals/store.md#exceptions).
 */

import { InvariantError } from '../core/base/error'
import { type OperationId, type Outcome, operationId } from '../core/base/outcome'
import type { PeerEvent } from '../protocol/base/peer-event'
import type { Traffic } from '../protocol/base/traffic'
import type {
  EncodedSnapshot,
  EncodeEffect,
  NodeEffect,
  NodeEvent,
  NodeReply,
  NodeRequest,
} from '../protocol/kernel/node-event'
import type { Mutable, Part } from '../protocol/kernel/part'
import type { Slicer } from '../protocol/kernel/slicer'
import type { NodeMachine } from '../protocol/node'
import type { NodeState } from '../protocol/state/node-state'
import type { NodeMessage } from '../protocol/wire/node-message'
import { encodeQuickly } from '../replica/encode'
import type { RowsToCheck } from './access/rule-check'
import type { StoreHost } from './host'
import { InboundQueue } from './inbound-queue'
import { NotLoadedError, type Suspended, suspended } from './lazy'
import type { Disk } from './persistence/disk'
import { logWarning, soon } from './platform'
import { Retries } from './retries'
import { Timers } from './timers'
import { faultReason, notStarted } from './waiters'

/** Runs the effects that concern peers. */
export interface ShellPeers extends Traffic {
  readonly send: (to: string, message: NodeMessage) => void
  readonly broadcast: (effect: Extract<NodeEffect, { kind: 'broadcast' }>) => void
  readonly disconnect: (peer: string, reason: string) => void
  /** The node has processed a new connection to this peer. */
  readonly met: (peer: string) => void
  /** Reports an exception that has lost a message from or to these peers, and makes them reconnect. */
  readonly reset: (peers: readonly string[], error: unknown) => void
  /** Closes the connections of the peers that may wait for this node, so that their calls end. */
  readonly resetDependents: () => void
  /** A peer rejected a change that was made here. */
  readonly rejected: (rejection: Extract<NodeEffect, { kind: 'rejected' }>) => void
}

/** A part that also has work outside the node. */
interface ShellPart extends Part {
  /** Called after a batch of events, before promises and subscribers learn of it. */
  readonly settled?: (host: StoreHost) => void
}

export interface ShellStart {
  readonly slicer?: Slicer | undefined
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

/** Spreads long checks over several turns (`store/guards/sliced-checks.ts`). */
export interface Slices {
  /** Calls `step`, or returns false if it keeps the event for later. */
  take(event: OutsideEvent, step: () => void): boolean
  /** Returns true if the current step has used up its time. */
  isOver(): boolean
  defer(peer: string, message: NodeMessage): void
  /** Returns the function that runs row rules, if the current step can be repeated. */
  rowChecker(): ((rows: RowsToCheck) => unknown) | undefined
}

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

/** The keys of retries, besides the names of timers. */
const savedKey = '#saved'
const ownMessageKey = '#own'

/** A running node. Nothing happens before `start`. */
export class Shell {
  state!: NodeState
  readonly inbound: InboundQueue<Inbound>
  /** The steps that wait for lazy code. Created on first use. */
  suspended: Suspended | undefined
  /** Set if the node checks the changes of peers. */
  declare slices?: Slices
  /** Encodes a long snapshot in slices. A browser has none, and encodes it at once. */
  declare encodeInSlices?: (effect: EncodeEffect, isStopped: () => boolean) => Promise<Uint8Array | undefined>
  #node!: NodeMachine
  #peers!: ShellPeers
  #disk!: Disk
  #waiting: NodeEffect[] = []
  #retries: Retries | undefined
  /** The peers whose queued messages are skipped, because an earlier event of their connection has thrown. */
  #skipped: Set<string> | undefined
  #isStepping = false
  #isSettling = false
  /** Only `stop` sets it. */
  isStopped = false
  readonly #timers: Timers
  readonly #host: StoreHost

  constructor(host: StoreHost) {
    this.#host = host
    this.#timers = new Timers(host.clock, (timer, detail) => this.#dispatch({ kind: 'timer', timer, detail }, timer))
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
    const traffic = this.#peers
    const event = {
      kind: 'request',
      operation: atOnce,
      request,
      wallMs,
      monotonicMs,
      random: random(),
      traffic,
    } as const
    const effects = this.#step(event)
    this.#schedule()
    for (const effect of effects) if (effect.kind === 'reply' && effect.operation === atOnce) return effect.outcome
    return undefined
  }

  /** Makes a request that is answered later, through the store's `questions`. */
  ask(operation: OperationId, request: NodeRequest, isRetry: boolean): void {
    this.#attempt({ kind: 'request', operation, request, isRetry }, error => {
      this.#host.fault(error)
      const outcome = notStarted(isRetry ? operation : undefined, faultReason(error))
      this.#waiting.push({ kind: 'reply', operation, outcome })
    })
  }

  /** Makes a request that has no answer, and repeats it until its step succeeds. `key` identifies it. */
  insist(key: string, request: NodeRequest): void {
    if (this.#isStepping) soon(() => this.insist(key, request))
    else this.#dispatch({ kind: 'request', operation: atOnce, request }, `#request ${key}`)
  }

  /** Makes the node write its pending data before it stops. */
  write(): void {
    this.#retries?.run(savedKey)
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

  /** Runs the effects of another node's step that concern the application. */
  report(effects: readonly NodeEffect[]): void {
    this.#waiting.push(...effects.filter(({ kind }) => kind === 'rejected' || kind === 'warning' || kind === 'error'))
    this.#schedule()
  }

  /** Reports that all writes up to the sequence number `token` are durable. */
  saved(token: number): void {
    this.#dispatch({ kind: 'persisted', token }, savedKey)
  }

  /** Runs the remaining effects, and stops. */
  stop(): void {
    this.#settle()
    this.isStopped = true
    this.#timers.stop()
    this.inbound.stop()
    this.suspended?.stop()
    this.#retries?.stop()
    this.#waiting = []
  }

  /** Completes the event in place, which is safe because each caller creates its own object. */
  #stepNow(untimed: UntimedEvent): void {
    const { clock, random } = this.#host
    const event = untimed as Mutable<NodeEvent> & { traffic: Traffic }
    event.wallMs = clock.wallMs()
    event.monotonicMs = clock.monotonicMs()
    event.random = random()
    event.traffic = this.#peers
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

  /** The node is about to stop, so a command that throws gets its only retry at once. */
  #command(...kinds: readonly string[]): void {
    for (const kind of kinds) {
      const event = { kind: 'request', operation: atOnce, request: { kind } } as const
      this.#attempt(event, error => {
        this.#host.fault(error)
        this.#attempt(event, () => {})
      })
    }
    this.#drain()
  }

  /** Repeats an event until its step succeeds, or a later event with the same key replaces it. */
  #dispatch(untimed: UntimedEvent, key: string): void {
    this.#retries?.delete(key)
    this.#attempt(untimed, error => this.#retry(error, key, () => this.#dispatch(untimed, key)))
  }

  /** An event that needs lazy code is replayed once that has loaded. Other events do not wait for it. */
  #attempt(untimed: UntimedEvent, threw: (error: unknown) => void): void {
    if (this.isStopped) return
    try {
      this.#stepNow(untimed)
    } catch (error) {
      if (error instanceof NotLoadedError) this.#suspend(error, () => this.#attempt(untimed, threw))
      else threw(error)
    }
    this.#schedule()
  }

  #take(inbound: Inbound): void {
    let event: OutsideEvent | undefined
    try {
      event = typeof inbound === 'function' ? inbound() : inbound
      if (event !== undefined && !this.#tryNow(event)) return
    } catch (error) {
      if (error instanceof NotLoadedError || event?.kind === 'disconnected' || event === undefined) {
        this.#pause(error)
        return
      }
      this.#setAside(event, error)
    }
    if (event?.kind === 'connected') this.#peers.met(event.peer)
    if (event?.kind === 'disconnected' && !event.isRenewed) this.#skipped?.delete(event.peer)
    this.#drain()
  }

  /** Returns false if the event must wait for a long check. */
  #tryNow(event: OutsideEvent): boolean {
    const step = (): void => void (this.#isSkipped(event) || this.#stepNow(event))
    if (this.slices !== undefined) return this.slices.take(event, step)
    step()
    return true
  }

  /** The node's messages to itself are all alike. A failing step may send the next one, which must not run at once. */
  #isSkipped(event: OutsideEvent): boolean | undefined {
    if (event.kind !== 'message') return false
    return event.from === this.state.self ? this.#retries?.has(ownMessageKey) : this.#skipped?.has(event.from)
  }

  /** Events of connections keep their order, so all of them wait for one that cannot be skipped. */
  #pause(error: unknown): void {
    const resume = (): void => this.inbound.resume()
    this.inbound.pause()
    if (error instanceof NotLoadedError) this.#suspend(error, resume)
    else this.#retry(error, '#inbound', resume)
  }

  #setAside(event: OutsideEvent, error: unknown): void {
    const peer = event.kind === 'message' ? event.from : event.peer
    if (peer === this.state.self) this.#retry(error, ownMessageKey, () => this.inbound.push(event))
    else this.reset(peer, error)
  }

  /** Gives up a peer's connection and its queued messages, after one of its events has thrown. */
  reset(peer: string, error: unknown): void {
    this.#skipped ??= new Set()
    this.#skipped.add(peer)
    this.#peers.reset([peer], error)
  }

  #retry(error: unknown, key: string, work: () => void): void {
    this.#retries ??= new Retries(this.#host.clock)
    this.#retries.add(key, work)
    this.#host.fault(error)
    if (this.#retries.isRepeated()) this.#peers.resetDependents()
  }

  #suspend(missing: NotLoadedError, resume: () => void): void {
    const { clock, onError, waiters } = this.#host
    this.suspended ??= suspended(clock, onError, error => {
      waiters.limit(faultReason(error))
      this.#peers.resetDependents()
    })
    this.suspended.add(missing, resume)
  }

  #schedule(): void {
    if (this.#isSettling) return
    this.#isSettling = true
    soon(() => this.#settle())
  }

  #settle(): void {
    this.#isSettling = false
    if (this.isStopped) return
    this.#drain()
    for (const part of this.parts() as readonly ShellPart[]) part.settled?.(this.#host)
    this.#host.settled()
  }

  #drain(): void {
    // An effect may cause further steps, and so further effects.
    while (this.#waiting.length > 0) {
      const now = this.#waiting
      this.#waiting = []
      for (const effect of now) this.#tryEffect(effect)
    }
    this.#disk.flush()
  }

  async #encode(effect: EncodeEffect): Promise<void> {
    const { of, type, version } = effect
    const bytes = await (this.encodeInSlices?.(effect, () => this.isStopped) ?? encodeQuickly(type, version))
    const request: EncodedSnapshot | undefined = bytes && { kind: 'encoded', of, version, bytes }
    if (request) this.insist(`snapshot ${of}`, request)
  }

  /** An effect that throws must not drop the later ones. */
  #tryEffect(effect: NodeEffect): void {
    try {
      this.#run(effect)
    } catch (error) {
      if (effect.kind === 'send') this.#peers.reset([effect.to], error)
      else if (effect.kind === 'broadcast') this.#peers.reset(effect.to, error)
      else if (effect.kind === 'timer') this.#retry(error, effect.timer, () => this.#tryEffect(effect))
      else if (effect.kind === 'persist') this.#disk.abort(error)
      else this.#host.fault(error)
    }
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
        this.#retries?.delete(effect.timer)
        this.#timers.set(effect.timer, effect.afterMs, effect.detail)
        break
      case 'cancel':
        this.#retries?.delete(effect.timer)
        this.#timers.cancel(effect.timer)
        break
      case 'persist':
        this.#disk.put(effect.key, effect.value, effect.token)
        break
      case 'encode':
        this.#encode(effect).catch(error => this.isStopped || this.#disk.abort(error))
        break
      case 'disconnect':
        peers.disconnect(effect.peer, effect.reason)
        break
      case 'rejected':
        peers.rejected(effect)
        break
      case 'rejectedWrite':
        host.onRejectedWrite?.(effect)
        break
      case 'warning':
        logWarning(effect.text)
        break
      case 'defer':
        this.slices?.defer(effect.peer, effect.message)
        break
      case 'error':
        host.onError(new Error(effect.text))
        break
      case 'reply':
        host.questions?.replied(effect.operation, effect.outcome)
    }
  }
}
