// Undo histories in a storage: crashes, damage, tabs and size.

import fc from 'fast-check'
import { causal, eventual, lwwMap, lwwRegister, orMap, struct, text, withInitial } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { RecordChange, Storage, StorageSession, Store } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import { checksum, putUint32 } from '../../src/codec/checksum'
import { fieldOf } from '../../src/edit/field'
import { emptyJournal, keysOfEdit, readRecord, updateFor, writeRecord } from '../../src/edit/undo-journal'
import { trackOf } from '../../src/edit/undo-stack'
import { slow } from '../support/depth'
import { modelEditor } from './model-editor'
import { append, fakePage, inWorld, Shop, stackOf, storageWith, undoRecords, type World } from './undo-support'

const single = { groupMs: 0 }

/** Lists the writes to a storage. It can close at once, as IndexedDB can. */
function logged(storage: MemoryStorage, writes: (readonly RecordChange[])[]): Storage {
  return {
    label: 'logged',
    async open() {
      const session = (await storage.open()) as StorageSession
      const write: StorageSession['write'] = changes => {
        writes.push(changes)
        return session.write(changes)
      }
      return { ...session, write, closeNow: write }
    },
  }
}

/** Returns the storage of a store that crashed after the steps a, b and c. */
async function typed({ open, pass }: World): Promise<MemoryStorage> {
  const storage = memoryStorage()
  const shop = await open({ storage, random: () => 1 })
  undoOf(shop, ['notes'], single)
  for (const selection of 'abc') {
    stackOf(shop.notes).record({ selection }, () => append(shop, selection))
    await pass(100)
  }
  storage.crash()
  return storage
}

test(
  'after every write, the stored steps are those of the stored data',
  slow,
  inWorld(async ({ open, pass }) => {
    const [storage, page, writes] = [memoryStorage(), fakePage(), [] as RecordChange[][]]
    const shop = await open({ storage: logged(storage, writes), page })
    const history = undoOf(shop, ['notes', 'cart'])
    const acts = [
      () => append(shop, 'x'),
      (i: number) => shop.cart.change(cart => cart.add(`${i}`)),
      history.endStep,
      history.undo,
      storage.hold,
      () => Promise.all([storage.release(), pass(0)]),
      () => pass(100),
    ]
    for (const [i, act] of fc.sample(fc.noBias(fc.constantFrom(...acts)), { seed: 1, numRuns: 200 }).entries())
      await act(i)
    append(shop, 'last')
    page.send('hide')
    expect(writes.length).toBeGreaterThan(20)
    for (const count of writes.keys()) {
      const again = await open({ storage: await storageWith(writes.slice(0, count + 1).flat()) })
      expect(again.notes.value.endsWith('last')).toBe(count === writes.length - 1)
      while (undoOf(again, ['notes', 'cart']).undo().kind === 'undone');
      expect([again.notes.value, again.cart.value.size], `write ${count}`).toEqual(['', 0])
    }
  }),
)

test(
  'an editor finds its steps and selections, also if it types while they load',
  inWorld(async world => {
    const shop = await world.open({ storage: await typed(world) })
    const stack = stackOf(shop.notes)
    stack.record({ selection: 'd' }, () => append(shop, 'd'))
    await world.until(() => stack.undo.length > 1)
    expect([1, 2, 3, 4].map(() => `${stack.cross('undo')?.selection} ${shop.notes.value}`)).toEqual([
      'd abc',
      'c ab',
      'b a',
      'a ',
    ])
  }),
)

test(
  'an editor inside a map loads the code to undo there',
  inWorld(async ({ open, until }) => {
    const { pages } = await open({}, { pages: causal(orMap(text())) })
    stackOf(pages).record({}, () => pages.change(edit => edit.at('a').insert(0, 'x')))
    await until(() => stackOf(pages).can('undo'))
    stackOf(pages).cross('undo')
    expect(pages.value.size).toBe(0)
  }),
)

test.each(['clear', 'persist: false', 'removed field', 0, 1, 2])(
  '%s: the history is deleted and the data stays',
  inWorld(async (world, how: string | number) => {
    const storage = await typed(world)
    if (typeof how === 'number') storage.damage(undoRecords(storage)[how]![0])
    const shop = await world.open({ storage }, how === 'removed field' ? ({ cart: Shop.cart } as typeof Shop) : Shop)
    const history = undoOf(shop, [shop.notes ? 'notes' : 'cart'], { persist: how !== 'persist: false' })
    if (how === 'clear') history.clear()
    await world.wait(shop.close())
    expect([history.value.undo, undoRecords(storage)]).toEqual([undefined, []])
    expect((await world.open({ storage })).notes.value).toBe('abc')
  }),
)

