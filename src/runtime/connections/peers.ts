/**
 * The peers of a node instance: passes their events and messages to the node, and sends the node's messages to them.
 *
 * Events wait in the inbound queue of `runtime/shell.ts`. `links.ts` manages the connections themselves.
 */

import { DecodeError, type Limits, sizeMaxDefault } from '../../codec/format'
import { explained } from '../../core/base/error'
import { knowsTransfers, type Lane, type LocalEnd } from '../../protocol/base/traffic'
import type { NodeEffect } from '../../protocol/kernel/node-event'
import { heldLimits } from '../../protocol/state/node-state'
import { limitsOf, type Room } from '../../protocol/sync/core/item-size'
import type { ConnectionCodec } from '../../protocol/wire/connection-codec'
import type { NodeMessage, QueuedAtStorage } from '../../protocol/wire/node-message'
import { type Access, deniedBy, hiddenOf } from '../access/access'
import type { Connection, Intake, TabHost } from '../adapter'
import { FewMap, FewSet, setNewest } from '../collections'
import type { StoreHost } from '../host'
import { NotLoadedError } from '../lazy'
import type { StoreLimits } from '../options'
import { quietly } from '../platform'
import type { OutsideEvent, Shell, ShellPeers } from '../shell'
import { arrivalAt, noteRequestSent } from '../stalls'
import { faultReason } from '../waiters'
import { includes } from './handshake'
import type { Link } from './link'
import { sendDatagram } from './link-datagrams'
import {
  internalError,
  isTabLabel,
  type LinkEnd,
  type LinkEvents,
  type LinkedPeer,
  type NamedConnection,
} from './link-options'
import type { NodeLinks } from './links'
import { mayBeLost, type NetworkWatch, watchNetwork } from './network-watch'

/** The end of the last connection to a peer. */
interface Ended {
  readonly reason: string
  /** The monotonic time of its last frame. */
  readonly lastMs: number
}

/** A peer that is or was connected. */
interface Known {
  isClient: boolean
  /** Counts its connections that the node has not processed yet. Until then the node would use older permissions. */
  unmet: number
  /** A key for the fields and rows that are hidden on this connection. Syncing restarts when it changes. */
  view: string
  ended: Ended | undefined
}

/** If a member falls silent during a transfer, another one may take over after this time. */
const silentMemberMs = 10_000
/** How many disconnected peers are remembered. */
const disconnectedMax = 1000
/** The allowance for the envelope of a message. */
const envelopeBytesMax = 1024 * 1024

export class Peers implements LinkEvents, ShellPeers {
  /** The connected peers. */
  readonly names: FewSet<string> = new FewSet()
  /** Disconnected peers are in the order in which they left. */
  readonly known: FewMap<string, Known> = new FewMap()
  /**
   * These two need this object, so `startInstance` sets them. `access` is undefined without `authorize` and `canApply`.
   */
  links!: NodeLinks
  access: Access | undefined
  /** Why a peer was refused last, or refused this store. */
  lastRefusal: string | undefined
  /** The functions that announce this store to other tabs again. */
  declare announcers?: readonly (() => void)[] | undefined
  readonly #limits: MessageLimits
  /** Caches the links of the last broadcast. With a thousand peers, the lookups would dominate its cost. */
  #reached: (Link | undefined)[] | undefined
  #stops: readonly (() => Promise<void>)[] = []
  /** Set while the transports run, if one of them needs it. A server's rooms have none. */
  #network: NetworkWatch | undefined
  #hasReportedLong = false
  readonly #host: StoreHost
  readonly #shell: Shell

  constructor(host: StoreHost, shell: Shell) {
    this.#host = host
    this.#shell = shell
    const { limits } = host.options
    this.#limits = limits === undefined ? usualLimits : messageLimits(limits)
  }

