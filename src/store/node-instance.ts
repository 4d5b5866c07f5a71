/**
 * One instance of a store's node: under one name, with one storage, until it ends or another takes its place.
 *
 * Left out: when an instance ends (`supervisor.ts`), and what its state means to an application.
 */

import { invariant } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import type { OperationId } from '../core/base/operation-id'
import type { Outcome } from '../core/base/outcome'
import type { NodeMachine } from '../node/node'
import type { NodeEffect, NodeReply, NodeRequest } from '../node/node-event'
import type { NodeMessage } from '../node/node-message'
import type { NodeState } from '../node/node-state'
import { connectionCodec, lastShort } from '../node/wire/connection-codec'
import type { Codecs } from '../node/wire/wire'
import { type Access, type AccessParts, OpenAccess } from './access'
import type { Connection, StorageSession } from './adapter'
import type { Permissions } from './connections/grant'
import { protocol } from './connections/hello'
import { type LinkCache, linkCache } from './connections/link-cache'
import { linkLimits } from './connections/link-limits'
import { type LinkEvents, type Links, type LinksOptions, type LinkTimers, nodeLinks } from './connections/links'
import { type Network, network } from './connections/network'
import { repeats } from './connections/outbound-queue'
import { type Ended, type PeerHost, peerEvents } from './connections/peer-events'
import type { Refusals } from './connections/refusals'
import type { CurrentNode } from './context'
import { type Disk, type DiskHost, memoryDisk, openDisk, recordsOf } from './disk'
import { features } from './features'
import { FewMap, FewSet } from './few'
import { nodeMaker } from './make-node'
import type { CredentialsSource, StoreOptions } from './options'
import { membersFor } from './own-name'
import type { OwnRoom } from './own-room'
import type { PageEvents } from './page-events'
import type { Plan } from './plan'
import { afterTurn, type Clock } from './platform'
import type { Rights } from './rights'
import { type Shell, type ShellOptions, shell } from './shell'
import { repeating } from './timers'
import { versionsOf } from './versions'

/** A running instance. */
export interface NodeInstance extends CurrentNode {
  readonly network: Network
  /** How the last connection to a peer ended, of those to which there is none now. */
  readonly ended: (peer: string) => Ended | undefined
  /** Whether a peer takes less than it is sent. */
  readonly isSlow: (peer: string) => boolean
  /** Changes what a connected peer may do; false ends its connections. */
  readonly permit: (peer: string, permissions: Permissions | boolean) => void
  /** Sends nothing more: the next instance says the rest. */
  readonly mute: () => void
}

/** What an instance needs. */
export interface InstanceHost {
  readonly plan: Plan
  readonly options: StoreOptions
  readonly clock: Clock
  readonly random: () => number
  readonly page: PageEvents
  readonly replied: (operation: OperationId, outcome: Outcome<NodeReply>) => void
  readonly settled: () => void
  readonly onError: (error: unknown) => void
  /** Which connections are refused, in all instances. */
  readonly refusals: Refusals
  /** What this store may change at others, in all instances. */
  readonly rights: Rights
  readonly rejected: ShellOptions['rejected']
}

/** Of how many peers it is remembered why they are not connected. */
const endedMax = 1000

/**
 * Starts a node under a name, with what is in a storage or with nothing. Its connections begin with `network.start`.
 *
 * @param host is told when nothing that this instance makes is saved any more.
 */
export function startInstance(
  parts: InstanceHost,
  name: string,
  session: StorageSession | undefined,
  host: Pick<DiskHost, 'failed'> & OwnRoom,
  previous?: NodeState,
): NodeInstance {
  const instance = new RunningNode(parts, name, session, host)
  const { options, plan } = parts
  instance.shell.start(
    { members: membersFor(plan, options, name), epoch: 0, previous, ...recordsOf(session) },
    instance.disk,
  )
  return instance
}

type PeerLink = ReturnType<Links['to']>

