// Syncs over the fake peer connections of a call, in virtual time. The tests play the other participant.

import { webRtc } from 'meldkit/transport/webrtc'
import { expect, test } from 'vitest'
import { chunksOf } from '../../../../src/adapters/transport/webrtc/chunks'
import { errorNaming } from '../../../support/naming'
import { inVirtualTime } from '../../../support/virtual-time'
import { type FakeChannel, FakePeer, fakeHost, packet } from './fakes'

const frame = Uint8Array.of(1, 2)
const handshake = (channel: FakeChannel) => channel.receive(JSON.stringify({ meldkit: 'open', mine: 5 }))
const kindsSent = ({ sent }: FakeChannel) => sent.splice(0).map(text => JSON.parse(`${text}`).meldkit)

async function call() {
  const [peer, host] = [new FakePeer(), fakeHost()]
  const transport = webRtc(peer, { firstMs: 1 })
  const stop = await transport.start(host)
  const [ordered, datagrams] = peer.channels as [FakeChannel, FakeChannel]
  handshake(ordered)
  ordered.sent.length = 0
  return { ...host, peer, transport, stop, ordered, datagrams }
}

test.each([0, 1022])('the channels %i and the next are negotiated, and only the first is reliable', channelId => {
  const peer = new FakePeer()
  webRtc(peer, { channelId })
  expect(peer.channels.map(({ options, binaryType }) => [options, binaryType])).toEqual([
    [{ negotiated: true, id: channelId }, 'arraybuffer'],
    [{ negotiated: true, id: channelId + 1, ordered: false, maxRetransmits: 0 }, 'arraybuffer'],
  ])
})

test.each([-1, 1023, 199, 201])('the channel id %i is refused next to the default', channelId => {
  const peer = new FakePeer()
  webRtc(peer)
  expect(() => webRtc(peer, { channelId })).toThrow(errorNaming('argument', `${channelId}`))
})

test(
  'frames and datagrams travel over their own channels, and stopping leaves no listener or timer',
  inVirtualTime(async ({ pass, pending }) => {
    const { peer, ordered, datagrams, connections, handlers, stop } = await call()
    await pass(1)
    peer.become('disconnected')
    connections[0]!.send(frame)
    connections[0]!.sendDatagram!(frame)
    expect(ordered.sent.splice(0)).toEqual(chunksOf({ meldkit: 'frame', to: 5, frame }))
    expect(datagrams.sent).toEqual([packet.ping(1), packet.data(0, ...frame)])
    for (const chunk of chunksOf({ meldkit: 'frame', to: 2 ** 32, frame })) ordered.receive(chunk)
    datagrams.receive(packet.data(0, 7))
    expect([handlers.frame.mock.calls, handlers.datagram.mock.calls]).toEqual([[[frame]], [[Uint8Array.of(7)]]])
    await stop()
    expect([kindsSent(ordered), handlers.closed.mock.calls.length]).toEqual([['close'], 1])
    expect([peer.listeners.size, pending()]).toEqual([0, []])
    for (const channel of peer.channels) expect(channel).toMatchObject({ onopen: null, onmessage: null, onclose: null })
  }),
)

test(
  'the channels serve one store at a time',
  inVirtualTime(async () => {
    const { peer, transport, stop } = await call()
    const inUse = errorNaming('argument', '200', '201')
    const [free, other, empty] = [new FakePeer(), webRtc(), webRtc()]
    await empty.start(fakeHost())
    await expect(empty.start(fakeHost())).rejects.toThrow(inUse)
    expect(() => empty.add(peer)).toThrow(inUse)
    for (const each of [free, peer]) other.add(each)
    await expect(other.start(fakeHost())).rejects.toThrow(inUse)
    expect(free.listeners.size).toBe(0)
    await stop()
    await (await other.start(fakeHost()))()
    await transport.start(fakeHost())
    expect([peer.channels.length, peer.listeners.size]).toEqual([2, 1])
  }),
)

test(
  'a participant can join and leave while the store runs',
  inVirtualTime(async () => {
    const { transport, connections, handlers, stop } = await call()
    const peer = new FakePeer()
    const remove = transport.add(peer, { user: 'ann' })
    expect(transport.add(peer)).toBe(remove)
    handshake(peer.channels[0]!)
    expect(connections.map(({ label, info }) => [label, info])).toEqual([
      ['webrtc 1', {}],
      ['webrtc 2', { user: 'ann' }],
    ])
    remove()
    expect([handlers.closed.mock.calls.length, peer.listeners.size]).toEqual([1, 0])
    transport.add(peer)
    remove()
    expect([peer.listeners.size, peer.channels[0]!.onmessage]).toEqual([1, expect.any(Function)])
    await stop()
    expect(peer.listeners.size).toBe(0)
  }),
)

test(
  'the handshake waits until the channel is open',
  inVirtualTime(async () => {
    const peer = new FakePeer()
    const transport = webRtc(peer)
    const ordered = Object.assign(peer.channels[0]!, { readyState: 'connecting' })
    await transport.start(fakeHost())
    expect(kindsSent(ordered)).toEqual([])
    ordered.become('open')
    expect(kindsSent(ordered)).toEqual(['open'])
  }),
)

test(
  'closed channels are replaced at once, and the handshake follows after a pause',
  inVirtualTime(async ({ pass, pending }) => {
    const peer = new FakePeer()
    const stop = await webRtc(peer).start(fakeHost())
    for (const round of [1, 2]) {
      for (const channel of peer.channels.slice(-2).reverse()) channel.become('closed')
      if (round === 2) peer.become('failed')
      expect(peer.channels.slice(2 * round).map(({ options }) => options.id)).toEqual([200, 201])
      const ordered = peer.channels.at(-2)!
      ordered.become('open')
      expect([kindsSent(ordered), pending().length]).toEqual([[], 1])
      await pass(500)
      expect(kindsSent(ordered)).toEqual(['open'])
    }
    peer.become('failed')
    await stop()
    expect(pending()).toEqual([])
  }),
)

test.each([
  ['failed', 1],
  ['closed', 0],
])(
  'a call that has %s ends the connection, and keeps %i listeners',
  inVirtualTime(async (_, state: string, listeners: number) => {
    const { peer, handlers } = await call()
    peer.become(state)
    expect([handlers.closed.mock.calls.length, peer.listeners.size]).toEqual([1, listeners])
  }),
)

test(
  'a channel that cannot send ends the connection',
  inVirtualTime(async ({ pass }) => {
    const { ordered, connections, handlers } = await call()
    ordered.send = () => {
      throw new Error('The queue is full.')
    }
    connections[0]!.send(frame)
    await pass(0)
    expect(handlers.closed).toHaveBeenCalledOnce()
  }),
)
