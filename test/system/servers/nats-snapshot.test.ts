// Snapshots of which a NATS server has lost parts, as when it loses its power before they are on the disk.

import { type JetStreamManager, jetstreamManager } from '@nats-io/jetstream'
import { connect, type NatsConnection } from '@nats-io/transport-node'
import { natsRelay } from 'meldkit/engine/nats'
import type { RelayEngine } from 'meldkit/store'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type NatsCluster, startNats } from '../../../scripts/servers/nats'
import { haveServers } from '../../../scripts/servers/programs'

const deadline = { deadlineMs: 30_000 }

describe.skipIf(!haveServers('nats'))('a snapshot in NATS that has lost a part', () => {
  let cluster: NatsCluster
  let connection: NatsConnection
  let manager: JetStreamManager
  let relay: RelayEngine
  const positions: string[] = []
  const newClient = () => natsRelay({ servers: [cluster.nodes[0]!.address], replicas: 1 })
  beforeAll(async () => {
    cluster = await startNats({ size: 1 })
    const servers = cluster.nodes[0]!.address
    connection = await connect({ servers })
    manager = await jetstreamManager(connection)
    relay = newClient()
    for (let n = 1; n <= 9; n++) {
      const sent = await relay.publish('s', Uint8Array.of(n), deadline)
      positions.push(sent.kind === 'ok' ? sent.value : '')
    }
  })
  afterAll(async () => {
    await relay?.close()
    await connection?.close()
    await cluster?.stop()
  })

  const save = (n: number, ms = 30_000) =>
    relay.saveSnapshot('s', { bytes: Uint8Array.of(n), upTo: positions[n - 1]! }, { deadlineMs: ms })
  const load = () => relay.loadSnapshot('s', deadline)
  const snapshotOf = (n: number) => ({ kind: 'ok', value: { bytes: Uint8Array.of(n), upTo: positions[n - 1] } })
  async function loseNewest(): Promise<void> {
    const { state } = await manager.streams.info('meldkit-parts')
    await manager.streams.deleteMessage('meldkit-parts', state.last_seq)
  }
  async function messagesAfter(position: string | undefined): Promise<readonly (number | undefined)[]> {
    const events: (number | undefined)[] = []
    const end = await relay.follow('s', position, {
      message: bytes => void events.push(bytes[0]),
      gap: () => void events.push(undefined),
      connected() {},
    })
    await expect.poll(() => events.at(-1)).toBe(9)
    end()
    return events
  }

  test('is no loss when it was the first, since the stream has everything', async () => {
    expect(await save(2)).toMatchObject({ kind: 'ok' })
    expect(await load()).toEqual(snapshotOf(2))
    await loseNewest()
    expect(await load()).toEqual({ kind: 'ok', value: undefined })
    expect(await messagesAfter(undefined)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9])
  })

  test('is replaced by the one before, after which no message is missing', async () => {
    for (const n of [3, 4, 5]) expect(await save(n)).toMatchObject({ kind: 'ok' })
    expect(await load()).toEqual(snapshotOf(5))
    await loseNewest()
    expect(await load()).toEqual(snapshotOf(4))
    expect(await messagesAfter(positions[3])).toEqual([5, 6, 7, 8, 9])
  })

  test('is reported if the previous one is lost too, until there is a new one', async () => {
    await manager.streams.delete('meldkit-parts')
    const lost = await load()
    expect(lost.kind === 'failed' && lost.reason).toContain('NATS has lost parts of the snapshots of s.')
    await expect.poll(() => save(7, 2000), { timeout: 60_000 }).toMatchObject({ kind: 'ok' })
    expect(await load()).toEqual(snapshotOf(7))
  }, 120_000)

  // Otherwise a follower would loop between the gap and the missing snapshot.
  test('is reported if its head record is lost too', async () => {
    await manager.streams.purge('meldkit-values')
    // The other client remembers it.
    const late = newClient()
    expect(await late.loadSnapshot('s', deadline)).toMatchObject({ kind: 'failed' })
    expect(await save(8)).toMatchObject({ kind: 'ok' })
    expect(await late.loadSnapshot('s', deadline)).toEqual(snapshotOf(8))
    await late.close()
  })
})
