// Which selections of a strong map a store keeps up to date, which rows stand in, and which are read together.

import { describe, expect, test, vi } from 'vitest'
import { failed, type Outcome, ok } from '../../../../src/core/base/outcome'
import { type Followed, followedIn } from '../../../../src/guarantees/live/handle'
import { keptRowsOf, keptSelection, type LoadedMap } from '../../../../src/guarantees/strong/handles/kept-rows'
import { readRelated } from '../../../../src/guarantees/strong/handles/related-reads'
import { selectionName } from '../../../../src/guarantees/strong/selections/selected-rows'
import { type Filter, filterOf } from '../../../../src/protocol/selection/filter'
import type { StoreContext } from '../../../../src/runtime/context'
import { Waiters } from '../../../../src/runtime/waiters'
import { fakeClock } from '../../../runtime/fake-clock'

describe('the selections of a store', () => {
  const rowA = filterOf('n', { prefix: 'A' })
  const [ten, twenty] = [10, 20].map(limit => filterOf('n', { prefix: 'A', limit })) as [Filter, Filter]

  function store() {
    const own = new Map<string, { filter: Filter }>()
    const contacts = new Map([['a', { event: { level: 6 } }]])
    const state = { rows: { own }, members: { members: ['a'] }, outbox: { contacts }, lastValues: new Map() }
    const [watchers, listeners] = [[] as (() => void)[], new Map<string, (value: object) => void>()]
    const values = new Map<string, object>()
    const shell = { request: vi.fn(), insist: vi.fn() }
    const context = {
      isClosed: false,
      state: () => state,
      currentNode: () => ({ shell }),
      watchers: { watch: () => ({ subscribe: (listener: () => void) => watchers.push(listener) }), notify() {} },
    }
    const make = (name: string) => ({
      get value() {
        return values.get(name) ?? { kind: 'pending' }
      },
      subscribe(listener: (value: object) => void) {
        listeners.set(name, listener)
        return () => listeners.delete(name)
      },
    })
    const map = { name: 'n', key: 'n', make } as unknown as LoadedMap
    const changed = () => watchers[0]!()
    return {
      ...{ context, contacts, shell, changed },
      addMap: () => keptRowsOf(context as never).addMap(map),
      select: (filter: Filter) => keptSelection(context as never, map, filter),
      held: () => [rowA, ten, twenty].filter(filter => listeners.has(selectionName(filter))),
      /** The node keeps these filters, with or without subscribers. */
      keep(...filters: Filter[]) {
        own.clear()
        for (const filter of filters) own.set(filter.id, { filter })
        changed()
      },
      load(filter: Filter, value: string, more = {}) {
        values.set(selectionName(filter), { kind: 'live', value, ...more })
        listeners.get(selectionName(filter))?.(values.get(selectionName(filter))!)
      },
      save(filter: Filter, value: string) {
        values.set(selectionName(filter), { kind: 'stale', value })
        state.lastValues = new Map(state.lastValues).set(selectionName(filter), {})
      },
    }
  }

  test('are held while they have subscribers, and then while the node keeps their filters', () => {
    const { select, held, keep, shell } = store()
    const unsubscribe = select(rowA).subscribe()
    keep(rowA)
    unsubscribe()
    keep(rowA)
    expect([held(), shell.request.mock.calls.length]).toEqual([[rowA], 1])
    expect(shell.insist.mock.calls.map(([, { counts }]) => counts)).toEqual([[[rowA, 1]], [[rowA, -1]]])
    keep()
    expect(held()).toEqual([])
  })

  test('include the saved filters of a map once it is added, and none in a closed store', () => {
    const { select, addMap, keep, held, context, shell } = store()
    const source = select(ten)
    keep(rowA)
    expect(held()).toEqual([])
    addMap()
    context.isClosed = true
    source.subscribe()
    expect([held(), shell.insist.mock.calls]).toEqual([[rowA], []])
  })

  test('drop an unused window once a longer one has loaded with a connection', () => {
    const { select, keep, held, load } = store()
    select(twenty).subscribe()
    keep(ten, twenty)
    load(ten, 'ten')
    load(twenty, '', { kind: 'pending' })
    load(twenty, 'saved', { kind: 'stale', reason: 'Offline.' })
    expect(held()).toEqual([ten, twenty])
    load(twenty, 'twenty')
    expect(held()).toEqual([twenty])
  })

  test('load a window without its limit from an earlier release, also while that is away', () => {
    const { select, contacts, changed, held, load } = store()
    const source = select(ten)
    source.subscribe()
    contacts.set('a', { event: { level: 5 } })
    changed()
    contacts.clear()
    changed()
    load(rowA, 'all')
    expect([held(), source.read()]).toEqual([[rowA], { kind: 'live', value: 'all' }])
  })

  test.each([
    ['the same rows without a limit', ten, rowA, { kind: 'stale', value: 'other' }],
    ['a longer window', ten, twenty, { kind: 'stale', value: 'other' }],
    ['a shorter window', twenty, ten, { kind: 'pending', value: 'other' }],
    ['no window, if they have no limit,', rowA, ten, { kind: 'pending' }],
  ])('show %s until their own rows arrive', (_, filter, other, shown) => {
    for (const isSaved of [false, true]) {
      const { select, load, save } = store()
      const source = select(filter)
      source.subscribe()
      expect(source.read()).toEqual({ kind: 'pending' })
      if (isSaved) save(other, 'other')
      else select(other).subscribe()
      if (!isSaved) load(other, 'other')
      expect(source.read()).toEqual(shown)
      load(filter, 'own', { reason: 'Why.' })
      expect(source.read()).toEqual({ kind: 'live', value: 'own', reason: 'Why.' })
    }
  })

  test('keep borrowed rows only while they have subscribers', () => {
    const { select, load, changed } = store()
    const source = select(ten)
    const [unsubscribe, endOther] = [source.subscribe(), select(rowA).subscribe()]
    load(rowA, 'all')
    source.read()
    endOther()
    changed()
    source.subscribe()()
    expect(source.read()).toEqual({ kind: 'stale', value: 'all' })
    unsubscribe()
    expect(source.read()).toEqual({ kind: 'pending' })
  })
})

