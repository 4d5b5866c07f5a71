/**
 * Starts a store's node, and replaces it with a new instance when a locked storage becomes free or a failed one
 * recovers.
 *
 * While another store holds the storage, this one works in memory under a temporary name, because two nodes must never
 * share one. It saves to a spare if that store does not save for it. Each new instance merges the previous instance's
 * state with the stored data.
 */

import { type CausalContext, emptyContext } from '../clocks/causal-context'
import { InvariantError, invariant, messageOf } from '../core/base/error'
import { ok } from '../core/base/outcome'
import { classes } from '../protocol/base/data-class'
import type { NodeRequest } from '../protocol/kernel/node-event'
import { byClass } from '../protocol/kernel/outbox-context'
import type { Slicer } from '../protocol/kernel/slicer'
import { heldElsewhere } from '../protocol/outbox/client/queries'
import type { WithTabs } from '../protocol/state/tab-state'
import { StorageError, type StorageSession, type WaitingForLock } from '../runtime/adapter'
import type { NodeInstance } from '../runtime/context'
import { LoadError, withCode } from '../runtime/lazy'
import { isVote, tryWriting } from '../runtime/persistence/disk'
import {
  checkMembership,
  earlyRoom,
  isEarly,
  keepName,
  nameBeside,
  newName,
  type OwnRoom,
  roomNameIn,
  roomRecord,
  storedName,
  storedRoom,
} from '../runtime/persistence/identity'
import { onDisk } from '../runtime/persistence/on-disk'
import { afterTurn, type PageEvent, quietly, soon } from '../runtime/platform'
import type { StorageStatus } from '../runtime/status'
import { faultReason } from '../runtime/waiters'
import { features } from './features'
import { mergeDatabases, type SupervisedHost } from './merge-databases'
import { isSaving, retire, saved, startInstance, unsavedError } from './node-instance'
import { closeAll, closeQuietly, type Found } from './spare-finder'
import { type SpareKeeper, spareKeeper } from './spare-keeper'

/** How long closing waits for a disk. */
const diskMsMax = 10_000
/** The initial and the maximum backoff for reopening a storage or restarting transports. */
const retryMsMin = 100
const retryMsMax = 30_000
/** A storage that fails again within this time has not recovered. A nearly full disk passes the trial write. */
const steadyMs = 5000
/** How long closing waits for the tab that holds the storage. */
const holderMs = 3000

export class Supervisor implements OwnRoom {
  /** The instance that runs now. It is set once `begin` has resolved. */
  instance!: NodeInstance
  room: string | undefined
  /** True after the user has left the page, perhaps permanently. Nothing is opened then. */
  #isAway = false
  /** The requests that restore the presence that was removed on leaving the page. */
  #withdrawn: readonly NodeRequest[] | undefined
  /** The name of this store once it is known: without `replica` the storage may have one. */
  #own: string | undefined
  #waiting: WaitingForLock | undefined
  /** Serializes the starts and replacements of instances. */
  #changing = Promise.resolve()
  #retryMs = retryMsMin
  /** The first backoff of the next instance, if that fails at once. */
  #firstRetryMs = retryMsMin
  #replacedMs = Infinity
  /** Why the storage has failed, until an instance has it again. */
  #failure: string | undefined
  /** The session of a trial write that is running or has failed. */
  #trial: StorageSession | undefined
  #cancelRetry: () => void = nothing
  #cancelConnect: () => void = nothing
  #isEnding = false
  #isOver = false
  /** True if the storage has data of release 0.1. Such data can belong only to a room that was never deleted. */
  #isEarly = false
  /** The reason why the storage could not be used after it became free, or could not be reopened. */
  #refused: string | undefined
  readonly #unsubscribe: () => void
  readonly #host: SupervisedHost
  /** Undefined if the storage has no spares, or this store may not use them. */
  readonly spares: SpareKeeper | undefined

  constructor(host: SupervisedHost) {
    this.#host = host
    this.spares = spareKeeper(host, this, {
      enqueue: run => this.#enqueue(async () => (this.#isResting() ? undefined : run())),
      isWaiting: () => this.#waiting !== undefined,
      replace: found => this.#replace(undefined, found),
      regain: () => this.#regain(true),
    })
    this.#own = host.options.replica
    this.#unsubscribe = host.page.subscribe(event => this.#followPage(event))
  }

