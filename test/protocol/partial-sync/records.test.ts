// The records in which a client saves its rows.

import { describe, expect, test } from 'vitest'
import { loadRows, saveRows } from '../../../src/protocol/partial-sync/records'
import { type Cache, filtersOf, rowId, setCache } from '../../../src/protocol/partial-sync/state'
import { filterOf } from '../../../src/protocol/selection/filter'
import { slow } from '../../support/depth'
import { cells, client, map, none, of, type Rows, rowsIn, writer } from './rows-step'

const basic = cells({ prefix: 'a' })
const window = { ...cells({ sortBy: 'rank', limit: 2 }), cut: { last: { key: 'b', rank: 2 }, rest: 1 } }
const stale = { dots: none, keyHashes: [7] }
const [filtersKey, positionKey, windowsKey, stampKey, staleKey] = [
  'rows/causal/filters',
  'rows/causal/position',
  'windows/causal',
  'windows/causal/rows',
  'stale/causal',
] as const

/** Returns a client that has saved some rows, two filters and its stale rows. */
function saved(rows: Rows = { a: 1, b: 2 }) {
  const step = client()
  const records = new Map<string, Uint8Array>()
  /** Returns the keys that it has written or deleted. */
  function save(changes: Partial<Cache>) {
    setCache(step.context, of, changes)
    saveRows(step.context, step.settings, of)
    return step
      .take()
      .flatMap(effect => {
        if (effect.kind !== 'persist') return []
        if (effect.value) records.set(effect.key, effect.value)
        else records.delete(effect.key)
        return effect.key
      })
      .sort()
  }
  function tableOf(rows: Rows, name: string) {
    const entry = writer(name)(rows)
    step.confirm(entry)
    return [entry.delta.state[0]]
  }
  save({ table: tableOf(rows, 'first'), loaded: filtersOf([basic, window]), position: 3, stale })
  return {
    ...step,
    records,
    save,
    tableOf,
    rowKeys: () => [...records.keys()].filter(key => /^rows\/causal\/\w\w?$/.test(key)),
  }
}

function reopen(records: ReadonlyMap<string, Uint8Array>, damaged: string[] = []) {
  const { context, settings, effects } = client()
  loadRows(context, settings, of, { records, damaged } as never)
  const cache = context.rows[of]
  saveRows(context, settings, of)
  const rewrites = effects('persist').length > 0
  return {
    rows: rowsIn(cache.table),
    loaded: [...cache.loaded.keys()],
    stale: cache.stale,
    rewrites,
    damaged: context.damaged,
  }
}
const intact = { rows: { a: 1, b: 2 }, loaded: [basic.id, window.id], stale, rewrites: false, damaged: [] }

test('a restart finds the rows, the filters and the stale rows, and writes nothing', () => {
  expect(reopen(saved().records)).toEqual(intact)
})

test.each<[string, Partial<Cache>, string[]]>([
  ['nothing', {}, []],
  ['the position', { position: 4 }, [positionKey, stampKey]],
  ['the stale rows', { stale: undefined }, [staleKey, stampKey]],
  ['a filter', { loaded: filtersOf([cells({ prefix: 'b' }), window]) }, [filtersKey, stampKey]],
  ['the end of a window', { loaded: filtersOf([basic, { ...window }]) }, [windowsKey, stampKey]],
])('a change of %s writes only its records', (_, changes, keys) => {
  expect(saved().save(changes)).toEqual(keys)
})

test('the records of dropped rows and windows are deleted, once', () => {
  const step = saved()
  step.save({ table: [], loaded: filtersOf([basic]), stale: undefined })
  expect([[...step.records.keys()].sort(), step.context.rows[of].disk.keys.size]).toEqual([
    [filtersKey, positionKey],
    0,
  ])
  expect(step.save({ position: 4 })).toEqual([positionKey])
})

test('rows wait for the write of the confirmed state', () => {
  const { context, save } = saved()
  const before = context[of]
  context[of] = { ...before, disk: { ...before.disk, gathered: {} as never } }
  expect(save({ position: 4 })).toEqual([])
  context[of] = before
  expect(save({})).toContain(positionKey)
})

test('more than 1,024 rows move to smaller records, which replace the old ones and stay', slow, () => {
  const rows = (length: number) => Object.fromEntries(Array.from({ length }, (_, at) => [at, 1]))
  const step = saved(rows(1024))
  const lengths = () => [...new Set(step.rowKeys().map(key => key.length - 'rows/causal/'.length))]
  expect(lengths()).toEqual([1])
  step.save({ table: step.tableOf(rows(1025), 'second') })
  expect(lengths()).toEqual([2])
  // 0.3 writes such records from 513 rows on.
  step.save({ table: step.tableOf(rows(600), 'third') })
  expect(lengths()).toEqual([2])
  expect(reopen(step.records)).toEqual({ ...intact, rows: rows(600) })
})

describe('after a restart', () => {
  const dropsWindow = { ...intact, loaded: [basic.id], stale: undefined, rewrites: true }

  test.each(['is damaged', 'cannot be read'])('a record that %s loses only its rows, and all filters', kind => {
    const { records, rowKeys } = saved()
    const key = rowKeys()[0]!
    if (kind === 'is damaged') records.set(key, new Uint8Array(3))
    else records.delete(key)
    const found = reopen(records, records.has(key) ? [] : [key])
    expect(found).toMatchObject({ loaded: [], stale: undefined, rewrites: true, damaged: [key] })
    expect(Object.keys(found.rows)).toHaveLength(1)
  })

  describe('the kept rows', () => {
    const keptKey = 'rows/kept/causal'
    const keptStampKey = 'rows/kept/causal/rows'
    const kept = new Map([[rowId(map, 'b'), [map, 'b'] as const]])
    function keptIn(records: ReadonlyMap<string, Uint8Array>) {
      const { context, settings } = client()
      loadRows(context, settings, of, { records, damaged: [] } as never)
      return [...context.rows[of].kept.keys()]
    }

    test('are still kept, and their record ends with the last one', () => {
      const { records, save } = saved()
      save({ kept })
      save({ position: 4 })
      expect([keptIn(records), reopen(records)]).toEqual([[...kept.keys()], intact])
      save({ kept: new Map() })
      expect(records.has(keptKey)).toBe(false)
      expect(records.has(keptStampKey)).toBe(false)
    })

    test('are not written again while they stay the same', () => {
      const { save } = saved()
      save({ kept })
      expect(save({ position: 4 })).toEqual([positionKey, keptStampKey, stampKey])
    })

    test.each(['is damaged', 'is older than the rows'])('count as ordinary rows if their record %s', kind => {
      const { records, save } = saved()
      save({ kept })
      const older = records.get(keptStampKey)!
      save({ position: 4 })
      if (kind === 'is damaged') records.set(keptKey, new Uint8Array(3))
      else records.set(keptStampKey, older)
      expect([keptIn(records), reopen(records)]).toEqual([[], { ...intact, stale: undefined, rewrites: true }])
    })
  })

  test('windows do not count if an earlier release has changed the rows', () => {
    const { records, save } = saved()
    const stamp = records.get(stampKey)!
    save({ position: 4 })
    expect(reopen(records.set(stampKey, stamp))).toEqual(dropsWindow)
  })

  test('a filter of a map that the schema lacks is dropped', () => {
    const { records, save } = saved()
    save({ loaded: filtersOf([basic, filterOf('removed', {})]) })
    expect(reopen(records)).toEqual(dropsWindow)
  })
})
