// A device sleeps, and a router forgets its connection. The socket still looks open.

import { randomBytes } from 'node:crypto'
import { eventual, lwwMap } from 'meldkit'
import { type Clock, open, type Transport } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, onTestFinished, test } from 'vitest'
import { fakeTimers } from '../../rooms/testing/support'
import { fakePage, ownTime } from '../../store/support'

const schema = { files: eventual(lwwMap<Uint8Array>()) }
const nightMs = 8 * 3_600_000

/** Returns a clock that can miss time. Its timers do not notice that. */
function sleepy(base: Clock) {
  const missed = { wallMs: 0, monotonicMs: 0 }
  const wallMs = () => base.wallMs() + missed.wallMs
  return { missed, clock: { ...base, wallMs, monotonicMs: () => base.monotonicMs() + missed.monotonicMs } }
}

/** Records the connections, frames and network events of a transport. */
function recorded(inner: Transport, more: object = {}) {
  const seen = { connections: 0, frames: 0, events: [] as string[] }
  const start: Transport['start'] = host => {
    host.subscribeNetwork?.(event => seen.events.push(event))
    return inner.start({
      ...host,
      connected(connection) {
        seen.connections++
        const send = (frame: Uint8Array) => {
          seen.frames++
          connection.send(frame)
        }
        return host.connected({ ...connection, ...more, send })
      },
    })
  }
  return { seen, transport: { ...inner, start } }
}

async function laptop(connection?: object) {
  const time = ownTime()
  const [hub, { page, say }, { clock, missed }] = [inProcessHub(), fakePage(), sleepy(time.clock)]
  const { seen, transport } = recorded(hub.client('laptop', 'server'), connection)
  const server = await open(schema, { replica: 'server', clock: time.clock, peers: [hub.server('server')] })
  const store = await open(schema, { clock, page, peers: [transport] })
  const close = () => Promise.all([store.close(), server.close(), time.pass(5000)])
  onTestFinished(async () => void (await close()))
  await time.pass(2000)
  const isConnected = () => store.status().peers.server?.isConnected === true
  return { ...time, say, missed, seen, close, isConnected, cut: () => hub.stall('laptop', 'server') }
}

test.each([
  ['visible', { wallMs: nightMs }, 700],
  ['focus', { wallMs: nightMs }, 700],
  ['focus', { wallMs: nightMs, monotonicMs: nightMs }, 700],
  ['visible', {}, 3100],
  ['focus', {}, 3100],
  [undefined, { wallMs: nightMs }, 3700],
  [undefined, { wallMs: nightMs, monotonicMs: nightMs }, 3700],
  [undefined, { wallMs: 20_000 }, 6100],
] as const)('after the event %s and the jump %j, a dead connection closes within %i ms', async (event, jump, ms) => {
  const { cut, missed, say, pass, isConnected, seen } = await laptop()
  cut()
  Object.assign(missed, jump)
  if (event) say(event)
  expect(isConnected()).toBe(true)
  await pass(ms)
  // `visible` ends the backoff of a transport.
  expect([isConnected(), seen.events]).toEqual([false, ['visible']])
})

test('a user who keeps switching windows causes one ping in five seconds', async () => {
  const { say, pass, seen } = await laptop()
  const before = seen.frames
  for (let i = 0; i < 100; i++) {
    say('focus')
    await pass(100)
  }
  expect(seen).toEqual({ connections: 1, frames: before + 2, events: ['visible', 'visible'] })
})

test('a quiet store reports no sleep, and a closed one has no timer', async () => {
  const { pass, seen, close, count } = await laptop()
  await pass(100_000)
  await close()
  expect([seen.events, count()]).toEqual([[], 0])
})

test.each([{ isPort: true }, { label: 'broadcast-channel a' }])('a suspended neighbor stays: %j', async connection => {
  const { cut, say, missed, pass, isConnected } = await laptop(connection)
  cut()
  missed.wallMs = nightMs
  say('visible')
  await pass(10_000)
  expect(isConnected()).toBe(true)
})

test.each(['up', 'down'] as const)('a slow transfer %s survives events and jumps of the clock', async direction => {
  fakeTimers()
  await using app = await testRooms(schema)
  const [{ page, say }, { clock, missed }, line] = [fakePage(), sleepy(app.clock), app.transport('room')]
  const { seen, transport } = recorded(line)
  const ann = await open(schema, { clock, page, peers: [transport] })
  const bob = await app.client('room')
  await app.throttle(line, { up: 4000, down: 4000 })
  const [writer, reader] = direction === 'up' ? [ann, bob] : [bob, ann]
  writer.files.change(files => files.set('a', new Uint8Array(randomBytes(60_000))))
  for (let i = 0; i < 30; i++) {
    say('focus')
    await app.advance(700)
    if (i % 10 === 1) missed.wallMs += 120_000
  }
  expect([reader.files.value.size, seen.connections]).toEqual([1, 1])
  await ann.close()
})
