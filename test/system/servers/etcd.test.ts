// The etcd engine on three real servers, with a killed leader and broken links. A checker verifies linearizability.

import { verdictText } from 'meldkit/check'
import { etcd } from 'meldkit/engine/etcd'
import { engineLaws } from 'meldkit/laws'
import type { StrongEngine } from 'meldkit/store'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { sellOverEtcd } from '../../../examples/engines/etcd'
import { type EtcdCluster, startEtcd } from '../../../scripts/servers/etcd'
import { haveServers } from '../../../scripts/servers/programs'
import { type CuttingProxy, cuttingProxy } from '../processes/support/proxy'
import { type Network, networkTo } from './support/faults'
import { caught, mistakes, raceOf, sleep } from './support/strong-race'

const isHere = haveServers('etcd')

let cluster: EtcdCluster
let network: Network
/** The links between the servers. */
const between: CuttingProxy[] = []

async function portBetween(listening: number): Promise<number> {
  const link = await cuttingProxy()
  link.aim(listening)
  between.push(link)
  return link.port
}

beforeAll(async () => {
  if (!isHere) return
  cluster = await startEtcd({ peerPort: portBetween })
  network = await networkTo(cluster.nodes)
})
afterAll(async () => {
  await network?.close()
  await cluster?.stop()
  await Promise.all(between.map(link => link.close()))
})

describe.skipIf(!isHere)('etcd keeps the laws of engines', () => {
  const faults = {
    cut: () => network.faults.cut(),
    stall: () => network.faults.stall(),
    heal: () => network.faults.heal(),
  }
  const strong = () => etcd({ hosts: network.addresses })
  for (const { name, run } of engineLaws({ strong, faults, patienceMs: 30_000 })) test(name, run)
})

test.skipIf(!isHere)('the example of docs/engines/etcd.md runs', () => sellOverEtcd(network.addresses))

describe.skipIf(!isHere)('clients of etcd', () => {
  const clientsOf = (count: number) => Array.from({ length: count }, () => etcd({ hosts: network.addresses }))
  const closeAll = (clients: readonly StrongEngine[]) => Promise.all(clients.map(client => client.close()))

  test('stay linearizable while the leader is killed, links are cut and slow, and a server hangs', async () => {
    const clients = clientsOf(5)
    const watcher = etcd({ hosts: network.addresses })
    const keys = ['race/a', 'race/b', 'race/c']
    const reported = new Map<string, string>()
    await watcher.watch(keys, ({ key, revision }) => reported.set(key, revision))
    const report = await raceOf(clients, {
      keys,
      deadlineMs: 1000,
      async happen(outcomes) {
        await sleep(500)
        const leader = await cluster.leader()
        await leader.kill()
        await sleep(1500)
        await leader.start()
        const next = cluster.nodes.indexOf(await cluster.leader())
        network.links[next]!.drop()
        await sleep(1000)
        network.links[next]!.heal()
        for (const link of network.links) link.delay(20)
        await sleep(1000)
        for (const link of network.links) link.delay(0)
        // It answers nothing, and keeps its connections.
        cluster.nodes[next]!.pause()
        await sleep(1500)
        cluster.nodes[next]!.resume()
        // Partition the servers from each other.
        for (const link of between) link.drop()
        await sleep(1000)
        for (const link of between) link.heal()
        await cluster.leader()
        await sleep(500)
        await expect.poll(() => outcomes['write ok'] ?? 0).toBeGreaterThan(20)
      },
    })
    console.log(report.outcomes)
    expect(report.verdict, verdictText(report.verdict)).toMatchObject({ kind: 'ok' })
    expect(report.lost).toEqual([])
    const last = await clients[0]!.read(keys, { deadlineMs: 30_000 })
    const revisions = last.kind === 'ok' ? last.value.map(({ revision }) => revision) : []
    await expect.poll(() => keys.map(key => reported.get(key))).toEqual(revisions)
    await closeAll([...clients, watcher])
  })

  test.each(Object.entries(mistakes))('are caught when one %s', async (name, withMistake) => {
    const clients = clientsOf(4)
    expect(await caught(clients, withMistake, name)).toBe(true)
    await closeAll(clients)
  })

  test('receive the newest state in a watch, even if its events were compacted', async () => {
    const [watcher] = clientsOf(1) as [StrongEngine]
    const reported: (string | undefined)[] = []
    const key = 'compacted'
    await watcher.watch([key], ({ value }) => reported.push(value && new TextDecoder().decode(value)))
    network.faults.cut()
    const direct = etcd({ hosts: cluster.nodes.map(({ address }) => address) })
    let revision = '0'
    for (const text of ['one', 'two', 'three']) {
      const value = new TextEncoder().encode(text)
      const swap = await direct.compareAndSet([{ key, revision, value }], { deadlineMs: 30_000 })
      if (swap.kind !== 'ok' || swap.value.kind !== 'swapped') throw new Error(`Expected a swap, got ${swap.kind}.`)
      revision = swap.value.entries[0]!.revision
    }
    const body = JSON.stringify({ revision, physical: true })
    await fetch(`http://${cluster.nodes[0]!.address}/v3/kv/compaction`, { method: 'POST', body })
    network.faults.heal()
    await expect.poll(() => reported).toEqual(['three'])
    await closeAll([watcher, direct])
  })
})
