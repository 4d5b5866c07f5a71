// A single NATS server with small limits, or behind a slow connection.

import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { addWinsSet, eventual } from 'meldkit'
import { natsRelay, natsStrong } from 'meldkit/engine/nats'
import { open } from 'meldkit/store'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type NatsOptions, startNats } from '../../../scripts/servers/nats'
import { haveServers } from '../../../scripts/servers/programs'
import { type NatsLink, natsLink } from '../../../src/adapters/engine/nats-link'
import { relayOver } from '../../../src/adapters/engine/nats-relay'

const deadline = { deadlineMs: 30_000 }
const put = (key: string, size: number) => [{ key, revision: '0', value: new Uint8Array(size) }]
const failure = (text: string) => ({ kind: 'failed', reason: expect.stringContaining(text) })
const delay = (ms: number) => new Promise(resolve => setTimeout(resolve, ms))

async function start(limits: NatsOptions) {
  const cluster = await startNats({ size: 1, ...limits })
  const options = { servers: [cluster.nodes[0]!.address], replicas: 1 }
  const connection = await connect({ servers: options.servers })
  const [strong, link] = [natsStrong(options), natsLink(options)]
  onTestFinished(async () => {
    await Promise.all([strong.close(), link.close(), connection.close()])
    await cluster.stop()
  })
  const { streams } = await jetstreamManager(connection)
  async function configure(config: object): Promise<void> {
    for await (const name of streams.names()) await streams.update(name, config)
  }
  return { options, strong, link, streams, configure }
}

describe.skipIf(!haveServers('nats'))('NATS', () => {
  test('a change above max_payload or max_msg_size is split, and a strong value fails', async () => {
    const { options, strong, configure } = await start({ messageBytesMax: 65_536 })
    expect(await strong.compareAndSet(put('a', 100_000), deadline)).toEqual(failure('at most 64512 bytes'))
    const store = await open(
      { cart: eventual(addWinsSet<string>()) },
      { replica: 'a', engine: { relay: natsRelay(options) } },
    )
    onTestFinished(() => store.close())
    const add = (item: string) => store.cart.change(cart => cart.add(item)).reached('engine', { deadline: '20s' })
    expect(await add('x'.repeat(100_000))).toMatchObject({ kind: 'ok' })
    await strong.read(['a'], deadline)
    await configure({ max_msg_size: 8192 })
    expect(await add('y'.repeat(20_000))).toMatchObject({ kind: 'ok' })
    expect(await strong.compareAndSet(put('a', 20_000), deadline)).toEqual(failure('exceeds maximum'))
    expect(await strong.compareAndSet(put('a', 20_000), deadline)).toEqual(failure('at most 7168 bytes'))
    await configure({ max_msg_size: -1 })
    expect(await strong.compareAndSet(put('a', 20_000), deadline)).toMatchObject({ kind: 'ok' })
  })

  test('a full stream or server fails a write, and stores nothing', async () => {
    const { strong, streams, configure } = await start({ storeBytesMax: 300_000 })
    await strong.compareAndSet(put('a', 1), deadline)
    await configure({ max_msgs: 1, discard: 'new' })
    expect(await strong.compareAndSet(put('b', 1), deadline)).toEqual(failure('maximum messages exceeded'))
    await configure({ max_msgs: -1 })
    await strong.compareAndSet(put('b', 400_000), deadline)
    const { state } = await streams.info('meldkit-values')
    expect(await strong.compareAndSet(put('c', 400_000), deadline)).toEqual(failure('insufficient resources'))
    expect((await streams.info('meldkit-values')).state.last_seq).toBe(state.last_seq)
  })

  test('each part of a snapshot has its own timeout, and is sent once', async () => {
    const { link, streams } = await start({ messageBytesMax: 2048 })
    let requests = 0
    const read: NatsLink['read'] = (ask, ...rest) => {
      requests++
      return link.read(ask, ...rest)
    }
    const relay = relayOver({ ...link, read }, 'nats')
    const snapshot = { bytes: Uint8Array.from({ length: 50 * 1024 }, (_, at) => at % 251), upTo: '1-1' }
    expect(await relay.saveSnapshot('s', snapshot, deadline)).toMatchObject({ kind: 'ok' })
    expect(await relay.loadSnapshot('s', deadline)).toEqual({ kind: 'ok', value: snapshot })
    expect((await streams.info('meldkit-parts')).state.messages).toBe(50)
    expect(requests).toBeGreaterThan(100)
  })

  test('a late answer counts, although the request was repeated', async () => {
    const { link } = await start({})
    let attempts = 0
    const ask = () => (++attempts === 1 ? delay(350).then(() => 'late') : new Promise(() => {}))
    expect(await link.read(ask, deadline)).toEqual({ kind: 'ok', value: 'late' })
  })
})
