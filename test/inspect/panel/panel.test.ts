// @vitest-environment dom
// The panel in a DOM without layout. test/system/browser/inspect.test.ts runs it in browsers.

import { bounded, eventual, lwwRegister, pnCounter } from 'meldkit'
import { type InspectedStore, type InspectOptions, inspect, isOffline, setOffline } from 'meldkit/inspect'
import { callsOf, open, type StoreStatus } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { contextOf } from '../../../src/inspect/context'
import { type Child, drawChildren, tag } from '../../../src/inspect/panel/dom'
import { indexFor } from '../../../src/inspect/panel/key-index'
import { type Shown, sections } from '../../../src/inspect/panel/sections'
import { newBranch, valueTag } from '../../../src/inspect/panel/values'
import { summaryOf } from '../../../src/inspect/snapshot'
import { slow } from '../../support/depth'
import { preload } from '../../support/lazy-code'
import { naming } from '../../support/naming'
import { inVirtualTime } from '../../support/virtual-time'
import { type actions, schema } from '../shop'
import { shop } from '../support'

/** Returns the means to read and use the elements under a root. */
function userOf(root: ParentNode) {
  const all = (selector: string) => [...root.querySelectorAll<HTMLInputElement>(selector)]
  const one = (selector: string) => all(selector)[0]!
  return {
    all,
    one,
    texts: (selector: string) => all(selector).map(element => element.textContent),
    click: (label: string) =>
      all('button')
        .find(button => (button.getAttribute('aria-label') ?? `${button.textContent}`).startsWith(label))!
        .click(),
    input: (selector: string, state: object) =>
      Object.assign(one(selector), state).dispatchEvent(new Event('input', { bubbles: true, composed: true })),
    press: (selector: string, key: string) =>
      one(selector).dispatchEvent(
        new KeyboardEvent('keydown', { key, bubbles: true, composed: true, cancelable: true }),
      ),
  }
}

const hosts = () => [...document.querySelectorAll('meldkit-inspector')]

function inspected(store: InspectedStore, options?: InspectOptions) {
  const inspector = inspect(store, options)
  onTestFinished(inspector.close)
  const root = hosts()[0]!.shadowRoot!
  return { inspector, root, ...userOf(root) }
}

async function counter(replica = 'ann') {
  const store = await open({ likes: eventual(pnCounter()) }, { replica })
  onTestFinished(() => store.close())
  return store
}

/** Draws into an element, and again after each click or input, as the panel does. */
function drawn(content: () => readonly Child[]) {
  const root = document.createElement('div')
  const draw = () => drawChildren(root, content())
  for (const type of ['click', 'input']) root.addEventListener(type, draw)
  draw()
  return { root, draw, ...userOf(root) }
}

