// A client without a server or other tabs, for the tests of the framework bindings.

import { eventual, register } from 'meldkit'
import { roomClient } from 'meldkit/rooms/client'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { onTestFinished } from 'vitest'
import { systemClock } from '../../../src/runtime/platform'
import { manualClock } from './clock'

const schema = { title: eventual(register('empty')) }

export function aloneClient() {
  const { clock, pass } = manualClock()
  const disks = new Map<string, MemoryStorage>()
  const disk = (name: string) => disks.set(name, disks.get(name) ?? memoryStorage(name)).get(name)!
  /** The rooms whose transport runs, and all that have started one. */
  const [connected, started] = [new Set<string>(), [] as string[]]
  /** A broken disk opens no storage. On a full one, rooms would work from memory. */
  const device = { isBroken: false }
  const client = roomClient({
    url: 'ws://127.0.0.1',
    storage: name => ({
      ...disk(name),
      open: whenFree => (device.isBroken ? Promise.reject(new Error('The disk is broken')) : disk(name).open(whenFree)),
    }),
    clock,
    paths: { events: { schema, clock: systemClock } },
    transport: (label, { room }) => ({
      label,
      role: 'client',
      async start() {
        connected.add(room)
        started.push(room)
        return async () => void connected.delete(room)
      },
    }),
  })
  onTestFinished(() => client.close())
  return { client, pass, started, device, list: disk('rooms:'), connected: () => [...connected] }
}

export type AloneClient = ReturnType<typeof aloneClient>['client']
