// Watches a fake etcd cluster.

import { EventEmitter } from 'node:events'
import { expect, test } from 'vitest'
import type { EtcdCluster } from '../../../src/adapters/engine/etcd-cluster'
import { type EtcdState, watchEtcd } from '../../../src/adapters/engine/etcd-cluster'
import type { EngineEntry } from '../../../src/runtime/engine-adapter'

test('a watch reports the current value after a restore makes revisions go backwards', async () => {
  let isClosed = false
  const stream = { on() {}, write() {}, cancel() {} }
  const cluster = {
    server: () => ({ watchClient: { watch: async () => stream } }),
    rotate() {},
    pause: () => new Promise(resolve => setTimeout(resolve, 1)),
    isClosed: () => isClosed,
  } as unknown as EtcdCluster
  const entry = (byte: number, revision: string): EngineEntry => ({ key: 'x', value: Uint8Array.of(byte), revision })
  let state: EtcdState = { revision: 100, entries: [entry(1, '90')] }
  const reported: EngineEntry[] = []
  const end = await watchEtcd(
    cluster,
    ['x'],
    async () => state,
    each => reported.push(each),
  )
  state = { revision: 5, entries: [entry(2, '4')] }
  await expect.poll(() => reported).toEqual([entry(2, '4')])
  state = { revision: 6, entries: [entry(3, '6')] }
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
