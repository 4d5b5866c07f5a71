/**
 * What the connections of a store tell its node: peers that come, go, are slow or may do something else, and their messages.
 *
 * The node takes each in at its turn (`shell.ts`). Left out: the connections themselves (`links.ts`).
 */

import { DecodeError } from '../../core/codec/decode-error'
import { type Limits, sizeMaxDefault } from '../../core/codec/format'
import type { NodeMessage } from '../../node/node-message'
import type { ConnectionCodec } from '../../node/wire/connection-codec'
import { type Access, deniedBy, hiddenOf } from '../access'
import type { Connection } from '../adapter'
import { FewMap } from '../few'
import { NotLoadedError } from '../lazy'
import type { StoreLimits, StoreOptions } from '../options'
import type { Plan } from '../plan'
import type { Rights } from '../rights'
import type { OutsideEvent, Shell } from '../shell'
import { includes } from './grant'
import type { LinkEnd } from './link'
import type { LinkEvents, LinkedPeer } from './links'
import type { Refusals } from './refusals'

/** The end of the last connection to a peer. */
export interface Ended {
  readonly reason: string
  /** When it was heard last, by the monotonic clock. */
  readonly heardMs: number
}

/** An instance whose peers come and go. */
export interface PeerHost {
  readonly access: Access
  /** The node will be told of a connection to a peer. */
  readonly expect: (peer: string) => void
  readonly disconnect: (peer: string, reason: string) => void
  readonly shell: Shell
  /** There is a connection to a peer. */
  readonly came: (peer: string) => void
  /** There is none any more. */
  readonly went: (peer: string, end: Ended) => void
  readonly refused: (peer: string, reason: string) => void
}

/** What all instances of a store share. */
interface PeerEventParts {
  readonly plan: Plan
  readonly options: StoreOptions
  readonly onError: (error: unknown) => void
  readonly refusals: Refusals
  readonly rights: Rights
}

/** What stands around data in a message. */
const aroundBytesMax = 1024 * 1024

/** The message that bytes stand for; undefined for a kind that only a newer program knows. */
function known(bytes: Uint8Array, limits: Limits, codec: ConnectionCodec): NodeMessage | undefined {
  try {
    return codec.decode(bytes, limits)
  } catch (error) {
    if (error instanceof DecodeError && error.code === 'upgrade') return undefined
    throw error
  }
}

/** Hands an instance what comes from its links. */
export const peerEvents = (parts: PeerEventParts, instance: PeerHost): LinkEvents => new PeerEvents(parts, instance)

class PeerEvents implements LinkEvents {
  readonly failed: (error: unknown) => void
  private readonly limits: Limits
  /** What each peer does not receive, or we do not, as the node knows it; mostly nothing. */
  private hiddenFrom: FewMap<string, string> | undefined = undefined

  constructor(
    private readonly parts: PeerEventParts,
    private readonly instance: PeerHost,
  ) {
    this.failed = parts.onError
    const { limits } = parts.options
    this.limits = limits === undefined ? usualLimits : messageLimits(limits)
  }

  refused(peer: string, reason: string): void {
    this.instance.refused(peer, reason)
  }

  opened(connection: Connection): void {
    this.parts.refusals.opened(connection)
  }

  ended(connection: Connection, end: LinkEnd): void {
    this.parts.refusals.ended(connection, end)
  }

  connected(peer: LinkedPeer): void {
    this.instance.came(peer.name)
    this.instance.access.follow(peer, true)
    this.parts.rights.follow(peer)
    this.meet(peer)
  }

  permitted(peer: LinkedPeer): void {
    this.instance.access.follow(peer, false)
    this.parts.rights.follow(peer)
    if ((this.hiddenFrom?.get(peer.name) ?? '') === hiddenOf(peer, this.parts.plan).join('\n')) return
    // The two synchronize other fields from now on.
    this.instance.shell.push({ kind: 'disconnected', peer: peer.name, isRenewed: true })
    this.meet(peer)
  }

  pressed(peer: string, isSlow: boolean): void {
    this.instance.shell.push({ kind: 'pressed', peer, isSlow })
  }

  disconnected(peer: string, reason: string, heardMs: number): void {
    this.hiddenFrom?.delete(peer)
    this.instance.went(peer, { reason, heardMs })
    this.instance.shell.push({ kind: 'disconnected', peer })
  }

  message(from: string, bytes: Uint8Array, codec: ConnectionCodec): void {
    this.parts.options.observer?.transferred?.('received', bytes.length)
    try {
      const event = this.eventOf(from, bytes, codec)
      if (event !== undefined) this.instance.shell.push(event)
    } catch (error) {
      if (!(error instanceof NotLoadedError)) throw error
      // The message keeps its place in the queue. The transport may reuse its buffer.
      const kept = new Uint8Array(bytes)
      this.instance.shell.push(() => this.lateEventOf(from, kept, codec))
    }
  }

  private eventOf(from: string, bytes: Uint8Array, codec: ConnectionCodec): OutsideEvent | undefined {
    const message = known(bytes, this.limits, codec)
    return message && { kind: 'message', from, message }
  }

  /** Decodes a message of a part that had to be loaded first. */
  private lateEventOf(from: string, bytes: Uint8Array, codec: ConnectionCodec): OutsideEvent | undefined {
    try {
      return this.eventOf(from, bytes, codec)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.instance.disconnect(from, `input was refused: ${error.message}`)
      return undefined
    }
  }

  private meet(peer: LinkedPeer): void {
    const { name, role, hasOutbox, isDialed } = peer
    const hidden = hiddenOf(peer, this.parts.plan)
    const denied = deniedBy(peer, this.parts.plan)
    this.hiddenFrom?.delete(name)
    if (hidden.length > 0) {
      this.hiddenFrom ??= new FewMap()
      this.hiddenFrom.set(name, hidden.join('\n'))
    }
    this.instance.expect(name)
    const about = { ...(role && { role }), ...(hidden.length > 0 && { hidden }), ...(denied && { denied }) }
    const write = peer.received?.write ?? true
    const writable = this.parts.plan.written.filter(field => includes(write, field.name)).length
    this.instance.shell.push({ kind: 'connected', peer: name, hasOutbox, isDialed, writable, ...about })
  }
}

/** The limit is for the data in a message. */
const messageLimits = (limits: StoreLimits): Limits => {
  return { ...limits, sizeMax: (limits.sizeMax ?? sizeMaxDefault) + aroundBytesMax }
}
const usualLimits = /* @__PURE__ */ messageLimits({})