describe('the panel', () => {
  test('is shared by all stores, and leaves the page with the last one', async () => {
    const [ann, bob, cy] = [await counter(), await counter('bob'), await counter('cy')]
    bob.likes.change(likes => likes.increment(2))
    const { root, texts, one, input, click } = inspected(ann, { theme: 'dark' })
    expect([texts('header .note'), texts('option'), texts('code')]).toEqual([['ann'], [], ['0']])
    expect([one('.root').className, root.adoptedStyleSheets.length]).toEqual(['root dark', 1])
    inspected(bob, { name: 'Second', open: false })
    const third = inspected(cy).inspector
    expect([hosts().length, texts('option'), texts('code')]).toEqual([1, ['ann', 'Second', 'cy'], ['0']])
    input('select', { selectedIndex: 1 })
    third.close()
    expect([texts('option'), texts('code'), one('.root').className]).toEqual([['ann', 'Second'], ['2'], 'root auto'])
    click('Stop inspecting')
    expect(texts('header .note')).toEqual(['ann'])
    await ann.close()
    expect(hosts()).toEqual([])
    const again = inspected(bob, { open: false })
    expect([again.root === root, again.texts('button')]).toEqual([false, ['Meldkit']])
  })

  test('lists live and kept filters, and shows their text as text', slow, async () => {
    const { app, ann, bob } = await shop({ onDemand: ['prices'] })
    bob.prices.change(prices => ['tea', 'jam'].map(key => prices.set(key, 1)))
    ann.prices.rows({ limit: 1 }).subscribe(() => {})
    ann.prices.rows({ prefix: '<b>\u001b' }).subscribe(() => {})()
    await app.settle()
    const { all, texts, click } = inspected(ann)
    click('Filters')
    expect(texts('.row .badge')).toEqual(['live', 'kept'])
    expect(texts('.row code')).toEqual(['prices.rows({"limit":1})', 'prices.rows({"prefix":"<b>\\u001b"})'])
    expect(texts('.row .note')).toEqual([
      'complete, 1 of 2 rows, 1 subscriber',
      expect.stringMatching(/^complete, 0 rows, until \w{3} \d\d [\d:]{8}$/),
    ])
    expect(all('.row b')).toEqual([])
  })

  test('opens and minimizes, moves the focus, and hides its events from the page', async () => {
    const { root, all, one, click, press } = inspected(await counter(), { open: false })
    const onKey = vi.fn()
    document.addEventListener('keydown', onKey)
    onTestFinished(() => document.removeEventListener('keydown', onKey))
    const state = () => [all('section').length, root.activeElement?.textContent]
    click('Meldkit')
    press('section', 'a')
    expect(state()).toEqual([1, 'Fields'])
    click('Pending')
    one('input').focus()
    inspected(await counter('bob'))
    expect(root.activeElement).toBe(one('input'))
    press('section', 'Escape')
    expect(state()).toEqual([0, 'Meldkit'])
    click('Meldkit')
    expect(state()).toEqual([1, 'Pending'])
    click('Minimize')
    expect([state(), onKey.mock.calls]).toEqual([[0, 'Meldkit'], []])
  })

  test('has tabs that follow the arrow keys, with one stop for the Tab key', async () => {
    const { texts, one, press } = inspected(await counter())
    for (const [key, name] of [
      ['ArrowRight', 'Filters'],
      ['ArrowRight', 'Pending'],
      ['ArrowLeft', 'Filters'],
      ['End', 'Log'],
      ['ArrowRight', 'Fields'],
      ['ArrowLeft', 'Log'],
      ['x', 'Log'],
      ['Home', 'Fields'],
    ] as const) {
      expect(press('[role=tab]', key)).toBe(key === 'x')
      expect([texts('[aria-selected=true]'), texts('[role=tab][tabindex="0"]')]).toEqual([[name], [name]])
      expect(one('[role=tabpanel]').getAttribute('aria-label')).toBe(name)
    }
  })

  test(
    'draws a burst of changes later and at once, and leaves no timer',
    slow,
    inVirtualTime(async ({ pass, pending }) => {
      await preload()
      const store = await counter()
      await pass(5000)
      const before = pending()
      const { inspector, texts, one } = inspected(store)
      expect(pending()).toEqual(before)
      for (const _ of [1, 2]) store.likes.change(likes => likes.increment())
      await pass(1)
      one('header b').click()
      expect(texts('code')).toEqual(['0'])
      hosts()[0]!.remove()
      await pass(1000)
      expect([texts('code'), hosts().length]).toEqual([['2'], 1])
      store.likes.change(likes => likes.increment())
      await pass(1)
      const timers = pending().length
      inspector.close()
      expect(pending()).toHaveLength(timers - 1)
      store.likes.change(likes => likes.increment())
      await pass(1)
      expect(pending()).toHaveLength(timers - 1)
    }),
  )

  test(
    'updates the age of a bounded field only while it is visible',
    inVirtualTime(async ({ pass, pending }) => {
      await preload()
      // Its own timers are long, so no poll causes a drawing.
      const alone = { replica: 'a', members: ['a'] }
      const store = await open({ rate: bounded(lwwRegister(1), { staleness: '1h' }) }, alone)
      onTestFinished(() => store.close())
      const { click } = inspected(store, { open: false })
      const timers: number[] = []
      for (const label of ['Meldkit', 'Log', 'Fields', 'Minimize']) {
        click(label)
        await pass(2000)
        timers.push(pending().length)
      }
      expect(timers.map(count => count - timers.at(-1)!)).toEqual([1, 0, 1, 0])
    }),
  )

  test('takes a client offline, and shows its pending work and then its rejections', slow, async () => {
    const { app, ann } = await shop()
    const { texts, all, one, click, input } = inspected(ann)
    const badges = () => texts('[role=tab] .badge')
    expect([badges(), one('[role=switch]').disabled]).toEqual([[], false])
    input('[role=switch]', { checked: true })
    await app.settle()
    for (const key of ['tea', 'jam']) ann.prices.change(prices => prices.set(key, -1))
    void callsOf<typeof actions>(ann).add(2, { otherwise: 'queue' })
    await app.settle()
    click('Pending')
    expect([isOffline(ann), badges(), texts('.row code'), all('p')]).toEqual([
      true,
      ['3'],
      ['prices.tea', 'prices.jam', 'add(2)'],
      [],
    ])
    click('Minimize')
    expect(texts('.badge')).toEqual(['offline'])
    click('Meldkit')
    input('[role=switch]', { checked: false })
    await app.advance('5s')
    click('Rejections')
    expect([badges(), texts('[aria-selected=true] .badge'), all('.row .bad').length]).toEqual([['2'], ['2'], 2])
    expect(texts('.row')).toEqual(['jam', 'tea'].map(key => expect.stringMatching(naming(key, '<b>negative</b>'))))
    input('[type=search]', { value: 'TEA' })
    expect(all('.row')).toHaveLength(1)
    click('Log')
    expect([texts('.row .bad'), texts('.row code').at(-1)]).toEqual([['rejection', 'rejection'], 'switched offline'])
    inspected(await app.server.open('shop'))
    input('select', { selectedIndex: 1 })
    expect(one('[role=switch]').disabled).toBe(true)
    click('Minimize')
    expect(texts('.badge')).toEqual(['4 rejected'])
  })

  test('warns, and asks before a reload, only while offline work is not saved', async () => {
    const { app } = await shop()
    const store = await open(schema, { peers: [app.transport('shop')], clock: app.clock })
    onTestFinished(() => store.close())
    const { all, click } = inspected(store)
    function warnings() {
      click('Fields')
      return [
        all('[role=status]').length > 0,
        !globalThis.dispatchEvent(new Event('beforeunload', { cancelable: true })),
      ]
    }
    await app.settle()
    await setOffline(store, true)
    expect(warnings()).toEqual([false, false])
    store.count.change(count => count.increment())
    await app.settle()
    expect(warnings()).toEqual([true, true])
    const online = setOffline(store, false)
    expect(warnings()).toEqual([false, false])
    await online
    await app.settle()
  })

  test('reads a strong or quorum field on request, unless it is current or loads on demand', slow, async () => {
    const { app, ann } = await shop({ onDemand: ['seats'] })
    const { all, click } = inspected(ann)
    const buttons = () =>
      all('.facts button')
        .map(button => button.getAttribute('aria-label'))
        .sort()
    function shown(name: string) {
      const line = all('.line').find(line => line.querySelector('b')?.textContent === name)!
      return userOf(line).texts('code, .badge:nth-child(2)')
    }
    expect([buttons(), shown('stock'), shown('count')]).toEqual([
      ['Read motd', 'Read stock'],
      ['', 'unread'],
      ['0', 'synced'],
    ])
    click('Read stock')
    await app.advance('1s')
    expect(shown('stock')).toEqual(['10', 'stale'])
    ann.stock.subscribe(() => {})
    await app.advance('2s')
    click('Fields')
    expect([buttons(), shown('stock')]).toEqual([['Read motd'], ['10', 'current']])
    await setOffline(ann, true)
    click('Read motd')
    await app.advance('30s')
    expect(shown('motd')).toEqual(['', 'unread'])
  })
})

