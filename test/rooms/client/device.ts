// The storages, locks and channels of one device, in fake time. Its tabs have no rooms.

import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { PageEvent, Storage } from 'meldkit/store'
import { expect, onTestFinished, vi } from 'vitest'
import { hostOf, localLocks } from '../../../src/rooms/client/host'
import { type Listed, roomsIn, transact } from '../../../src/rooms/client/room-list'
import { newTab, type TabEvents } from '../../../src/rooms/client/tab'
import { fakeClock, pass } from '../fake-time'

export const quotaError = new Error('QuotaExceededError')

export function newDevice() {
  const clock = fakeClock()
  const disks = new Map<string, MemoryStorage>()
  const disk = (name: string) => disks.set(name, disks.get(name) ?? memoryStorage(name)).get(name)!
  /** The errors of the storages that cannot be opened. */
  const broken = new Map<string, Error>()
  const storage = (name: string): Storage => ({
    label: name,
    open: whenFree => (broken.has(name) ? Promise.reject(broken.get(name)) : disk(name).open(whenFree)),
    delete: async () => void disks.delete(name),
  })
  const shared = localLocks()
  const held = new Set<object>()
  const request: typeof shared.request = (name, options, hold) =>
    shared.request(name, options, () => {
      if (options.mode === 'shared') held.add(hold)
      return hold().finally(() => held.delete(hold))
    })
  const channels = new Set<Channel>()
  const posted: (string | undefined)[] = []
  class Channel {
    onmessage: ((event: never) => void) | null = null
    constructor(readonly name: string) {
      channels.add(this)
    }
    postMessage(data: { kind?: string }): void {
      posted.push(data.kind)
      for (const other of channels)
        if (other !== this && other.name === this.name) queueMicrotask(() => other.onmessage?.({ data } as never))
    }
    close(): void {
      channels.delete(this)
    }
  }
  const errors: unknown[] = []
  onTestFinished(() => void expect(errors).toEqual([]))

  function page(user = 'ann') {
    const listeners = new Set<(event: PageEvent) => void>()
    const subscribe = (listener: (event: PageEvent) => void) =>
      listeners.add(listener) && (() => void listeners.delete(listener))
    const options = {
      ...{ url: 'ws://127.0.0.1', user, storage, clock, page: { subscribe } },
      tabs: { locks: { request }, BroadcastChannel: Channel },
      onError: (error: unknown) => void errors.push(error),
    }
    function emit(event: PageEvent) {
      for (const listener of listeners) listener(event)
      return pass()
    }
    return { options, listeners, emit, host: hostOf(options as never) }
  }

  function start(user?: string) {
    const own = page(user)
    const events = {
      ...{ changed: vi.fn(), regrouped: vi.fn(), relisted: vi.fn(), missedEnd: vi.fn() },
      drained: vi.fn<TabEvents['drained']>(async () => {}),
      cleared: vi.fn<TabEvents['cleared']>(() => []),
      closeRooms: vi.fn(async () => {}),
    }
    const tab = newTab(own.host, events)
    const list = (key: string, listed: Listed) => tab.edit(({ rooms }) => rooms.set(key, listed)).then(() => pass())
    return { ...own, ...events, tab, list, shown: () => Object.fromEntries(tab.snapshot.rooms) }
  }

  async function join(user?: string) {
    const started = start(user)
    const name = await started.tab.ready()
    await pass()
    return { ...started, name }
  }

  const stored = async () => Object.fromEntries(await transact(page().host, 'rooms:ann', roomsIn))
  return { clock, disks, disk, broken, held, channels, posted, errors, page, start, join, stored }
}