/** An instance, and what its shell, its links and its rules need. */
class RunningNode implements NodeInstance, PeerHost, ShellOptions, AccessParts {
  readonly connected = new FewSet<string>()
  readonly clock: Clock
  readonly random: () => number
  readonly access: Access
  readonly node: NodeMachine
  readonly shell: Shell
  readonly disk: Disk
  readonly network: Network
  private readonly links: Links
  private readonly reached: LinkCache<PeerLink>
  private readonly repeated = repeats()
  private readonly rounds: ((message: NodeMessage) => void) | undefined
  /** Counts the connections of each peer that the node has not processed yet. Until then it would use older permissions. */
  private unmet: FewMap<string, number> | undefined = undefined
  private lastRefusal: string | undefined = undefined
  private hasToldLong = false
  private over: FewMap<string, Ended> | undefined = undefined

  constructor(
    private readonly parts: InstanceHost,
    readonly name: string,
    session: StorageSession | undefined,
    private readonly host: Pick<DiskHost, 'failed'> & OwnRoom,
  ) {
    this.clock = parts.clock
    this.random = parts.random
    const { observer, authorize, canApply } = parts.options
    this.rounds = observer && features.observer.get().roundsOf(observer.round)
    this.reached = linkCache<PeerLink>(this)
    this.access =
      authorize || canApply ? features.rules.get().accessOf(this, versionsOf(parts.plan)) : new OpenAccess(this)
    const { node, codecs } = nodeMaker(parts.plan, parts.options, session === undefined, this.access.changeFilter)
    this.node = node({ id: name })
    this.shell = shell(this)
    this.links = nodeLinks(linksOptions(parts, name, this, codecs, peerEvents(parts, this)), host)
    this.disk = session === undefined ? memoryDisk(this) : openDisk(session, this)
    this.network = network(this.links, parts)
  }

  get plan(): Plan {
    return this.parts.plan
  }

  get options(): StoreOptions {
    return this.parts.options
  }

  get onError(): (error: unknown) => void {
    return this.parts.onError
  }

  members(): readonly string[] {
    return this.shell.state().members.members
  }

  isConnected(peer: string): boolean {
    return this.connected.has(peer)
  }

  isUnmet(peer: string): boolean {
    return this.unmet?.has(peer) ?? false
  }

  linkTo(peer: string): PeerLink {
    return this.connected.has(peer) && !this.isUnmet(peer) ? this.links.to(peer) : undefined
  }

  expect(peer: string): void {
    this.unmet ??= new FewMap()
    this.unmet.set(peer, (this.unmet.get(peer) ?? 0) + 1)
    this.reached.forget()
  }

  met(peer: string): void {
    const left = (this.unmet?.get(peer) ?? 1) - 1
    if (left > 0) this.unmet?.set(peer, left)
    else this.unmet?.delete(peer)
    if (this.unmet?.size === 0) this.unmet = undefined
    this.reached.forget()
  }

  /** There is a connection to a peer. */
  came(peer: string): void {
    this.connected.add(peer)
    this.over?.delete(peer)
  }

  /** There is none any more. */
  went(peer: string, end: Ended): void {
    this.connected.delete(peer)
    this.repeated.forget(peer)
    this.reached.forget()
    this.over ??= new FewMap()
    if (this.over.size >= endedMax) this.over.delete(this.over.keys().next().value as string)
    this.over.set(peer, end)
  }

  ended(peer: string): Ended | undefined {
    return this.over?.get(peer)
  }

  heardMs(peer: string): number | undefined {
    return this.links.to(peer)?.heardMs()
  }

  ping(peer: string): void {
    this.links.to(peer)?.ask()
  }

  isSlow(peer: string): boolean {
    return this.links.to(peer)?.isSlow() ?? false
  }

  permit(peer: string, permissions: Permissions | boolean): void {
    this.access.permit(this.links, peer, permissions)
  }

  mute(): void {
    this.connected.clear()
    this.reached.forget()
  }

  refusal(): string | undefined {
    return this.lastRefusal
  }

  refused(peer: string, reason: string): void {
    this.lastRefusal = reason
    this.parts.refusals.tell(peer, reason)
  }

  send(to: string, message: NodeMessage): void {
    const link = this.linkTo(to)
    if (link === undefined) return
    const { options } = this.parts
    const bytes = link.codec().encode(message)
    const { messageBytesMax = linkLimits.messageBytesMax } = options.connections ?? {}
    if (bytes.length > messageBytesMax) {
      // It would end the connection each time, and everything else with it.
      if (!this.hasToldLong) this.parts.onError(new Error(tooLong(message, bytes.length, messageBytesMax)))
      this.hasToldLong = true
      return
    }
    if (!this.repeated.isDue(to, message, bytes.length, link)) return
    options.observer?.transferred?.('sent', bytes.length)
    this.rounds?.(message)
    link.send(bytes)
  }