describe('a tab', () => {
  async function section(name: keyof typeof sections, status: Partial<StoreStatus>, more: Partial<Shown> = {}) {
    const context = contextOf('test', await counter())
    const summary = summaryOf(context)
    const shown = { ...summary, context, branch: newBranch(), log: () => [], reads: new Map(), redraw() {}, ...more }
    return drawn(() => sections[name]({ ...shown, status: { ...summary.status, ...status } }))
  }
  const peer = {
    isConnected: true,
    ended: undefined,
    behind: 1,
    ahead: 2,
    isSlow: false,
    heardMs: 0,
    needsUpgrade: false,
  }
  const [own, memory] = [
    ['this store', 'ann'],
    ['storage', 'none'],
  ]
  const has = (...facts: [string, ...string[]]) => expect.stringMatching(naming(...facts))

  test.each<[Partial<StoreStatus>, unknown[]]>([
    [{}, [own, memory]],
    [
      { user: 'bo', userMismatch: { owner: 'cy', signedIn: 'bo' }, storage: { kind: 'open', label: 'disk' } },
      [
        ['this store', has('ann', 'bo'), has('cy')],
        ['storage', 'disk'],
      ],
    ],
    [{ storage: { kind: 'failing', label: 'disk', reason: 'full' } }, [own, ['storage', 'disk', 'full']]],
    [{ storage: { kind: 'waiting', label: 'disk' } }, [own, ['storage', 'disk', has('another tab')]]],
    [
      { members: ['ann'], upload: { doneBytes: 1, totalBytes: 2000 }, refused: { hub: 'No entry' } },
      [own, memory, ['members', 'ann'], ['upload', has('1 byte', '2,000 bytes')], ['refused', 'hub', 'No entry']],
    ],
    [{ engines: { strong: { label: 'etcd', problem: 'Down' } } }, [own, memory, ['strong engine', 'etcd', 'Down']]],
    [
      {
        peers: {
          a: peer,
          b: { ...peer, isSlow: true, needsUpgrade: true },
          c: { ...peer, isConnected: false, ended: 'lost' },
        },
      },
      [
        own,
        memory,
        ['connected', 'a', expect.stringMatching(/1 write.* 2 ahead$/)],
        ['connected', 'b', has('newer schema'), has('slow')],
        ['disconnected', 'c', 'lost'],
      ],
    ],
  ])('lists the connections in the status %j', async (status, rows) => {
    const { all } = await section('Connections', status)
    expect(all('.row').map(row => userOf(row).texts('.badge, code, strong, .note'))).toEqual(rows)
  })

  test('shows why calls are paused, and how much pending work it leaves out', async () => {
    const server = { isConnected: true, pending: 0, callsPaused: 'Signed out' }
    const { texts } = await section('Pending', { server }, { pendingCount: 7 })
    expect(texts('p')).toEqual([has('Signed out'), has('7 items'), has('Nothing')])
  })
})

