// One undo history over several fields of a store.

import { causal, eventual, lwwMap, register, strong, text } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { evolve, renamed } from 'meldkit/schema'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Transport } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { slow } from '../support/depth'
import { errorNaming } from '../support/naming'
import { append, inWorld, Shop, stackOf, undoRecords } from './undo-support'

const single = { groupMs: 0 }

test(
  'a step covers eventual and causal fields, and ignores other fields and imports',
  inWorld(async ({ open, wait }) => {
    const [shop, other] = [await open(), await open()]
    const history = undoOf(shop, ['notes', 'cart'])
    append(shop, 'mine')
    shop.transaction('eventual', ({ cart, likes }) => [cart.add('milk'), likes.increment()])
    other.cart.change(cart => cart.add('bread'))
    shop.import(other.export())
    shop.cart.change(cart => cart.add('tea'))
    expect(history.value).toEqual({ undo: { fields: ['cart', 'notes'] }, redo: undefined })
    const saved = await wait(Promise.all(history.undo().receipts.map(receipt => receipt.reached('saved'))))
    expect(saved.map(({ kind }) => kind)).toEqual(['ok', 'ok'])
    expect([shop.notes.value, [...shop.cart.value], shop.likes.value]).toEqual(['', ['bread'], 1])
    expect(history.undo()).toEqual({ kind: 'nothing', receipts: [] })
    expect([history.redo().kind, shop.notes.value, shop.cart.value.size]).toEqual(['redone', 'mine', 3])
  }),
)

test(
  'time, group, endStep, ignore and groupsMax decide the steps',
  inWorld(async ({ open, pass }) => {
    const shop = await open()
    const history = undoOf(shop, ['notes'], { groupsMax: 4 })
    for (const [letter, ms] of [
      ['a', 500],
      ['b', 499],
      ['c', 0],
    ] as const) {
      append(shop, letter)
      await pass(ms)
    }
    history.group(() => [append(shop, 'd'), history.group(() => append(shop, 'e')), append(shop, 'f')])
    append(shop, 'g')
    history.endStep()
    append(shop, 'h')
    history.ignore(() => stackOf(shop.notes).record({}, () => append(shop, '!')))
    const shown = Array.from({ length: 5 }, () => history.undo() && shop.notes.value)
    expect(shown).toEqual(['abcdefg!', 'abcdef!', 'abc!', 'a!', 'a!'])
    append(shop, 'i')
    expect(history.value.redo).toBeUndefined()
  }),
)

test(
  'typing right after an undo starts a new step',
  inWorld(async ({ open, pass }) => {
    const shop = await open()
    const history = undoOf(shop, ['notes'])
    append(shop, 'a')
    await pass(1000)
    append(shop, 'b')
    history.undo()
    append(shop, 'c')
    history.undo()
    expect(shop.notes.value).toBe('a')
  }),
)

test(
  'steps without visible effect are skipped in both directions',
  inWorld(async ({ open }) => {
    const shop = await open({}, { ...Shop, rows: eventual(lwwMap<number[]>()) })
    const history = undoOf(shop, ['title', 'rows', 'notes'], single)
    for (const title of ['', 'tea', 'tea']) shop.title.change(edit => edit.set(title))
    for (const n of [1, 2, 2]) shop.rows.change(rows => rows.set('a', [n]))
    history.group(() => [append(shop, 'x'), shop.notes.change(edit => edit.clear())])
    const after = (cross: typeof history.undo) =>
      Array.from({ length: 4 }, () => [cross().kind, shop.title.value, shop.rows.value.get('a')].join())
    expect(after(history.undo)).toEqual(['undone,tea,1', 'undone,tea,', 'undone,,', 'nothing,,'])
    expect(after(history.redo)).toEqual(['redone,tea,', 'redone,tea,1', 'redone,tea,2', 'nothing,tea,2'])
  }),
)

test(
  'listeners receive each new value once',
  inWorld(async ({ open, pass }) => {
    const shop = await open()
    const history = undoOf(shop, ['notes'], single)
    const received: string[] = []
    history.subscribe(({ undo, redo }) => received.push(`${!!undo} ${!!redo}`), { flush: 'sync' })
    for (const act of [() => append(shop, 'a'), () => append(shop, 'b'), history.undo, history.undo, history.clear]) {
      act()
      await pass(1000)
    }
    expect(received).toEqual(['true false', 'true true', 'false true', 'false false'])
  }),
)

