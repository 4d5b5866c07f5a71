// The same application under real and fake timers. No test moves time for an ordinary operation.

import { causal, lwwMap } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { callsOf, checkToken, issueToken, open, rulesOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { slow } from '../../support/depth'
import { actions, everything, fakeTimers, schema } from './support'

const secret = 'a secret of 32 random characters'
const nothing = () => {}

describe.each<[string, () => void, () => void]>([
  ['real timers', nothing, nothing],
  ['fake timers', fakeTimers, nothing],
  ['fake timers that start later', nothing, fakeTimers],
  ['everything faked', () => fakeTimers({ toFake: everything, now: 1_900_000_000_000 }), nothing],
  ['only setTimeout faked', () => fakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }), nothing],
])('with %s', slow, (_, before, after) => {
  async function start() {
    before()
    const app = await testRooms(schema, {
      actions,
      authorize: request =>
        checkToken(secret, request, ({ exp }) => ({ until: exp * 1000, write: true, strong: true, actions: true })),
    })
    const tokens: string[] = []
    const join = (name: string) =>
      app.client('jazz', {
        replica: name,
        credentials() {
          tokens.push(name)
          return issueToken(secret, { name, expiresIn: '1h' }, app.clock.wallMs())
        },
      })
    const [ann, bob] = [await join('ann'), await join('bob')]
    after()
    return { app, ann, bob, tokens, calls: callsOf<typeof actions>(ann), [Symbol.asyncDispose]: app.close }
  }

  test('operations resolve by themselves', async () => {
    await using world = await start()
    const { ann, bob, calls } = world
    for (const left of [9, 8]) {
      expect(await ann.stock.update(stock => stock - 1)).toMatchObject({ kind: 'ok' })
      expect(await bob.stock.read()).toMatchObject({ value: left })
      expect(await calls.hold(`A${left}`)).toMatchObject({ kind: 'ok' })
      expect(await ann.likes.change(likes => likes.increment()).reached('accepted')).toMatchObject({ kind: 'ok' })
      expect(await ann.note.change(note => note.insert(0, 'a')).reached('all')).toMatchObject({ kind: 'ok' })
      expect(await bob.motd.read()).toMatchObject({ kind: 'ok' })
    }
  })

  test('offline changes outlast a reload and a restart', async () => {
    await using world = await start()
    const { app, ann, bob } = world
    bob.likes.change(likes => likes.increment(10))
    await app.settle()
    await app.offline(ann)
    ann.likes.change(likes => likes.increment())
    expect(await ann.stock.update(stock => stock - 1)).toMatchObject({ kind: 'failed' })
    const reloaded = await app.reload(ann)
    await app.restart()
    expect([reloaded.likes.value, bob.likes.value]).toEqual([11, 10])
    await app.online(reloaded)
    expect([reloaded.likes.value, bob.likes.value]).toEqual([11, 11])
  })

  test('advance runs follow-ups at their time, and renews expired tokens', async () => {
    await using world = await start()
    const { app, bob, calls, tokens } = world
    const held = await calls.hold('A1')
    await app.advance('1m')
    expect(bob.released.value.size).toBe(0)
    await app.advance('1m')
    expect(bob.released.value.get('A1')).toBeGreaterThanOrEqual(held.kind === 'ok' ? held.value : Number.NaN)
    await app.advance('1h')
    expect(tokens.sort()).toEqual(['ann', 'ann', 'bob', 'bob'])
    expect(await calls.hold('A2')).toMatchObject({ kind: 'ok' })
  })
})

