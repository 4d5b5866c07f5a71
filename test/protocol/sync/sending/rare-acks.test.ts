// From handshake level 7, a client leaves most pauses in typing unacknowledged. Nothing may wait for that.

import { eventual, pnCounter, type SyncOptions, type sync, sync as syncOf, text, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { inWorld, type World } from '../../../support/world/world'
import { network } from '../support/by-hand'

/** Machines on a connection of level 7, which carries only the compact form of a change that has one. */
function pair(options: Partial<SyncOptions<ReturnType<typeof pnCounter>>> = {}) {
  let garbles = 0
  const machineOf = (given => {
    const { initial, step } = syncOf(given)
    return {
      initial,
      step(state, event) {
        if (event.kind !== 'message') return step(state, event)
        let { message } = event
        if (message.kind === 'changes' && message.brief) {
          // The second number checks the writer's previous change.
          const bytes = message.brief.bytes.map((byte, at) => (at === 1 && garbles > 0 ? byte ^ 1 : byte))
          garbles = Math.max(0, garbles - 1)
          message = { ...message, bytes: new Uint8Array(), brief: { ...message.brief, bytes } }
        }
        return step(state, { ...event, message, acksRarely: true })
      },
    }
  }) as typeof sync
  const net = network(pnCounter(), ['server'], 'arrival', { isReliable: true, ...options }, machineOf)
  net.start('client')
  net.step('server', { kind: 'connected', peer: 'client', role: 'client' })
  net.step('client', { kind: 'connected', peer: 'server', role: 'server' })
  const add = () => net.change('server', edit => edit.increment(1))
  const sent = (name: string, kind: string) =>
    net.effects(name).flatMap(each => ('message' in each && each.message.kind === kind ? [each.message] : []))
  const type = (keys: number, pauseMs: number) => {
    for (let i = 0; i < keys; i++) {
      add()
      net.pass(40)
    }
    net.pass(pauseMs)
  }
  const isAcknowledged = () =>
    JSON.stringify(net.state('server').peers.get('client')?.seen) === JSON.stringify(net.replica('server').seen)
  type(1, 2000)
  return {
    ...net,
    ...{ add, sent, type, isAcknowledged },
    count: () => view(pnCounter(), net.replica('client')),
    garble: (count: number) => (garbles = count),
  }
}

test('a reader answers the first pause, and then one in about six', () => {
  const net = pair()
  net.type(3, 1500)
  expect(net.isAcknowledged()).toBe(true)
  const before = net.sent('client', 'ack').length
  for (let i = 0; i < 25; i++) net.type(2, 2320)
  expect(net.sent('client', 'ack').length - before).toBeLessThanOrEqual(5)
  net.pass(16_000)
  expect([net.isAcknowledged(), net.notes('server')]).toEqual([true, []])
  net.type(1, 1500)
  expect(net.isAcknowledged()).toBe(true)
})

test('a fast stream after a pause is acknowledged before the server has to stop it', slow, () => {
  const net = pair()
  net.type(3, 2000)
  for (let i = 1; i <= 600; i++) {
    net.add()
    net.pass(2)
    expect(net.count()).toBe(4 + i)
  }
})

test.each([1, 3])('a reader gets the full form of a change at once, if it cannot decode %i in a row', count => {
  const net = pair()
  net.type(3, 2000)
  net.garble(count)
  for (let i = 1; i <= 5; i++) {
    net.type(1, 0)
    expect(net.count()).toBe(4 + i)
  }
  expect(net.notes('server')).toEqual(Array(count).fill('sent again'))
})

test('a peer cannot make the server repeat the same changes', () => {
  const net = pair()
  net.type(3, 2000)
  net.garble(1)
  net.add()
  net.deliver(net.inFlight.shift()!)
  const complaint = net.inFlight.shift()!
  for (let i = 0; i < 10; i++) net.deliver(complaint)
  expect(net.notes('server')).toEqual(['sent again'])
})

test('a catch-up after backpressure does not wait for a postponed acknowledgement', () => {
  const net = pair({ outboxMax: 8 })
  net.type(3, 2000)
  net.type(1, 0)
  net.step('server', { kind: 'pressed', peer: 'client', isSlow: true })
  net.type(20, 0)
  net.step('server', { kind: 'pressed', peer: 'client', isSlow: false })
  net.pass(100)
  expect(net.count()).toBe(25)
})

test('a window that compact changes have filled does not wait for a postponed acknowledgement', () => {
  const net = pair({ windowBytes: 200 })
  net.type(3, 2000)
  net.type(20, 100)
  expect(net.count()).toBe(24)
})

test('a lost change is still sent again', () => {
  const net = pair()
  net.add()
  net.inFlight.length = 0
  net.pass(20_000)
  expect(net.count()).toBe(2)
})

describe('real stores', slow, () => {
  const schema = { note: eventual(text()), likes: eventual(pnCounter()) }

  /** Types with 25 pauses. Returns the number of pauses in which the server has learned that the reader is level. */
  async function answeredPauses(world: World, serving: object) {
    const at = world.address()
    const server = await world.rooms(schema, { at, ...serving })
    const room = await world.wait(server.open('doc'))
    const line = at.line()
    const reader = await world.open(schema, { peers: [line] })
    await world.pass(3000)
    let frames = 0
    line.onFrame = () => frames++
    let answered = 0
    for (let i = 1; i <= 25; i++) {
      room.note.change(note => note.insert(0, 'x'))
      await world.pass(100)
      expect(reader.note.value.length).toBe(i)
      await world.pass(2300)
      if (Object.values(room.status().peers).every(({ behind }) => behind === 0)) answered++
    }
    // Nothing was sent twice. The few other frames are heartbeats.
    expect(frames).toBeLessThan(30)
    return answered
  }

  test.each([
    ['a reader', {}],
    ['a reader of one field', { authorize: () => ({ read: ['note'] }) }],
  ])('%s leaves most pauses unanswered', (_, serving) =>
    inWorld({}, async world => expect(await answeredPauses(world, serving)).toBeLessThanOrEqual(7)),
  )
})