test(
  'it takes over the histories of editors, with their order and selections',
  inWorld(async ({ open, pass }) => {
    const shop = await open({}, { a: causal(text()), b: eventual(text()), c: causal(text()) })
    for (const [selection, handle] of [shop.a, shop.b, shop.a].entries()) {
      stackOf(handle).record({ selection }, () => handle.change(edit => edit.insert(0, 'x')))
      await pass(1000)
      stackOf(handle).record({ selection: 9, joins: true }, () => handle.change(edit => edit.insert(0, 'y')))
    }
    expect(undoOf(shop, ['a', 'b', 'c'])).toBe(undoOf(shop, ['c', 'b', 'a', 'a']))
    expect([1, 2, 3].map(() => stackOf(shop.c).cross('undo', 'back')?.selection)).toEqual([2, 1, 0])
    expect(stackOf(shop.b).cross('redo')?.selection).toBe('back')
    expect(shop.value).toEqual({ a: 'yx', b: '', c: '' })
  }),
)

test(
  'a migration keeps the stored steps',
  inWorld(async ({ open, wait }) => {
    const storage = memoryStorage()
    const old = await open({ storage })
    undoOf(old, ['notes'])
    append(old, 'a')
    await wait(old.close())
    const shop = await open({ storage }, evolve(Shop, { body: renamed('notes') }))
    const history = undoOf(shop, ['body'])
    shop.body.change(body => body.insert(1, 'b'))
    expect(history.value.undo).toEqual({ fields: ['body'] })
    expect([1, 2].map(() => history.undo() && shop.body.value)).toEqual(['a', ''])
  }),
)

test(
  'mistakes throw and change nothing',
  inWorld(async ({ open, wait }) => {
    const shop = await open({}, { ...Shop, stock: strong(register(0)) })
    const history = undoOf(shop, ['notes', 'cart'])
    append(shop, 'a')
    // @ts-expect-error: strong fields have no undo
    expect(() => undoOf(shop, ['likes', 'stock'])).toThrow('no eventual or causal field "stock"')
    expect(() => undoOf(shop, ['likes', 'notes'])).toThrow('already in the history of cart, notes')
    expect(() => undoOf(shop, [])).toThrow('a list of its fields')
    expect(() => undoOf(undefined as unknown as typeof shop, ['likes'])).toThrow('an open store')
    for (const options of [null, { groupMs: NaN }, { groupsMax: 0 }, { persist: 1 }, { groupMS: 1 }])
      expect(() => undoOf(shop, ['likes'], options as never)).toThrow('undoOf: expected')
    expect(() => history.group(async () => {})).toThrow('synchronous')
    expect(() => shop.likes.change(history.undo)).toThrow('cannot call the store')
    expect(undoOf(shop, ['likes'])).not.toBe(history)
    expect([history.undo().kind, shop.notes.value]).toEqual(['undone', ''])
    await wait(shop.close())
    expect(history.redo).toThrow('closed')
  }),
)

test(
  'a step waits while a field is read-only, and goes when it is hidden',
  inWorld(async ({ open, pass }) => {
    const [hub, storage] = [inProcessHub(), memoryStorage()]
    const server = await open({ replica: 'server', peers: [hub.transport('server')], authorize: () => true })
    const shop = await open({ replica: 'me', storage, peers: [hub.transport('me')] })
    const history = undoOf(shop, ['notes', 'cart'])
    const permit = async (permissions: Parameters<typeof server.permit>[1]) => {
      await pass(1000)
      server.permit('me', permissions)
      await pass(5000)
    }
    append(shop, 'a')
    shop.cart.change(cart => cart.add('milk'))
    await permit({ read: true, write: ['cart'] })
    expect([history.value.undo, history.undo().kind, shop.cart.value.size]).toEqual([undefined, 'nothing', 1])
    await permit(true)
    expect([history.undo().kind, shop.notes.value, shop.cart.value.size]).toEqual(['undone', '', 0])
    await permit({ read: ['cart'], write: ['cart'] })
    expect(history.value.redo).toEqual({ fields: ['cart'] })
    expect(undoRecords(storage).filter(([key]) => key.endsWith('notes'))).toEqual([])
  }),
)

