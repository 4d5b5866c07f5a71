// How ports and broadcast channels treat single messages, and the locks by which they detect a crashed peer.

import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { messagePort } from 'meldkit/transport/message-port'
import { expect, test, vi } from 'vitest'
import { livenessLock } from '../../../src/adapters/transport/liveness-lock'
import { portLink } from '../../../src/adapters/transport/port-connection'
import { inVirtualTime } from '../../support/virtual-time'
import { recordingHost } from './support'

test.each([
  ['final', 'final'],
  ['ended', 'ended'],
  ['other', undefined],
])(
  'a port ignores foreign messages, and reads the close code %s as %s',
  inVirtualTime(async (_, code, expected) => {
    const [{ host, seen }, post] = [recordingHost('a', { random: () => 4 }), vi.fn()]
    const link = portLink(post, 'port', {}, host, {})
    for (const message of [null, undefined, { meldkit: 'open', mine: 0 }, { meldkit: 'open', mine: 1.5 }, { mine: 1 }])
      link.receive(message)
    expect(link.isOpen()).toBe(false)
    link.receive({ meldkit: 'open', mine: 9 })
    link.open()
    for (const message of [
      { meldkit: 'close', to: 6 },
      { meldkit: 'other', to: 5 },
    ])
      link.receive(message)
    for (const length of [65_535, 1, 1]) link.receive({ meldkit: 'frame', to: 5, frame: new Uint8Array(length) })
    expect(post.mock.calls.flat()).toEqual([
      { meldkit: 'open', mine: 5, yours: 9 },
      { meldkit: 'taken', to: 9, bytes: 65_536 },
    ])
    link.receive({ meldkit: 'close', to: 5, code })
    expect(seen.map(each => [each.closed, each.code])).toEqual([['closed', expected]])
  }),
)

test(
  'a channel ignores messages for other tabs, and retries only the latest closed connections',
  inVirtualTime(async ({ pending }) => {
    const channels: Channel[] = []
    class Channel {
      onmessage = (_: object) => {}
      postMessage = vi.fn()
      constructor() {
        channels.push(this)
      }
      close() {}
    }
    const stop = await broadcastChannel('x', { BroadcastChannel: Channel }).start(
      recordingHost('a', { random: () => 4 }).host,
    )
    const receive = (data: object) => channels[0]?.onmessage({ data: { meldkit: 1, from: 'b', word: 'here', ...data } })
    for (const data of [{ meldkit: 2 }, { from: 1 }, { from: '4-4' }, { to: 'c' }, { word: 'other' }]) receive(data)
    expect(channels[0]?.postMessage.mock.calls.flat().filter(({ to }) => to)).toEqual([])
    for (let tab = 0; tab < 70; tab++)
      for (const meldkit of ['open', 'close']) receive({ from: `${tab}`, to: '4-4', word: { meldkit, mine: 9, to: 5 } })
    expect(pending()).toHaveLength(65)
    await stop()
  }),
)

/** Web Locks that grant nothing by themselves. The participants `b` and `c` hold theirs. */
const manualLocks = () => ({
  request: vi.fn(async (_name: string, _options: { signal?: AbortSignal }, _hold: () => unknown) => {}),
  query: async () => ({ held: ['b', 'c'].map(id => ({ name: `meldkit participant ${id}` })) }),
})

test(
  'a peer is watched once, and only if its lock is visible and it was not forgotten',
  inVirtualTime(async ({ pass }) => {
    const locks = manualLocks()
    const lock = livenessLock({ locks }, 'a', () => {})
    for (const peer of 'bbcd') lock.awaitEnd(peer, () => {})
    lock.forget('c')
    await pass(1)
    expect(locks.request.mock.calls.map(([name]) => name.at(-1))).toEqual(['a', 'b'])
  }),
)

test(
  'a port announces its lock once it is granted, and again to each new peer',
  inVirtualTime(async ({ pass }) => {
    const [locks, port] = [manualLocks(), Object.assign(new EventTarget(), { postMessage: vi.fn() })]
    const stop = await messagePort(port, { locks }).start(recordingHost('a').host)
    async function announcementsAfter(by: string) {
      port.dispatchEvent(new MessageEvent('message', { data: { meldkit: 'held', by } }))
      await pass(1)
      return port.postMessage.mock.calls.filter(([{ meldkit }]) => meldkit === 'held').length
    }
    expect(await announcementsAfter('b')).toBe(0)
    locks.request.mock.calls[0]?.[2]()
    expect([await announcementsAfter('b'), await announcementsAfter('c')]).toEqual([1, 2])
    expect(locks.request.mock.calls.map(([, { signal }]) => signal?.aborted)).toEqual([undefined, true, false])
    await stop()
  }),
)

