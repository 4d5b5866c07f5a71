// Datagrams between a room server and its clients, on fake peer connections and in virtual time.

import { type DatagramServerOptions, datagramServer, webSocketWithDatagrams } from 'meldkit/transport/webrtc'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { datagramProtocol, signal, signalBody, signalKind } from '../../../../src/adapters/transport/signals'
import { decodeOffer, encodeOffer } from '../../../../src/adapters/transport/webrtc/offer'
import { DatagramPath, packetBytesMax, tickMs } from '../../../../src/adapters/transport/webrtc/path'
import { errorNaming } from '../../../support/naming'
import { inVirtualTime, type VirtualTime } from '../../../support/virtual-time'
import { FakePeer, fakeHost, offerSdp, packet } from './fakes'

const frame = Uint8Array.of(1, 2)
const offer = signal('offer', encodeOffer(offerSdp))

describe('a server', () => {
  const answerSdp = 'c=IN IP4 127.0.0.2\na=candidate:1 1 UDP 1 127.0.0.2 7000 typ host'

  function serve(options?: DatagramServerOptions) {
    const peers: PeerConnection[] = []
    const port = { isTaken: false }
    const nativeChannel = () => ({
      sendMessageBinary: vi.fn(),
      bufferedAmount: () => 0,
      onMessage: vi.fn(),
      onClosed: vi.fn(),
      close: vi.fn(),
    })
    class PeerConnection {
      readonly channel = nativeChannel()
      readonly createDataChannel = vi.fn((_label: string, _options: object) => this.channel)
      readonly setRemoteDescription = vi.fn((_sdp: string, _type: string) => {
        if (port.isTaken) throw new Error('The port is taken.')
      })
      readonly localDescription = () => ({ sdp: answerSdp })
      readonly onStateChange = vi.fn()
      readonly onGatheringStateChange = vi.fn()
      readonly onDataChannel = vi.fn()
      readonly close = vi.fn()
      constructor(
        _: string,
        readonly configuration: object,
      ) {
        peers.push(this)
      }
    }
    const host = fakeHost()
    const sent: Uint8Array[] = []
    const send = (bytes: Uint8Array) => void sent.push(bytes)
    const socket = { label: 'socket', info: {}, send, bufferedBytes: () => 0, close() {} }
    const client = datagramServer({ PeerConnection }, options).accept(socket, host)
    const connection = host.connections[0]!
    /** Authorizes the client, and sends its offer. */
    function start() {
      connection.send(frame)
      client.frame(offer)
      return peers.at(-1)!
    }
    const invitations = () => sent.filter(bytes => signalKind(bytes) === 'ready').length
    return { ...host, peers, port, sent, client, connection, start, invitations, nativeChannel }
  }
  type Served = ReturnType<typeof serve>
  type Peer = Served['peers'][number]
  const emit = (on: Peer['close'], event?: unknown) => on.mock.calls[0]![0](event)

  test(
    'invites an authorized client, and takes one offer for each invitation',
    inVirtualTime(async () => {
      const { client, connection, handlers, peers, sent, start } = serve()
      client.frame(offer)
      connection.sendDatagram!(frame)
      expect([sent, peers]).toEqual([[], []])
      connection.send(frame)
      client.frame(frame)
      const peer = start()
      client.frame(offer)
      expect(sent).toEqual([signal('ready'), frame, frame])
      expect([peers.length, handlers.frame.mock.calls]).toEqual([1, [[offer], [frame], [offer]]])
      expect(peer.setRemoteDescription.mock.calls).toEqual([[decodeOffer(signalBody(offer)), 'offer']])
      const delivery = { negotiated: true, id: 0, unordered: true, maxRetransmits: 0 }
      expect(peer.createDataChannel.mock.calls[0]![1]).toEqual(delivery)
      handlers.isAccepted.mockReturnValueOnce(true)
      expect([client.isAccepted!(), client.isAccepted!()]).toEqual([true, false])
    }),
  )

  test.each([
    [{}, {}, answerSdp],
    [{ port: 0, host: '::1' }, { bindAddress: '::1' }, answerSdp],
    [
      { port: 65_535, publicHost: '127.0.0.3' },
      { enableIceUdpMux: true, portRangeBegin: 65_535, portRangeEnd: 65_535 },
      'c=IN IP4 0.0.0.0\na=candidate:1 1 UDP 1 127.0.0.3 7000 typ host',
    ],
  ])(
    'with the options %j answers once it knows all its addresses',
    inVirtualTime(async (_, options: DatagramServerOptions, configuration: object, sdp: string) => {
      const { start, sent, client } = serve(options)
      const peer = start()
      expect(peer.configuration).toEqual({ iceServers: [], maxMessageSize: packetBytesMax, ...configuration })
      emit(peer.onGatheringStateChange, 'in-progress')
      expect(sent).toHaveLength(2)
      emit(peer.onGatheringStateChange, 'complete')
      client.closed('gone')
      emit(peer.onGatheringStateChange, 'complete')
      expect(sent.slice(2)).toEqual([signal('answer', Buffer.from(sdp))])
    }),
  )

  test.each([-1, 65_536, 1.5])('refuses the port %d', port => {
    expect(() => serve({ port })).toThrow(errorNaming('argument', 'port', `${port}`))
  })

  test(
    'exchanges datagrams until the socket closes, and then leaves nothing open',
    inVirtualTime(async ({ pass, pending }) => {
      const { start, client, connection, handlers } = serve()
      const { channel, close, onStateChange } = start()
      await pass(1)
      emit(onStateChange, 'connected')
      for (const bytes of [packet.pong(1), packet.data(0, 7)]) emit(channel.onMessage, bytes)
      connection.sendDatagram!(Uint8Array.of(8))
      expect(handlers.datagram.mock.calls).toEqual([[Uint8Array.of(7)]])
      expect(channel.sendMessageBinary.mock.calls).toEqual([[packet.ping(1)], [packet.data(0, 8)]])
      client.closed('gone', 'final')
      emit(channel.onClosed)
      expect(handlers.closed.mock.calls).toEqual([['gone', 'final']])
      expect(handlers.setDatagrams.mock.calls).toEqual([[true], [false]])
      expect([channel.close.mock.calls, close.mock.calls, pending()]).toEqual([[[]], [[]], []])
    }),
  )

  test.each<[string, (peer: Peer, served: Served) => unknown]>([
    ['the connection fails', peer => emit(peer.onStateChange, 'failed')],
    ['the channel closes', peer => emit(peer.channel.onClosed)],
    ['the client sends text', peer => emit(peer.channel.onMessage, 'text')],
    [
      'the client opens another channel',
      (peer, { nativeChannel }) => {
        const other = nativeChannel()
        emit(peer.onDataChannel, other)
        expect([other.onClosed.mock.calls.length, other.close.mock.calls.length]).toEqual([1, 1])
      },
    ],
  ])(
    'ends the session and invites again later if %s',
    inVirtualTime(async ({ pass }, _: string, fault: (peer: Peer, served: Served) => unknown) => {
      const served = serve()
      const peer = served.start()
      fault(peer, served)
      expect([peer.close.mock.calls.length, served.invitations()]).toEqual([1, 1])
      await pass(2000)
      const next = served.start()
      fault(peer, served)
      expect([served.invitations(), next.close.mock.calls]).toEqual([2, []])
    }),
  )

  test(
    'ends a session with more than 1,000 packets in one tick',
    inVirtualTime(async ({ pass }) => {
      const { channel, close } = serve().start()
      const flood = () => Array.from({ length: 1000 }, () => emit(channel.onMessage, frame))
      flood()
      await pass(1)
      flood()
      expect(close).not.toHaveBeenCalled()
      emit(channel.onMessage, frame)
      expect(close).toHaveBeenCalled()
    }),
  )

  test(
    'ends a session after ten silent seconds',
    inVirtualTime(async ({ pass }) => {
      const { close } = serve().start()
      await pass(10_000 - tickMs)
      expect(close).not.toHaveBeenCalled()
      await pass(tickMs)
      expect(close).toHaveBeenCalled()
    }),
  )

  test(
    'waits longer after each invalid offer, until a session has worked',
    inVirtualTime(async ({ pass, pending }) => {
      const { connection, client, start, peers } = serve()
      connection.send(frame)
      const waits: number[] = []
      for (const _ of [1, 2]) {
        client.frame(signal('offer', [1]))
        waits.push(...pending())
        await pass(pending()[0]!)
      }
      expect(peers).toEqual([])
      expect(waits[1]).toBeGreaterThan(waits[0]!)
      const { channel } = start()
      await pass(1)
      emit(channel.onMessage, packet.pong(1))
      emit(channel.onClosed)
      expect(pending()).toEqual([waits[0]])
      client.closed('gone')
      expect(pending()).toEqual([])
    }),
  )

  test(
    'that cannot listen reports only the first failure in a row',
    inVirtualTime(async ({ pass, pending }) => {
      const { port, start, onError } = serve()
      const reports: number[] = []
      for (const isTaken of [true, true, false, true]) {
        port.isTaken = isTaken
        const peer = start()
        if (!isTaken) emit(peer.channel.onClosed)
        expect(peer.close).toHaveBeenCalledOnce()
        expect(pending()).toHaveLength(1)
        reports.push(onError.mock.calls.length)
        await pass(pending()[0]!)
      }
      expect(reports).toEqual([1, 1, 1, 2])
      expect(onError.mock.calls[0]![0].cause).toEqual(new Error('The port is taken.'))
    }),
  )
})