test.each([false, true])(
  'a rejected change is not reverted twice (reload: %s)',
  slow,
  inWorld(async ({ open, pass, wait }, reloads: boolean) => {
    const [hub, storage] = [inProcessHub(), memoryStorage()]
    const server = await open({
      replica: 'server',
      peers: [hub.transport('server')],
      canApply: ({ value }) => Number(value.likes ?? 0) < 50,
    })
    const client = () => open({ replica: 'me', storage, peers: [hub.transport('me')], onRejected() {} })
    let shop = await client()
    const history = () => undoOf(shop, ['likes', 'notes'], single)
    history()
    append(shop, 'a')
    for (const by of [1, 100, 10]) {
      shop.likes.change(likes => likes.increment(by))
      await pass(5000)
    }
    if (reloads) shop = await wait(shop.close()).then(client)
    expect([1, 2, 3].map(() => history().undo() && shop.notes.value + shop.likes.value)).toEqual(['a1', 'a0', '0'])
    await pass(5000)
    expect(server.export()).toEqual(shop.export())
  }),
)

test(
  'stored steps stay right when the server compacts',
  slow,
  inWorld(async ({ open, pass, wait }) => {
    const [hub, storage] = [inProcessHub(), memoryStorage()]
    const peersOf = (name: string): Transport[] => [
      {
        label: name,
        start: host =>
          hub
            .transport(name)
            .start({ ...host, connected: made => host.connected({ ...made, isIncoming: name === 'server' }) }),
      },
    ]
    const server = await open({
      replica: 'server',
      members: ['server'],
      storage: memoryStorage(),
      peers: peersOf('server'),
    })
    server.likes.change(likes => likes.increment(210))
    append(server, 'x'.repeat(5000))
    const client = () => open({ replica: 'me', storage, peers: peersOf('me') })
    const shop = await client()
    undoOf(shop, ['likes', 'notes'])
    await pass(1000)
    for (const by of [1, 10]) {
      shop.likes.change(likes => likes.increment(by))
      shop.notes.change(notes => notes.delete(0, by))
      server.notes.change(notes => [notes.insert(100, 'y'.repeat(1000)), notes.delete(100, 1000)])
      await pass(1000)
      const before = shop.export()
      await pass(130_000)
      // Only a compaction changes the data meanwhile.
      expect(shop.export()).not.toEqual(before)
    }
    const again = await wait(shop.close()).then(client)
    const shown = [1, 2].map(
      () => undoOf(again, ['likes', 'notes']).undo() && [again.likes.value, again.notes.value.length],
    )
    expect(shown).toEqual([
      [211, 4999],
      [210, 5000],
    ])
    await pass(5000)
    expect(server.export()).toEqual(again.export())
  }),
)

test(
  'a new history trims the steps of editors, and its first change starts a step',
  inWorld(async ({ open, pass }) => {
    const shop = await open()
    stackOf(shop.notes)
    for (const letter of 'abc') {
      await pass(1000)
      append(shop, letter)
    }
    const history = undoOf(shop, ['notes'], { groupsMax: 2 })
    expect(stackOf(shop.notes).undo).toHaveLength(2)
    append(shop, 'd')
    const { value } = history
    expect([history.value === value, history.undo().kind, shop.notes.value]).toEqual([true, 'undone', 'abc'])
  }),
)

test(
  'a group that throws still ends its step, and clear removes the stored steps',
  inWorld(async ({ open, pass, wait }) => {
    const storage = memoryStorage()
    const shop = await open({ storage })
    const history = undoOf(shop, ['notes', 'cart'], { groupsMax: 1 })
    expect(() => history.group(() => [append(shop, 'a'), expect.unreachable('refused')])).toThrow('refused')
    append(shop, 'b')
    expect([history.undo().receipts.length, shop.notes.value]).toEqual([1, 'a'])
    expect(() => history.ignore('a' as never)).toThrow(errorNaming('argument', 'ignore', 'function'))
    for (const options of [{ groupMs: '1' }, { groupsMax: 1.5 }, 5])
      expect(() => undoOf(shop, ['likes'], options as never)).toThrow(errorNaming('argument', 'undoOf'))
    await pass(1000)
    history.clear()
    await wait(shop.close())
    expect(history.clear).toThrow(expect.objectContaining({ code: 'closed' }))
    expect(undoOf(await open({ storage }), ['notes', 'cart']).value).toEqual({ undo: undefined, redo: undefined })
  }),
)
