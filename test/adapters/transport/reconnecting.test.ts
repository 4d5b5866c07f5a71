// Every transport, in virtual time: when it reconnects, and that neither lost connections nor a stop leave anything
// behind.

import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { inProcessHub } from 'meldkit/transport/in-process'
import { messagePort } from 'meldkit/transport/message-port'
import { webSocket } from 'meldkit/transport/websocket'
import { describe, expect, test } from 'vitest'
import { gapsOf, inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { fakeChannels, fakeLivenessLocks, fakePorts, fakeSockets } from './fakes'
import { type Ends, recordingHost } from './support'

const backoff = { firstMs: 1024, mostMs: 2000, stableMs: 3000 }

/** `held` counts the listeners, sockets, channels and locks in use. */
type Pair = () => Ends & { readonly held: () => number }

function ports() {
  const [{ pair, count }, locks] = [fakePorts(), fakeLivenessLocks()]
  const [a, b] = pair.map(port => messagePort(port, { ...backoff, locks }))
  return { a: a!, b: b!, pair, locks, held: () => count() + locks.count() }
}

function channels() {
  const [{ BroadcastChannel, count }, locks] = [fakeChannels(), fakeLivenessLocks()]
  const make = () => broadcastChannel('tabs', { ...backoff, BroadcastChannel, locks })
  return { a: make(), b: make(), locks, held: () => count() + locks.count() }
}

const sockets: Pair = () => {
  const { WebSocket, all } = fakeSockets('open')
  const make = () => webSocket('ws://fake', { ...backoff, WebSocket })
  return { a: make(), b: make(), held: () => all.filter(({ isClosed }) => !isClosed).length }
}

function inProcess() {
  const hub = inProcessHub({ reconnectMs: backoff.firstMs })
  return { a: hub.transport('a'), b: hub.transport('b'), hub, held: () => 0 }
}

async function connected({ pass, now }: VirtualTime, { a, b }: Ends) {
  // Distinct numbers that are so large that no pause is shortened.
  let drawn = 0xffffffff
  const random = () => --drawn
  const [ours, theirs] = [recordingHost('a', { random }), recordingHost('b', { random })]
  let connectedMs = 0
  const stopA = await a.start({
    ...ours.host,
    connected(connection) {
      connectedMs = now()
      return ours.host.connected(connection)
    },
  })
  const stopB = await b.start(theirs.host)
  await pass(0)
  return {
    ours,
    theirs,
    stopA,
    stopB,
    /** Closes the connection, and returns after how long there was a new one. */
    async drop(): Promise<number> {
      const from = now()
      ours.open()[0]!.connection.close('dropped')
      await pass(2000)
      return connectedMs - from
    },
  }
}

const tabs = [
  ['message ports', ports],
  ['a broadcast channel', channels],
] as const

describe.each<readonly [string, Pair]>([...tabs, ['a WebSocket', sockets], ['in-process', inProcess]])(
  '%s',
  (_, make) => {
    test(
      'reconnects after growing pauses, and holds no more than before',
      inVirtualTime(async time => {
        const pair = make()
        const { ours, drop } = await connected(time, pair)
        const held = pair.held()
        expect([await drop(), await drop(), await drop()]).toEqual([1024, 1280, 1600])
        expect([pair.held(), time.pending(), ours.open().length]).toEqual([held, [], 1])
      }),
    )

    test(
      'a closed connection cannot send on the next one, or close it',
      inVirtualTime(async time => {
        const { ours, theirs, drop } = await connected(time, make())
        await drop()
        ours.seen[0]!.connection.send(Uint8Array.of(1))
        ours.seen[0]!.connection.close('late')
        await time.pass(60_000)
        expect(ours.seen.map(({ closed }) => closed)).toEqual(['dropped', undefined])
        expect(theirs.seen.flatMap(({ frames }) => frames)).toEqual([])
      }),
    )

    test.each(['connected', 'pausing'])(
      'stopped while %s, it leaves nothing and can start again',
      inVirtualTime(async (time, when) => {
        const pair = make()
        for (let round = 0; round < 2; round++) {
          const { ours, theirs, stopA, stopB } = await connected(time, pair)
          if (when === 'pausing') ours.open()[0]!.connection.close('dropped')
          await time.pass(10)
          await stopA()
          await time.pass(10)
          await stopB()
          await time.pass(0)
          expect([pair.held(), time.holding(), ours.open(), theirs.open()]).toEqual([0, [], [], []])
          await time.pass(60_000)
          expect([time.pending(), ours.seen.length]).toEqual([[], 1])
        }
      }),
    )
  },
)

test.each<readonly [string, Pair]>([...tabs, ['a WebSocket', sockets]])(
  '%s: pauses stop growing at mostMs, and are short again after a stable connection',
  inVirtualTime(async (time, _, make) => {
    const { drop } = await connected(time, make())
    for (let i = 0; i < 4; i++) await drop()
    await time.pass(backoff.stableMs - 1)
    expect(await drop()).toBe(2000)
    await time.pass(backoff.stableMs)
    expect(await drop()).toBe(1024)
  }),
)

test.each([
  ['breaks', 1006, [1024, 1024, 1024]],
  ['is closed by its server', 4000, [1024, 1280, 1600]],
] as const)(
  'a WebSocket that advances a transfer, and then %s',
  inVirtualTime(async (time, _, code, pausesMs) => {
    const { WebSocket, all } = fakeSockets('open')
    const handlers = { frame() {}, closed() {}, hasAdvanced: () => true }
    const { host } = recordingHost('a', { random: () => 0xffffffff, connected: () => handlers })
    const stop = await webSocket('ws://fake', { ...backoff, WebSocket }).start(host)
    for (const ms of pausesMs) {
      await time.pass(10)
      const closedMs = performance.now()
      all.at(-1)!.onclose!({ reason: '', code } as never)
      await time.pass(2000)
      expect(all.at(-1)!.madeMs - closedMs).toBe(ms)
    }
    await time.wait(Promise.resolve(stop()))
  }),
)

test.each<readonly [string, Pair]>([...tabs, ['in-process', inProcess]])(
  '%s: bytes count as buffered until they are received, and a refusal keeps its close code',
  inVirtualTime(async (time, _, make) => {
    const { ours, theirs } = await connected(time, make())
    const { connection } = ours.seen[0]!
    for (let i = 0; i < 3; i++) {
      for (const bytes of [30_000, 40_000]) connection.send(new Uint8Array(bytes))
      expect(connection.bufferedBytes()).toBe(70_000)
      await time.pass(0)
    }
    connection.close('not you', 'refused')
    await time.pass(0)
    expect(theirs.seen).toMatchObject([{ closed: 'not you', code: 'refused' }])
  }),
)

describe.each(tabs)('%s', (_, make) => {
  test.each([0, 1])(
    'notices by its lock that tab %i has crashed',
    inVirtualTime(async (time, tab) => {
      const pair = make()
      const { ours, theirs } = await connected(time, pair)
      pair.locks.crash(tab)
      await time.pass(0)
      expect([theirs, ours][tab]!.open()).toEqual([])
    }),
  )

  test(
    'a tab that stops no longer waits for the lock of the other one',
    inVirtualTime(async time => {
      const pair = make()
      await (await connected(time, pair)).stopA()
      await time.pass(0)
      expect(pair.locks.count()).toBe(1)
    }),
  )

  test(
    'a tab that stops before it has its lock does not keep it',
    inVirtualTime(async time => {
      const { a, held } = make()
      await (await a.start(recordingHost('a').host))()
      await time.pass(0)
      expect(held()).toBe(0)
    }),
  )

  test(
    'a frame above the limit ends the connection',
    inVirtualTime(async time => {
      const { ours, theirs } = await connected(time, make())
      ours.seen[0]!.connection.send(new Uint8Array(theirs.host.frameBytesMax + 1))
      await time.pass(0)
      expect(theirs.seen).toMatchObject([{ frames: [], closed: 'expected frames of at most 100000 bytes' }])
    }),
  )
})

test(
  'a port that closes ends its connection',
  inVirtualTime(async time => {
    const made = ports()
    const { ours } = await connected(time, made)
    made.pair[0]!.dispatchEvent(new Event('close'))
    expect(ours.open()).toEqual([])
  }),
)

test(
  'in-process: frames wait for a receiver that has paused',
  inVirtualTime(async time => {
    const { ours, theirs } = await connected(time, inProcess())
    const [from, to] = [ours.seen[0]!, theirs.seen[0]!]
    from.connection.send(new Uint8Array(5))
    for (const isReading of [false, true]) {
      to.connection.setReading?.(isReading)
      await time.pass(10)
      expect([to.frames.length, from.connection.bufferedBytes()]).toEqual(isReading ? [1, 0] : [0, 5])
    }
  }),
)

describe('a WebSocket client', () => {
  const host = () => recordingHost('a', { random: () => 0xffffffff }).host

  test(
    'retries after an error that no close follows',
    inVirtualTime(async time => {
      const { WebSocket, all } = fakeSockets('error')
      const stop = await webSocket('ws://fake', { ...backoff, WebSocket }).start(host())
      await time.pass(0)
      await time.pass(1024)
      expect(gapsOf(all.map(({ madeMs }) => madeMs))).toEqual([1024])
      await stop()
    }),
  )

  test.each([
    [{}, 10_000],
    [{ connectMs: 700 }, 700],
  ])(
    'with %o gives an attempt up after %i ms',
    inVirtualTime(async (time, options, ms) => {
      const { WebSocket, all } = fakeSockets('silent')
      const stop = await webSocket('ws://fake', { ...backoff, ...options, WebSocket }).start(host())
      await time.pass(ms + 1024)
      expect(gapsOf(all.map(({ madeMs }) => madeMs))).toEqual([ms + 1024])
      await stop()
      expect([time.holding(), all.map(({ isClosed }) => isClosed)]).toEqual([[], [true, true]])
    }),
  )

  test.each([0, 1])(
    'that waits for its address and is stopped after %i connections leaves nothing',
    inVirtualTime(async (time, count) => {
      const { WebSocket, all } = fakeSockets('open')
      let give = (_: string) => {}
      const url = () => new Promise<string>(resolve => (give = resolve))
      const stop = await webSocket('ws://fake', { WebSocket, url }).start(host())
      if (count > 0) give('ws://fake')
      await time.pass(0)
      expect(time.pending()).toHaveLength(1 - count)
      await stop()
      expect(time.holding()).toEqual([])
      give('ws://fake')
      await time.pass(60_000)
      expect(all).toHaveLength(count)
    }),
  )

  test(
    'starts over with short pauses when the network returns',
    inVirtualTime(async time => {
      const { WebSocket, all } = fakeSockets('refused')
      let notify = (_: 'online') => {}
      await webSocket('ws://fake', { ...backoff, WebSocket }).start({
        ...host(),
        subscribeNetwork(listener) {
          notify = listener
          return () => {}
        },
      })
      await time.pass(3000)
      notify('online')
      await time.pass(2000)
      expect(all.map(({ madeMs }) => madeMs)).toEqual([0, 1024, 2304, 3000, 4024])
    }),
  )

  test(
    'retries each time that the page becomes visible, but starts over only once',
    inVirtualTime(async time => {
      const { WebSocket, all } = fakeSockets('refused')
      let notify = (_: 'visible') => {}
      await webSocket('ws://fake', { ...backoff, WebSocket }).start({
        ...host(),
        subscribeNetwork(listener) {
          notify = listener
          return () => {}
        },
      })
      for (const ms of [500, 1500]) {
        await time.pass(ms)
        notify('visible')
      }
      await time.pass(2000)
      expect(all.map(({ madeMs }) => madeMs)).toEqual([0, 500, 1524, 2000, 3600])
    }),
  )
})
