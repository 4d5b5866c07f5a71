// A strong value near the limit of an engine stays writable across restarts.

import { register, strong } from 'meldkit'
import { etcd } from 'meldkit/engine/etcd'
import { natsStrong } from 'meldkit/engine/nats'
import { introduceRedis, redisStrong } from 'meldkit/engine/redis'
import { open, type StrongEngine } from 'meldkit/store'
import { expect, onTestFinished, test } from 'vitest'
import { startEtcd } from '../../../scripts/servers/etcd'
import { startNats } from '../../../scripts/servers/nats'
import { haveServers } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'

async function restartsWrite(engine: () => StrongEngine): Promise<void> {
  for (let n = 0; n < 3; n++) {
    const store = await open({ doc: strong(register('')) }, { replica: 'shop', engine: { strong: engine() } })
    const text = String(n).padEnd(1_030_000, 'x')
    const outcome = await store.doc.update(() => text, { deadline: '30s' })
    await store.close()
    expect(outcome.kind === 'ok' ? outcome.value === text : outcome).toBe(true)
  }
}

test.runIf(haveServers('etcd'))('etcd', async () => {
  const { nodes, stop } = await startEtcd({ size: 1 })
  onTestFinished(stop)
  await restartsWrite(() => etcd({ hosts: nodes.map(({ address }) => address) }))
})

test.runIf(haveServers('nats'))('NATS', async () => {
  const { nodes, stop } = await startNats()
  onTestFinished(stop)
  await restartsWrite(() => natsStrong({ servers: nodes.map(({ address }) => address) }))
})

test.runIf(haveServers('redis'))('Redis', async () => {
  const { nodes, stop } = await startRedis(['a', 'b', 'c'])
  onTestFinished(stop)
  const instances = Object.fromEntries(nodes.map(({ address }, at) => [`r${at}`, `redis://${address}`]))
  await introduceRedis(instances)
  await restartsWrite(() => redisStrong(instances))
})
