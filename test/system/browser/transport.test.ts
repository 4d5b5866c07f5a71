// Channels between contexts of one origin, in a browser.

import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { messagePort } from 'meldkit/transport/message-port'
import { expect, test } from 'vitest'
import type { LivenessLocks } from '../../../src/adapters/transport/liveness-lock'
import { behavesAsTransport, recordingHost, until } from '../../adapters/transport/support'
import { fresh, tab } from './support'

type Recording = ReturnType<typeof recordingHost>

const fast = { firstMs: 5, mostMs: 20 }

test('a broadcast channel between two frames', async () => {
  const name = fresh('channel')
  const other = tab()
  const BroadcastChannel = other.window.BroadcastChannel
  await behavesAsTransport({
    a: broadcastChannel(name, fast),
    b: broadcastChannel(name, { ...fast, BroadcastChannel }),
  })
  other.kill()
})

/** Wraps a frame's lock manager, and counts the locks held or requested through it. */
function countedLocks({ locks }: Navigator = navigator) {
  const requests = { held: 0, awaited: 0 }
  const request: LivenessLocks['request'] = async (name, options, hold) => {
    const kind = options.mode === 'shared' ? 'awaited' : 'held'
    requests[kind]++
    try {
      await locks.request(name, options, hold)
    } finally {
      requests[kind]--
    }
  }
  return { locks: { request, query: () => locks.query() }, requests }
}

test('a crashed frame is detected immediately', async () => {
  const name = fresh('crash')
  const other = tab()
  const { BroadcastChannel, navigator } = other.window
  const { locks, requests } = countedLocks()
  // One is there before the frame, and one comes later.
  const [here, there, late] = ['here', 'there', 'late'].map(each => recordingHost(each)) as [
    Recording,
    Recording,
    Recording,
  ]
  const stops = [await broadcastChannel(name, { ...fast, locks }).start(here.host)]
  await broadcastChannel(name, { ...fast, BroadcastChannel, locks: navigator.locks }).start(there.host)
  stops.push(await broadcastChannel(name, { ...fast, locks }).start(late.host))
  await until('all are connected', () => [here, there, late].every(({ open }) => open().length === 2))
  await until('each awaits the end of two', () => requests.awaited === 4)
  other.kill()
  await until('it is missed', () => here.open().length === 1 && late.open().length === 1)
  for (const stop of stops) await stop()
  await until('no lock is left', () => requests.held + requests.awaited === 0)
})

test('a port detects a crashed peer immediately, and can be reused', async () => {
  const other = tab()
  const { locks, requests } = countedLocks()
  const { port1, port2 } = new MessageChannel()
  const here = recordingHost('here')
  const stop = await messagePort(port1, { ...fast, locks }).start(here.host)
  await messagePort(port2, { ...fast, locks: other.window.navigator.locks }).start(recordingHost('there').host)
  await until('its end is awaited', () => here.open().length === 1 && requests.awaited === 1)
  other.kill()
  await until('it is missed', () => here.seen[0]?.closed === 'the peer has stopped')
  // In this test the other side goes on, without its lock.
  await until('they are connected again', () => here.open().length === 1)
  await stop()
  await until('no lock is left', () => requests.held + requests.awaited === 0)
})

test('a message port', async () => {
  const { port1, port2 } = new MessageChannel()
  await behavesAsTransport({ a: messagePort(port1, fast), b: messagePort(port2, fast) })
})

test('three tabs connect to each other, and two continue after the third closes', async () => {
  const name = fresh('three')
  const hosts = ['a', 'b', 'c'].map(each => recordingHost(each))
  const stops = await Promise.all(hosts.map(({ host }) => broadcastChannel(name, fast).start(host)))
  await until('all are connected', () => hosts.every(({ open }) => open().length === 2))
  await stops[2]!()
  await until('two are left', () => hosts[0]!.open().length === 1 && hosts[1]!.open().length === 1)
  hosts[0]!.open()[0]!.connection.send(new Uint8Array([1]))
  await until('the frame is there', () => hosts[1]!.open()[0]!.frames.length === 1)
  expect(hosts[2]!.open()).toEqual([])
  await stops[0]!()
  await stops[1]!()
})