describe('a client', () => {
  async function join({ pass }: VirtualTime, hasWebRtc = true) {
    const sockets: Socket[] = []
    const peers: FakePeer[] = []
    class Socket {
      readyState = 1
      bufferedAmount = 0
      readonly protocol: string
      readonly send = vi.fn()
      readonly close = vi.fn()
      onopen?: (event: object) => void
      onmessage?: (event: object) => void
      constructor(
        _: string,
        readonly protocols: string[],
      ) {
        this.protocol = protocols[0]!
        sockets.push(this)
      }
    }
    class RTCPeerConnection extends FakePeer {
      constructor() {
        super()
        peers.push(this)
      }
    }
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    const host = fakeHost()
    const options = { WebSocket: Socket as never, ...(hasWebRtc && { RTCPeerConnection }) }
    const stop = await webSocketWithDatagrams('ws://127.0.0.1:1', options).start(host)
    await pass(0)
    const socket = sockets[0]!
    socket.onopen!({})
    function receive(...frames: Uint8Array[]) {
      for (const bytes of frames) socket.onmessage!({ data: bytes.slice().buffer })
      return pass(1)
    }
    return { ...host, socket, peers, receive, stop, warn }
  }
  const ready = signal('ready')
  const answer = signal('answer', Buffer.from('sdp'))

  test.each([true, false])(
    'asks for datagrams only if it has WebRTC: %s',
    inVirtualTime(async (time, hasWebRtc: boolean) => {
      const { socket, connections } = await join(time, hasWebRtc)
      expect(socket.protocols.slice(1)).toEqual(hasWebRtc ? [datagramProtocol] : [])
      expect('sendDatagram' in connections[0]!).toBe(hasWebRtc)
    }),
  )

  test(
    'makes an offer when invited, hides signals from its store, and ends the session with the socket',
    inVirtualTime(async time => {
      const { socket, peers, receive, handlers, connections, stop } = await join(time)
      await receive(ready)
      await receive(answer, frame)
      const [peer] = peers as [FakePeer]
      const channel = peer.channels[0]!
      expect([socket.send.mock.calls, handlers.frame.mock.calls]).toEqual([[[offer]], [[frame]]])
      expect(peer.setLocalDescription.mock.calls).toEqual([[{ type: 'offer', sdp: offerSdp }]])
      expect(peer.setRemoteDescription.mock.calls).toEqual([[{ type: 'answer', sdp: 'sdp' }]])
      for (const data of ['text', packet.pong(1), packet.data(0, 7)]) channel.receive(data)
      connections[0]!.sendDatagram!(Uint8Array.of(8))
      expect([handlers.datagram.mock.calls, channel.sent.at(-1)]).toEqual([[[Uint8Array.of(7)]], packet.data(0, 8)])
      void stop()
      await time.pass(1)
      expect(handlers.closed).toHaveBeenCalledOnce()
      expect([handlers.setDatagrams.mock.calls, peer.connectionState]).toEqual([[[true], [false]], 'closed'])
    }),
  )

  test(
    'keeps only the session of the last invitation, until its channel closes',
    inVirtualTime(async time => {
      const { socket, peers, receive } = await join(time)
      await receive(ready, ready)
      const [old, current] = peers as [FakePeer, FakePeer]
      old.channels[0]!.become('closed')
      expect([old.connectionState, current.connectionState]).toEqual(['closed', 'connected'])
      expect([old.setLocalDescription.mock.calls, socket.send.mock.calls]).toEqual([[], [[offer]]])
      current.channels[0]!.become('closed')
      await receive(answer)
      expect([current.connectionState, current.setRemoteDescription.mock.calls]).toEqual(['closed', []])
    }),
  )

  test(
    'warns if its current session cannot start',
    inVirtualTime(async time => {
      const { peers, receive, warn } = await join(time)
      await receive(ready)
      peers[0]!.setRemoteDescription.mockRejectedValue(new Error('old'))
      await receive(answer, ready)
      expect([warn.mock.calls, peers[1]!.connectionState]).toEqual([[], 'connected'])
      peers[1]!.setRemoteDescription.mockRejectedValue(new Error('bad answer'))
      await receive(answer)
      expect([warn.mock.calls, peers[1]!.connectionState]).toEqual([[[expect.stringMatching('bad answer')]], 'closed'])
    }),
  )
})