describe('a value', () => {
  function expanded(value: unknown) {
    const branch = newBranch()
    const user = drawn(() => [valueTag(branch, 'top', value)])
    user.click('top')
    return { ...user, keys: () => user.texts('.nested b'), search: (value: string) => user.input('input', { value }) }
  }
  const numbers = (length: number) => Array.from({ length }, (_, i) => i)

  test.each([
    ['a number', 1, false],
    ['null', null, false],
    ['a date', new Date(0), false],
    ['a short text', 'a'.repeat(100), false],
    ['a longer text', 'a'.repeat(101), true],
    ['an object', {}, true],
  ])('that is %s has a button only if there is more to show', (_, value, canExpand) => {
    expect(drawn(() => [valueTag(newBranch(), 'top', value)]).all('button').length > 0).toBe(canExpand)
  })

  test('expands and collapses level by level', () => {
    const { click, keys, texts, all } = expanded({ rows: new Map([['a', 7]]), none: [], run() {} })
    expect([keys(), all('.pager'), all('[aria-expanded=true]').length]).toEqual([['rows', 'none'], [], 1])
    for (const label of ['rows', 'none']) click(label)
    expect([keys(), texts('code').slice(1), texts('.note')]).toEqual([
      ['rows', 'a', 'none'],
      ['1 row', '7', '[]'],
      ['Empty'],
    ])
    click('top')
    expect(keys()).toEqual([])
  })

  test('shows its items in pages, and goes to an index', () => {
    expect(expanded(numbers(50)).all('.pager')).toEqual([])
    const { click, keys, texts, search } = expanded(numbers(101))
    const page = () => [texts('.pager .note')[0], keys()[0], keys().length, texts('[aria-disabled=true]').join('')]
    expect(page()).toEqual(['1–50 of 101', '0', 50, '«‹'])
    click('Last')
    expect(page()).toEqual(['101–101 of 101', '100', 1, '›»'])
    click('Previous')
    expect(page()).toEqual(['51–100 of 101', '50', 50, ''])
    click('Next')
    search('98')
    expect([keys(), texts('.nested code')]).toEqual(Array(2).fill(['98', '99', '100']))
    for (const query of ['x', '200']) {
      search(query)
      expect(page()).toEqual(['No match', undefined, 0, '«‹›»'])
    }
  })

  test('finds the keys of a map or an object, whatever their case', () => {
    const entries = numbers(51).map(i => [`Key${i}`, i] as const)
    for (const value of [new Map(entries), Object.fromEntries(entries)]) {
      const { keys, search } = expanded(value)
      search('kEY5')
      expect(keys()).toEqual(['Key5', 'Key50'])
    }
  })

  test('shows a long text in pages of whole characters, from the first match on', () => {
    expect(expanded('a'.repeat(2000)).all('.pager')).toEqual([])
    const start = `${'a'.repeat(1999)}😀`
    const { texts, click, search } = expanded(`${start}tea\npot`)
    expect(texts('pre')).toEqual([start])
    click('Next')
    expect(texts('pre')).toEqual(['tea\npot'])
    search('pot')
    expect(texts('pre')).toEqual(['pot'])
    search('milk')
    expect(texts('pre')).toEqual([''])
  })

  test('keeps its matching keys sorted while rows come and go, with an exact match first', () => {
    let index: ReturnType<typeof indexFor> | undefined
    for (const [keys, query, expected] of [
      ['db b ab x', '', 'ab b db x'],
      ['db b ab x', 'b', 'b ab db'],
      ['db b ab cb eb y', 'b', 'b ab cb db eb'],
      ['db cb bb', 'b', 'bb cb db'],
      ['db cb bb x', '', 'bb cb db x'],
    ] as const) {
      index = indexFor(new Set(keys.split(' ')), query, index)
      expect(index.keys.join(' ')).toBe(expected)
    }
    expect(indexFor(index!.rows, '', indexFor(index!.rows, 'x', index)).keys).toHaveLength(4)
  })
})

