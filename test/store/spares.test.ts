// A suspended tab keeps the lock of the storage. Other tabs then save to spares, which later stores merge.

import { addWinsSet, causal, eventual, gCounter, lwwMap } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import {
  action,
  actionsOf,
  callsOf,
  discardWork,
  handOverWork,
  OtherUserError,
  open,
  pendingChanges,
  rulesOf,
} from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { slow } from '../support/depth'
import { textIn } from '../system/outbox-model/frame-text'
import { edit, notesIn, schema, type Tab } from './notes'
import { onPhone, type Phone } from './spare-stories'

/** Returns a suspended holder that has saved the note `old`. */
async function sleeper(w: Phone, options?: Parameters<Phone['tab']>[0]): Promise<Tab> {
  const holder = await w.tab(options)
  await w.add(holder, 'old')
  w.suspend(holder)
  return holder
}

/** Leaves `old` in the storage and `new` in a spare. No tab runs any more. */
async function leaveSpare(w: Phone, options?: Parameters<Phone['tab']>[0]): Promise<void> {
  const holder = await sleeper(w, options)
  const second = await w.tab(options)
  expect(await w.add(second, 'new')).toBe('ok')
  await w.close(second)
  w.crash(holder)
  await w.pass(10)
  expect(w.storage.spares()).toHaveLength(1)
}

const unused = (w: Phone) => w.storage.storage(w.process('settings'))

describe('beside a suspended holder', () => {
  test(
    'a new tab shows the saved data, and keeps its edits across reloads in one spare',
    onPhone(async w => {
      await sleeper(w)
      let tab = await w.tab()
      await w.pass(1000)
      expect([notesIn(tab), tab.status().storage.kind]).toEqual(['old', 'waiting'])
      for (const note of ['a', 'b', 'c']) {
        expect(await w.add(tab, note)).toBe('ok')
        w.leave(tab)
        tab = await w.tab()
        expect(tab.notes.value.has(note)).toBe(true)
      }
      expect([notesIn(tab), w.storage.spares().length]).toEqual(['a b c old', 1])
    }),
  )

  test(
    'a reload does not write the data again',
    slow,
    onPhone(async w => {
      const holder = await w.tab()
      for (let i = 0; i < 200; i++) edit(holder, `note ${i} `.repeat(10))
      await w.pass(100)
      w.suspend(holder)
      const second = await w.tab()
      await w.add(second, 'new')
      await w.close(second)
      const before = w.storage.writtenBytes
      await w.tab()
      await w.pass(5000)
      expect(w.storage.writtenBytes - before).toBeLessThan(1000)
    }),
  )

  test(
    'a tab that was connected saves its edits itself, and the server gets each edit of both tabs once',
    slow,
    onPhone(async w => {
      const server = await w.serve(schema)
      const [first, second] = [await w.tab(), await w.tab()]
      expect(await w.add(second, 'old')).toBe('ok')
      expect(w.storage.spares()).toEqual([])
      edit(first, 'unsaved')
      w.suspend(first)
      expect(await w.add(second, 'new')).toBe('ok')
      w.line.heal()
      await w.pass(60_000)
      w.wake(first)
      await w.pass(5000)
      expect([server, first, second].map(notesIn)).toEqual(Array(3).fill('new old unsaved'))
      w.crash(first)
      await w.pass(100)
      expect([second.status().storage.kind, w.storage.spares()]).toEqual(['open', []])
    }),
  )

  test(
    'a tab that closes at once saves its edit first',
    onPhone(async w => {
      await sleeper(w)
      const second = await w.tab()
      edit(second, 'new')
      await w.close(second)
      expect(notesIn(await w.tab())).toBe('new old')
    }),
  )

  test(
    'a tab saves while a write blocks the storage, and shows its data once that has ended',
    onPhone(async w => {
      const holder = await sleeper(w, { peers: [] })
      w.storage.blocker = w.processOf(holder)
      const second = await w.tab()
      expect([await w.add(second, 'new'), notesIn(second)]).toEqual(['ok', 'new'])
      w.storage.blocker = undefined
      await w.pass(1000)
      expect(notesIn(second)).toBe('new old')
    }),
  )

  test(
    'a tab on a full disk shows the data, and saves once there is space',
    onPhone(async w => {
      await sleeper(w)
      w.storage.isFull = true
      const second = await w.tab()
      const names = new Set<string>()
      second.subscribeStatus(({ replica }) => names.add(replica))
      const [receipt] = edit(second, 'new')
      await w.pass(100_000)
      expect([notesIn(second), await w.reached(receipt!, 'saved')]).toEqual(['new old', 'unknown'])
      expect(names.size).toBeLessThanOrEqual(2)
      w.storage.isFull = false
      await w.pass(30_000)
      expect(await w.reached(receipt!, 'saved')).toBe('ok')
    }),
  )

  test.each([
    ['with members', () => ({ members: ['server'] })],
    ['that checks changes', () => ({ canApply: () => true })],
  ])(
    'a store %s gets no spare',
    onPhone(async (w, _: string, options: () => object) => {
      await sleeper(w, options())
      const second = await w.tab(options())
      expect([await w.add(second, 'new'), w.storage.spares()]).toEqual(['unknown', []])
    }),
  )

  test(
    'a storage that the application has wrapped gets no spare, which would bypass the wrapper',
    onPhone(async w => {
      await sleeper(w)
      const process = w.process('wrapped')
      const inner = w.storage.storage(process)
      const storage: typeof inner = { ...inner, open: whenFree => inner.open(whenFree) }
      const second = await w.wait(open(schema, { storage, clock: process.clock }))
      expect([await w.add(second, 'new'), w.storage.spares()]).toEqual(['unknown', []])
    }),
  )
})