describe('one end of a path', () => {
  /** Starts a path, and waits for its first ping. */
  async function end({ pass }: VirtualTime) {
    const sent: Uint8Array[] = []
    const arrived: number[] = []
    const states: boolean[] = []
    const line = { bufferedBytes: 0, pings: 0 }
    const path = new DatagramPath({
      send(bytes) {
        sent.push(bytes)
        if (bytes[0] === 2) line.pings++
      },
      bufferedBytes: () => line.bufferedBytes,
      datagram: ({ length }) => arrived.push(length),
      setDatagrams: areWorking => states.push(areWorking),
    })
    const answer = (hasLost = false) => path.receive(packet.pong(line.pings, hasLost))
    const ticks = (count: number) => pass(count * tickMs)
    /** Returns the number of copies of these datagrams. */
    async function copies(...datagrams: Uint8Array[]) {
      sent.length = 0
      for (const datagram of datagrams) path.send(datagram)
      await pass(10)
      return sent.filter(([kind]) => kind === 1).length
    }
    await pass(1)
    return { path, sent, arrived, states, line, answer, ticks, copies }
  }

  test(
    'ignores what is too short, too long or of an unknown kind, and everything once it has stopped',
    inVirtualTime(async time => {
      const { path, arrived, sent } = await end(time)
      const sized = (length: number) => new Uint8Array(length).map((_, at) => (at === 2 ? length : 0))
      for (const length of [2, 3, packetBytesMax, packetBytesMax + 1]) path.receive(sized(length))
      path.receive(Uint8Array.of(4, 0, 0))
      path.stop()
      path.receive(sized(9))
      path.send(frame)
      expect([arrived, sent, time.pending()]).toEqual([[0, packetBytesMax - 3], [packet.ping(1)], []])
    }),
  )

  test.each([
    ['datagrams in order', [packet.data(0), packet.data(1)], false],
    ['a needless copy', [packet.data(0), packet.copy(0)], false],
    ['a gap', [packet.data(1), packet.data(2)], true],
    ['a copy without its original', [packet.copy(0), packet.data(1)], true],
  ])(
    'reports in one pong whether there was a loss: %s',
    inVirtualTime(async (time, _: string, packets: Uint8Array[], hasLost: boolean) => {
      const { path, sent } = await end(time)
      for (const bytes of [...packets, packet.ping(5), Uint8Array.of(2, 1, 6)]) path.receive(bytes)
      expect(sent.slice(1)).toEqual([packet.pong(5, hasLost), Uint8Array.of(3, 1, 6, 0)])
    }),
  )

  test(
    'probes each tick while it is in use or in doubt, and otherwise every two seconds',
    inVirtualTime(async time => {
      const { path, line, answer, ticks } = await end(time)
      const pinged: number[] = []
      for (let tick = 2; tick <= 17; tick++) {
        if (tick !== 9) answer()
        if (tick === 3) path.send(frame)
        if (tick === 5) path.receive(packet.data(0))
        const before = line.pings
        await ticks(1)
        if (line.pings > before) pinged.push(tick)
      }
      expect(pinged).toEqual([3, 5, 8, 9, 16])
    }),
  )

  test(
    'fails after six unanswered pings, and then needs two timely pongs',
    inVirtualTime(async time => {
      const { path, line, states, answer, ticks } = await end(time)
      answer()
      path.send(frame)
      await ticks(6)
      expect(states).toEqual([true])
      await ticks(1)
      path.receive(packet.pong(line.pings - 6))
      answer()
      answer()
      expect(states).toEqual([true, false])
      await ticks(1)
      answer()
      expect(states).toEqual([true, false, true])
    }),
  )

  test.each([
    [0, 4],
    [120, 2],
  ])(
    'that has worked for %i more ticks needs %i pongs after its second failure',
    inVirtualTime(async (time, workingTicks: number, expected: number) => {
      const { path, states, answer, ticks } = await end(time)
      async function answerTicks(isDone: (count: number) => boolean) {
        let count = 0
        for (; !isDone(count); count++) {
          await ticks(1)
          answer()
        }
        return count
      }
      for (const count of [120, workingTicks]) {
        await answerTicks(() => states.at(-1) === true)
        await answerTicks(done => done === count)
        path.send(frame)
        await ticks(10)
      }
      expect([await answerTicks(() => states.at(-1) === true), states.length]).toEqual([expected, 5])
    }),
  )

  test(
    'sends copies within a budget, and stops at a late answer',
    inVirtualTime(async time => {
      const { path, line, answer, ticks, copies } = await end(time)
      const kilobytes = Array.from({ length: 6 }, () => new Uint8Array(1024))
      answer(true)
      expect([await copies(...kilobytes), await copies(frame)]).toEqual([4, 0])
      await ticks(2)
      expect(await copies(frame)).toBe(1)
      path.receive(packet.pong(line.pings - 1, true))
      expect(await copies(frame)).toBe(0)
    }),
  )

  test(
    'drops datagrams while the channel holds more than 32 KiB',
    inVirtualTime(async time => {
      const { path, line, sent } = await end(time)
      for (const bytes of [32_768, 32_769]) {
        line.bufferedBytes = bytes
        path.send(frame)
      }
      expect(sent.slice(1)).toEqual([packet.data(0, ...frame)])
    }),
  )
})
