// "Saved" means on disk, also in a tab that does not hold the storage.

import { causal, eventual, lwwMap, pnCounter, text } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { inWorld } from '../../../support/world/world'
import { browserIn } from './browser'

const schema = { likes: eventual(pnCounter()), note: causal(text()), cards: eventual(lwwMap<string>()) }

test.each(['online', 'offline', 'without a server'])('a third tab waits for the write of the first, %s', slow, how =>
  inWorld({}, async world => {
    const { tab, tabs, line, disk, saved } = await browserIn(world, schema)
    const options = how === 'without a server' ? { peers: [tabs] } : {}
    if (how === 'offline') line.cut()
    const stores = [await tab(options), await tab(options), await tab(options)] as const
    const third = stores[2]
    disk.delayMs = 3000
    const receipt = third.note.change(note => note.insert(0, 'Call the bank'))
    expect(await saved(receipt)).toBe('unknown')
    expect([receipt.state().isSaved, third.status().data.note?.isSaved]).toEqual([false, false])
    expect(await saved(receipt, 8000)).toBe('ok')
    expect(third.status().data.note?.isSaved).toBe(true)
    for (const store of stores) world.crash(store)
    expect(String((await tab({ peers: [] })).note.value)).toBe('Call the bank')
  }),
)

test('a change that a crashed holder has not written is saved by the next one', slow, () =>
  inWorld({}, async world => {
    const { tab, line, disk, saved } = await browserIn(world, schema)
    line.cut()
    const first = await tab()
    const others = [await tab(), await tab()]
    disk.delayMs = 3000
    const receipts = others.map(store => store.likes.change(likes => likes.increment()))
    await world.pass(500)
    world.crash(first)
    for (const receipt of receipts) expect(await saved(receipt, 500)).toBe('unknown')
    for (const receipt of receipts) expect(await saved(receipt, 15_000)).toBe('ok')
  }),
)

test('the disk of another device does not count, so a tab without a channel waits for the lock', () =>
  inWorld({}, async world => {
    const { tab, line, saved } = await browserIn(world, schema)
    const hub = world.channel()
    const first = await tab({ replica: 'ann:pc', peers: [line] })
    await tab({ replica: 'ann:phone', peers: [hub], disk: world.disk() })
    const second = await tab({ replica: 'ann:pc', peers: [hub, line] })
    const receipt = second.likes.change(likes => likes.increment())
    expect(await saved(receipt)).toBe('unknown')
    await world.close(first)
    expect(await saved(receipt)).toBe('ok')
  }))

test('stores with one replica name report their writes through any transport', () =>
  inWorld({}, async world => {
    const { tab, saved } = await browserIn(world, schema)
    const options = { replica: 'ann:pc', peers: [world.channel()] }
    await tab(options)
    expect(await saved((await tab(options)).likes.change(likes => likes.increment()))).toBe('ok')
  }))

test.each(['online', 'offline', 'late'])('a row outside all filters gets saved, %s', slow, how =>
  inWorld({}, async world => {
    const { tab, line, channel, saved } = await browserIn(world, schema)
    await tab({ onDemand: ['cards'] })
    const second = await tab({ onDemand: ['cards'] })
    if (how === 'offline') line.cut()
    if (how === 'late') channel.cut('tab 2')
    const receipt = second.cards.change(cards => cards.set('a', 'Plan'))
    await world.pass(1000)
    channel.heal('tab 2')
    expect(await saved(receipt)).toBe('ok')
    expect(second.status().data.cards?.isSaved).toBe(true)
  }),
)

test('closing a second tab waits until its changes are on disk', () =>
  inWorld({}, async world => {
    const { tab, line, disk } = await browserIn(world, schema)
    line.cut()
    const first = await tab()
    const second = await tab()
    disk.delayMs = 1000
    second.likes.change(likes => likes.increment())
    await world.close(second)
    world.crash(first)
    expect([(await tab()).likes.value, world.errors]).toEqual([1, []])
  }))

test('closing a second tab reports the changes that the first cannot write', () =>
  inWorld({}, async world => {
    const { tab, line, quota } = await browserIn(world, schema)
    line.cut()
    await tab()
    const second = await tab()
    quota.bytes = 0
    second.likes.change(likes => likes.increment())
    await world.close(second)
    expect(String(world.errors)).toContain('before a change was saved')
  }))

test('the final write of a page is not reported as saved, since it may fail', () =>
  inWorld({}, async world => {
    const { tab, quota } = await browserIn(world, schema)
    const store = await tab()
    quota.bytes = 0
    const receipt = store.likes.change(likes => likes.increment())
    world.leave(store)
    expect(receipt.state().isSaved).toBe(false)
  }))

test.each([
  { count: 3, bytes: 0, connectionsMax: 5 },
  { count: 1, bytes: 1, connectionsMax: 6 },
  { count: 3, bytes: 1, connectionsMax: 30 },
])('$count tabs with $bytes free bytes sync calmly, and save once there is room', { tags: ['slow'] }, row =>
  inWorld({}, async world => {
    const { tab, room, line, quota, counts, saved } = await browserIn(world, schema)
    const stores = [await tab()]
    while (stores.length < row.count) stores.push(await tab())
    const earlier = stores[0]!.likes.change(likes => likes.increment())
    await saved(earlier)
    line.latencyMs = 150
    quota.bytes = row.bytes
    counts.connections = 0
    const receipts = stores.map(store => store.likes.change(likes => likes.increment()))
    await world.pass(30_000)
    expect(room.likes.value).toBe(row.count + 1)
    expect(counts.connections).toBeLessThanOrEqual(row.connectionsMax)
    expect([earlier, ...receipts].filter(receipt => receipt.state().isSaved)).toEqual([earlier])
    quota.bytes = Infinity
    for (const receipt of receipts) expect(await saved(receipt, 35_000)).toBe('ok')
  }),
)

test('a tab that opens on a full disk does not take the name of the first', slow, () =>
  inWorld({}, async world => {
    const { tab, room, quota } = await browserIn(world, schema)
    const first = await tab()
    quota.bytes = 0
    first.likes.change(likes => likes.increment())
    await world.pass(4000)
    const second = await tab()
    expect(second.status().replica).not.toBe(first.status().replica)
    await world.pass(10_000)
    for (const store of [first, second]) store.likes.change(likes => likes.increment())
    await world.pass(1000)
    expect(room.likes.value).toBe(3)
  }),
)

test('a rejection is reported only in the tab of its author, also after the lock has moved', slow, () =>
  inWorld({}, async world => {
    const rules = rulesOf(schema, { likes: () => 'No likes today.' })
    const { tab, line, quota } = await browserIn(world, schema, { rules })
    const reported: unknown[][] = [[], [], []]
    const stores = []
    for (const own of reported) stores.push(await tab({ onRejected: ({ change }) => own.push(change?.operation) }))
    line.cut()
    quota.bytes = 0
    const receipts = stores.map(store => store.likes.change(likes => likes.increment()))
    await world.pass(50)
    quota.bytes = Infinity
    await world.pass(1000)
    expect(stores[1]?.status().storage.kind).toBe('open')
    line.heal()
    await world.pass(2000)
    expect(reported).toEqual(receipts.map(({ operation }) => [operation]))
  }),
)