describe('a holder', () => {
  test(
    'that is only hidden saves for the other tab',
    slow,
    onPhone(async w => {
      const [first, second] = [await w.tab(), await w.tab()]
      await w.pass(500)
      w.processOf(first).timerGridMs = 1000
      for (let i = 0; i < 50; i++) {
        edit(second, `note ${i}`)
        await w.pass(170)
      }
      expect([await w.add(second, 'last'), w.storage.spares()]).toEqual(['ok', []])
    }),
  )

  test.each([
    ['becomes visible', 100],
    ['wakes without an event', 31_000],
  ])(
    'that %s merges and deletes the spare of a closed tab',
    onPhone(async (w, how: string, ms: number) => {
      const holder = await sleeper(w)
      const second = await w.tab({ peers: [] })
      await w.add(second, 'new')
      await w.close(second)
      w.wake(holder)
      if (how === 'becomes visible') w.fire(holder, 'visible')
      await w.pass(ms)
      expect([notesIn(holder), holder.status().storage.kind, w.storage.spares()]).toEqual(['new old', 'open', []])
    }),
  )

  test(
    'reads the spare of a suspended tab, and keeps it',
    onPhone(async w => {
      const holder = await sleeper(w)
      const second = await w.tab({ peers: [] })
      await w.add(second, 'new')
      w.suspend(second)
      w.wake(holder)
      w.fire(holder, 'visible')
      await w.pass(100)
      expect([notesIn(holder), w.storage.spares().length]).toEqual(['new old', 1])
    }),
  )

  test(
    'and a tab with a spare do not restart or write when the user switches between them',
    onPhone(async w => {
      const holder = await sleeper(w)
      const second = await w.tab()
      await w.add(second, 'new')
      w.wake(holder)
      await w.pass(5000)
      const [bytes, { replica }] = [w.storage.writtenBytes, second.status()]
      for (const tab of [holder, second, holder, second]) {
        w.fire(tab, 'visible')
        await w.pass(40_000)
      }
      expect([w.storage.writtenBytes, second.status().replica, notesIn(holder)]).toEqual([bytes, replica, 'new old'])
    }),
  )

  test.each([0, 1, 2, 3, 4, 6, 8])(
    'that is closed %i ms into merging a spare saves its last edit',
    onPhone(async (w, ms: number) => {
      const holder = await sleeper(w)
      const second = await w.tab({ peers: [] })
      await w.add(second, 'new')
      await w.close(second)
      w.wake(holder)
      w.fire(holder, 'visible')
      await w.pass(ms)
      edit(holder, 'last')
      await w.close(holder)
      expect(notesIn(await w.tab())).toBe('last new old')
    }),
  )

  test.each(['crashes', 'has a full disk'])(
    'that %s before it has saved a spare keeps it',
    onPhone(async (w, fault: string) => {
      await leaveSpare(w)
      w.storage.delayMs = 500
      w.storage.isFull = fault !== 'crashes'
      const next = await w.tab()
      await w.pass(fault === 'crashes' ? 100 : 5000)
      w.crash(next)
      w.storage.isFull = false
      await w.pass(10)
      expect(notesIn(await w.tab())).toBe('new old')
    }),
  )
})

