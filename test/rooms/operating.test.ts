// Small cases of operating a server: its engine, forwarding, managing rooms, and failures.

import { failed, ok } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { testRooms } from 'meldkit/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { checkedFilter } from '../../src/rooms/options'
import { limiter, Throttle } from '../../src/rooms/rate-limits'
import { forwardedTicket } from '../../src/rooms/visit'
import { frameOf } from '../../src/runtime/connections/frame'
import { planOf } from '../../src/store/make-plan'
import { slow } from '../support/depth'
import { fakeClock, pass } from './fake-time'
import { two } from './members'
import { deadline, hurried, items, type Options, refusalOf, schema, serve } from './support'
import { actions, silence } from './testing/support'

async function start(options: Options = {}) {
  const app = await testRooms(schema, options)
  onTestFinished(app.close)
  return app
}

test('a client of a second process writes to the room in the first', async () => {
  const [owner, proxy] = await two({ clock: hurried(200) })
  const room = await owner.server.open('a')
  room.cart.change(cart => cart.add('tea'))
  await room.close()
  const ann = await proxy.join('a')
  expect(await ann.stock.update(stock => stock - 1, deadline)).toMatchObject({ kind: 'ok', value: 9 })
  expect([items(ann), owner.server.openRooms(), proxy.server.openRooms()]).toEqual([['tea'], ['a'], []])
})

test('forwarded permissions lose the fields and actions that this process lacks', () => {
  const permissions = { read: ['old', 'note'], write: true, strong: ['cart', 'stock'], actions: ['old', 'hold'] }
  expect(forwardedTicket({ permissions }, planOf(schema), actions as never).permissions).toEqual({
    read: ['note'],
    write: true,
    strong: ['stock'],
    actions: ['hold'],
  })
})

test.each(['check', 'first write'])(
  'a server does not start if its engine fails the %s, and closes it',
  slow,
  async step => {
    const [relay, warn] = [memoryEngine().relay(), silence()]
    const check = async () => (step === 'check' ? failed('Bad check') : ok(['No fsync']))
    const engine = {
      ...relay,
      inspector: { ...relay.inspector!, check },
      publish: async () => failed('Bad first write'),
      close: vi.fn(relay.close),
    }
    await expect(serve({ engine })).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining(`Bad ${step}`),
    })
    expect(engine.close).toHaveBeenCalledOnce()
    expect(warn.mock.calls.flat()).toEqual(step === 'check' ? [] : [expect.stringContaining('No fsync')])
  },
)

test('a room is copied and deleted with its versions, and is listed only while it exists', async () => {
  const { server } = await start()
  const version = await server.versions('a').save('first')
  await server.copy('a', 'b')
  await expect(server.copy('a', 'b')).rejects.toThrow(/exists already/)
  await server.delete('a')
  await expect(server.backup('a')).rejects.toThrow(/no room/)
  expect([await server.list(), await server.versions('a').list(), await server.versions('b').list()]).toEqual([
    ['b'],
    [],
    [version],
  ])
  await server.copy('b', 'a')
  expect(await server.list()).toEqual(['a', 'b'])
})

test.each(['exists', 'onOpen'])('if %s throws, the client is refused without the details', async hook => {
  const [error, onError] = [new Error('secret'), vi.fn()]
  const app = await start({ onError, [hook]: () => Promise.reject(error) })
  const client = await app.client('a', { onRefused() {} })
  await expect.poll(() => refusalOf(client), { interval: 1 }).toMatch(/the room cannot be (looked up|opened)$/)
  expect(onError).toHaveBeenCalledWith(error, 'a')
  expect(app.server.status()).toMatchObject({
    rooms: 0,
    memoryBytes: 0,
    refusals: { failed: onError.mock.calls.length },
  })
})

test.each([null, 'a', { room: 'a', id: 1 }])('%j is not a filter of clients', filter => {
  expect(() => checkedFilter(filter as never)).toThrow(expect.objectContaining({ code: 'argument' }))
})

test('a rate limit remembers a busy user among thousands of guests, who each have their own', () => {
  const { user } = limiter({ user: { bytes: 1000 } }, fakeClock())
  expect(user('ann')!(3000)).toBe(2000)
  expect(new Set(Array.from({ length: 2000 }, () => user(undefined)!(1000)))).toEqual(new Set([0]))
  expect(user('ann')!(1000)).toBe(3000)
})

test.each([true, false])(
  'a throttled connection resumes after its wait if the store wants input: %s',
  async isWanted => {
    const [setReading, deliver, counts] = [vi.fn(), vi.fn(), { throttled: 0 }]
    const connection = { setReading }
    const throttle = new Throttle(connection as never, [bytes => bytes], { clock: fakeClock(), counts }, deliver)
    for (const length of [0, 10]) throttle.push(new Uint8Array(length))
    connection.setReading(isWanted)
    await pass(10)
    expect([setReading.mock.calls.flat(), counts.throttled]).toEqual([[false, false, isWanted], 1])
    throttle.push(new Uint8Array(10))
    throttle.stop()
    expect([deliver.mock.calls.length, vi.getTimerCount()]).toEqual([2, 0])
  },
)

test('pieces of a long message count less than messages, dropped datagrams count, and reading resumes', async () => {
  const [clock, setReading, deliver, counts] = [fakeClock(), vi.fn(), vi.fn(), { throttled: 0 }]
  const connection = { setReading }
  const bucket = limiter({ user: { messages: 5 } }, clock).user('ann')!
  const throttle = new Throttle(connection as never, [bucket], { clock, counts }, deliver)
  for (let i = 0; i < 16; i++) throttle.push(frameOf('piece', i, Uint8Array.of(1), 0))
  for (let i = 0; i < 5; i++) throttle.push(frameOf('message', i, Uint8Array.of(1)))
  expect([deliver.mock.calls.length, throttle.chargeIfFree(1), counts.throttled]).toEqual([20, false, 2])
  expect(clock.holding()).toBe(0)
  await pass(1000)
  throttle.push(frameOf('message', 0, Uint8Array.of(1)))
  for (const isReading of [false, true]) connection.setReading(isReading)
  expect([deliver.mock.calls.length, setReading.mock.calls.flat()]).toEqual([22, [false, true, false, true]])
})