test(
  'a port keeps its connection for a repeated open, replaces it for a restarted peer, and stays stopped',
  inVirtualTime(async ({ pass, pending }) => {
    let drawn = 0
    const [{ host, seen }, post] = [recordingHost('a', { random: () => ++drawn, frameBytesMax: 2 }), vi.fn()]
    const link = portLink(post, 'port', {}, host, {})
    for (const _ of [1, 2]) link.open()
    for (const mine of [9, 9]) link.receive({ meldkit: 'open', mine })
    expect(post.mock.calls.splice(0).flat()).toEqual(
      [undefined, undefined, 9].map(yours => ({ meldkit: 'open', mine: 2, yours })),
    )
    link.receive({ meldkit: 'frame', to: 2, frame: new Uint8Array(2) })
    link.receive({ meldkit: 'open', mine: 8 })
    expect(seen).toMatchObject([{ frames: [{ length: 2 }], code: 'ended' }])
    await pass(pending()[0]!)
    link.receive({ meldkit: 'open', mine: 8 })
    seen[1]?.connection.send(new Uint8Array(2))
    expect(seen.map(({ connection }) => connection.bufferedBytes())).toEqual([0, 2])
    link.stop('x'.repeat(201))
    link.open()
    link.receive({ meldkit: 'open', mine: 7 })
    expect([post.mock.lastCall, seen.length, pending()]).toEqual([
      [{ meldkit: 'close', to: 8, reason: 'x'.repeat(200), code: 'ended' }],
      2,
      [],
    ])
  }),
)

test(
  'a port is started, marks its connection as one, and ignores a malformed announcement',
  inVirtualTime(async ({ pass }) => {
    const [locks, port] = [manualLocks(), Object.assign(new EventTarget(), { postMessage: vi.fn(), start: vi.fn() })]
    const { host, seen } = recordingHost('a')
    const stop = await messagePort(port, { locks }).start(host)
    for (const data of [null, { meldkit: 'held', by: ['c'] }, { meldkit: 'open', mine: 9, by: 'b' }])
      port.dispatchEvent(new MessageEvent('message', { data }))
    await pass(1)
    expect([port.start.mock.calls, locks.request.mock.calls.length]).toEqual([[[]], 1])
    expect(seen).toMatchObject([{ connection: { isPort: true } }])
    await stop()
  }),
)

test(
  'a forgotten peer is not reported, and can be watched again',
  inVirtualTime(async ({ pass }) => {
    const [locks, old, current] = [manualLocks(), vi.fn(), vi.fn()]
    const lock = livenessLock({ locks }, 'a', () => {})
    lock.awaitEnd('b', old)
    await pass(1)
    lock.forget('b')
    lock.awaitEnd('b', current)
    await pass(1)
    for (const [, , grant] of locks.request.mock.calls.slice(1)) grant()
    expect([old.mock.calls, current.mock.calls]).toEqual([[], [[]]])
  }),
)

test(
  'a channel reports when it joins and leaves, and drops the connection and the lock of a tab that has left',
  inVirtualTime(async ({ pass, pending }) => {
    const channel = { onmessage: (_: object) => {}, postMessage: vi.fn(), close() {} }
    const BroadcastChannel = new Proxy(class {}, { construct: () => channel }) as never
    const [locks, { host, open }] = [manualLocks(), recordingHost('a', { random: () => 4 })]
    const stop = await broadcastChannel('x', { BroadcastChannel, locks }).start(host)
    const receive = (word: unknown, to?: string) => channel.onmessage({ data: { meldkit: 1, from: 'b', to, word } })
    const counts: number[] = []
    for (const _ of [1, 2]) {
      receive('held')
      receive({ meldkit: 'open', mine: 9 }, '4-4')
      await pass(1)
      counts.push(open().length)
      receive('gone')
      counts.push(open().length)
    }
    const waits = locks.request.mock.calls.slice(1).map(([, { signal }]) => signal?.aborted)
    expect([counts, waits, pending()]).toEqual([[1, 0, 1, 0], [true, true], []])
    receive('here')
    await stop()
    const words = channel.postMessage.mock.calls.map(([{ word }]) => word)
    expect(words.filter(word => typeof word === 'string')).toEqual(['here', 'gone'])
  }),
)