describe('fake timers', () => {
  test.each(['before', 'after'])('that start %s the app move its clock, to the millisecond', async when => {
    if (when === 'before') fakeTimers()
    await using app = await testRooms(schema, { actions })
    const [ann, bob] = [await app.client('jazz'), await app.client('jazz')]
    if (when === 'after') fakeTimers()
    const until = Date.now() + 120_000
    await callsOf<typeof actions>(ann).hold('A1')
    await vi.advanceTimersByTimeAsync(119_999)
    expect(bob.released.value.size).toBe(0)
    await vi.advanceTimersByTimeAsync(1)
    expect(bob.released.value.get('A1')).toBe(until)
  })

  test('that are advanced right after they start run the timers from before', async () => {
    await using app = await testRooms(schema, { actions })
    const ann = await app.client('jazz')
    await callsOf<typeof actions>(ann).hold('A1')
    fakeTimers()
    await vi.advanceTimersByTimeAsync(121_000)
    expect([...ann.released.value.keys()]).toEqual(['A1'])
  })

  test('that are advanced synchronously need a settle', async () => {
    await using app = await testRooms(schema, { actions })
    const ann = await app.client('jazz')
    await callsOf<typeof actions>(ann).hold('A1')
    fakeTimers()
    vi.advanceTimersByTime(121_000)
    await app.settle()
    expect([...ann.released.value.keys()]).toEqual(['A1'])
  })

  test('move with advance, stand still otherwise, and are left without a timer', async () => {
    fakeTimers({ now: 1_900_000_000_000 })
    const app = await testRooms(schema, { actions })
    const ann = await app.client('jazz')
    const seen: number[] = []
    setTimeout(() => seen.push(Date.now()), 5000)
    await ann.stock.update(stock => stock - 1)
    await app.advance('1m')
    expect([...seen, Date.now(), app.clock.wallMs()].map(ms => ms - 1_900_000_000_000)).toEqual([5000, 60_000, 60_000])
    await app.close()
    expect(vi.getTimerCount()).toBe(0)
  })

  test('that end do not set the clock back', async () => {
    fakeTimers()
    await using app = await testRooms(schema)
    await app.advance('1h')
    const beforeMs = app.clock.wallMs()
    vi.useRealTimers()
    expect(app.clock.wallMs()).toBeGreaterThanOrEqual(beforeMs)
  })

  test('do not block a receipt that waits for saveAfter', slow, async () => {
    fakeTimers()
    const saved: string[] = []
    await using app = await testRooms(schema, { load: () => null, save: room => saved.push(room), saveAfter: 80 })
    const ann = await app.client('jazz')
    expect(await ann.likes.change(likes => likes.increment()).reached('all')).toMatchObject({ kind: 'ok' })
    expect(saved).toContain('jazz')
  })

  test.each([undefined, { toFake: everything }])('let plain stores on a hub open, sync and close', async options => {
    fakeTimers(options)
    const hub = inProcessHub()
    const common = { members: ['server'] }
    const server = await open(schema, { ...common, replica: 'server', peers: [hub.server('server')] })
    const ann = await open(schema, { ...common, storage: memoryStorage(), peers: [hub.client('ann', 'server')] })
    expect(await ann.synced()).toMatchObject({ kind: 'ok' })
    hub.cut('ann', 'server')
    ann.likes.change(likes => likes.increment())
    await vi.advanceTimersByTimeAsync(100)
    expect(server.likes.value).toBe(0)
    hub.heal('ann', 'server')
    await vi.advanceTimersByTimeAsync(100)
    expect(server.likes.value).toBe(1)
    expect(await ann.stock.update(stock => stock - 1)).toMatchObject({ kind: 'ok' })
    await ann.close()
    await server.close()
  })
})

test('settle delivers rejections, wherever the process pauses', slow, async () => {
  const uptime = process.uptime
  let reads = 0
  let pauseAt = -1
  let pausedSeconds = 0
  const spy = vi.spyOn(process, 'uptime').mockImplementation(() => {
    if (reads++ === pauseAt) pausedSeconds += 0.4
    return uptime() + pausedSeconds
  })
  onTestFinished(() => spy.mockRestore())
  const board = { cards: causal(lwwMap<string>()) }
  const rules = rulesOf(board, { cards: { read: ({ row }) => row === 'ann' } })
  // Each round pauses at a later read of the clock, until a round ends before its pause.
  for (let round = 0; round === 0 || reads > round; round += 10) {
    pauseAt = -1
    await using app = await testRooms(board, { rules })
    const server = await app.server.open('jazz')
    for (const owner of ['ann', 'bob']) server.cards.change(cards => cards.set(owner, owner))
    const ann = await app.client('jazz', { onRejected: nothing })
    await app.offline(ann)
    server.cards.change(cards => cards.set('ann', 'bob'))
    for (const key of ['ann', 'bob']) ann.cards.change(cards => cards.set(key, 'ann'))
    reads = 0
    pauseAt = round
    await app.online(ann)
    expect([...ann.cards.value], `pause at read ${round}`).toEqual([])
  }
  expect(pauseAt).toBeGreaterThan(20)
})
