// The rows and filters that a client keeps, one step at a time.

import { describe, expect, test } from 'vitest'
import { setFollower } from '../../../src/protocol/kernel/outbox-context'
import { applyPatch, combine, draftOf, finish, type Offered } from '../../../src/protocol/partial-sync/cache'
import { bucketOf, type RowsSettings } from '../../../src/protocol/partial-sync/fields'
import { keepForRepair, staleRowsOf } from '../../../src/protocol/partial-sync/repairs'
import { loadFilters } from '../../../src/protocol/partial-sync/saved-filters'
import { filtersOf, type Patch, setCache, setRows } from '../../../src/protocol/partial-sync/state'
import { keepMsDefault, shareFilters, subscribe } from '../../../src/protocol/partial-sync/subscriptions'
import { type Filter, filterOf } from '../../../src/protocol/selection/filter'
import type { Entry } from '../../../src/protocol/state/entry'
import { paged } from '../../../src/protocol/state/pages'
import type { PatchEnd } from '../../../src/protocol/wire/row-messages'
import { cells, client, endOf, none, of, type Rows, rowsIn, server, stateOf, type, writer } from './rows-step'

type Client = ReturnType<typeof client>
const cacheOf = (rows: Rows, position: number, ...filters: Filter[]): Offered => ({
  table: Object.keys(rows).length > 0 ? [writer('server')(rows).delta.state[0]] : [],
  loaded: filtersOf(filters),
  position,
})
const idsOf = (...filters: Filter[]) => filters.map(({ id }) => id)
const held = ({ context }: Client) => rowsIn(context.rows[of].table)
const loaded = ({ context }: Client) => [...context.rows[of].loaded.keys()]
const request = ({ part, context }: Client, request: object) => part.request(context, { request, operation: 'op/1' })
const [a, b, all] = [cells({ prefix: 'a' }), cells({ prefix: 'b' }), cells()]

function holding(cache: Offered, ...pending: Entry[]) {
  const step = client()
  setCache(step.context, of, cache)
  step.enqueue(...pending)
  return step
}

function update(step: Client, edit?: (draft: ReturnType<typeof draftOf>) => void, isLive = true) {
  const draft = draftOf(step.context, step.settings, of)
  edit?.(draft)
  finish(draft, isLive)
  return held(step)
}

const patch = (step: Client, end: Partial<PatchEnd>, rows?: Rows) =>
  update(step, draft =>
    applyPatch(
      draft,
      { round: 3, portions: rows ? [writer('server')(rows).delta] : [] } as unknown as Patch,
      endOf(end),
    ),
  )
const dropping = (...keys: string[]) => ({ dropped: [{ map: 'cells', keys }] })

describe('a patch', () => {
  test('drops the rows that it lists, and those in its buckets that it does not send again', () => {
    const rows = Object.fromEntries([...'abcdefgh'].map(key => [key, 1]))
    const step = holding(cacheOf(rows, 1))
    const other = { cleared: [{ map: 'other', count: 1, buckets: [0] }], dropped: [{ map: 'other', keys: ['a'] }] }
    expect(patch(step, other)).toEqual(rows)
    const stay = Object.entries(rows).filter(([key]) => bucketOf(key, 2) !== bucketOf('a', 2))
    const cleared = [{ map: 'cells', count: 2, buckets: [bucketOf('a', 2)] }]
    expect(patch(step, { cleared, ...dropping(stay[0]![0], 'z') }, { a: 2 })).toEqual({
      ...Object.fromEntries(stay.slice(1)),
      a: 2,
    })
    expect(step.context.rows[of].kept.size).toBe(0)
  })

  test.each<[Partial<PatchEnd>, Filter[]]>([
    [{}, [a]],
    [{ mode: 'first' }, []],
    [{ mode: 'first', added: [b] }, [b]],
    [{ added: [b, filterOf('other', {})] }, [a, b]],
    [{ added: [b], removed: [a] }, [b]],
  ])('updates the loaded filters and the position (%#)', (end, expected) => {
    const step = holding(cacheOf({}, 1, a))
    setCache(step.context, of, { hasCompared: true })
    expect(step.part.hasPatch(step.context, of)).toBe(false)
    patch(step, { position: 5, ...end })
    expect(loaded(step)).toEqual(idsOf(...expected))
    expect(step.context.rows[of]).toMatchObject({ position: 5, round: 3, hasCompared: false })
    expect(step.part.hasPatch(step.context, of)).toBe(true)
  })
})

