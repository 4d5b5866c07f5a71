// The guards of a server's datagrams, and both uses with node-datachannel at each end.

import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Store } from 'meldkit/store'
import { type DatagramClientOptions, datagramServer, webRtc, webSocketWithDatagrams } from 'meldkit/transport/webrtc'
import nodeDataChannel from 'node-datachannel'
import { RTCPeerConnection } from 'node-datachannel/polyfill'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { datagramProtocol, signal, signalKind } from '../../../src/adapters/transport/signals'
import { behavesAsTransport } from '../../adapters/transport/support'
import { countedPackets, filterPackets, host, roomServer } from './support/network'
import { schema } from './support/schema'

const peers: LocalPeer[] = []

class LocalPeer extends RTCPeerConnection {
  readonly channels: RTCDataChannel[] = []

  constructor() {
    super({ iceServers: [], bindAddress: host } as RTCConfiguration)
    peers.push(this)
  }

  override createDataChannel(label: string, options?: RTCDataChannelInit) {
    const channel = super.createDataChannel(label, options)
    this.channels.push(channel)
    return channel
  }
}

const udpSockets = () => readFileSync('/proc/self/net/udp', 'utf8').trim().split('\n').length - 1

beforeEach(async () => {
  filterPackets()
  for (const peer of peers.splice(0)) peer.close()
  await expect.poll(udpSockets).toBe(0)
})

async function serve(options?: Parameters<typeof roomServer>[0]) {
  const server = await roomServer(options)
  onTestFinished(server.close)
  return server
}

async function join(url: string, options: DatagramClientOptions = {}) {
  const transport = webSocketWithDatagrams(url, { WebSocket, RTCPeerConnection: LocalPeer, ...options })
  const store = await open(schema, { peers: [transport], onRefused() {} })
  onTestFinished(() => store.close())
  return store
}

const uses = (store: Store<typeof schema>) => expect.poll(() => store.status().peers.server?.usesDatagrams === true)

/** Returns a WebSocket class that sends other messages in place of each offer. */
const offering = (change: (offer: Uint8Array) => Uint8Array[]) =>
  class extends WebSocket {
    override send(bytes: Uint8Array): void {
      for (const each of signalKind(bytes) === 'offer' ? change(bytes) : [bytes]) super.send(each)
    }
  }

describe('a server', () => {
  test('ends the datagrams with the WebSocket', async () => {
    let isAllowed = true
    const server = await serve({ authorize: () => isAllowed })
    await uses(await join(server.url())).toBe(true)
    expect(udpSockets()).toBe(2)
    isAllowed = false
    await server.reauthorize()
    await expect.poll(udpSockets).toBe(0)
  })

  test('takes no offer before it has authorized the client', async () => {
    const socket = new WebSocket((await serve()).url(), ['meldkit.1', datagramProtocol])
    await once(socket, 'open')
    socket.send(signal('offer', Buffer.from(`0\nabcd\n${'p'.repeat(22)}\nsha-256 ${'AB:'.repeat(31)}CD`)))
    expect(`${await once(socket, 'close')}`).toContain('input was refused')
    expect(udpSockets()).toBe(0)
  })

  test('takes no second offer', async () => {
    const store = await join((await serve()).url(), { WebSocket: offering(offer => [offer, offer]), firstMs: 60_000 })
    await expect.poll(() => JSON.stringify(store.status())).toContain('input was refused')
  })

  test('sends nothing until a packet of the client arrives, whatever its offer names', async () => {
    // The library wakes its thread with packets to its own port.
    filterPackets('udp sport 7002 udp dport 7002 accept', 'udp sport 7002 counter', 'udp dport 7002 counter drop')
    const server = await serve({ datagrams: datagramServer(nodeDataChannel, { host, port: 7002 }) })
    const named = Buffer.from(`\r\na=candidate:1 1 UDP 1 ${host} 7009 typ host`)
    await join(server.url(), { WebSocket: offering(offer => [Buffer.concat([offer, named])]) })
    await join(server.url())
    await expect.poll(() => countedPackets()[1]).toBeGreaterThan(2)
    expect(countedPackets()[0]).toBe(0)
  })

  test('applies its rate limits to datagrams, and still gets the last value', async () => {
    const accepted: unknown[] = []
    const canApply = ({ value }: { value: { players?: { at: number } } }) => accepted.push(value.players?.at) > 0
    const server = await serve({ rateLimits: { user: { messages: 5 } }, canApply })
    const store = await join(server.url())
    await uses(store).toBe(true)
    for (let at = 1; at <= 300; at++)
      await sleep(
        5,
        store.players.change(me => me.set({ at })),
      )
    await expect.poll(() => accepted.at(-1)).toBe(300)
    expect(accepted.length).toBeLessThan(150)
  })

  test.each([
    ['text', (peer: LocalPeer) => peer.channels[0]!.send('hello')],
    ['another channel', (peer: LocalPeer) => peer.createDataChannel('more')],
    ['a flood', (peer: LocalPeer) => Array.from({ length: 30_000 }, () => peer.channels[0]!.send(new Uint8Array(3)))],
  ])('ends a session that sends %s, and offers a new one', async (_, misbehave) => {
    const store = await join((await serve()).url())
    await uses(store).toBe(true)
    misbehave(peers[0]!)
    await expect.poll(() => peers.length).toBe(2)
    await uses(store).toBe(true)
  })

  test('announces its public address', async () => {
    filterPackets('ip daddr 127.0.0.2 udp dport 7003 counter')
    const datagrams = datagramServer(nodeDataChannel, { host, port: 7003, publicHost: '127.0.0.2' })
    await join((await serve({ datagrams })).url())
    await expect.poll(() => countedPackets()[0]).toBeGreaterThan(0)
  })

  test('reports a port in use once, and recovers when it is free', async () => {
    const errors: unknown[] = []
    const other = createSocket('udp4').bind(7004, host)
    const datagrams = datagramServer(nodeDataChannel, { host, port: 7004 })
    const server = await serve({ datagrams, onError: error => errors.push(error) })
    const store = await join(server.url())
    await expect.poll(() => peers.length).toBeGreaterThan(1)
    expect((await store.synced()).kind).toBe('ok')
    other.close()
    await uses(store).toBe(true)
    expect(errors.map(String)).toEqual([expect.stringContaining('no other process has the UDP port')])
  })

  test('without the option serves such a client over the WebSocket', async () => {
    const store = await join((await serve({ datagrams: undefined as never })).url())
    expect([(await store.synced()).kind, peers]).toEqual(['ok', []])
  })
})