describe('a read of a map with a parent rule', () => {
  const agreed = ok({ kind: 'data', data: { boards: 1, cards: 2, other: 3 }, version: 1 })
  const down = failed('Down.')

  /** The maps `boards` and `cards` are related. Each read takes the next answer. */
  function store(answers: Outcome<unknown>[], outdated: string[], onRead = () => {}) {
    const clock = fakeClock()
    const fields = ['boards', 'cards', 'other'].map(name => ({ name, label: name, key: 'group' }))
    const start = () => ({ outcome: Promise.resolve(answers.shift()).finally(onRead) })
    const context = {
      ...{ clock, waiters: new Waiters(clock), plan: { fields }, assertOpen() {}, watchers: { notify: vi.fn() } },
      strong: { start, timing: { triedMs: () => 1 }, problem() {} },
      state: () => ({ relatedMaps: ['boards', 'cards'] }),
    } as unknown as StoreContext
    const [received, updated] = [[] as unknown[], new Set<string>()]
    for (const field of fields) {
      const isOutdated = () => outdated.includes(field.name) && !updated.has(field.name)
      const beginRead = () => (data: unknown) => {
        received.push(data)
        updated.add(field.name)
      }
      followedIn(context).add({
        field,
        isOutdated,
        isUntried: () => false,
        isPaused: () => false,
        beginRead,
      } as unknown as Followed)
    }
    const read = (at = 0, alone: Outcome<never> = failed('Alone.')) =>
      readRelated(context, fields[at] as never, {}, async () => alone)
    return { context, read, received }
  }

  test('updates the outdated related values, and serves their reads too', async () => {
    const { context, read, received } = store([agreed], ['boards', 'cards', 'other'])
    expect(await Promise.all([read(0), read(1)])).toMatchObject([{ value: { boards: 1 } }, { value: { cards: 2 } }])
    expect(received).toEqual([{ boards: 1 }, { cards: 2 }])
    expect(context.watchers.notify).toHaveBeenCalledOnce()
  })

  test('is not shared with a value that it did not include', async () => {
    const answers = [agreed, agreed]
    const { read, received } = store(answers, [])
    await Promise.all([read(0), read(1)])
    expect([received, answers]).toEqual([[{ boards: 1 }, { cards: 2 }], []])
  })

  test('is repeated if another related value becomes outdated meanwhile', async () => {
    const [answers, outdated] = [[agreed, agreed], ['boards']]
    const { read, received } = store(answers, outdated, () => void outdated.push('cards'))
    await read()
    expect([received, answers]).toEqual([[{ boards: 1 }, { cards: 2 }], []])
  })

  test('that fails keeps the rows that another read has delivered after its own', async () => {
    const { context, read } = store([down, agreed, down], [])
    const values = [...followedIn(context)]
    for (const value of values) Object.assign(value, { isOutdated: () => true, isUntried: () => true })
    const outcome = await readRelated(context, values[0]!.field, {}, async () => {
      void read(1)
      return ok({ boards: 0 } as never)
    })
    expect(outcome).toMatchObject({ value: { boards: 1 } })
  })

  test('that fails is repeated alone only if another value may be the cause', async () => {
    expect(await store([down], []).read()).toEqual(down)
    expect(await store([down], ['cards']).read()).toEqual(failed('Alone.'))
    const { read, received } = store([down, agreed], ['cards'])
    expect([await read(0, ok({} as never)), received]).toMatchObject([{ value: { boards: 1 } }, [{ boards: 1 }]])
  })
})