describe('a row with a pending change', () => {
  test.each([false, true])('stays with all decided changes until the last one is decided (pages: %s)', isPaged => {
    const write = writer('ann')
    const entries = [write({ a: 1, x: 1 }), write({ a: 2 }), write({ a: 3 })]
    const step = holding(cacheOf({ b: 1 }, 1), ...entries)
    if (isPaged) setFollower(step.context, of, { outbox: paged(type, step.follower().outbox) })
    const after = entries.map(entry => {
      step.confirm(entry)
      return update(step)
    })
    expect(after).toEqual([{ a: 1, b: 1 }, { a: 2, b: 1 }, { b: 1 }])
  })

  test('stays after the server has dropped it, and for good once the server sends it again', () => {
    const entry = writer('ann')({ a: 5 })
    const step = holding(cacheOf({ a: 1, b: 1 }, 1), entry)
    expect(patch(step, dropping('a', 'b'))).toEqual({ a: 1 })
    step.confirm(entry)
    expect(patch(step, {}, { a: 7 })).toEqual({ a: 7 })
    expect(update(step)).toEqual({ a: 7 })
  })

  test.each([
    [true, 1],
    [false, 2],
  ])('gets a decided change here unless the server sends it (%s)', (isLive, value) => {
    const write = writer('ann')
    const [old, entry] = [write({ a: 1 }), write({ a: 2 })]
    const step = holding({ ...cacheOf({}, 1), table: [old.delta.state[0]] }, entry)
    step.confirm(old, entry)
    expect(update(step, undefined, isLive)).toEqual({ a: value })
  })
})

test('an undo history names its rows, but does not keep a dropped row that still exists', () => {
  const write = writer('ann')
  const step = client()
  request(step, { kind: 'written rows', field: 'other', keys: ['x'] })
  request(step, { kind: 'written rows', field: 'cells', keys: ['a', 'b'] })
  expect([...step.context.rows.written.values()].flatMap(({ keys = [] }) => [...keys])).toEqual(['a', 'b'])
  expect(step.effects('reply')).toMatchObject([{ outcome: { kind: 'ok' } }, { outcome: { kind: 'ok' } }])
  setCache(step.context, of, { table: [write({ a: 1 }).delta.state[0]] })
  expect(patch(step, dropping('a'))).toEqual({})
})

test('the rows of a map that is no longer loaded in part leave the cache', () => {
  const step = holding(cacheOf({ a: 1 }, 1), writer('ann')({ a: 2 }))
  step.context.partial = { ...step.context.partial, lacks: [] }
  expect(update(step)).toEqual({})
})

