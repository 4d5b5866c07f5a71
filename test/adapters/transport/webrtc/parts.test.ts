// The parts of the WebRTC transport that need no network. test/system/webrtc/ has those that do.

import fc from 'fast-check'
import { rooms } from 'meldkit/rooms'
import { datagramServer, webRtc } from 'meldkit/transport/webrtc'
import { describe, expect, test } from 'vitest'
import { chunkReader, chunksOf } from '../../../../src/adapters/transport/webrtc/chunks'
import { decodeOffer, encodeOffer } from '../../../../src/adapters/transport/webrtc/offer'
import { DatagramPath } from '../../../../src/adapters/transport/webrtc/path'
import { limiter, Throttle } from '../../../../src/rooms/rate-limits'
import { schema } from '../../../rooms/schema'
import { slow } from '../../../support/depth'
import { inVirtualTime, type VirtualTime } from '../../../support/virtual-time'

/** Two ends of a path. `line.delayOf` returns undefined for a lost packet of the first one. */
function pathPair(time: VirtualTime) {
  const line = { delayOf: (_: Uint8Array): number | undefined => 10, bufferedBytes: 0, packets: 0 }
  const arrived: number[] = []
  const states: boolean[] = []
  const near: DatagramPath = new DatagramPath({
    send(packet) {
      const ms = line.delayOf(packet)
      line.packets++
      if (ms !== undefined) setTimeout(() => far.receive(packet), ms)
    },
    bufferedBytes: () => line.bufferedBytes,
    datagram() {},
    setDatagrams: areWorking => states.push(areWorking),
  })
  const far = new DatagramPath({
    send: packet => setTimeout(() => near.receive(packet), 10),
    bufferedBytes: () => 0,
    datagram: ([first]) => arrived.push(first!),
    setDatagrams() {},
  })
  /** Sends twenty datagrams a second, and returns those that have arrived. */
  async function stream(count: number): Promise<number[]> {
    for (let at = 0; at < count; at++) {
      near.send(Uint8Array.of(at))
      await time.pass(50)
    }
    return arrived.splice(0)
  }
  return { line, near, far, states, stream }
}

describe('a path', () => {
  test(
    'sends copies only after losses, and delivers each datagram once',
    inVirtualTime(async time => {
      const { line, stream } = pathPair(time)
      await stream(100)
      expect(line.packets).toBeLessThan(150)
      line.delayOf = ([kind, , number]) => (kind === 0 && number! % 10 === 0 ? undefined : 10)
      await stream(20)
      expect(await stream(250)).toEqual(Array.from({ length: 250 }, (_, at) => at))
      line.delayOf = () => 10
      await stream(220)
      line.packets = 0
      await stream(100)
      expect(line.packets).toBeLessThan(150)
    }),
  )

  test.each([
    ['all packets are lost', { delayOf: () => undefined }],
    ['packets wait in a hidden queue', { delayOf: () => 2000 }],
    ['the channel is full', { bufferedBytes: 40_000 }],
  ])(
    'fails while %s',
    inVirtualTime(async (time, _: string, fault: object) => {
      const { line, stream, states } = pathPair(time)
      const healthy = { ...line }
      await stream(10)
      Object.assign(line, fault)
      await stream(40)
      expect(states).toEqual([true, false])
      await stream(100)
      Object.assign(line, healthy)
      await time.pass(1000)
      expect(states).toEqual([true, false, true])
    }),
  )

  test(
    'that fails whenever it is used is tried less and less often',
    inVirtualTime(async time => {
      const { line, states } = pathPair(time)
      line.delayOf = () => (states.at(-1) ? undefined : 10)
      await time.pass(120_000)
      expect(states.filter(Boolean).length).toBeLessThan(10)
    }),
  )

  test(
    'survives any packets and the overflow of its numbers, and leaves no timer',
    slow,
    inVirtualTime(async time => {
      const { line, near, far, stream, states } = pathPair(time)
      for (const [kind, rest] of fc.sample(fc.tuple(fc.nat(4), fc.uint8Array({ maxLength: 5 })), 2000))
        for (const end of [near, far]) end.receive(Uint8Array.of(kind, ...rest))
      line.bufferedBytes = Infinity
      for (let at = 0; at < 65_200; at++) near.send(Uint8Array.of(0))
      line.bufferedBytes = 0
      await stream(300)
      expect(await stream(100)).toHaveLength(100)
      for (const end of [near, far]) end.stop()
      await time.pass(100)
      expect([states, time.pending()]).toEqual([[true, false], []])
    }),
  )
})