test(
  'changed bytes with a valid checksum leave the store usable',
  slow,
  inWorld(async world => {
    const storage = await typed(world)
    const records = Array.from(storage.records(), ([key, value]) => ({ key, value }))
    const kinds = new Set<string>()
    for (const [which, at, byte] of fc.sample(fc.tuple(fc.nat(2), fc.nat(), fc.nat(255)), { seed: 1, numRuns: 200 })) {
      const [key, bytes] = undoRecords(storage)[which]!
      const value = bytes.with(at % bytes.length, byte)
      putUint32(value, 0, checksum(value, 4, value.length, 0x756e6431))
      const shop = await world.open({ storage: await storageWith([...records, { key, value }]) })
      kinds.add(undoOf(shop, ['notes']).undo().kind)
      expect(shop.notes.value).toMatch(/^(abc|ab|ac|bc)$/)
      await world.wait(shop.close())
    }
    expect([...kinds].sort()).toEqual(['nothing', 'undone'])
  }),
)

test.each([
  ['Agenda', 'Agenda'],
  ['Topics', 'Agenda!'],
])(
  'undo keeps initial content when the next release declares %s',
  inWorld(async ({ open, wait }, next: string, shown: string) => {
    const storage = memoryStorage()
    const release = (content: string) => open({ storage }, { notes: causal(withInitial(text(), content)) })
    const old = await release('Agenda')
    undoOf(old, ['notes'])
    append(old, '!')
    await wait(old.close())
    const shop = await release(next)
    undoOf(shop, ['notes']).undo()
    expect(shop.notes.value).toBe(shown)
  }),
)

test(
  'steps survive when records gain and lose fields',
  inWorld(async ({ open, wait }) => {
    const storage = memoryStorage()
    const rows = (other: string) => ({
      rows: eventual(orMap(struct({ title: lwwRegister(''), [other]: lwwRegister('') }))),
    })
    for (const other of ['a', 'b']) {
      const shop = await open({ storage }, rows(other))
      undoOf(shop, ['rows'])
      shop.rows.change(edit => [edit.at('1').title.set(other), edit.at('1')[other]!.set('set')])
      await wait(shop.close())
    }
    const shop = await open({ storage }, rows('a'))
    expect([1, 2].map(() => undoOf(shop, ['rows']).undo() && shop.rows.value.get('1'))).toEqual([
      { a: 'set', title: 'a' },
      undefined,
    ])
  }),
)

test.each(['before', 'after'])(
  'a store that edits %s it takes a storage over undoes its own steps, and then the saved ones',
  inWorld(async (world, when: string) => {
    const { open, pass } = world
    const storage = await typed(world)
    const [first, second] = [await open({ storage }), await open({ storage })]
    if (when === 'after') await world.wait(first.close()).then(() => pass(100))
    undoOf(second, ['notes'])
    append(second, 'mine')
    await world.wait(first.close()).then(() => pass(100))
    storage.crash()
    for (const shop of [await open({ storage }), second])
      expect([1, 2, 3, 4, 5].map(() => `${undoOf(shop, ['notes']).undo().kind} ${shop.notes.value}`)).toEqual([
        'undone abc',
        'undone ab',
        'undone a',
        'undone ',
        'nothing ',
      ])
  }),
)

const users = {
  undoOf: (shop: Store<typeof Shop>) => undoOf(shop, ['notes']),
  editor: ({ notes }: Store<typeof Shop>) => modelEditor(notes),
}

test.each(['undoOf', 'editor'] as const)(
  '%s: stores that open before the previous one has closed, as in StrictMode, keep the saved steps',
  slow,
  inWorld(async (world, user: keyof typeof users) => {
    const storage = await typed(world)
    let shop = await world.open({ storage })
    for (let i = 0; i < 3; i++) {
      users[user](shop)
      void shop.close()
      shop = await world.open({ storage })
    }
    const history = users[user](shop)
    await vi.dynamicImportSettled()
    await world.pass(100)
    history.undo()
    expect(shop.notes.value).toBe('ab')
    await world.wait(shop.close())
    const next = await world.open({ storage })
    undoOf(next, ['notes']).undo()
    expect(next.notes.value).toBe('a')
  }),
)

test.each(['clear', 'persist: false'])(
  '%s also deletes the saved steps of a storage that the store still waits for',
  inWorld(async (world, how: string) => {
    const storage = await typed(world)
    const [first, second] = [await world.open({ storage }), await world.open({ storage })]
    const history = undoOf(second, ['notes'], { persist: how === 'clear' })
    if (how === 'clear') history.clear()
    await world.wait(first.close()).then(() => world.pass(100))
    expect([history.undo().kind, undoRecords(storage)]).toEqual(['nothing', []])
  }),
)