  /**
   * Starts all transports. If one fails, it stops the rest and rejects with that error. It may then be called again.
   */
  async start(): Promise<void> {
    const { options, random, onError } = this.#host
    const { peers = [], authorize } = options
    const host: TabHost = {
      onAnnounce: announce => {
        this.announcers = [...(this.announcers ?? []), announce]
      },
      isGuarded: authorize !== undefined,
      onError,
      random,
      frameBytesMax: this.links.setup.limits.frameBytesMax,
      connected: connection => this.links.connected(connection),
      subscribeNetwork: listener => this.#watchNetwork().subscribe(listener),
    }
    if (peers.some(transport => mayBeLost(transport, this.#host.page))) this.#watchNetwork()
    const begun = await Promise.allSettled(peers.map(async transport => transport.start(host)))
    // Unlike `flatMap`, `map` leaves no spare capacity. A server keeps this array for each room.
    this.#stops = begun.filter(each => each.status === 'fulfilled').map(each => each.value)
    const broken = begun.find(each => each.status === 'rejected')
    if (broken === undefined) return
    await this.pause()
    throw broken.reason
  }

  /** Closes all connections until the next start. Messages that were already sent are still delivered. */
  async pause(): Promise<void> {
    for (const link of this.links.all) quietly(() => link.flush(), this.#host.onError)()
    const stops = this.#stops
    this.#stops = []
    this.announcers &&= undefined
    this.#network?.stop()
    this.#network = undefined
    await Promise.allSettled(stops.map(stop => stop()))
  }

  /** Closes all connections for good. Resolves when all transports have stopped. */
  stop(reason: string): Promise<void> {
    quietly(() => this.links.close(reason), this.#host.onError)()
    return this.pause()
  }

  /** Sends nothing more: the next instance sends the rest. */
  mute(): void {
    this.names.clear()
    this.#reached = undefined
  }

  members(): readonly string[] {
    return this.#shell.state.members.members
  }

  isUnmet(peer: string): boolean {
    return (this.known.get(peer)?.unmet ?? 0) > 0
  }

  isBusy(peer: string, lane: Lane): boolean {
    const link = this.links.to(peer)
    if (link === undefined) return false
    const isReplaceable = lane === 'votes' && this.members().length > 1
    if (isReplaceable && this.#host.clock.monotonicMs() - link.heardMs > silentMemberMs) return false
    return link.framing.transfers?.isBusy(lane) ?? link.outbound.isSlow
  }

  isFull(peer: string, lane: Lane): boolean {
    const link = this.links.to(peer)
    return link?.framing.transfers?.lanes.isFull(lane) ?? link?.outbound.isSlow === true
  }

  hasDatagrams(peer: string): boolean {
    const link = this.links.to(peer)
    return link?.framing.hasDatagrams === true && knowsTransfers(link)
  }

  isSliceOver(): boolean {
    return this.#shell.slices?.isOver() === true
  }

  local(): LocalEnd {
    const { options, ownership, rights } = this.#host
    return {
      storage: options.storage?.label,
      user: ownership?.userId(),
      hasTabs: options.storage && options.peers?.some(({ label }) => isTabLabel(`${label}`)),
      view: [rights.grant, options.onDemand],
    }
  }

  // The effects of the node

  met(peer: string): void {
    const known = this.known.get(peer)
    if (known?.unmet) known.unmet--
  }

  send(to: string, message: NodeMessage): void {
    const link = this.#linkTo(to)
    if (link === undefined) return
    const { observer, onError } = this.#host
    const bytes = link.codec.encode(message)
    const { messageBytesMax } = link.setup.limits
    if (bytes.length > messageBytesMax) {
      // The message is dropped. Otherwise the peer would close the connection on every attempt, which blocks all other
      // data.
      if (!this.#hasReportedLong) onError(new Error(tooLong(message, bytes.length, messageBytesMax)))
      this.#hasReportedLong = true
    } else {
      observer?.transferred?.('sent', bytes.length)
      observer?.sending?.(message)
      if (isTimed(message)) noteRequestSent()
      if ('isDatagram' in message) sendDatagram(link, bytes)
      else link.send(bytes, message)
    }
  }

  broadcast({ of, to, lives, message }: Extract<NodeEffect, { kind: 'broadcast' }>): void {
    const { observer } = this.#host
    const sent = { to: of, sync: message }
    for (let i = 0; i < to.length; i++) {
      this.#reached ??= new Array(to.length)
      const reached = this.#reached
      if (reached[i]?.name !== to[i]) reached[i] = this.#linkTo(to[i] as string)
      const link = reached[i]
      if (link === undefined) continue
      const bytes = link.codec.changes(of, message, lives[i] as number)
      observer?.transferred?.('sent', bytes.length)
      link.send(bytes, sent)
    }
  }

  disconnect(peer: string, reason: string): void {
    for (const link of this.links.open.get(peer) ?? []) link.connection.intake?.stop()
    this.links.disconnect(peer, reason)
    this.refused(peer, reason)
  }

  rejected(rejection: Extract<NodeEffect, { kind: 'rejected' }>): void {
    // A client cannot reject the changes of its server.
    if (!this.known.get(rejection.peer)?.isClient) this.#host.rejected(rejection)
  }

  reset(peers: readonly string[], error: unknown): void {
    this.failed(error)
    for (const peer of peers)
      for (const link of this.links.open.get(peer) ?? []) {
        this.#closeBroken(link)
        this.broke(link, error)
      }
  }

  resetDependents(): void {
    const isMember = this.#isMember(this.#shell.state.self)
    for (const link of [...this.links.all])
      if (link.stage === 'open' && (isMember || link.connection.isIncoming !== false)) this.#closeBroken(link)
  }

  #closeBroken(link: Link): void {
    quietly(() => link.close(internalError), this.#host.onError)()
  }

  #isMember(name: string | undefined): boolean {
    for (const member of this.members()) if (member === name) return true
    return false
  }

  // The events of the links

  /** No call waits for a client or a stranger, so they cannot end any. */
  broke({ name, connection, roundTripMs }: NamedConnection, error?: unknown): void {
    const { isIncoming } = connection
    const wasOpen = roundTripMs !== undefined
    const isEqual = isIncoming === undefined && !this.#isMember(this.#shell.state.self)
    if (isIncoming !== false && !(wasOpen && (isEqual || this.#isMember(name)))) return
    const theirs = `${wasOpen ? `The peer ${name}` : 'The server'} had an internal error. See its onError.`
    this.#host.waiters.limit(error === undefined ? theirs : faultReason(error))
  }

  failed(error: unknown): void {
    this.#host.onError(error)
  }

  refused(peer: string, reason: string): void {
    this.lastRefusal = reason
    this.#host.refusals.report(peer, reason)
  }

  opened(connection: Connection): void {
    this.#host.refusals.opened(connection)
  }

  ended(connection: Connection, end: LinkEnd): void {
    this.#host.refusals.ended(connection, end)
  }

  connected(peer: LinkedPeer): void {
    this.names.add(peer.name)
    this.#follow(peer, true)
  }

  permitted(peer: LinkedPeer): void {
    this.#follow(peer, false)
  }

  pressed(peer: string, isSlow: boolean): void {
    this.#shell.inbound.push({ kind: 'pressed', peer, isSlow })
  }

  disconnected(peer: string, reason: string, lastMs: number): void {
    const { known, names } = this
    const last = known.get(peer) as Known
    names.delete(peer)
    this.#reached = undefined
    setNewest(known, peer, { ...last, ended: { reason, lastMs } })
    for (const name of known.keys()) {
      if (known.size - names.size <= disconnectedMax) break
      if (known.get(name)?.ended && !this.isUnmet(name)) known.delete(name)
    }
    this.#shell.inbound.push({ kind: 'disconnected', peer })
  }

  message(from: string, bytes: Uint8Array, codec: ConnectionCodec): void {
    this.#host.observer?.transferred?.('received', bytes.length)
    const { inbound } = this.#shell
    const intake = this.links.open.get(from)?.find(link => link.codec === codec)?.connection.intake
    try {
      const message = this.#decode(bytes, codec)
      if (message === undefined) return
      if (intake === undefined) inbound.push({ kind: 'message', from, message })
      else if (intake.admit(message)) inbound.push(() => this.#lateEventOf(from, intake, () => message))
    } catch (error) {
      if (!(error instanceof NotLoadedError)) throw error
      // The message keeps its position in the queue. It is copied, because the transport may reuse its buffer.
      const kept = new Uint8Array(bytes)
      inbound.push(() => this.#lateEventOf(from, intake, () => this.#decode(kept, codec)))
    }
  }

  #watchNetwork(): NetworkWatch {
    this.#network ??= watchNetwork(this.#host, this.links)
    return this.#network
  }

  #linkTo(peer: string): Link | undefined {
    return this.names.has(peer) && !this.isUnmet(peer) ? this.links.to(peer) : undefined
  }

  /** Returns undefined for a kind of message that only a newer program knows. */
  #decode(bytes: Uint8Array, codec: ConnectionCodec): NodeMessage | undefined {
    try {
      const message: NodeMessage & QueuedAtStorage = codec.decode(bytes, limitsOf(this.#limits))
      if (isTimed(message)) {
        message.queueMs = this.#host.options.storage?.queueMs?.()
        message.arrival = arrivalAt(this.#host.clock, this.#shell.inbound)
      }
      return message
    } catch (error) {
      if (error instanceof DecodeError && error.code === 'upgrade') return undefined
      throw error
    }
  }

  /** Returns the event of a message whose turn has come: its codec had to be loaded, or it needs free memory. */
  #lateEventOf(
    from: string,
    intake: Intake | undefined,
    read: () => NodeMessage | undefined,
  ): OutsideEvent | undefined {
    try {
      const message = read()
      return message && intake?.admitNow(message, from) !== false ? { kind: 'message', from, message } : undefined
    } catch (error) {
      if (error instanceof NotLoadedError) throw error
      if (error instanceof DecodeError) this.disconnect(from, `input was refused: ${error.message}`)
      else this.#shell.reset(from, error)
      return undefined
    }
  }

  /** Records the permissions of a connection. If they change the synced fields, the node sees a reconnection. */
  #follow(peer: LinkedPeer, isNew: boolean): void {
    const { plan, rights } = this.#host
    const { inbound } = this.#shell
    const { name, role, hasOutbox, isDialed, given, received } = peer
    this.access?.follow(peer, isNew)
    rights.follow(peer)
    const last = this.known.get(name)
    const rows = this.access?.rowsOf(peer)
    const hiddenFields = hiddenOf(peer, plan)
    const hidden = hiddenFields.concat(rows?.hidden ?? [])
    // The readable rows depend on these, and both sides must start over together.
    const view = JSON.stringify([
      peer.life,
      hiddenFields,
      [given, received].map(each => [each?.user, each?.forward, each?.members]),
    ])
    const denied = deniedBy(peer, plan)
    if (!isNew) {
      if (last?.view === view) return
      inbound.push({ kind: 'disconnected', peer: name, isRenewed: true })
    }
    const writable = plan.written.filter(field => includes(received?.write ?? true, field.name)).length
    const { roundTripMs, level, connection } = this.links.to(name) ?? {}
    const isTab = isTabLabel(peer.label)
    // Nothing may throw between counting this connection and queuing it, or the peer would stay unmet.
    const unmet = (last?.unmet ?? 0) + 1
    this.known.set(name, { isClient: role === 'client', unmet, view, ended: undefined })
    this.#reached = undefined
    inbound.push({
      kind: 'connected',
      peer: name,
      role,
      hidden: hidden.length > 0 ? hidden : undefined,
      denied,
      ...rows?.rules,
      isTab,
      isPort: connection?.isPort,
      hasOutbox,
      isDialed,
      writable,
      roundTripMs,
      level,
      view,
    })
  }
}

const isTimed = (message: NodeMessage): boolean => 'leftMs' in message && message.leftMs !== undefined

const tooLong = (message: NodeMessage, bytes: number, bytesMax: number): string =>
  explained(
    'too-large',
    `Store: a part of the ${message.to} data has ${bytes} bytes, and connections carry at most ${bytesMax}, ` +
      'so other stores cannot receive it. Split this text, list or entry into several.',
  )

interface MessageLimits {
  readonly limits: Limits
  readonly room: Room
}

/** Returns the limits for a whole message. The configured size limit covers only its data, so the envelope is added. */
const messageLimits = (limits: StoreLimits): MessageLimits => ({
  limits: { ...limits, sizeMax: (limits.sizeMax ?? sizeMaxDefault) + envelopeBytesMax },
  // Strong values travel in the envelope, and a low `storeBytesMax` does not apply to them.
  room: { bytes: Math.max(sizeMaxDefault, heldLimits(limits).storeBytesMax), option: 'limits.storeBytesMax' },
})
const usualLimits = /* @__PURE__ */ messageLimits({})
