// Long outboxes: their pages on disk, and their cost in bytes and in calls of a rule. `npm run bench -- outbox`
// measures the time.

import { eventual, lwwMap, pnCounter } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { type Story, story } from './stories'

const schema = { count: eventual(pnCounter()), cells: eventual(lwwMap<number>()) }

/** Increments in bursts, and lets the disk write after each. */
async function count(w: Story, store: Store<typeof schema>, times: number, burst: number): Promise<void> {
  for (let i = 1; i <= times; i++) {
    store.count.change(count => count.increment())
    if (i % burst === 0) await w.pass(10)
  }
}

function offlineLine(w: Story) {
  const line = w.at.line()
  line.cut()
  return line
}

test(
  'offline changes that come in bursts are written only once',
  slow,
  story(true, async w => {
    const written = async (burst: number) => {
      const disk = w.disk()
      await count(w, await w.open(schema, { disk, peers: [offlineLine(w)] }), 2000, burst)
      return disk.writtenBytes
    }
    expect(await written(100)).toBeLessThan(1.25 * (await written(1000)))
  }),
)

test(
  'an idle disk waits for more of a burst, but not after a single change',
  story(true, async w => {
    const disk = w.disk()
    const alone = await w.open(schema, { disk })
    const isWrittenAfter = async (times: number, ms: number) => {
      const before = disk.writtenBytes
      for (let i = 0; i < times; i++) alone.count.change(count => count.increment())
      await w.pass(ms)
      return disk.writtenBytes > before
    }
    await w.pass(100)
    expect(await isWrittenAfter(70, 8)).toBe(false)
    // Later changes do not postpone the write again.
    expect(await isWrittenAfter(70, 8)).toBe(true)
    expect(await isWrittenAfter(1, 5)).toBe(true)
    w.crash(alone)
    expect((await w.open(schema, { disk })).count.value).toBe(141)
  }),
)

test(
  'a store without peers keeps its last 10,000 changes separate, and loses no earlier one',
  slow,
  story(true, async w => {
    const disk = w.disk()
    const alone = await w.open(schema, { disk })
    await count(w, alone, 13_050, 75)
    w.crash(alone)
    const line = offlineLine(w)
    const ann = await w.open(schema, { disk, peers: [line] })
    expect(ann.count.value).toBe(13_050)
    expect(ann.status().server.pending).toBeGreaterThanOrEqual(10_000)
    expect(ann.status().server.pending).toBeLessThanOrEqual(11_100)
    const server = await w.serve(schema)
    line.heal()
    await w.wait(ann.synced())
    expect(server.count.value).toBe(13_050)
  }),
)

test(
  'tabs that have never met a server keep 900 changes separate, although these fill pages',
  slow,
  story(true, async w => {
    const channel = w.channel()
    const [disk, rules] = [w.disk(), rulesOf(schema, { cells: () => 'No' })]
    const ann = await w.open(schema, { replica: 'ann', disk, peers: [channel] })
    const ben = await w.open(schema, { replica: 'ben', peers: [channel] })
    ann.cells.change(cells => cells.set('forbidden', 1))
    await count(w, ann, 900, 100)
    expect([ann.status().server.pending, ben.count.value]).toEqual([901, 900])
    await w.close(ben)
    await w.close(ann)
    const server = await w.serve(schema, { rules })
    const again = await w.open(schema, { replica: 'ann', disk, peers: [w.at.line()] })
    await w.wait(again.synced())
    expect([server.count.value, server.cells.value.size, w.rejections.length]).toEqual([900, 0, 1])
  }),
)

test.each([1000, 2000, 2500])(
  '%i changes that one write has stored while connected stay pending once, across reloads',
  slow,
  story(true, async (w, times: number) => {
    const server = await w.serve(schema)
    const [disk, line] = [w.disk(), w.at.line()]
    let ann = await w.open(schema, { disk, peers: [line] })
    await w.wait(ann.synced())
    line.latencyMs = 1000
    await count(w, ann, times, times)
    line.cut()
    for (let reloads = 0; reloads < 3; reloads++) {
      w.crash(ann)
      ann = await w.open(schema, { disk, peers: [line] })
      expect([ann.count.value, ann.status().server.pending]).toEqual([times + reloads, times + reloads])
      const receipt = ann.count.change(count => count.increment())
      expect(await w.reached(receipt, 'saved')).toBe('ok')
    }
    line.latencyMs = 5
    line.heal()
    await w.wait(ann.synced())
    expect(server.count.value).toBe(times + 3)
  }),
)

test.each([
  ['in each tenth change', (at: number) => at % 10 === 5, 2.2],
  ['at irregular positions', (at: number) => (Math.imul(at * at, 0x9e3779b1) >>> 8) % 10 === 0, 5.5],
  ['in a row', (at: number) => at >= 1000 && at < 1200, 1.3],
])(
  'forbidden changes %s cost the server few checks each',
  slow,
  story(true, async (w, _: string, isForbidden: (at: number) => boolean, checksMax: number) => {
    let checks = 0
    const rules = rulesOf(schema, { cells: ({ after }) => (checks++ >= 0 && !after.has('forbidden')) || 'No' })
    const server = await w.serve(schema, { rules })
    const line = offlineLine(w)
    const ann = await w.open(schema, { peers: [line] })
    const forbidden = Array.from({ length: 2000 }, (_, at) => {
      ann.cells.change(cells => cells.set(isForbidden(at) ? 'forbidden' : `cell ${at}`, at))
      return at
    }).filter(isForbidden).length
    line.heal()
    await w.wait(ann.synced())
    expect([server.cells.value.size, w.rejections.length]).toEqual([2000 - forbidden, forbidden])
    expect(checks / forbidden).toBeLessThan(checksMax)
  }),
)

test(
  'a client that reconnects names each past writer once, in few bytes',
  slow,
  story(true, async w => {
    await w.serve(schema)
    const writers = 40
    for (let i = 0; i < writers; i++) {
      const visitor = await w.open(schema, { peers: [w.at.line()] })
      await w.reached(visitor.count.change(count => count.increment()))
      await w.close(visitor)
    }
    let sent = 0
    const line = w.at.line()
    function transferred(way: string, bytes: number): void {
      if (way === 'sent') sent += bytes
    }
    const ann = await w.open(schema, { peers: [line], observer: { transferred } })
    await w.pass(5000)
    sent = 0
    line.cut()
    await w.pass(100)
    line.heal()
    await w.pass(5000)
    expect([ann.count.value, ann.status().server.isConnected]).toEqual([writers, true])
    expect(sent / writers).toBeGreaterThan(10)
    expect(sent / writers).toBeLessThan(24)
  }),
)
