/**
 * The instances of a store's node: the first when it is opened, others when a storage becomes free that somebody else held, or works
 * again after it failed.
 *
 * While another holds the storage, the store works in memory under a name of its own, since two nodes of one name would be one too
 * many. What an instance has is joined into the next, beside what the storage holds.
 */

import { invariant, show } from '../core/base/error'
import {
  type CausalContext,
  countDots,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../core/clock/causal-context'
import { classes, type DataClass } from '../node/node-message'
import type { NodeState } from '../node/node-state'
import { savedOf, shownOf } from '../node/outbox/context'
import { awaitsServer, heldElsewhere } from '../node/outbox/queries'
import { namesHeld } from '../node/sync/leaf-fields'
import { loggedChanges } from '../replica/diff'
import type { StorageSession, WaitingForLock } from './adapter'
import { StorageError } from './adapter'
import { withCode } from './lazy'
import { type InstanceHost, type NodeInstance, resumeRequests, saved, startInstance } from './node-instance'
import { checkMembership, keepName, memberName, nameBeside, newName, storedName } from './own-name'
import { type OwnRoom, roomRecord, storedRoom } from './own-room'
import { type PageLifecycle, pageLifecycle } from './page-lifecycle'
import type { Plan } from './plan'
import { labelOf } from './plan'
import { afterTurn, type Clock, soon } from './platform'
import type { StorageStatus } from './status'

/** How long closing waits for a disk. */
const diskMsMax = 10_000
/** How long after a failure a storage is tried again, at first and at most. */
const retryMsMin = 100
const retryMsMax = 30_000

/** The instance that goes on, and what was before and comes after. */
export interface Supervisor {
  readonly current: () => NodeInstance
  /** Takes the storage, or a place in the queue for it, and connects. A room's own store passes its `room`. */
  readonly begin: (room?: string) => Promise<void>
  /** Saves what can be saved and ends everything. */
  readonly end: () => Promise<void>
  readonly storage: () => StorageStatus
}

/** What the instances of a store need of it. */
export interface SupervisorHost extends InstanceHost {
  /** An instance is over: what it was asked for it will not answer. */
  readonly ended: (reason: string) => void
}

export function supervisor(parts: SupervisorHost): Supervisor {
  return new NodeSupervisor(parts)
}

class NodeSupervisor implements Supervisor, OwnRoom {
  room: string | undefined = undefined
  /** The name of this store once it is known: without `replica` the storage may have one. */
  private own: string | undefined
  private instance: NodeInstance | undefined = undefined
  private waiting: WaitingForLock | undefined = undefined
  /** A change of instances that is under way. */
  private changing = Promise.resolve()
  private retryMs = retryMsMin
  private cancelRetry = nothing
  private cancelConnect = nothing
  private isEnding = false
  private isOver = false
  /** Why the storage cannot be used: it was given back when it became free, or it did not reopen. */
  private refused: string | undefined = undefined
  private readonly page: PageLifecycle

  constructor(private readonly parts: SupervisorHost) {
    this.own = parts.options.replica
    this.page = pageLifecycle({
      page: parts.page,
      instance: () => this.instance,
      enqueue: run => this.enqueue(run),
      stopWaiting: () => this.stopWaiting(),
      goOn: () => this.goOn(),
    })
  }

  current(): NodeInstance {
    return this.instance as NodeInstance
  }

  /** The first change of instances: a storage that becomes free, or fails, meanwhile is looked at after it. */
  async begin(room?: string): Promise<void> {
    this.room = room
    const begun = this.changing.then(async () => {
      await this.startOrClose(await this.take())
      await this.current().network.start()
    })
    this.changing = begun.catch(nothing)
    try {
      await begun
    } catch (error) {
      await this.end()
      throw error
    }
  }

  async end(): Promise<void> {
    const { clock, plan, onError } = this.parts
    this.isEnding = true
    this.page.stop()
    this.cancelRetry()
    this.cancelConnect()
    this.waiting?.cancel()
    // A storage that is opened again may never answer.
    await atMost(clock, this.changing)
    if (this.instance === undefined) return
    const { network, shell } = this.instance
    shell.quit()
    const loading = shell.loading()
    if (loading !== undefined) await atMost(clock, loading)
    // Not every transport sends what waits before it closes.
    await new Promise<void>(afterTurn)
    const [eventual, causal] = classes.map(of => heldElsewhere(shell.state(), plan, of))
    await network.stop('closed')
    await atMost(clock, saved(this.current()))
    if (this.storage().kind === 'failing' || this.waiting !== undefined) {
      await atMost(clock, this.lastTry().catch(nothing))
      await atMost(clock, saved(this.current()))
    }
    this.isOver = true
    const last = this.current()
    last.shell.stop()
    const unsaved = unsavedError(
      plan,
      last.shell.state(),
      last.name,
      this.storage(),
      { eventual, causal },
      last.disk.undo === undefined,
    )
    if (unsaved !== undefined) onError(unsaved)
    await atMost(clock, last.disk.close().catch(nothing))
  }

  storage(): StorageStatus {
    const { storage } = this.parts.options
    if (storage === undefined) return { kind: 'memory' }
    const { label } = storage
    if (this.waiting !== undefined) return { kind: 'waiting', label }
    const reason = this.refused ?? this.instance?.disk.problem()
    return reason === undefined ? { kind: 'open', label } : { kind: 'failing', label, reason }
  }

  /** A write failed. The instance goes on in memory until the storage takes writes again. */
  failed(): void {
    this.parts.settled()
    if (this.isEnding || this.page.isAway()) return
    this.cancelRetry()
    this.cancelRetry = this.parts.clock.after(this.retryMs, () => this.enqueue(() => this.regain()), false)
    this.retryMs = Math.min(this.retryMs * 2, retryMsMax)
  }

  /** A client must not bind its server to a room. An edge does follow its clients, because it passes their data on. */
  adopt(room: string, isFromClient: boolean): void {
    if (isFromClient && !this.parts.options.peers?.some(({ role }) => role === 'client')) return
    this.room = room
    this.current().disk.keep(roomRecord(room))
  }

  private enqueue(run: () => Promise<void>): void {
    this.changing = this.changing.then(run).catch(this.parts.onError)
  }

  private async goOn(): Promise<void> {
    const before = this.current()
    this.stopWaiting()
    if (this.parts.options.storage !== undefined) await this.regain(true)
    // Without a storage, or while it cannot be had, the same instance goes on.
    if (before === this.instance) await this.connect(before, retryMsMin)
  }

  private stopWaiting(): void {
    this.waiting?.cancel()
    this.waiting = undefined
  }

  /** The name of the next instance: another one while somebody else holds the storage. */
  private nameOf(session: StorageSession | undefined): string {
    const { plan, options, random } = this.parts
    const { replica, members = [] } = options
    if (this.waiting !== undefined) return this.own === undefined ? newName(random) : nameBeside(this.own, random)
    const stored = session && (storedName(session) ?? this.own ?? memberName(session, members))
    this.own = replica ?? stored ?? this.own ?? newName(random)
    checkMembership(plan, options, this.own)
    return this.own
  }

  /** An instance with a storage, or without one, in place of the instance before. */
  private start(session: StorageSession | undefined): void {
    const { parts, instance } = this
    const stored = session && storedRoom(session, this.room, parts.options)
    const name = this.nameOf(session)
    const next = startInstance(parts, name, session, this, instance?.shell.state())
    // Not before: of a storage that this schema does not fit nothing is changed.
    if (session !== undefined && this.own !== undefined) keepName(session, this.own)
    this.refused = undefined
    this.room ??= stored
    if (this.room !== undefined && stored === undefined) {
      // A new room's first changes must not queue behind this write, which `save` delays.
      if (instance === undefined) session?.write([roomRecord(this.room)]).catch(nothing)
      else next.disk.keep(roomRecord(this.room))
    }
    const said = instance === undefined ? [] : resumeRequests(instance)
    // Under another name it would seem to be there twice. The next instance tells others in one message that the one has gone and the other come.
    if (instance !== undefined && instance.name !== name) {
      instance.mute()
      instance.shell.quit()
    }
    const nowMs = parts.clock.monotonicMs()
    const known = instance?.shell.parts().flatMap(part => part.handOver?.(instance.shell.state(), nowMs) ?? [])
    instance?.shell.stop()
    this.instance = next
    if (known === undefined) return
    for (const request of [...known, ...said]) next.shell.request(request)
    parts.ended('The store restarted. Retry with the same operation id.')
  }

  /** What does not start gives the storage back. */
  private async startOrClose(session: StorageSession | undefined): Promise<void> {
    try {
      await withCode(() => {
        // The store may have been closed while code was loaded for these records.
        invariant(!this.isOver, 'closed', () => 'The store was closed before it could use its storage.')
        this.start(session)
      })
    } catch (error) {
      await session?.close().catch(nothing)
      throw error
    }
    const { shell, disk } = this.current()
    if (shell.state().handover?.found === undefined) return
    // Else what is changed first would need a new writer.
    await new Promise<void>(soon)
    await atMost(this.parts.clock, disk.written())
  }

  private async replace(session: StorageSession | undefined): Promise<void> {
    const before = this.current()
    await this.startOrClose(session)
    await before.network.stop('restarting')
    await this.connect(this.current(), retryMsMin)
  }

  /** Begins the transports of a later instance. What cannot begin now is tried again: meanwhile the store works alone. */
  private async connect(next: NodeInstance, againMs: number): Promise<void> {
    if (this.isEnding || this.page.isAway() || next !== this.instance) return
    try {
      await next.network.start()
    } catch (error) {
      // Once is enough.
      if (againMs === retryMsMin) this.parts.onError(error)
      const again = () => this.enqueue(() => this.connect(next, Math.min(againMs * 2, retryMsMax)))
      this.cancelConnect = this.parts.clock.after(againMs, again, false)
    }
  }

  /** Takes the storage, or a place in the queue for it. */
  private async take(): Promise<StorageSession | undefined> {
    const opened = await this.parts.options.storage?.open(session => this.enqueue(() => this.freed(session)))
    if (opened === undefined || 'records' in opened) return opened
    this.waiting = opened
    return undefined
  }

  private async freed(session: StorageSession): Promise<void> {
    if (this.isEnding || this.page.isAway()) return session.close()
    this.waiting = undefined
    try {
      await this.replace(session)
    } catch (error) {
      this.refuse(error)
      this.parts.settled()
    }
  }

  /** Reports why the storage cannot be used. `onError` is called once, until the storage has worked again. */
  private refuse(error: unknown): void {
    const isNew = this.refused === undefined
    this.refused = error instanceof Error ? error.message : String(error)
    if (isNew) this.parts.onError(error)
  }

  /** @param isRestored true after a page's return. No write has failed then, so only this can report the problem. */
  private async regain(isRestored = false): Promise<void> {
    if (this.isEnding || this.page.isAway()) return
    this.cancelRetry()
    await this.current().disk.close().catch(nothing)
    try {
      const session = await this.take()
      if (session !== undefined) await tryOut(session)
      this.retryMs = retryMsMin
      if (this.isEnding) await session?.close()
      else await this.replace(session)
    } catch (error) {
      if (isRestored || this.refused !== undefined) this.refuse(error)
      this.failed()
    }
  }

  /** What could not be saved may be by now. Nobody waits any more for a storage that another holds, or that answers too late. */
  private async lastTry(): Promise<void> {
    await this.current().disk.close()
    const session = await this.parts.options.storage?.open()
    if (session === undefined || !('records' in session)) return
    if (this.isOver) {
      await session.close()
      return
    }
    await tryOut(session)
    this.waiting = undefined
    await this.startOrClose(session)
  }
}

const nothing = (): void => {}

/** Whether a storage takes writes: else it is given back, and this throws. */
async function tryOut(session: StorageSession): Promise<void> {
  try {
    await session.write([{ key: 'trial', value: new Uint8Array(1) }])
    await session.write([{ key: 'trial', value: undefined }])
  } catch (error) {
    await session.close().catch(() => {})
    throw error
  }
}

/** A disk that does not answer at all is given up. */
async function atMost(clock: Clock, work: Promise<void>): Promise<void> {
  let cancel = () => {}
  const late = new Promise<void>(resolve => {
    cancel = clock.after(diskMsMax, resolve, true)
  })
  await Promise.race([work, late])
  cancel()
}

/** The error for changes that are not on disk; undefined if all are. */
function unsavedError(
  plan: Plan,
  state: NodeState,
  name: string,
  storage: StorageStatus,
  elsewhere: Readonly<Record<DataClass, CausalContext | undefined>>,
  isInMemory: boolean,
): Error | undefined {
  if (storage.kind === 'memory' && !awaitsServer(state)) return undefined
  let writes = 0
  const names: string[] = []
  let isElsewhere = true
  for (const of of ['eventual', 'causal'] as const) {
    const replica = shownOf(state, of)
    const known = joinContexts(heldElsewhere(state, plan, of), elsewhere[of] ?? emptyContext())
    // What is in memory counts as saved for the node, so without a storage only what other stores have is safe.
    const missing = subtractContexts(
      replica.seen,
      isInMemory || storage.kind === 'waiting' ? known : savedOf(state, of),
    )
    const count = countDots(missing)
    if (count === 0) continue
    writes += count
    isElsewhere &&= countDots(subtractContexts(missing, known)) === 0
    const { delta } = loggedChanges(plan[of], replica, subtractContexts(replica.seen, missing))
    names.push(...namesHeld(plan[of], delta.state).map(field => show(labelOf(plan, field))))
  }
  if (writes === 0) return undefined
  return new StorageError(
    'failed',
    `Store ${show(name)} was closed before ${writes === 1 ? 'a change was' : `${writes} changes were`} saved, in ${names.join(', ')}: ${reasonOf(storage)}. ${
      isElsewhere
        ? 'Other stores have them, so the next sync restores them.'
        : 'Unsaved changes are lost when this process ends. To keep them, save what export() of the closed store returns, and import() it into the store that you open next.'
    }`,
  )
}

function reasonOf(storage: StorageStatus): string {
  if (storage.kind === 'memory') return 'it has no storage, and the server has not received them'
  if (storage.kind === 'failing') {
    const { label, reason } = storage
    // Most storages name themselves in their errors.
    return reason.startsWith(`The storage ${label} `)
      ? reason.replace(/^The/, 'the').replace(/\.$/, '')
      : `the storage ${label} failed with "${reason}"`
  }
  return storage.kind === 'waiting'
    ? `another tab or process holds the storage ${storage.label}`
    : `the storage ${storage.label} did not answer in time`
}