  broadcast({ of, to, lives, message }: Extract<NodeEffect, { kind: 'broadcast' }>): void {
    const { observer } = this.parts.options
    for (let i = 0; i < to.length; i++) {
      const link = this.reached.to(to[i] as string, i)
      if (link === undefined) continue
      const bytes = link.codec().changes(of, message, lives[i] as number)
      observer?.transferred?.('sent', bytes.length)
      link.send(bytes)
    }
  }

  disconnect(peer: string, reason: string): void {
    this.links.disconnect(peer, reason)
    this.refused(peer, reason)
  }

  rejected(rejection: Extract<NodeEffect, { kind: 'rejected' }>): void {
    // A client has no say about the data of its server.
    if (!this.access.isClient(rejection.peer)) this.parts.rejected(rejection)
  }

  replied(operation: OperationId, outcome: Outcome<NodeReply>): void {
    this.parts.replied(operation, outcome)
  }

  settled(): void {
    this.parts.settled()
  }

  saved(token: number): void {
    this.shell.saved(token)
  }

  failed(): void {
    this.host.failed()
  }
}

const tooLong = (message: NodeMessage, bytes: number, bytesMax: number): string =>
  `Store: a part of the ${message.to} data has ${bytes} bytes, and connections carry at most ${bytesMax}, so other stores cannot receive it. Split this text, list or entry into several.`

function linksOptions(
  parts: InstanceHost,
  name: string,
  { shell, access: { authorize } }: PeerHost,
  codecs: Codecs,
  events: LinkEvents,
): LinksOptions {
  const { options, clock, random } = parts
  const { store = 'meldkit', credentials = '', connections } = options
  const life = clock.wallMs() * 1024 + (random() % 1024)
  const last = lastShort()
  const { after, every } = timersOf(clock)
  return {
    events,
    codec: (isShort, tables) => connectionCodec(isShort, last, codecs, tables),
    // Two stores that by mistake have one name must not have one life, too, when they begin in the same millisecond.
    self: { protocol, store, name, life, credentials: typeof credentials === 'string' ? credentials : '' },
    ...(typeof credentials !== 'string' && {
      credentials: connection => credentialsFor(connection, credentials, parts),
    }),
    ...(authorize && { authorize }),
    ...(connections && { limits: connections }),
    // More is read when what was read is taken in.
    timers: { after, every, nowMs: clock.monotonicMs, soon: run => shell.idle(() => afterTurn(run)) },
  }
}

/** The timers of all connections with the same clock. */
const timersOf = /* @__PURE__ */ memoByIdentity((clock: Clock): Required<Pick<LinkTimers, 'after' | 'every'>> => {
  return {
    after: (ms, run) => clock.after(ms, run, false),
    every: (ms, run) => repeating(clock, ms, run),
  }
})

/** Asks the application. If that fails, a server is not greeted: it might admit a guest, and reject all pending changes. */
async function credentialsFor(
  { label, isIncoming }: Connection,
  credentials: CredentialsSource,
  { refusals, onError }: InstanceHost,
): Promise<string> {
  try {
    const text: unknown = await credentials({ refusal: refusals.now()[label] })
    invariant(
      typeof text === 'string',
      'argument',
      () => `Store: credentials must return a string, got ${typeof text}.`,
    )
    return text
  } catch (error) {
    onError(error)
    if (isIncoming === false) throw error
    return ''
  }
}

/** Writes what has gathered, until nothing is left or the disk does not take it. */
export async function saved({ shell, disk }: NodeInstance): Promise<void> {
  do {
    shell.write()
    await disk.written()
  } while (!disk.isIdle())
}

/** The requests that repeat what `quit` withdraws, such as presence. */
export function resumeRequests({ shell }: NodeInstance): readonly NodeRequest[] {
  return shell.parts().flatMap(part => part.resume?.(shell.state()) ?? [])
}