describe('an offer', () => {
  const lines = [
    'a=mid:0',
    'a=ice-ufrag:abcd',
    `a=ice-pwd:${'p'.repeat(22)}`,
    `a=fingerprint:sha-256 ${'AB:'.repeat(31)}CD`,
  ]
  const candidate = 'a=candidate:1 1 UDP 1 127.0.0.9 7009 typ host'
  const offer = encodeOffer(['c=IN IP4 127.0.0.9', candidate, ...lines].join('\r\n'))

  test('has the credentials of its SDP, and no address', () => {
    expect(decodeOffer(offer)!.split('\r\n')).toEqual(expect.arrayContaining(lines))
    expect(Buffer.from(offer).toString()).not.toContain('127')
  })

  test('cannot add a line to the SDP', () => {
    const namesIn = (sdp: string) => sdp.split(/[\r\n]+/).map(line => line.split(':')[0])
    const breaks = fc.constantFrom('\r', '\n', '\r\n', '\u2028', ' ').map(end => Buffer.from(end + candidate))
    const edited = fc.property(fc.nat(offer.length), fc.nat(2), fc.oneof(breaks, fc.uint8Array()), (at, cut, added) => {
      const sdp = decodeOffer(Buffer.concat([offer.subarray(0, at), added, offer.subarray(at + cut)]))
      if (sdp !== undefined) expect(namesIn(sdp)).toEqual(namesIn(decodeOffer(offer)!))
    })
    fc.assert(edited, { numRuns: 3000 })
  })
})

describe('chunks', () => {
  test('carry a frame, whatever came before', () => {
    const junk = fc.array(
      fc.oneof(
        fc.string(),
        fc.anything(),
        fc.uint8Array().map(({ buffer }) => buffer),
      ),
    )
    const length = fc.oneof(fc.nat(50_000), fc.constantFrom(16_379, 16_380, 32_758))
    const carried = fc.property(junk, length, fc.integer({ min: 1, max: 2 ** 32 }), (before, size, to) => {
      const read = chunkReader(size)
      const frame = new Uint8Array(size).map((_, at) => at % 251)
      for (const chunk of [...before, new ArrayBuffer(16_384)]) read(chunk)
      const chunks = chunksOf({ meldkit: 'frame', to, frame }) as Uint8Array[]
      const found = chunks.flatMap(chunk => read(chunk.buffer) ?? []) as { to: number; frame: Uint8Array }[]
      expect(found.map(each => [each.to, Buffer.compare(each.frame, frame)])).toEqual([[to, 0]])
    })
    fc.assert(carried)
  })

  test.each([5, 6, 16_384])('of %i bytes cannot pile up', size => {
    const read = chunkReader(100_000)
    expect(Array.from({ length: 7 }, () => read(new ArrayBuffer(size))).some(Boolean)).toBe(true)
  })
})

test(
  'datagrams share the rate limit of frames, and dropped ones cost nothing',
  inVirtualTime(async ({ clock, pass }) => {
    const limits = limiter({ user: { messages: 10 }, room: { messages: 100 } }, clock)
    let frames = 0
    const buckets = [limits.user('ann')!, limits.room('arena')!]
    const throttle = new Throttle({} as never, buckets, { clock, counts: { throttled: 0 } }, () => frames++)
    throttle.push(new Uint8Array(9))
    expect(Array.from({ length: 1000 }, () => throttle.chargeIfFree(50)).filter(Boolean)).toHaveLength(9)
    throttle.push(new Uint8Array(9))
    expect(frames).toBe(1)
    await pass(100)
    expect(frames).toBe(2)
  }),
)

const library = { PeerConnection: class {} } as never

test.each([
  ['expected an RTCPeerConnection, got "wss://a"', () => webRtc('wss://a' as never)],
  ['is closed', () => webRtc({ createDataChannel() {}, connectionState: 'closed' } as never)],
  ['channelId must be', () => webRtc(undefined, { channelId: 1.5 })],
  ['expected the package', () => datagramServer({ port: 1 } as never)],
  ['there is no option "iceServers"', () => datagramServer(library, { iceServers: [] } as never)],
  ['port must be', () => datagramServer(library, { port: '80' as never })],
  ['host must be an IP address', () => datagramServer(library, { host: 'localhost' })],
  ['must come from datagramServer', () => rooms(schema, { port: 0, host: '127.0.0.1', datagrams: library })],
])('a wrong argument is explained: %s', async (text, call) => {
  await expect(async () => call()).rejects.toThrow(text)
})