describe('a spare that cannot be loaded', () => {
  test(
    'is reported once and kept, until a schema can read it',
    onPhone(async w => {
      const holder = await sleeper(w)
      w.storage.blocker = w.processOf(holder)
      const other = { ...schema, notes: eventual(gCounter()) }
      const second = await w.open(other, { disk: w.storage })
      await w.reached(
        second.notes.change(notes => notes.increment()),
        'saved',
      )
      for (const tab of [second, holder]) w.crash(tab)
      await w.pass(10)
      const next = await w.tab()
      w.fire(next, 'visible')
      await w.pass(100_000)
      expect(w.errors.splice(0)).toMatchObject([{ code: 'damaged', message: expect.stringContaining('It is kept') }])
      expect([notesIn(next), await w.add(next, 'new'), w.storage.spares().length]).toEqual(['old', 'ok', 1])
    }),
  )

  test(
    'gives its intact records, and is kept',
    onPhone(async w => {
      await leaveSpare(w)
      const records = w.storage.spares()[0]!.records as Map<string, Uint8Array>
      for (const key of records.keys()) if (key.startsWith('causal/outbox/')) records.set(key, Uint8Array.of(1))
      const next = await w.tab()
      await w.pass(1000)
      expect([[...next.notes.value].sort(), w.storage.spares().length]).toEqual([['new', 'old'], 1])
      expect(String(w.errors.splice(0))).toContain('causal/outbox/')
    }),
  )
})

test(
  'an older schema keeps the new fields of a spare',
  slow,
  onPhone(async w => {
    const newer = { ...schema, tags: eventual(addWinsSet<string>()) }
    const holder = await sleeper(w)
    const second = await w.open(newer, { disk: w.storage })
    for (let i = 0; i < 100; i++) second.tags.change(tags => tags.add(`tag ${i}`))
    await w.pass(3000)
    await w.close(second)
    w.crash(holder)
    await w.pass(10)
    for (const _ of [1, 2]) await w.close(await w.tab())
    expect(w.storage.spares()).toEqual([])
    const server = await w.serve(newer)
    w.line.heal()
    await w.open(newer, { disk: w.storage, peers: [w.line] })
    await w.pass(5000)
    expect(server.tags.value.size).toBe(100)
  }),
)

describe('users', () => {
  const [ann, bob] = [{ user: 'ann' }, { user: 'bob' }]

  test(
    "another user gets nothing from a suspended tab's storage, and adds no spare to it",
    onPhone(async w => {
      await sleeper(w, ann)
      const second = await w.tab(bob)
      expect([await w.add(second, 'new'), notesIn(second), w.storage.spares()]).toEqual(['unknown', 'new', []])
    }),
  )

  test(
    'work that is only in a spare keeps another user out, and discarded work never returns',
    onPhone(async w => {
      const holder = await w.tab(ann)
      await w.pass(100)
      w.suspend(holder)
      const second = await w.tab(ann)
      await w.add(second, 'new')
      w.suspend(second)
      w.crash(holder)
      await expect(w.wait(discardWork(unused(w)))).rejects.toMatchObject({ code: 'locked' })
      w.crash(second)
      await w.pass(10)
      await expect(w.tab(bob)).rejects.toBeInstanceOf(OtherUserError)
      await w.wait(discardWork(unused(w)))
      expect([notesIn(await w.tab(ann)), w.storage.spares()]).toEqual(['', []])
    }),
  )

  test(
    'work that is handed over includes that in spares',
    onPhone(async w => {
      await leaveSpare(w, ann)
      await w.wait(handOverWork(unused(w), 'bob'))
      expect(notesIn(await w.tab(bob))).toBe('new old')
    }),
  )
})

test(
  'a row that the user may no longer read does not return from a spare, and leaves it',
  onPhone(async w => {
    const rows = { ...schema, cards: eventual(lwwMap<{ owner: string; title: string }>()) }
    const rules = rulesOf(rows, { cards: { readRows: () => ({ where: { owner: 'ann' } }) } })
    const server = await w.serve(rows, { rules, authorize: () => ({ user: 'ann', write: true }) })
    server.cards.change(cards => cards.set('a', { owner: 'ann', title: 'secret' }))
    w.line.heal()
    const holder = await w.open(rows, { disk: w.storage, peers: [w.line] })
    await w.pass(1000)
    expect(holder.cards.value.has('a')).toBe(true)
    const offline = w.at.line()
    offline.cut()
    const second = await w.open(rows, { disk: w.storage, peers: [offline] })
    await w.add(second, 'new')
    expect(second.cards.value.has('a')).toBe(true)
    await w.close(second)
    server.cards.change(cards => cards.set('a', { owner: 'bob', title: 'secret' }))
    await w.pass(1000)
    w.line.cut()
    await w.pass(30_000)
    expect([holder.cards.value.size, pendingChanges(holder).length, w.storage.spares()]).toEqual([0, 3, []])
    expect([...w.storage.records.values()].map(textIn).join()).not.toContain('secret')
  }),
)

