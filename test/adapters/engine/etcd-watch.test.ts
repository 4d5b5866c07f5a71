// Watches a fake etcd cluster.

import { EventEmitter } from 'node:events'
import { describe, expect, test, vi } from 'vitest'
import type { EtcdCluster } from '../../../src/adapters/engine/etcd-cluster'
import { type EtcdState, watchEtcd } from '../../../src/adapters/engine/etcd-cluster'
import type { EngineEntry } from '../../../src/runtime/engine-adapter'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { entry } from './support'

test('a watch reports the current value after a restore makes revisions go backwards', async () => {
  let isClosed = false
  const stream = { on() {}, write() {}, cancel() {} }
  const cluster = {
    server: () => ({ watchClient: { watch: async () => stream } }),
    rotate() {},
    pause: () => new Promise(resolve => setTimeout(resolve, 1)),
    isClosed: () => isClosed,
  } as unknown as EtcdCluster
  let state: EtcdState = { revision: 100, entries: [entry(90, 1)] }
  const reported: EngineEntry[] = []
  const end = await watchEtcd(
    cluster,
    ['x'],
    async () => state,
    each => reported.push(each),
  )
  state = { revision: 5, entries: [entry(4, 2)] }
  await expect.poll(() => reported).toEqual([entry(4, 2)])
  state = { revision: 6, entries: [entry(6, 3)] }
  await expect.poll(() => reported.length).toBe(2)
  isClosed = true
  end()
})

test('a watch reports new events, skips old ones, and resubscribes when etcd cancels it', async () => {
  const streams: EventEmitter[] = []
  const starts: number[] = []
  async function watch() {
    const write = (request: { create_request: { start_revision: number } }) =>
      starts.push(request.create_request.start_revision)
    streams.push(Object.assign(new EventEmitter(), { write, cancel() {} }))
    return streams.at(-1)
  }
  // Only the short pause after a failure ever ends.
  const pause = (ms: number) => new Promise(resolve => ms < 1000 && setImmediate(resolve))
  const cluster = { server: () => ({ watchClient: { watch } }), pause, isClosed: () => false } as unknown as EtcdCluster
  let revision = 5
  const read = async () => ({ revision, entries: [{ key: 'x', value: undefined, revision: '0' }] })
  const reported: string[] = []
  const end = await watchEtcd(cluster, ['x'], read, entry => reported.push(`${entry.revision}:${entry.value}`))
  const event = (type: string, at: number) => ({ type, kv: { key: 'x', value: [at], mod_revision: `${at}` } })
  streams[0]?.emit('data', { events: [event('Put', 5), event('Put', 6), event('Delete', 7)] })
  revision = 8
  streams[0]?.emit('data', { canceled: true, events: [event('Put', 8)] })
  await expect.poll(() => starts).toEqual([6, 9])
  end()
  streams[1]?.emit('data', { events: [event('Put', 9)] })
  expect(reported).toEqual(['6:6', '0:undefined'])
})

describe('a watch on revision 5', () => {
  async function watching({ clock }: VirtualTime) {
    const streams: (EventEmitter & { isOpen: boolean })[] = []
    const server = {
      state: { revision: 5, entries: [entry(3, 1)] } as EtcdState | undefined,
      isClosed: false,
      rotations: 0,
    }
    async function watch() {
      const stream = Object.assign(new EventEmitter(), { isOpen: true, write() {} })
      streams.push(Object.assign(stream, { cancel: () => Object.assign(stream, { isOpen: false }).emit('end') }))
      return stream
    }
    const cluster = {
      server: () => ({ watchClient: { watch } }),
      rotate: () => server.rotations++,
      pause: (ms: number) => new Promise<void>(resolve => clock.after(ms, resolve, true)),
      isClosed: () => server.isClosed,
    } as unknown as EtcdCluster
    const read = vi.fn(async () => server.state)
    const reported: string[] = []
    const end = await watchEtcd(cluster, ['x'], read, ({ revision }) => reported.push(revision))
    read.mockClear()
    const put = (revision: number, stream = streams.at(-1)) =>
      stream?.emit('data', { events: [{ type: 'Put', kv: { key: 'x', value: [1], mod_revision: `${revision}` } }] })
    return { server, streams, read, reported, end, put, open: () => streams.map(({ isOpen }) => isOpen) }
  }

  test(
    'keeps a stream that is up to date, and ignores a read that is older than its events',
    inVirtualTime(async time => {
      const { server, read, reported, put, open } = await watching(time)
      put(7)
      await time.pass(4999)
      expect(read).not.toHaveBeenCalled()
      await time.pass(1)
      server.state = { revision: 8, entries: [entry(7, 1)] }
      await time.pass(5000)
      expect([read.mock.calls.length, reported, open(), server.rotations]).toEqual([2, ['7'], [true], 0])
    }),
  )

  test(
    'moves to the next server if its stream has missed a change',
    inVirtualTime(async time => {
      const { server, streams, read, reported, put, open } = await watching(time)
      server.state = { revision: 6, entries: [entry(6, 2)] }
      await time.pass(5000)
      put(7, streams[0])
      streams[0]?.emit('error')
      put(8)
      await time.pass(1000)
      expect([reported, open(), server.rotations, read.mock.calls.length]).toEqual([['6', '8'], [false, true], 1, 1])
    }),
  )

  test.each(['error', 'end'])(
    'replaces a stream after its %s and a pause, on the same server',
    inVirtualTime(async (time, event: string) => {
      const { server, streams, open } = await watching(time)
      streams[0]?.emit(event)
      await time.pass(10)
      expect(streams).toHaveLength(1)
      await time.pass(100)
      expect([open(), server.rotations]).toEqual([[false, true], 0])
    }),
  )

  test(
    'drops its stream while reads fail, and retries them soon',
    inVirtualTime(async time => {
      const { server, open } = await watching(time)
      const { state } = server
      server.state = undefined
      await time.pass(5000)
      expect(open()).toEqual([false])
      server.state = state
      await time.pass(200)
      expect(open()).toEqual([false, true])
    }),
  )

  test.each(['ends', 'is closed'])(
    'cancels its stream and reports nothing more once it %s',
    inVirtualTime(async (time, how: string) => {
      const { server, read, reported, end, put, open } = await watching(time)
      if (how === 'ends') end()
      else server.isClosed = true
      expect(open()).toEqual([how !== 'ends'])
      put(6)
      await time.pass(5000)
      read.mockClear()
      await time.pass(20_000)
      expect([reported, open(), read.mock.calls, time.pending()]).toEqual([[], [false], [], []])
    }),
  )
})
