// Watching etcd when its revisions go back, as after a restore from a backup: a cluster that is only played.

import { expect, test } from 'vitest'
import type { EtcdCluster } from '../../src/adapters/engine/etcd-cluster'
import { type EtcdState, watchEtcd } from '../../src/adapters/engine/etcd-cluster'
import type { EngineEntry } from '../../src/store/engine-adapter'

test('who watches is told what there is when revisions go back', async () => {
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
  const told: EngineEntry[] = []
  const end = await watchEtcd(
    cluster,
    ['x'],
    async () => state,
    each => told.push(each),
  )
  state = { revision: 5, entries: [entry(2, '4')] }
  await expect.poll(() => told).toEqual([entry(2, '4')])
  state = { revision: 6, entries: [entry(3, '6')] }
  await expect.poll(() => told.length).toBe(2)
  isClosed = true
  end()
})