describe('a call', () => {
  /** This implementation makes an offer for its first channel, so the callee joins after it has answered. */
  async function dial(caller: ReturnType<typeof webRtc>, callee: typeof caller, lateMs = 0) {
    const near = new LocalPeer()
    const far = new LocalPeer()
    const remove = caller.add(near, { user: 'guest' })
    await expect.poll(() => near.iceGatheringState).toBe('complete')
    await far.setRemoteDescription(near.localDescription!)
    await expect.poll(() => far.iceGatheringState).toBe('complete')
    await near.setRemoteDescription(far.localDescription!)
    if (lateMs > 0) await sleep(lateMs)
    callee.add(far)
    return remove
  }

  test('behaves like every transport', async () => {
    const ends = { a: webRtc(undefined, { firstMs: 5 }), b: webRtc(undefined, { firstMs: 5 }) }
    await dial(ends.a, ends.b)
    await behavesAsTransport(ends)
  })

  test('continues when a store takes over the storage of another tab', async () => {
    const calls = [webRtc(), webRtc()] as const
    const storage = memoryStorage()
    const firstTab = await open(schema, { storage })
    const ann = await open(schema, { storage, peers: [calls[0]] })
    const bob = await open(schema, { peers: [calls[1]] })
    for (const store of [ann, bob]) onTestFinished(() => store.close())
    await dial(...calls)
    await bob.synced()
    firstTab.notes.change(notes => notes.insert(0, 'Agenda'))
    await firstTab.close()
    await expect.poll(() => `${bob.notes.value}`).toBe('Agenda')
    await expect.poll(() => bob.status().peers[ann.status().replica]?.usesDatagrams).toBe(true)
  })

  test('takes participants who join and leave while the store is open', async () => {
    const calls = [webRtc(), webRtc(), webRtc()] as const
    const ann = await open(schema, { peers: [calls[0]], authorize: ({ info }) => info.user === 'guest' })
    const bob = await open(schema, { replica: 'bob', peers: [calls[1]] })
    const cy = await open(schema, { peers: [calls[2]] })
    for (const store of [ann, bob, cy]) onTestFinished(() => store.close())
    bob.players.change(me => me.set({ at: 1 }))
    const remove = await dial(calls[0], calls[1])
    await dial(calls[0], calls[2], 1200)
    await expect.poll(() => cy.players.value.get('bob')?.at).toBe(1)
    await expect.poll(() => Object.values(cy.status().peers)[0]?.usesDatagrams).toBe(true)
    remove()
    await expect.poll(() => cy.players.value.size).toBe(0)
  })
})