test(
  "a filter that is older than a spare's data keeps its rows, and is incomplete until the server has sent the rest",
  onPhone(async w => {
    const rows = { ...schema, cards: eventual(lwwMap<number>()) }
    const server = await w.serve(rows)
    server.cards.change(cards => cards.set('a', 1))
    w.line.heal()
    const options = { disk: w.storage, peers: [w.line], onDemand: ['cards'] }
    const holder = await w.open(rows, options)
    const all = holder.cards.rows({})
    all.subscribe(() => {})
    await w.pass(1000)
    w.suspend(holder)
    const second = await w.open(rows, options)
    await w.pass(100_000)
    server.transaction('eventual', ({ cards, count }) => void [cards.set('b', 2), count.increment()])
    await w.pass(1000)
    w.line.cut()
    await w.close(second)
    w.wake(holder)
    w.fire(holder, 'visible')
    await w.pass(1000)
    const shown = () => [holder.count.value, [...all.value.value.keys()].sort(), all.value.isComplete]
    expect(shown()).toEqual([1, ['a'], false])
    w.line.heal()
    await w.pass(1000)
    expect(shown()).toEqual([1, ['a', 'b'], true])
  }),
)

test(
  'a window that is loaded beside a suspended holder stays complete in an offline reload',
  slow,
  onPhone(async w => {
    const rows = { ...schema, cards: eventual(lwwMap<{ rank: number }>()) }
    const server = await w.serve(rows)
    for (const rank of [2, 3, 4]) server.cards.change(cards => cards.set(`c${rank}`, { rank }))
    w.line.heal()
    async function openList() {
      const tab = await w.open(rows, { disk: w.storage, peers: [w.tabs, w.line], onDemand: ['cards'] })
      const list = tab.cards.rows({ sortBy: 'rank', limit: 2 })
      list.subscribe(() => {})
      await w.pass(2000)
      return { tab, shown: () => [list.value.keys, list.value.total, list.value.isComplete] }
    }
    w.suspend((await openList()).tab)
    const second = await openList()
    server.cards.change(cards => cards.set('c1', { rank: 1 }))
    await w.pass(1000)
    w.line.cut()
    await w.close(second.tab)
    expect((await openList()).shown()).toEqual([['c1', 'c2'], 4, true])
  }),
)

test(
  'a new tab shows the loaded rows of a suspended one, also if a map has none',
  onPhone(async w => {
    const rows = { cards: eventual(lwwMap<number>()), replies: causal(lwwMap<number>()) }
    const server = await w.serve(rows)
    server.cards.change(cards => cards.set('a', 1))
    w.line.heal()
    async function openLists() {
      const tab = await w.open(rows, { disk: w.storage, peers: [w.tabs, w.line], onDemand: ['cards', 'replies'] })
      const lists = [tab.cards.rows({}), tab.replies.rows({})]
      for (const list of lists) list.subscribe(() => {})
      await w.pass(2000)
      return { tab, shown: lists.map(({ value }) => [value.value.size, value.isComplete]).join(' ') }
    }
    const first = await openLists()
    w.suspend(first.tab)
    w.line.cut()
    expect([first.shown, (await openLists()).shown]).toEqual(['1,true 0,true', '1,true 0,true'])
  }),
)

test(
  'a queued call is saved beside a holder that is suspended afterwards, and runs once',
  onPhone(async w => {
    const actions = actionsOf(schema)({ bump: action(z.object({}), ({ edit }) => void edit.count.increment()) })
    const server = await w.serve(schema, { actions, authorize: () => ({ write: true, actions: ['bump'] }) })
    const [holder, second] = [await w.tab(), await w.tab()]
    await w.pass(1000)
    w.suspend(holder)
    void callsOf<typeof actions>(second).bump({}, { otherwise: 'queue' })
    await w.pass(3000)
    for (const tab of [second, holder]) w.crash(tab)
    await w.pass(10)
    w.line.heal()
    await w.tab()
    await w.pass(3000)
    expect(server.count.value).toBe(1)
  }),
)

test.each(['its tab takes over the storage', 'a later tab merges the spare'])(
  'the undo steps of the storage and of a spare stay in order when %s',
  onPhone(async (w, how: string) => {
    const historyOf = (tab: Tab) => undoOf(tab, ['notes'], { groupMs: 0 })
    async function write(tab: Tab, note: string): Promise<void> {
      tab.notes.change(notes => notes.add(note))
      await w.pass(3000)
    }
    const holder = await w.tab()
    historyOf(holder)
    await write(holder, 'old')
    w.suspend(holder)
    const second = await w.tab()
    historyOf(second)
    await write(second, 'new')
    if (how.startsWith('a later')) await w.close(second)
    w.crash(holder)
    await w.pass(1000)
    const merging = how.startsWith('a later') ? await w.tab() : second
    historyOf(merging)
    await w.pass(1000)
    await w.close(merging)
    const last = await w.tab()
    const history = historyOf(last)
    await w.pass(100)
    const shown = [1, 2, 3].map(() => [history.undo().receipts.length, ...last.notes.value])
    expect(shown).toEqual([[1, 'old'], [1], [0]])
  }),
)
