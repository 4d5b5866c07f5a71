// Operating running servers: deploys, shutdowns, jobs beside them, and restored databases.

import { addWinsSet, eventual } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { type RelayEngine, rulesOf } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { systemClock } from '../../src/runtime/platform'
import { slow } from '../support/depth'
import { member, two } from './members'
import {
  deadline,
  gate,
  hurried,
  items,
  type Options,
  revisionTable,
  type Schema,
  schema,
  sellOne,
  serve,
  until,
} from './support'

const atMostOne = { rules: rulesOf(schema, { cart: ({ after }) => after.size <= 1 || 'Only one' }) }
const atMostTwo = { rules: rulesOf(schema, { cart: ({ after }) => after.size <= 2 || 'Only two' }) }
const wider = { ...schema, tags: eventual(addWinsSet<string>()) } as Schema
const later = { clock: { ...systemClock, wallMs: () => Date.now() + 1000 } }

describe('two processes with different code', () => {
  test.each<[string, Options, Options, Schema, 'first' | 'second']>([
    ['other rules', atMostOne, atMostTwo, schema, 'second'],
    ['rules, after a job', {}, atMostOne, schema, 'second'],
    ['hooks, after a job', {}, { onChange() {} }, schema, 'second'],
    ['no rules, as a job', atMostOne, {}, wider, 'first'],
    ['another schema', {}, {}, wider, 'second'],
    ['another version', { version: '1' }, { version: '2' }, schema, 'second'],
  ])('the later has %s', { tags: ['slow'] }, async (_, first, second, own, winner) => {
    const engine = memoryEngine()
    const servers = { first: await member(engine, first), second: await member(engine, { ...second, ...later }, own) }
    const [owner, loser] = winner === 'first' ? [servers.first, servers.second] : [servers.second, servers.first]
    const ann = await loser.join('taken')
    await ann.stock.update(sellOne, deadline)
    const bob = await owner.join('taken')
    await owner.join('kept')
    await loser.join('kept')
    await ann.cart.change(cart => cart.add('milk')).reached('majority', deadline)
    await until(() => bob.cart.value.has('milk'))
    expect([[...owner.server.openRooms()].sort(), loser.server.openRooms()]).toEqual([['kept', 'taken'], []])
    expect([owner.server.status().takeovers, loser.server.status().takeovers]).toEqual([1, 0])
    expect(await bob.stock.read(deadline)).toMatchObject({ value: 9 })
  })

  test('equal processes leave each other their rooms', { tags: ['slow'] }, async () => {
    const [one, other] = [...(await two(atMostOne))]
    await Promise.all([one.join('a'), other.join('b')])
    await Promise.all([one.join('b'), other.join('a')])
    expect([one.server.openRooms(), other.server.openRooms()]).toEqual([['a'], ['b']])
  })

  test('a client of the earlier process keeps the permissions that the later one knows', {
    tags: ['slow'],
  }, async () => {
    const engine = memoryEngine()
    const old = await member(engine, { authorize: () => ({ write: ['cart', 'tags'] }) }, wider)
    const next = await member(engine, { authorize: () => ({}), ...later })
    await next.join('a')
    const ann = await old.join('a')
    expect(await ann.cart.change(cart => cart.add('milk')).reached('majority', deadline)).toMatchObject({ kind: 'ok' })
    expect(ann.status().readOnly).toContain('note')
  })
})

test.each([false, true])(
  'a process that stops during a slow save keeps its room until then (port closed: %s)',
  { tags: ['slow'] },
  async isPortClosed => {
    const [one, other] = await two({ clock: hurried(500) })
    const ann = await one.join('a')
    const slow = gate()
    one.faults.saving = slow.opened
    for (const item of ['bread', 'milk']) await ann.cart.change(cart => cart.add(item)).reached('accepted', deadline)
    await ann.close()
    const closing = one.server.close()
    if (isPortClosed) one.http.close()
    const asked = vi.spyOn(other.relay, 'publish')
    const joining = other.join('a')
    await until(() => asked.mock.calls.length > 15)
    expect([one.server.status().isReady, other.server.openRooms()]).toEqual([false, []])
    slow.open()
    await closing
    expect(items(await joining)).toEqual(['bread', 'milk'])
  },
)