describe('the rows of another tab', () => {
  const combined = (own: Offered, offered: Offered, ...pending: Entry[]) => {
    const step = holding(own, ...pending)
    const rows = update(step, draft => combine(draft, offered))
    return { rows, loaded: loaded(step).sort(), position: step.context.rows[of].position }
  }
  const [c, d] = [cells({ prefix: 'c' }), cells({ prefix: 'd' })]

  test('add to the own ones, and the later version decides about a row that both should have', () => {
    const older = cacheOf({ a1: 'old', a2: 'deleted', c: 'old' }, 1, a, c)
    const newer = cacheOf({ a1: 'new', a3: 'new', d: 'new' }, 2, a, d)
    const expected = { rows: { a1: 'new', a3: 'new', c: 'old', d: 'new' }, loaded: idsOf(a, c, d), position: 2 }
    expect([combined(older, newer), combined(newer, older)]).toEqual([expected, expected])
  })

  test('do not replace the own ones of the same version', () => {
    expect(combined(cacheOf({ a: 'own' }, 1), cacheOf({ a: 'other' }, 1)).rows).toEqual({ a: 'own' })
  })

  test.each([true, false])('get the decided changes that the earlier version lacks (own: %s)', isOwn => {
    const write = writer('ann')
    const [old, entry] = [write({ a: 1 }), write({ a: 2 })]
    const [older, newer] = [{ ...cacheOf({}, 1), table: [old.delta.state[0]] }, cacheOf({}, 2)]
    const step = holding(isOwn ? older : newer, entry)
    step.confirm(old, entry)
    update(step)
    expect(update(step, draft => combine(draft, isOwn ? newer : older))).toEqual({ a: 2 })
  })

  test('supply a row that the later version lacks, as long as a pending change needs it', () => {
    const step = holding(cacheOf({}, 2, a), writer('ann')({ a: 2 }))
    expect(update(step, draft => combine(draft, cacheOf({ a: 1 }, 1, a)))).toEqual({ a: 1 })
    expect(step.context.rows[of].kept.size).toBe(1)
  })

  const top = {
    ...cells({ sortBy: 'rank', limit: 2, where: { on: true } }),
    cut: { last: { key: 'b', rank: 2 }, rest: 1 },
  }
  const row = (rank: number, more = {}) => ({ rank, on: true, ...more })

  test.each<[string, boolean, Rows, Filter?]>([
    ['has changed a row in place', true, { a: row(1, { title: 'new' }) }],
    ['has a row behind its end', true, { x: row(3) }],
    ['has a row that it does not select', true, { x: row(0, { on: false }) }],
    ['has added a row', false, { x: row(0) }],
    ['has moved a row', false, { a: row(0) }],
    ['has moved a row out of it', false, { a: row(9) }],
    ['has deleted a row', false, {}, a],
  ])('if the later version %s, a window of the earlier one is complete: %s', (_, isComplete, rows, filter = d) => {
    const [older, newer] = [cacheOf({ a: row(1), b: row(2) }, 1, top), cacheOf(rows, 2, filter)]
    expect(combined(older, newer).loaded.includes(top.id)).toBe(isComplete)
    expect(combined(newer, older).loaded.includes(top.id)).toBe(isComplete)
  })

  test('a row with a pending change breaks no window', () => {
    const [older, newer] = [cacheOf({ a: row(1) }, 1, top), cacheOf({ a: row(0) }, 2)]
    expect(combined(older, newer, writer('ann')({ a: row(1) })).loaded).toEqual([top.id])
  })

  test.each([1, 3])('a window that both have gets the end of the later version (%i)', position => {
    const step = holding(cacheOf({}, 2, top))
    const moved = { ...top, cut: { ...top.cut, rest: 9 } }
    update(step, draft => combine(draft, cacheOf({}, position, moved)))
    expect(step.context.rows[of].loaded.get(top.id)).toBe(position > 2 ? moved : top)
  })
})

test('a client has caught up once it has the rows of its neighbors, and no patch waits', () => {
  const step = client()
  const { context, part } = step
  const interest = { kind: 'interest', loaded: [a], loading: [] } as const
  setRows(context, { informed: ['tab'] })
  step.receive('tab', interest)
  expect([part.isCaughtUp(context), context.rows.theirs.size]).toEqual([false, 0])
  step.connect('tab', 'follower')
  step.receive('tab', interest)
  expect(part.isCaughtUp(context)).toBe(false)
  setCache(context, of, cacheOf({}, 1, a))
  expect([part.isCaughtUp(context), part.hasAllRows(context, of, 'cells')]).toEqual([true, false])
  setCache(context, of, cacheOf({}, 1, all))
  setRows(context, { patches: [{ portions: [1, 2] } as never] })
  expect([part.isCaughtUp(context), part.hasAllRows(context, of, 'cells')]).toEqual([false, true])
  expect(part.receivedPortions(context)).toEqual([2])
})

test.each(['connected', 'disconnected'] as const)('a peer that has %s is forgotten, and no other peer is', event => {
  const { context, part, receive, connect } = client()
  for (const peer of ['ann', 'bob']) {
    connect(peer, 'follower')
    receive(peer, { kind: 'interest', loaded: [], loading: [] })
    receive(peer, { kind: 'filters', added: [a], removed: [] })
    receive(peer, { kind: 'returning', of, stale: undefined })
  }
  setRows(context, { informed: ['ann', 'bob'] })
  context.hasNewDemand = false
  part[event](context, event === 'connected' ? { peer: 'ann' } : 'ann')
  const { sinks, theirs, informed, repairs, due } = context.rows
  expect([[...sinks.keys()], [...theirs.keys()], informed, repairs.map(({ from }) => from), due]).toEqual(
    Array(5).fill(['bob']),
  )
  expect(context.hasNewDemand).toBe(true)
})

