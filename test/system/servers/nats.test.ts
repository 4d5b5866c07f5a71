// NATS JetStream as an engine: three real servers, of which leaders are killed and links break.

import { createHash } from 'node:crypto'
import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { eventual, pnCounter } from 'meldkit'
import { verdictText } from 'meldkit/check'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { engineLaws } from 'meldkit/laws'
import { open, type RelayEngine } from 'meldkit/store'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { sellOverNats } from '../../../examples/engines/nats'
import { type NatsCluster, startNats } from '../../../scripts/servers/nats'
import { haveServers } from '../../../scripts/servers/programs'
import { type Network, networkTo } from './support/faults'
import { relayRace } from './support/relay-race'
import { caught, mistakes, raceOf, sleep } from './support/strong-race'

const isHere = haveServers('nats')

let cluster: NatsCluster
let network: Network
beforeAll(async () => {
  if (!isHere) return
  cluster = await startNats()
  network = await networkTo(cluster.nodes)
})
afterAll(async () => {
  await network?.close()
  await cluster?.stop()
})

describe.skipIf(!isHere)('NATS keeps the laws of engines', () => {
  const faults = {
    cut: () => network.faults.cut(),
    stall: () => network.faults.stall(),
    heal: () => network.faults.heal(),
  }
  const strong = () => natsStrong({ servers: network.addresses })
  // A stream with three replicas takes half a second to begin, and the laws make dozens.
  const relay = () => natsRelay({ servers: network.addresses, name: 'laws', replicas: 1 })
  for (const { name, run } of engineLaws({ strong, relay, faults, patienceMs: 30_000 })) test(name, run)
})

test.skipIf(!isHere)('the example of docs/engines/nats.md runs', () => sellOverNats(network.addresses))

describe.skipIf(!isHere)('clients of NATS', () => {
  const closeAll = (clients: readonly { readonly close: () => Promise<void> }[]) =>
    Promise.all(clients.map(client => client.close()))

  const stream = 'race'
  const nameOf = (name: string, of = 'meldkit') =>
    `${of}-stream-${createHash('sha256').update(name).digest('base64url')}`
  const streams = ['meldkit-values', nameOf(stream)]

  /** Both races share one series of faults, since a NATS election takes seconds. */
  async function trouble(): Promise<void> {
    await sleep(700)
    const leader = await cluster.leader(streams[0])
    await leader.kill()
    for (const each of streams) await cluster.leader(each)
    await sleep(700)
    await leader.start()
    const next = cluster.nodes.indexOf(await cluster.leader(streams[1]))
    network.links[next]!.drop()
    await sleep(700)
    network.links[next]!.heal()
    for (const link of network.links) link.delay(20)
    await sleep(700)
    for (const link of network.links) link.delay(0)
    await sleep(300)
  }

  test('stay linearizable and lose no message while leaders are killed and links are cut or slow', async () => {
    const strong = Array.from({ length: 5 }, () => natsStrong({ servers: network.addresses }))
    const relays = Array.from({ length: 5 }, () => natsRelay({ servers: network.addresses }))
    const happen = trouble()
    const [race, relay] = await Promise.all([
      raceOf(strong, {
        ...{ keys: ['race/a', 'race/b', 'race/c'], deadlineMs: 1000 },
        async happen(outcomes) {
          await happen
          await expect.poll(() => outcomes['write ok'] ?? 0).toBeGreaterThan(20)
        },
      }),
      relayRace(relays.slice(0, 3), relays.slice(3), { stream, deadlineMs: 1000, happen: () => happen }),
    ])
    console.log(race.outcomes, relay)
    expect(race.verdict, verdictText(race.verdict)).toMatchObject({ kind: 'ok' })
    expect(race.lost).toEqual([])
    expect(relay).toMatchObject({ lost: [], disordered: [], isSame: true })
    // Otherwise the race has tested nothing.
    expect(relay.acknowledged).toBeGreaterThan(20)
    await closeAll([...strong, ...relays])
  })

  test.each(Object.entries(mistakes))('are caught when one %s', async (name, withMistake) => {
    const clients = Array.from({ length: 4 }, () => natsStrong({ servers: network.addresses }))
    expect(await caught(clients, withMistake, name)).toBe(true)
    await closeAll(clients)
  })

  test('are caught when a message counts as acknowledged that was only sent', async () => {
    const clients = Array.from({ length: 2 }, () => natsRelay({ servers: network.addresses }))
    const [writer, follower] = clients as [RelayEngine, RelayEngine]
    const hasty: RelayEngine = {
      ...writer,
      async publish(stream, message, deadline) {
        const sent = await writer.publish(stream, message, deadline)
        return sent.kind === 'ok' ? sent : { kind: 'ok', value: '' }
      },
    }
    const report = await relayRace([hasty], [follower], {
      ...{ stream: 'hasty', deadlineMs: 100 },
      async happen() {
        await sleep(200)
        network.faults.cut()
        await sleep(400)
        network.faults.heal()
      },
    })
    expect(report.lost).not.toEqual([])
    await closeAll(clients)
  })

  test('rebuild a lost stream from the data of the stores', async () => {
    const schema = { count: eventual(pnCounter()) }
    const openOne = (replica: string) =>
      open(schema, {
        ...{ replica, store: 'lost' },
        engine: { relay: natsRelay({ servers: network.addresses, name: 'laws', replicas: 1 }) },
      })
    const [ann, bob] = await Promise.all([openOne('ann'), openOne('bob')])
    ann.count.change(count => count.increment(2))
    await expect.poll(() => bob.count.value).toBe(2)
    const connection = await connect({ servers: cluster.nodes[0]!.address })
    const manager = await jetstreamManager(connection)
    expect(await manager.streams.delete(nameOf('lost/stream', 'laws'))).toBe(true)
    await connection.close()
    bob.count.change(count => count.increment(3))
    const late = await openOne('late')
    await expect.poll(() => [ann, late].map(({ count }) => count.value)).toEqual([5, 5])
    await closeAll([ann, bob, late])
  })
})