test('a server on a restored backup never contacts the processes that the backup names', {
  tags: ['slow'],
}, async () => {
  const [live, copy] = [memoryEngine(), memoryEngine()]
  const sent: Parameters<RelayEngine['publish']>[] = []
  const recorded = (relay = live.relay()): RelayEngine => ({
    ...relay,
    publish: (...args) => relay.publish(...args).finally(() => sent.push(args)),
  })
  const production = await member({ relay: recorded })
  const ann = await production.join('a')
  await ann.cart.change(cart => cart.add('old')).reached('majority', deadline)
  for (const args of sent.splice(0)) await copy.relay().publish(...args)
  await ann.cart.change(cart => cart.add('new')).reached('majority', deadline)

  const staging = await member(copy, { clock: hurried(500) })
  const tester = await staging.join('a')
  await tester.stock.update(() => 0, deadline)
  expect([items(tester), production.forwarded]).toEqual([['old'], []])
  expect([items(ann), await ann.stock.read(deadline)]).toMatchObject([['new', 'old'], { value: 10 }])
})

describe('after the engine has lost its data', () => {
  test.each(['at the next write', 'without a write'])(
    'an open room is written again %s',
    { tags: ['slow'] },
    async when => {
      const engine = memoryEngine()
      const one = await member(engine, { clock: hurried(500) })
      const ann = await one.join('a')
      await ann.stock.update(() => 0, deadline)
      await ann.cart.change(cart => cart.add('milk')).reached('majority', deadline)
      engine.lose()
      if (when === 'at the next write') expect(await ann.stock.read(deadline)).toMatchObject({ value: 0 })
      await ann.close()
      await one.server.close()
      expect(one.errors.splice(0).join()).toContain('is written again from memory')
      const bob = await (await member(engine)).join('a')
      expect([items(bob), await bob.stock.read(deadline)]).toMatchObject([['milk'], { value: 0 }])
    },
  )

  test('strong fields of a closed room stop in every process, until the loss is accepted', {
    tags: ['slow'],
  }, async () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    const [one, other, engine] = await two({ idle: 0, clock: hurried(500) })
    const ann = await one.join('a')
    await ann.stock.update(() => 0, deadline)
    await ann.close()
    await until(() => one.server.openRooms().length === 0)
    await one.server.reauthorize({ room: 'none' })
    await other.server.reauthorize({ room: 'none' })
    engine.lose()
    const bob = await other.join('a')
    expect(await bob.stock.read({ deadline: 300 })).toMatchObject({ kind: 'failed' })
    expect(other.errors.splice(0).join()).toContain('has lost data of the closed room "a"')
    const room = await one.server.open('a')
    await room.members.acceptLoss()
    expect(await bob.stock.read(deadline)).toMatchObject({ value: 10 })
    await room.close()
  })
})

describe('two processes with load and save', () => {
  test('sell the last item once, and keep the changes of both', { tags: ['slow'] }, async () => {
    const { hooks } = revisionTable()
    const [old, next] = [await serve({ ...hooks, saveAfter: 0 }), await serve({ ...hooks, saveAfter: 0 })]
    const ann = await old.join('a')
    await ann.stock.update(() => 1, deadline)
    const bob = await next.join('a')
    const sales = await Promise.all([ann, bob].map(client => client.stock.update(sellOne, deadline).catch(String)))
    expect(sales.filter(sale => typeof sale !== 'string' && sale.kind === 'ok')).toHaveLength(1)

    const rooms = await Promise.all([old, next].map(({ server }) => server.open('a')))
    rooms.forEach((room, i) => room.cart.change(cart => cart.add(`of ${i}`)))
    await Promise.all([old, next].map(({ server }) => server.close()))
    const eve = await (await serve(hooks)).join('a')
    expect([items(eve), await eve.stock.read(deadline)]).toMatchObject([['of 0', 'of 1'], { value: 0 }])
  })

  test('a save that fails after it has stored the room sells once', async () => {
    const { hooks } = revisionTable()
    let fails = false
    const { join } = await serve({
      ...hooks,
      saveAfter: 0,
      save(room, bytes, revision) {
        hooks.save(room, bytes, revision)
        const isStored = !fails
        fails = false
        return isStored
      },
    })
    const ann = await join('a')
    await ann.stock.update(sellOne, deadline)
    fails = true
    expect(await ann.stock.update(sellOne, deadline)).toMatchObject({ value: 8 })
    expect([fails, await ann.stock.read(deadline)]).toMatchObject([false, { value: 8 }])
  })

  test('the late save of one does not restore a room that the other has deleted', slow, async () => {
    const { hooks } = revisionTable()
    const [old, next] = [await serve({ ...hooks, saveAfter: 0 }), await serve(hooks)]
    const ann = await old.join('a')
    await ann.stock.update(sellOne, deadline)
    await next.server.delete('a')
    await ann.cart.change(cart => cart.add('private')).reached('majority', deadline)
    const bob = await next.join('a')
    expect([items(bob), await bob.stock.read(deadline)]).toMatchObject([[], { value: 10 }])
  })
})
