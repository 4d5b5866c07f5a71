// The cost of receiving one typed character.
// @module-tag slow

import { expect, onTestFinished, test } from 'vitest'
import { change, decode, encode, eventual, merge, replica, text } from '../../src/index'
import type { ConnectionHandlers, Transport, TransportHost } from '../../src/runtime/adapter'
import { open } from '../../src/store/index'
import { stepsOf, stepsOfAsync, stopOptimizer } from '../support/steps'
import { ownTime } from './support'

/**
 * Each store gets its own type, as in separate processes, because a type caches the size of the last state that used
 * it.
 */
const schema = () => ({ notes: eventual({ ...text() }) })

/** A server and its clients, whose frames wait while `isHeld`. */
async function room(count: number) {
  const { clock, pass } = ownTime()
  const held: { readonly frame: Uint8Array; readonly to: unknown; readonly deliver: () => void }[] = []
  const wires = { isHeld: false }
  let server: TransportHost | undefined
  let typist: TransportHost | undefined
  const listening: Transport = {
    label: 'server',
    async start(host) {
      server = host
      return async () => {}
    },
  }
  const way = (isIncoming: boolean, send: (frame: Uint8Array) => void) =>
    ({ label: 'test', info: {}, isIncoming, send, bufferedBytes: () => 0, close: () => {} }) as const
  const dialing: Transport = {
    label: 'client',
    async start(host) {
      typist ??= host
      let here: ConnectionHandlers | undefined
      const there = server?.connected(
        way(true, frame => {
          if (wires.isHeld) held.push({ frame, to: host, deliver: () => here?.frame(frame) })
          else setImmediate(() => here?.frame(frame))
        }),
      )
      here = host.connected(way(false, frame => setImmediate(() => there?.frame(frame))))
      return async () => {}
    },
  }
  const all = [await open(schema(), { replica: 'server', clock, peers: [listening] })]
  for (let i = 0; i < count; i++) all.push(await open(schema(), { replica: `c${i}`, clock, peers: [dialing] }))
  const [, writer] = all as [unknown, (typeof all)[number]]
  const type = async () => {
    writer.notes.change(notes => notes.insert(notes.length, 'x'))
    await pass(20)
  }
  const deliver = async () => {
    for (const each of held.splice(0)) each.deliver()
    await pass(0)
  }
  await pass(100)
  for (let i = 0; i < 10; i++) await type()
  wires.isHeld = true
  const bytes = () => {
    const others = held.filter(({ to }) => to !== typist)
    return others.reduce((sum, { frame }) => sum + frame.length, 0) / others.length
  }
  return {
    pass,
    type,
    deliver,
    bytes,
    last: all.at(-1) as (typeof all)[number],
    end: () => Promise.all(all.map(each => each.close())),
  }
}

/**
 * Measures one character: the steps at the server and the typing client, and the steps and bytes at the other clients.
 */
async function costWith(clients: number) {
  const { pass, type, deliver, last, bytes, end } = await room(clients)
  await type()
  await deliver()
  const server = await stepsOfAsync(type)
  const each = bytes()
  const others = await stepsOfAsync(deliver)
  // By then all clients have acknowledged.
  const acks = await stepsOfAsync(() => pass(1600))
  await type()
  const after = bytes()
  await deliver()
  expect(last.notes.value).toBe('x'.repeat(13))
  await end()
  return { server, others, each, acks, after }
}

/** The steps to decode and merge one typed character, without a store. */
function bareSteps(): number {
  const Notes = { ...text() }
  let writer = replica(Notes, 'writer')
  let reader = replica(Notes, 'reader')
  let steps = 0
  for (let i = 0; i < 12; i++) {
    const [next, delta] = change(Notes, writer, notes => notes.insert(notes.length, 'x'))
    const bytes = encode(Notes, delta)
    writer = next
    steps = stepsOf(() => {
      reader = merge(Notes, reader, decode(Notes, bytes))
    })
  }
  return steps
}

test('a character costs each client little, and the server a little per client', async () => {
  onTestFinished(stopOptimizer())
  const [few, many] = [await costWith(11), await costWith(41)]
  const perClient = (of: 'server' | 'others' | 'acks') => (many[of] - few[of]) / 30
  const receiving = perClient('others')
  expect(receiving / bareSteps()).toBeLessThan(2.2)
  expect(perClient('server') / receiving).toBeLessThan(0.075)
  expect(perClient('acks') / receiving).toBeLessThan(0.65)
  expect([many.each, many.after]).toEqual([expect.closeTo(14, 0), expect.closeTo(14, 0)])
})