test(
  'a keystroke writes little, and the stored history stays bounded',
  slow,
  inWorld(async ({ open, pass }) => {
    const [storage, writes] = [memoryStorage(), [] as RecordChange[][]]
    const shop = await open({ storage: logged(storage, writes) })
    const start = fc.sample(fc.noBias(fc.uuid()), { seed: 1, numRuns: 1000 }).join()
    append(shop, start)
    undoOf(shop, ['notes'], { ...single, groupsMax: 10 })
    for (let i = 0; i < 600; i++) {
      append(shop, 'x')
      await pass(100)
    }
    const sizes = writes.flat().flatMap(({ key, value }) => (key.startsWith('undo/') && value ? [value.length] : []))
    expect(sizes.filter(size => size < 200).length).toBeGreaterThan(594)
    expect(undoRecords(storage).length).toBeLessThan(300)
    storage.crash()
    const again = await open({ storage })
    while (undoOf(again, ['notes']).undo().kind === 'undone');
    expect(again.notes.value).toBe(start + 'x'.repeat(590))
  }),
)

test(
  'a step that is undone and dropped before a write leaves older steps working',
  inWorld(async ({ open, pass, wait }) => {
    const storage = memoryStorage()
    const shop = await open({ storage })
    const history = undoOf(shop, ['title', 'notes'], single)
    shop.title.change(title => title.set('tea'))
    await pass(100)
    shop.title.change(title => title.set('jam'))
    history.undo()
    append(shop, 'a')
    await wait(shop.close())
    const again = await open({ storage })
    expect([undoOf(again, ['title']).undo().kind, again.title.value]).toEqual(['undone', ''])
  }),
)

test(
  'counts that cancel out are all redone across reloads',
  inWorld(async ({ open, wait }) => {
    const storage = memoryStorage()
    let shop = await open({ storage })
    undoOf(shop, ['likes'], single)
    for (const by of [2, -2, 3]) shop.likes.change(likes => (by > 0 ? likes.increment(by) : likes.decrement(-by)))
    const shown: number[] = []
    for (const action of ['reload', 'undo', 'reload', 'undo', 'undo', 'redo', 'reload', 'redo', 'redo'] as const)
      if (action === 'reload') shop = await wait(shop.close()).then(() => open({ storage }))
      else shown.push(undoOf(shop, ['likes'])[action]() && shop.likes.value)
    expect(shown).toEqual([0, 2, 0, 2, 0, 3])
  }),
)

describe('a journal', () => {
  /** Returns the history of a map, a function that writes its next record, and an empty journal for reading. */
  async function journaled({ open }: World, isPartial: boolean) {
    const store = await open({}, { rows: eventual(lwwMap<string>()) })
    store.rows.change(rows => rows.set('old', 'x'))
    const history = undoOf(store, ['rows'], { groupMs: Infinity })
    const field = fieldOf('test', store.rows)
    const empty = () => emptyJournal(field.context.plan.eventual, field.place.at, isPartial)
    const [written, track] = [empty(), trackOf(field)]
    const set = (key: string, value: string) => store.rows.change(rows => rows.set(key, value))
    return { history, track, empty, written, set, write: () => writeRecord(written, updateFor(written, track)) }
  }

  test.each([false, true])(
    'follows a step that grows, is undone and is dropped (partially loaded: %s)',
    inWorld(async (world, isPartial: boolean) => {
      const { history, track, empty, written, set, write } = await journaled(world, isPartial)
      const read = empty()
      function steps() {
        readRecord(read, write(), undefined)
        expect(updateFor(written, track)).toMatchObject({ removed: [], changed: [] })
        expect(track.restored).toMatchObject(read.restored)
        return [...read.steps.values()].map(
          ({ isRedo, edits }) => `${isRedo ? 'redo' : 'undo'} ${edits.flatMap(keysOfEdit)}`,
        )
      }
      for (const [key, value, expected] of [
        ['a', '1', 'undo a'],
        ['a', '2', 'undo a'],
        ['old', '3', 'undo a,old'],
      ] as const) {
        set(key, value)
        expect(steps()).toEqual([expected])
      }
      history.endStep()
      set('b', '4')
      expect(steps()).toEqual(['undo a,old', 'undo b'])
      const last = [...read.steps.values()].at(-1)!.edits[0]!
      expect(Object(last.after.state).size).toBe(isPartial ? 1 : 3)
      history.undo()
      expect(steps()).toEqual(['undo a,old', 'redo b'])
      history.undo()
      history.redo()
      history.undo()
      steps()
      set('c', '5')
      expect(steps()).toEqual(['undo c'])
    }),
  )

  test(
    'writes later snapshots as differences, and refuses records out of order',
    inWorld(async world => {
      const { history, empty, set, write } = await journaled(world, false)
      set('a', 'x'.repeat(500))
      const first = write()
      history.endStep()
      set('b', 'y')
      const second = write()
      expect(second.length).toBeLessThan(first.length / 2)
      expect(() => readRecord(empty(), second, undefined)).toThrow('next record')
    }),
  )
})