test('a server keeps the latest list of stale rows per peer and class, and ignores filters of neighbors', () => {
  const { context, settings, connect, receive } = server()
  const stale = (hash: number) => ({ dots: none, keyHashes: [hash] })
  const lists = [
    ['ann', of],
    ['bob', of],
    ['ann', 'eventual'],
    ['ann', of],
  ] as const
  lists.forEach(([from, of], at) => keepForRepair(context, settings, from, { kind: 'returning', of, stale: stale(at) }))
  expect(lists.map(([from, of]) => staleRowsOf(context, from, of))).toEqual([3, 1, 2, 3].map(stale))
  expect(staleRowsOf(context, 'bob', 'eventual')).toBeUndefined()
  connect('ann', 'follower')
  receive('ann', { kind: 'interest', loaded: [a], loading: [] })
  expect(context.rows.theirs.size).toBe(0)
})

test.each([
  ['rows/causal/1', false],
  ['other/1', true],
])('after a start with the damaged record %s, the last writer may continue: %s', (key, continues) => {
  const { context, part } = client()
  Object.assign(context, { damaged: [key], handover: { found: {} } })
  part.start(context, { records: new Map(), damaged: [] })
  expect(context.handover?.found !== undefined).toBe(continues)
})

test('a backup has the rows only once a server has sent them', () => {
  const recordsAt = (position: number) => {
    const { context, part, confirm } = holding(cacheOf({ a: 1 }, position))
    confirm(writer('server')({ a: 1 }))
    return (part.backup(context) as unknown[]).length
  }
  expect(recordsAt(0)).toBe(0)
  expect(recordsAt(1)).toBeGreaterThan(0)
})

