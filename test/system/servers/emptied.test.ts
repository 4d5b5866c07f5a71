// Servers that restart empty while stores and engines keep running.

import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { eventual, pnCounter } from 'meldkit'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { open, type RelayEngine, type StrongEngine } from 'meldkit/store'
import pg from 'pg'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { type NatsCluster, startNats } from '../../../scripts/servers/nats'
import { type PostgresServer, startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'

const deadline = { deadlineMs: 10_000 }

/** Runs two stores, one of which writes during the data loss, and a third that joins later. */
async function storesSurvive(relay: () => RelayEngine, lose: () => Promise<void>): Promise<void> {
  const openOne = (replica: string) =>
    open({ count: eventual(pnCounter()) }, { replica, store: 'emptied', engine: { relay: relay() } })
  const [ann, bob] = await Promise.all([openOne('ann'), openOne('bob')])
  ann.count.change(count => count.increment(2))
  await expect.poll(() => bob.count.value).toBe(2)
  await lose()
  bob.count.change(count => count.increment(3))
  // The existing stores must recover alone, before a new one could recreate the stream.
  await expect.poll(() => ann.count.value).toBe(5)
  const late = await openOne('late')
  await expect.poll(() => late.count.value).toBe(5)
  await Promise.all([ann, bob, late].map(store => store.close()))
}

/** Runs two clients, one of which has read the keys before the loss. */
async function registersGoOn(clients: readonly [StrongEngine, StrongEngine], lose: () => Promise<void>): Promise<void> {
  const [old, other] = clients
  const read = async (engine: StrongEngine, key: string) => {
    const answer = async () => {
      const outcome = await engine.read([key], deadline)
      return outcome.kind === 'ok' ? outcome.value[0] : outcome
    }
    await expect.poll(answer).toHaveProperty('revision')
    return (await answer()) as { revision: string; value: Uint8Array | undefined }
  }
  const write = async (engine: StrongEngine, key: string, revision: string, byte: number) =>
    engine.compareAndSet([{ key, revision, value: Uint8Array.of(byte) }], deadline)

  await read(other, 'x')
  let { revision } = await read(old, 'x')
  for (let n = 1; n <= 5; n++) {
    const swap = await write(old, 'x', revision, n)
    if (swap.kind !== 'ok' || swap.value.kind !== 'swapped') throw new Error(`Not written: ${JSON.stringify(swap)}`)
    revision = swap.value.entries[0]!.revision
  }
  await lose()
  const now = await read(other, 'x')
  expect(now.value).toBeUndefined()
  // The revision is from before the loss.
  await expect.poll(() => write(old, 'x', revision, 6)).toMatchObject({ kind: 'ok', value: { kind: 'changed' } })
  expect(await write(other, 'x', now.revision, 7)).toMatchObject({ kind: 'ok', value: { kind: 'swapped' } })
  for (const engine of clients) expect((await read(engine, 'x')).value).toEqual(Uint8Array.of(7))
  await Promise.all(clients.map(engine => engine.close()))
}

describe.skipIf(!haveServers('nats'))('a NATS server that has lost its streams', () => {
  let cluster: NatsCluster
  beforeAll(async () => {
    cluster = await startNats({ size: 1 })
  })
  afterAll(() => cluster?.stop())

  async function lose(): Promise<void> {
    const [server] = cluster.nodes
    const connection = await connect({ servers: server!.address })
    const manager = await jetstreamManager(connection)
    for await (const { config } of manager.streams.list()) await manager.streams.delete(config.name)
    await connection.close()
    await server!.kill()
    await server!.start()
  }
  const options = () => ({ servers: [cluster.nodes[0]!.address], replicas: 1 })

  test('gets them again from the stores', () => storesSurvive(() => natsRelay(options()), lose))
  test('accepts strong writes again', () => registersGoOn([natsStrong(options()), natsStrong(options())], lose))

  test('reports a gap to a follower before any message of the new stream', async () => {
    const [reader, writer] = [natsRelay(options()), natsRelay(options())]
    const publish = async (count: number) => {
      for (let n = 0; n < count; ) if ((await writer.publish('s', Uint8Array.of(n), deadline)).kind === 'ok') n++
    }
    await publish(3)
    const events: string[] = []
    const listener = { message: () => void events.push('message'), gap: () => void events.push('gap'), connected() {} }
    await reader.follow('s', undefined, listener)
    await expect.poll(() => events.length).toBe(3)
    await lose()
    await publish(20)
    await expect.poll(() => events[3]).toBe('gap')
    await Promise.all([reader, writer].map(engine => engine.close()))
  })
})

describe.skipIf(!haveServers('postgres'))('a PostgreSQL server that has lost its tables', () => {
  let server: PostgresServer
  let pool: pg.Pool
  beforeAll(async () => {
    server = await startPostgres()
    pool = new pg.Pool({ connectionString: server.url }).on('error', () => {})
  })
  afterAll(async () => {
    await server?.stop()
    await pool?.end()
  })

  async function lose(): Promise<void> {
    // This statement may be the victim of a deadlock.
    await vi.waitFor(() => pool.query('DROP TABLE meldkit_key, meldkit_stream, meldkit_message, meldkit_snapshot'))
  }

  test('gets its streams again from the stores', () => storesSurvive(() => postgresRelay(pool), lose))
  test('accepts strong writes again', () => registersGoOn([postgresStrong(pool), postgresStrong(pool)], lose))

  // As after a failover to a lagging standby.
  test('reports a lost tail to a follower, and refuses a snapshot that includes it', async () => {
    const relay = postgresRelay(pool)
    const positions: string[] = []
    for (let n = 0; n < 3; n++) {
      const sent = await relay.publish('end', Uint8Array.of(n), deadline)
      if (sent.kind === 'ok') positions.push(sent.value)
    }
    const events: string[] = []
    const listener = { message: () => void events.push('message'), gap: () => void events.push('gap'), connected() {} }
    await relay.follow('end', undefined, listener)
    await expect.poll(() => events).toEqual(['message', 'message', 'message'])
    await pool.query(`WITH gone AS (DELETE FROM meldkit_message WHERE stream = 'end' AND position > 1)
      UPDATE meldkit_stream SET last = 1 WHERE name = 'end'`)
    await expect.poll(() => events.at(-1)).toBe('gap')
    const save = (upTo = '') => relay.saveSnapshot('end', { bytes: Uint8Array.of(1), upTo }, deadline)
    expect(await save(positions[2])).toMatchObject({ kind: 'failed' })
    expect(await save(positions[0])).toMatchObject({ kind: 'ok' })
    await relay.close()
  })
})