describe('drawing', () => {
  test('keeps elements and texts, and replaces an element with another name or key', () => {
    const root = document.createElement('div')
    drawChildren(root, ['a', tag('b', { key: '1' }), tag('i', { key: '1' }), tag('u', {}), false, tag('s', {}), 'z'])
    const old = [...root.childNodes]
    drawChildren(root, ['<p>', tag('b', { key: '1' }, 'x'), tag('i', { key: '2' }), tag('q', {}), tag('a', {}), 'y'])
    expect(root.innerHTML).toBe('&lt;p&gt;<b>x</b><i></i><q></q><a></a>y')
    expect([...root.childNodes].map((node, i) => node === old[i])).toEqual([true, true, false, false, false, false])
  })

  test('sets and removes attributes, listeners and the state of an input', () => {
    const [root, onclick] = [document.createElement('div'), vi.fn()]
    drawChildren(root, [tag('input', { id: 'a', title: 't', disabled: false, required: true, value: 'v', onclick })])
    const input = root.firstChild as HTMLInputElement
    expect([root.innerHTML, input.value]).toEqual(['<input id="a" title="t" required="">', 'v'])
    input.click()
    input.value = 'typed'
    drawChildren(root, [tag('input', { id: 'b', required: false, value: 'v' })])
    input.click()
    expect([root.innerHTML, input.value, onclick.mock.calls.length]).toEqual(['<input id="b">', 'v', 1])
  })
})
