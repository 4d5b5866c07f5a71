// The messages and records about rows read back what was written. Damaged bytes cause only the documented errors.
// @module-tag slow

import fc from 'fast-check'
import { rangeContext, replicaId } from 'meldkit'
import { expect, test } from 'vitest'
import { filtersOf } from '../../../src/protocol/partial-sync/state'
import { type Filter, filterOf, isCovered, matches } from '../../../src/protocol/selection/filter'
import { readBlobs, withBlobs } from '../../../src/protocol/wire/blobs'
import { type RowsBody, rowsCodec } from '../../../src/protocol/wire/row-messages'
import { byDepth } from '../../support/depth'
import { damaged, splices, unlessRefused, withChecksum } from '../outbox/damage'
import { keysOf, rowStory } from '../partial-sync/stories'

const window = filterOf('cards', { where: { at: { n: { $gt: 1 } }, is: [1, 'a'] }, sortBy: 'at.n', limit: 5 })
const list = filterOf('cards', { sortBy: ['n', 'at.n'], descending: [true, false], ignoreCase: true, limit: 5 })
const filters = [
  window,
  filterOf('cards', { keys: ['b', 'a'] }),
  filterOf('cards', { prefix: 'é', where: { n: 1, is: null } }),
  filterOf('cards', { where: { a: { $has: [1, 'a'], $not: { $search: 'é' } }, b: { $isNull: false, $not: null } } }),
  list,
]
const loaded = [
  ...filters,
  ...[{ key: 'a', rank: null }, undefined].map(last => ({ ...window, cut: { last, rest: 9 } })),
  { ...list, cut: { last: { key: 'a', rank: [null, 'b'] }, rest: 9 } },
]
const dots = rangeContext(replicaId('ann', 2), 1, 9)
const bytes = Uint8Array.of(1, 2, 3)
const end = { mode: 'next', position: 7, needs: dots, edits: bytes, added: loaded, removed: [] } as const
const bodies: readonly RowsBody[] = [
  {
    kind: 'want',
    round: 3,
    onDemand: ['cards'],
    filters,
    held: [{ map: 'cards', hashes: [0, 2 ** 41] }],
    dots: { eventual: dots, causal: dots },
  },
  { kind: 'filters', added: filters, removed: filters },
  ...(['resume', 'series', 'resumed'] as const).map(
    kind => ({ kind, of: 'causal', round: 2, id: 9, count: 4 }) as const,
  ),
  { kind: 'repair', of: 'eventual', rows: bytes, loaded, position: 5 },
  { kind: 'refused', refusals: [{ id: window.id, reason: 'Too many' }] },
  { kind: 'compare', of: 'causal', round: 2, maps: [{ map: 'cards', count: 4, buckets: [3] }] },
  {
    kind: 'compared',
    of: 'causal',
    round: 2,
    maps: [{ map: 'cards', buckets: [3], hashes: [{ bucket: 7, hash: 9 }] }],
  },
  { kind: 'parents', parents: [{ map: 'notes', parent: 'cards', by: ['on', 'card'] }] },
  { kind: 'interest', loaded: filters, loading: [] },
  { kind: 'patch', of: 'causal', round: 1, rows: bytes, end: undefined },
  {
    kind: 'patch',
    of: 'eventual',
    round: 1,
    rows: bytes,
    end: { ...end, dropped: [{ map: 'cards', keys: ['a'] }], cleared: [{ map: 'cards', count: 4, buckets: [3] }] },
  },
]
/** The test of an operator is a function, which its id stands for. */
const withoutTests = (body: object): object => {
  const comparable = (filter: Filter) => ({
    ...filter,
    where: filter.where.map(each => ({ ...each, operator: each.operator?.id })),
  })
  const lists = Object.entries(body).filter(([, value]) => Array.isArray(value) && value[0]?.where)
  const end = 'end' in body && body.end ? { end: withoutTests(body.end) } : {}
  return { ...body, ...end, ...Object.fromEntries(lists.map(([name, all]) => [name, all.map(comparable)])) }
}
const write = (body: RowsBody) => withBlobs(to => rowsCodec.write(to, { to: 'rows', body }))
const read = (all: Uint8Array) => readBlobs(all, {}, from => rowsCodec.read(from, {}, undefined)).body

test.each(bodies)('the message $kind reads back, and its damaged bytes are refused or valid', body => {
  expect(withoutTests(read(write(body)))).toEqual(withoutTests(body))
  const property = fc.property(splices, all => {
    const other = unlessRefused(() => read(damaged(write(body), all)))
    if (other !== undefined) expect(withoutTests(read(write(other)))).toEqual(withoutTests(other))
  })
  fc.assert(property, { numRuns: byDepth(300, 3000, 100_000) })
})

test('filters that cover another one select all of its rows', () => {
  const key = fc.constantFrom('', 'a', 'ab', 'b')
  const row = fc.record({ x: fc.nat(1), y: fc.nat(1) }, { requiredKeys: [] })
  const condition = fc.oneof(
    { arbitrary: fc.constantFrom<unknown>(0, 1, [0, 1], [], { $gt: 0 }, { $lt: 1 }, { $gt: 0, $lt: 1 }), weight: 2 },
    fc.constantFrom<unknown>(
      { $not: 0 },
      { $not: [0, 1] },
      { $not: { $gt: 0 } },
      { $lt: 1, $not: 0 },
      { $isNull: true },
    ),
  )
  const where = fc.record({ x: condition, y: condition }, { requiredKeys: [] })
  const filter = fc
    .record({ keys: fc.array(key), prefix: key, where }, { requiredKeys: [] })
    .map(each => filterOf('map', each))
  const property = fc.property(filter, fc.array(filter, { maxLength: 3 }), key, row, (narrow, wide, key, row) => {
    const isExpected = isCovered(narrow, filtersOf(wide)) && matches(narrow, key, row)
    expect(!isExpected || wide.some(each => matches(each, key, row))).toBe(true)
  })
  fc.assert(property, { numRuns: byDepth(2000, 20_000, 1_000_000) })
})

test(
  'a damaged record of rows loses no pending change, and the server sends its rows again',
  rowStory(async w => {
    w.server.cards.change(cards => ['a', 'b', 'c'].map(key => cards.at(key).body.insert(0, key)))
    const ann = await w.client('ann', { onDemand: ['cards'] })
    ann.store.cards.rows({}).subscribe(() => {})
    await w.pass(1000)
    ann.line.cut()
    ann.store.cards.change(cards => cards.at('a').votes.increment())
    await w.close(ann.store)
    const keys = [...ann.disk.records.keys()].filter(key => key.startsWith('rows/causal/'))
    expect(keys).toHaveLength(5)
    for (const [at, all] of fc.sample(splices, { numRuns: byDepth(10, 100, 1000), seed: 1 }).entries()) {
      const [disk, key] = [ann.disk.copy(), keys[at % keys.length]!]
      const broken = damaged(disk.records.get(key)!, all, 4)
      ;(disk.records as Map<string, Uint8Array>).set(
        key,
        /(filters|position)$/.test(key) && at % 2 ? withChecksum(broken, 'row1') : broken,
      )
      const { store } = await w.client('ann', { onDemand: ['cards'], disk })
      const rows = store.cards.rows({})
      rows.subscribe(() => {})
      await w.pass(1000)
      expect([keysOf(rows.value.value), rows.value.isComplete, rows.value.value.get('a')?.votes]).toEqual([
        ['a', 'b', 'c'],
        true,
        1,
      ])
      await w.close(store)
    }
  }),
)