  /**
   * Opens the storage or queues for its lock, and connects. A room's own store passes its `room`.
   *
   * If the storage becomes free or fails meanwhile, that is handled afterwards.
   */
  async begin(room?: string): Promise<void> {
    this.room = room
    const begun = this.#changing.then(async () => {
      const session = await this.#take()
      await this.#startOrClose(session, this.spares && (await this.spares.find(session)), this.#slicer())
      await this.instance.peers.start()
    })
    this.#changing = begun.catch(nothing)
    try {
      await begun
    } catch (error) {
      await this.end()
      throw error
    }
  }

  /** Saves as much as possible, and closes the connections and the storage. */
  async end(): Promise<void> {
    const { plan, onError, waiters } = this.#host
    this.#isEnding = true
    this.#unsubscribe()
    this.#cancelRetry()
    this.#cancelConnect()
    this.#waiting?.cancel()
    // A storage that is opened again may never answer.
    await this.#atMost(this.#changing)
    const lacksCalls = this.spares?.stop()
    if (this.instance === undefined) return
    const { peers, shell } = this.instance
    shell.quit()
    if (shell.suspended !== undefined) await this.#atMost(shell.suspended.settled())
    // Yields first, because some transports drop unsent frames when they close.
    await new Promise<void>(afterTurn)
    const isUnwritten = (): boolean => Boolean((shell.state as Partial<WithTabs>).tabs?.awaited)
    const done = ok(undefined)
    const check = () => (isUnwritten() ? undefined : done)
    if (isUnwritten()) await waiters.wait({ check, over: () => done, deadline: holderMs })
    const isOverdue = isUnwritten() || (this.#failure !== undefined && this.#waiting === undefined)
    // No exception may keep the rest from being saved and released.
    const elsewhere: CausalContext[] = [emptyContext(), emptyContext()]
    quietly(() => {
      for (const [i, of] of classes.entries()) elsewhere[i] = heldElsewhere(shell.state, plan, of)
    }, onError)()
    await peers.stop('closed').catch(onError)
    await this.#atMost(saved(this.instance))
    const unsavedNow = () => unsavedError(plan, this.instance, this.storage(), elsewhere, isOverdue)
    // A page that was left has made its final write.
    const mayRetry = !this.#isAway || this.#waiting !== undefined || this.storage().kind === 'failing'
    if (this.#host.options.storage && mayRetry && !isSaving(this.instance)) {
      await this.#atMost(this.#lastTry(() => lacksCalls || unsavedNow() !== undefined).catch(nothing))
      await this.#atMost(saved(this.instance))
    }
    if (this.spares) await this.#atMost(this.spares.release())
    this.#isOver = true
    this.instance.shell.stop()
    quietly(() => {
      const unsaved = unsavedNow()
      if (unsaved !== undefined) onError(unsaved)
    }, onError)()
    await this.#atMost(this.#unlock())
  }

  /** Restarts the transports, after the offline switch has replaced them. */
  reconnect(): Promise<void> {
    return this.#enqueue(() => this.#connect(this.instance, retryMsMin))
  }

  /** Runs `work`, which may stop the instance and rewrite its records. Then it restarts, even after an error. */
  restartAfter(work: (instance: NodeInstance) => Promise<void>): Promise<void> {
    const done = this.#changing.then(() => work(this.instance))
    this.#changing = done.catch(nothing)
    return this.#enqueue(() => this.#regain(true, undefined, this.#slicer())).then(() => done)
  }

  /** Resolves once the queued attempts to start an instance have ended. */
  restarted(): Promise<void> {
    return this.#changing
  }

  storage(): StorageStatus {
    const { storage } = this.#host.options
    if (storage === undefined) return { kind: 'memory' }
    const { label } = storage
    if (this.#waiting !== undefined) return { kind: 'waiting', label }
    const reason = this.#refused ?? this.instance?.disk.failure ?? this.#failure
    if (reason !== undefined) return { kind: 'failing', label, reason }
    // The lock may be there already, while the next instance still reads the spares.
    const isElsewhere = this.spares && (this.spares.isInUse() || !this.instance?.disk.found)
    return { kind: isElsewhere ? 'waiting' : 'open', label }
  }

  /** Called when a write has failed. The instance continues in memory until the storage works again. */
  failed(exception?: unknown): void {
    if (exception !== undefined) this.#host.fault(exception)
    this.#failure = this.instance?.disk.failure
    if (this.#host.clock.monotonicMs() - this.#replacedMs > steadyMs) this.#retryMs = this.#firstRetryMs = retryMsMin
    this.#retryLater()
  }

  #retryLater(): void {
    this.#host.settled()
    if (this.#isResting()) return
    this.#cancelRetry()
    this.#cancelRetry = this.#host.clock.after(this.#retryMs, () => this.#enqueue(() => this.#regain()), false)
    this.#retryMs = Math.min(this.#retryMs * 2, retryMsMax)
  }

  /**
   * Adopts a peer's room. A server ignores the room of its clients, unless it forwards their data to a central server.
   */
  adopt(room: string, isFromClient: boolean): void {
    if (isFromClient && !this.#dials()) return
    this.room = this.#isEarly ? roomNameIn(room) : room
    this.instance.disk.keep(roomRecord(this.room))
  }

  #slicer(): Slicer | undefined {
    return features.slices.isLoaded() ? features.slices.get().slicerOf(this.#host.clock) : undefined
  }

  #dials(): boolean | undefined {
    return this.#host.options.peers?.some(({ role }) => role === 'client')
  }

  #enqueue(run: () => Promise<void>): Promise<void> {
    this.#changing = this.#changing.then(run).catch(error => this.#host.fault(error))
    return this.#changing
  }

  /**
   * When the user leaves the page, the store removes its presence, sends and saves pending changes, and closes its
   * connections and storage. An open WebSocket, channel, lock or database would block the back/forward cache, and
   * another tab may need the storage. A restored page reopens them all. Workers receive no such events.
   */
  #followPage(event: PageEvent): void {
    const { shell, peers, disk }: Partial<NodeInstance> = this.instance ?? {}
    const isLeaving = event === 'hide' && !this.#isAway
    if (isLeaving) {
      this.#isAway = true
      // This is synchronous, because the page may never run again.
      this.#withdrawn = shell?.resumeRequests()
      shell?.quit()
      void peers?.pause()
      // The final write is only assumed to succeed, so it must not be acknowledged to peers.
      peers?.mute()
      void this.#enqueue(() => this.#release())
    }
    if (isLeaving || (event === 'freeze' && this.#isAway)) {
      // This may be the last code to run. Unwritten data would be lost, and the frozen page would keep the lock.
      this.#stopWaiting()
      this.#trial?.closeNow?.([])
      if (disk?.found?.closeNow) this.instance.lastSaved = byClass(of => onDisk(this.instance, of))
      disk?.closeNow(() => shell?.write())
    } else if (event === 'show' && this.#isAway) {
      this.#isAway = false
      for (const request of this.#withdrawn ?? []) shell?.request(request)
      void this.#enqueue(() => this.#resume())
    } else if (event === 'visible') void this.spares?.catchUp()
  }

  /** Closes whatever could not be closed synchronously when the page was left. */
  async #release(): Promise<void> {
    const { instance } = this
    if (!this.#isAway || instance === undefined) return
    this.#stopWaiting()
    await instance.peers.pause()
    await saved(instance)
    await this.spares?.release()
    if (this.#isAway) await this.#unlock()
  }

  async #unlock(): Promise<void> {
    const trial = this.#trial
    this.#trial = undefined
    await closeQuietly(trial ?? this.instance.disk)
  }

  /** Reopens the storage of a restored page, and reconnects. */
  async #resume(): Promise<void> {
    const before = this.instance
    this.#stopWaiting()
    if (this.#host.options.storage !== undefined) await this.#regain(true)
    // Without a storage, or if it failed to open, the same instance continues.
    if (before === this.instance) await this.#connect(before, retryMsMin)
  }

  /** Returns true while nothing may be opened. */
  #isResting(): boolean {
    return this.#isEnding || this.#isAway
  }

  /** Limits the wait for a disk that does not respond. */
  #atMost(work: Promise<unknown> | undefined): Promise<unknown> {
    let cancel: () => void = nothing
    const late = new Promise<void>(resolve => {
      cancel = this.#host.clock.after(diskMsMax, resolve, true)
    })
    return Promise.race([work, late]).finally(cancel)
  }

  #stopWaiting(): void {
    this.#waiting?.cancel()
    this.#waiting = undefined
  }

  /** Returns the name of the next instance, which is temporary while another store holds the storage. */
  #nameOf(session: StorageSession | undefined): string {
    const { plan, options, random } = this.#host
    const { replica, members = [], storage } = options
    if (storage && !session) return this.#own === undefined ? newName(random) : nameBeside(this.#own, random)
    const stored = session && (storedName(session) ?? this.#own ?? memberName(session, members))
    this.#own = replica ?? stored ?? this.#own ?? newName(random)
    checkMembership(plan, options, this.#own)
    return this.#own
  }

  /** Starts an instance, which replaces the current one. */
  #start(held: StorageSession | undefined, found: Found | undefined, slicer?: Slicer): void {
    const { instance } = this
    const host = this.#host
    const from = { state: instance?.shell.state, room: this.room }
    const merged = found && mergeDatabases(host, this.#nameOf(undefined), found, from)
    const target = held ?? found?.own?.session
    // The calls get the order of the merged changes, in which each database precedes those that were merged before it.
    const sources = [...(merged?.requests ?? [])].reverse()
    const copied = sources.flatMap(([source, requests]) => (source === target ? [] : requests()))
    const stored = target && storedRoom(target, merged?.room ?? this.room, host.options)
    const claim = target && host.ownership?.claim(target, merged?.owner)
    const session = claim?.session ?? target
    const name = this.#nameOf(held && session)
    const next = startInstance(host, name, session, this, instance, slicer, merged?.state)
    // This comes after the start, so that a storage with an incompatible schema stays untouched.
    if (claim) claim.commit(name)
    else if (merged) host.ownership?.adopt(merged.owner)
    if (session !== undefined && this.#own !== undefined) keepName(session, this.#own)
    this.#refused = undefined
    if (session !== undefined) this.#failure = undefined
    this.room ??= merged?.room ?? stored
    const main = held ? session : found?.main
    this.#isEarly ||= Boolean(main && this.#dials() && isEarly(main))
    const room = this.room ?? (this.#isEarly ? earlyRoom : undefined)
    if (room !== undefined && (stored === undefined || session !== target)) {
      // Bypasses the write queue, so that a new room's first changes do not wait for this write, which the room's
      // `save` option delays.
      if (instance === undefined) session?.write([roomRecord(room)]).catch(nothing)
      else next.disk.keep(roomRecord(room))
    }
    const kept = instance ? retire(instance, name, host.clock.monotonicMs()) : []
    this.instance = next
    // Other tabs may have the same data in their databases, in an older or a newer version.
    const copy = (merged || this.spares?.isInUse()) && { isCopy: true }
    for (const [i, request] of [...copied, ...kept].entries())
      next.shell.insist(`handover ${i}`, { ...(instance?.handedOver?.(request, next.shell.state) ?? request), ...copy })
    if (merged) next.shell.report(merged.effects)
    this.spares?.started(found, merged)
    host.questions?.ended('The store restarted. Retry with the same operation id.')
  }

  /** Releases the storage if the instance cannot start. */
  async #startOrClose(session: StorageSession | undefined, found?: Found, slicer?: Slicer): Promise<void> {
    try {
      await withCode(() => {
        // The store may have been closed while code was loaded for these records.
        invariant(!this.#isOver, 'closed', () => 'The store was closed before it could use its storage.')
        this.#start(session, found, slicer)
      })
    } catch (error) {
      if (!(error instanceof InvariantError || error instanceof StorageError))
        this.#host.waiters.limit(faultReason(error))
      await closeAll(found?.spares.concat(found.own ?? []) ?? [])
      await closeQuietly(session)
      throw error
    }
    const { shell, disk } = this.instance
    if (shell.state.handover?.found === undefined) return
    // The node can reuse the writer id of its previous run only once its first write is saved.
    await new Promise<void>(soon)
    await this.#atMost(disk.writing)
  }

  async #replace(session: StorageSession | undefined, given?: Found, slicer?: Slicer): Promise<void> {
    const before = this.instance
    const found = given ?? (this.spares && (await this.spares.find(session)))
    this.#replacedMs = this.#host.clock.monotonicMs()
    this.#retryMs = this.#firstRetryMs
    // Each new instance reconnects, so this backoff grows faster than that of trial writes.
    if ((session ?? found?.own) && this.#failure !== undefined)
      this.#firstRetryMs = Math.min(this.#retryMs * 16, retryMsMax)
    await this.#startOrClose(session, found, slicer)
    await before.peers.stop('restarting')
    await this.#connect(this.instance, retryMsMin)
  }

  /** Starts the transports of a later instance, and retries with backoff. The store works offline meanwhile. */
  async #connect(next: NodeInstance, againMs: number): Promise<void> {
    // Two queued starts must not run a transport twice.
    await next.peers.pause()
    if (this.#isResting() || next !== this.instance) return
    try {
      await next.peers.start()
    } catch (error) {
      // Reports only the first failure.
      if (againMs === retryMsMin) this.#host.onError(error)
      const again = () => this.#enqueue(() => this.#connect(next, Math.min(againMs * 2, retryMsMax)))
      this.#cancelConnect = this.#host.clock.after(againMs, again, false)
    }
  }

  /** Opens the storage, or queues for its lock and returns undefined. */
  async #take(): Promise<StorageSession | undefined> {
    this.#stopWaiting()
    const opened = await this.#host.options.storage?.open(session => this.#enqueue(() => this.#freed(session)))
    if (opened === undefined || 'records' in opened) return opened
    this.#waiting = opened
    return undefined
  }

  async #freed(session: StorageSession): Promise<void> {
    if (this.#isResting()) return session.close()
    this.#stopWaiting()
    // Without a trial write, tabs would pass a full disk around, and reconnect each time.
    if (this.#failure !== undefined) return this.#regain(false, session)
    try {
      await this.#replace(session)
    } catch (error) {
      this.#refuse(error)
      if (error instanceof LoadError) this.#retryLater()
      else this.#host.settled()
    }
  }

  /** Reports why the storage cannot be used. `onError` is called once, until the storage has worked again. */
  #refuse(error: unknown): void {
    const isNew = this.#refused === undefined
    this.#refused = messageOf(error)
    // A closing store tries once more, and then reports what it could not save.
    if (isNew && !this.#isEnding) this.#host.onError(error)
  }

  /** @param isRestored true after a page's return. No write has failed then, so only this can report the problem. */
  async #regain(isRestored = false, freed?: StorageSession, slicer?: Slicer): Promise<void> {
    if (this.#isResting()) return
    this.#cancelRetry()
    if (freed === undefined) await this.#unlock()
    try {
      const session = freed ?? (await this.#take())
      if (session !== undefined) await this.#tryOut(session)
      if (this.#isResting()) await session?.close()
      // An instance with a temporary name can wait for the lock as it is.
      else if (session || isRestored || this.instance.disk.found) await this.#replace(session, undefined, slicer)
      else this.#host.settled()
    } catch (error) {
      const isUnusable = freed !== undefined && this.#trial === undefined
      if (isRestored || isUnusable || this.#refused !== undefined) this.#refuse(error)
      // A client keeps the lock while it uses the storage's name. Otherwise a new tab would take that name too.
      const { ownership, options } = this.#host
      if (!(ownership && options.peers && this.instance.disk.found)) await this.#unlock()
      this.#retryLater()
    }
  }

  /** Makes a trial write. If that throws, the session stays open until `#unlock`. */
  async #tryOut(session: StorageSession): Promise<void> {
    this.#trial = session
    await tryWriting(session)
    this.#trial = undefined
  }

  /**
   * Tries the storage once more while closing, and then a spare if that is needed. It does not wait for the lock, and
   * releases a session that opens too late.
   */
  async #lastTry(needsSpare: () => boolean): Promise<void> {
    await this.#unlock()
    const session = await this.#host.options.storage?.open().catch(nothing)
    if (session === undefined || !('records' in session)) {
      const found = this.#waiting && this.spares && needsSpare() ? await this.spares.find(undefined, true) : undefined
      if (found) await this.#startOrClose(undefined, found)
    } else if (this.#isOver) await session.close()
    else {
      await this.#tryOut(session)
      this.#waiting = undefined
      await this.#startOrClose(session)
    }
  }
}

const nothing = (): undefined => {}

/** Recovers a member's name from a storage with votes. Other storages can take a new name without losing data. */
const memberName = (session: StorageSession, members: readonly string[]): string | undefined =>
  [...session.records.keys()].some(isVote) ? features.members.get().memberName(session, members) : undefined
