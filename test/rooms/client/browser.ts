// A browser in one process: tabs that share storages, locks and channels, and that can be left, frozen or crashed.

import { type RoomClient, type RoomClientOptions, roomClient } from 'meldkit/rooms/client'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { Clock, PageEvent, Storage, StorageSession, Transport } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { expect, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { localLocks } from '../../../src/rooms/client/host'
import { clear } from '../../../src/rooms/client/room-list'
import { systemClock } from '../../../src/runtime/platform'
import { manualClock } from './clock'
import { type Schema, schema } from './server'

export type Options = RoomClientOptions<{ events: Schema }>
export type Client = RoomClient<{ events: Schema }>
export type Browser = ReturnType<typeof newBrowser>
export type Tab = ReturnType<Browser['tab']>

const never = new Promise<never>(() => {})
const quotaError = new DOMException('', 'QuotaExceededError')
const turn = () => new Promise(resolve => setImmediate(resolve))

export function newBrowser(url: string) {
  const disks = new Map<string, MemoryStorage>()
  /** The storages that have been opened since they were last deleted. */
  const existing = new Set<string>()
  const locks = localLocks()
  const heldLocks = new Set<{ name: string }>()
  const channels = new Set<{ name: string; receive: (data: unknown) => void }>()
  const sockets = new Set<WebSocket>()
  /** The address of each running transport. */
  const connections = new Set<{ url: string }>()
  const time = manualClock()
  const errors: unknown[] = []
  const tabs = new Set<{ crash: () => void; emit: (event: PageEvent) => void }>()
  let isOnline = true
  let full: 'writes' | 'new storages' | undefined

  function disk(name: string): MemoryStorage {
    if (!disks.has(name)) disks.set(name, memoryStorage(name))
    return disks.get(name)!
  }

  function tab(more: Partial<Options> = {}, path: Partial<Options['paths']['events']> = {}) {
    const atCrash = new Set<() => void>()
    const listeners = new Set<(event: PageEvent) => void>()
    let isDead = false
    let stepsLeft = Number.POSITIVE_INFINITY
    /** The events that wait while the tab is busy. */
    let backlog: (() => void)[] | undefined
    const whenIdle = (run: () => void): void => void (backlog ? backlog.push(run) : run())

    function crash(): void {
      isDead = true
      tabs.delete(self)
      for (const release of [...atCrash]) release()
      atCrash.clear()
    }

    /** Each storage operation takes a turn, and may be the tab's last. */
    async function step(): Promise<void> {
      await turn()
      if (--stepsLeft < 0) crash()
      if (isDead) await never
    }

    function sessionOf(name: string, session: StorageSession): StorageSession {
      const release = () => void (atCrash.delete(lose) && session.close())
      const own = disk(name)
      let failure: Error | undefined
      const lose = () => own.crash()
      existing.add(name)
      atCrash.add(lose)
      return {
        ...session,
        async write(changes) {
          await step()
          if (full && changes.some(({ value }) => value)) failure = quotaError
          if (own !== disk(name)) failure = new DOMException('The connection is closed', 'InvalidStateError')
          if (failure) throw failure
          return session.write(changes)
        },
        close: () => step().then(release),
        closeNow(changes) {
          session.write(changes).catch(() => {})
          release()
        },
      }
    }

    async function openDisk(name: string, whenFree?: (session: StorageSession) => void) {
      await step()
      if (full === 'new storages' && !existing.has(name)) throw quotaError
      const freed = (session: StorageSession): void => {
        const own = sessionOf(name, session)
        // Only the storage of a room is delayed. Holding the shared lists would block the other tabs.
        if (name.includes(':events:')) whenIdle(() => whenFree?.(own))
        else whenFree?.(own)
      }
      const opened = await disk(name).open(whenFree && freed)
      if ('records' in opened) {
        if (!isDead) return sessionOf(name, opened)
        await opened.close()
      } else if (isDead) opened.cancel()
      else atCrash.add(opened.cancel)
      return isDead ? never : opened
    }

    const storage = (name: string): Storage => ({
      label: name,
      open: whenFree => openDisk(name, whenFree),
      async delete() {
        const session = await new Promise<StorageSession>(resolve => {
          void openDisk(name, resolve).then(opened => 'records' in opened && resolve(opened))
        })
        await clear(session)
        existing.delete(name)
        await session.close()
      },
    })

    const tabLocks: NonNullable<NonNullable<Options['tabs']>['locks']> = {
      query: async () => ({ held: [...heldLocks] }),
      request: (name, options, hold) =>
        locks
          .request(name, options, async () => {
            await turn()
            if (isDead) return
            const lock = { name }
            heldLocks.add(lock)
            await new Promise<void>((resolve, reject) => {
              atCrash.add(resolve)
              hold().then(resolve, reject)
            }).finally(() => heldLocks.delete(lock))
          })
          .then(result => (isDead ? never : result)),
    }

    class Channel {
      onmessage: ((event: never) => void) | null = null
      constructor(readonly name: string) {
        if (!isDead) channels.add(this)
        atCrash.add(() => this.close())
      }
      receive(data: unknown): void {
        whenIdle(() => channels.has(this) && this.onmessage?.({ data } as never))
      }
      postMessage(message: unknown): void {
        if (!channels.has(this)) return
        const data = structuredClone(message)
        for (const other of channels)
          if (other !== this && other.name === this.name) setImmediate(() => other.receive(data))
      }
      close(): void {
        channels.delete(this)
      }
    }

    class Socket extends WebSocket {
      constructor(address: string, protocols: string[]) {
        super(address, protocols)
        sockets.add(this)
        this.on('error', () => {}).on('close', () => sockets.delete(this))
        atCrash.add(() => this.terminate())
      }
    }

    function transport(address: string): Transport {
      const reachable = () => (isOnline && !isDead ? address : Promise.reject(new Error('offline')))
      const socket = webSocket(address, { WebSocket: Socket as never, url: reachable, firstMs: 10, mostMs: 40 })
      return {
        ...socket,
        async start(host) {
          const [stop, connection] = [await socket.start(host), { url: address }]
          const end = () => (connections.delete(connection) ? stop() : Promise.resolve())
          connections.add(connection)
          atCrash.add(end)
          if (isDead) await end()
          return end
        },
      }
    }

    const mortal = (clock: Clock): Clock => ({
      ...clock,
      after: (ms, run) => clock.after(ms, () => whenIdle(() => isDead || run()), false),
    })

    const client: Client = roomClient({
      url,
      user: 'ann',
      storage,
      transport,
      tabs: { locks: tabLocks, BroadcastChannel: Channel },
      clock: mortal(time.clock),
      page: {
        subscribe(listener) {
          listeners.add(listener)
          return () => void listeners.delete(listener)
        },
      },
      onError: error => void (isDead || errors.push(error)),
      paths: { events: { schema, clock: mortal(systemClock), onRefused() {}, ...path } },
      ...more,
    })

    const emit = (event: PageEvent): void => {
      for (const listener of [...listeners]) listener(event)
    }
    const self = { crash, emit }
    tabs.add(self)

    return {
      client,
      listeners,
      emit,
      crash,
      isDead: () => isDead,
      /** Closes the tab, or reloads it. */
      leave() {
        emit('hide')
        crash()
      },
      /** Crashes the tab after so many storage operations. */
      crashAfter(steps: number) {
        stepsLeft = steps
      },
      /** Delays this tab's messages, timers and takeovers of rooms until the returned function is called. */
      busy() {
        const waiting: (() => void)[] = []
        backlog = waiting
        return () => {
          backlog = undefined
          for (const run of waiting) run()
        }
      },
      /** Returns the unsent counts by room. */
      unsent: () => Object.fromEntries(client.status().unsent.map(({ room, count }) => [room, count])),
    }
  }

  onTestFinished(() => {
    for (const each of [...tabs]) each.crash()
    expect(errors).toEqual([])
  })

  return {
    tab,
    disk,
    errors,
    connections,
    pass: time.pass,
    timers: time.timers,
    /** Returns all that the browser holds. */
    leftovers: () => [
      ...existing,
      ...[...heldLocks, ...channels].map(({ name }) => name),
      ...[...connections].map(({ url }) => url),
    ],
    /** Makes all writes fail, except deletions. With `new storages`, creating a storage fails too. */
    setFull(what: typeof full) {
      full = what
    },
    /** Deletes all storages. Their open sessions fail at the next write. */
    evict() {
      disks.clear()
      existing.clear()
    },
    setOnline(online: boolean) {
      isOnline = online
      if (!online) for (const socket of sockets) socket.terminate()
      for (const each of tabs) each.emit(online ? 'online' : 'offline')
    },
  }
}