describe('a filter', () => {
  const hourMs = 3_600_000
  const dayMs = 24 * hourMs
  const timerOf = (step: Client, { id }: Filter) => step.timers()[`rows idle ${id}`]
  const own = ({ context }: Client) => [...context.rows.own.keys()]
  const use = (step: Client, ...filters: Filter[]) => {
    for (const filter of filters) for (const count of [1, -1]) subscribe(step.context, step.settings, filter, count)
  }
  function recordsOf({ context }: Client) {
    const records = new Map<string, Uint8Array>()
    for (const effect of context.effects)
      if (effect.kind === 'persist' && effect.value) records.set(effect.key, effect.value)
      else if (effect.kind === 'persist') records.delete(effect.key)
    return { records, damaged: [] }
  }
  const saved = (step: Client) =>
    loadFilters(step.context, recordsOf(step) as never, () => true).map(({ filter, usedMs }) => [filter.id, usedMs])
  function lasting(more: Partial<RowsSettings> = {}, isVolatile = false) {
    const { eventual } = client().settings
    return client({ keepMs: dayMs, eventual: { ...eventual, isVolatile }, ...more })
  }

  test('is saved when it gains its first subscriber or loses its last, and deleted after its time', () => {
    const step = lasting()
    request(step, {
      kind: 'rows',
      counts: [
        [a, 1],
        [a, 1],
        [a, -1],
      ],
    })
    expect([saved(step), step.effects('persist').length]).toEqual([[[a.id, Infinity]], 1])
    step.at(5000)
    request(step, { kind: 'rows', counts: [[a, -1]] })
    expect([saved(step), timerOf(step, a)]).toEqual([[[a.id, 5000]], hourMs])
    const stateAfter = (ms: number) => {
      step.at(5000 + ms)
      step.fire('idle', a.id)
      return [timerOf(step, a), own(step).length, saved(step).length]
    }
    expect([stateAfter(dayMs - 7), stateAfter(dayMs)]).toEqual([
      [7, 1, 1],
      [undefined, 0, 0],
    ])
  })

  test('counts its time from now if the clock was set back', () => {
    const step = lasting()
    step.at(dayMs)
    use(step, a)
    step.at(5)
    step.fire('idle', a.id)
    expect(saved(step)).toEqual([[a.id, 5]])
  })

  test('is not saved for the default time, without a storage, or if it is huge', () => {
    const steps = [lasting({ keepMs: keepMsDefault }), lasting({}, true), lasting()]
    steps.forEach((step, at) => use(step, at < 2 ? a : cells({ prefix: 'a'.repeat(300_000) })))
    expect(steps.map(step => [own(step).length, step.effects('persist').length])).toEqual(Array(3).fill([1, 0]))
  })

  test('stays after a restart for the rest of its time, and at least for the default time', () => {
    const keepMs = 10 * keepMsDefault
    const before = lasting({ keepMs })
    before.at(1000)
    use(before, a, filterOf('removed', {}))
    before.at(keepMs / 2)
    use(before, b)
    const step = lasting({ keepMs })
    setCache(step.context, of, cacheOf({}, 1, a, all, filterOf('other', {})))
    step.at(keepMs)
    step.part.start(step.context, recordsOf(before))
    expect(own(step)).toEqual(idsOf(a, b, all))
    expect([a, b, all].map(filter => timerOf(step, filter))).toEqual([keepMsDefault, keepMs / 2, keepMs])
    expect(saved(step)).toEqual([[all.id, keepMs]])
    const brief = lasting({ keepMs: keepMsDefault })
    brief.part.start(brief.context, recordsOf(before))
    expect(own(brief)).toEqual([])
  })

  test.each([true, false])('passes to the next node with its subscribers; so do rows of the same user (%s)', isSame => {
    const before = holding(cacheOf({ a: 1 }, 1, a))
    request(before, { kind: 'rows', counts: [[a, 1]] })
    request(before, { kind: 'written rows', field: 'cells', keys: ['x'] })
    const step = client()
    const { delta } = writer('server')({ a: 1 })
    step.confirm({ delta: { ...delta, state: type.bottom }, undoes: undefined, isVoid: false })
    if (!isSame) before.context.partial = { ...before.context.partial, lacks: ['other'] }
    step.at(7000)
    request(step, { kind: 'rows', counts: [[a, 1]] })
    request(step, (before.part.handOver(before.context) as object[])[0]!)
    expect(step.context.rows.own.get(a.id)).toMatchObject({ subscribers: 2, usedMs: 7000 })
    expect([step.context.rows.written.size, loaded(step)]).toEqual([1, isSame ? [a.id] : []])
    expect(held(step)).toEqual(isSame ? { a: 1 } : {})
  })

  test.each<[string, Filter[], number]>([
    ['long windows', ['a', 'b', 'c'].map(prefix => cells({ prefix, limit: 50_000 })), 2],
    ['windows of one list', [9000, 8000, 7000].map(limit => cells({ limit })), 3],
    ['windows of one strong list', [9000, 8000, 7000].map(limit => filterOf('strong', { limit })), 2],
    ['long keys', ['a', 'b', 'c'].map(key => cells({ keys: [key.repeat(100_000)] })), 2],
  ])('of three unused %s, the latest that fit stay', (_, filters, count) => {
    const step = client()
    filters.forEach((filter, at) => [step.at(at), use(step, filter)])
    expect(filters.map(({ id }) => step.context.rows.own.has(id))).toEqual([count > 2, true, true])
  })

  test('of another tab is saved as in use, and stays here when that tab drops it', () => {
    const step = lasting()
    const report = (...ids: string[]) => {
      const before = stateOf(step.context)
      Object.assign(step.context, { tabs: { filters: new Map([['tab', new Set(ids)]]) } })
      shareFilters(step.context, step.settings, before)
      return saved(step)
    }
    expect(report(a.id, 'damaged', filterOf('other', {}).id)).toEqual([[a.id, Infinity]])
    expect(report(a.id, b.id)).toEqual([
      [a.id, Infinity],
      [b.id, Infinity],
    ])
    expect(step.effects('persist')).toHaveLength(2)
    expect(report(b.id)).toEqual([
      [a.id, 1000],
      [b.id, Infinity],
    ])
    expect(own(step)).toEqual([a.id])
  })

  test.each([dayMs, keepMsDefault])(
    'in use is reported to the tab with the storage, if %i ms need a record',
    keepMs => {
      const step = lasting({ keepMs }, true)
      const meet = () => Object.assign(step.context, { tabs: { siblings: new Map([['tab', { isHolder: true }]]) } })
      const reports = (act: () => unknown) => {
        const before = stateOf(step.context)
        act()
        step.take()
        shareFilters(step.context, step.settings, before)
        return step.take()
      }
      use(step, b)
      const notices = (...ids: string[]) => (keepMs === dayMs ? [{ to: 'tab', message: { ids } }] : [])
      expect(reports(meet)).toMatchObject(notices())
      expect(reports(() => subscribe(step.context, step.settings, a, 1))).toMatchObject(notices(a.id))
      expect(reports(() => {})).toEqual([])
    },
  )
})
