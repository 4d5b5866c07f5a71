// The rows of a log are decoded once, and keep their identity from one version to the next.

import { change, DecodeError, decode, encode, lwwMap, replica, view } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { champGet } from '../../../src/core/collections/champ'
import {
  compacted,
  decodedMemory,
  decodePatch,
  fits,
  isSameRow,
  mostlyCompacted,
  patchBetween,
  patchOfKeys,
  prepareRows,
  type Rows,
  rowsOfLog,
  shareRows,
  someRows,
} from '../../../src/guarantees/row-log/patch'
import { appended, logOf, type RowLog, withoutNewest } from '../../../src/guarantees/row-log/row-log'
import type { Slicer } from '../../../src/protocol/kernel/slicer'
import { tryDecode, withBlobs } from '../../../src/protocol/wire/blobs'

const type = lwwMap<string>()
const valueIn = (rows: Rows) => Object.fromEntries(view(type, rows as never))
const rowIn = (rows: Rows, key: string) => champGet(rows.state, key)

/** Returns a log with the rows a and b, and one patch for each change. An empty value deletes a row. */
function logWith(...changes: readonly Record<string, string>[]) {
  let rows = replica(type, 'strong')
  const write = (values: Record<string, string>) => {
    const before = rows
    rows = change(type, rows, map => {
      for (const [key, value] of Object.entries(values)) value ? map.set(key, value) : map.delete(key)
    })[0]
    return patchBetween(type, before, rows)!
  }
  write({ a: 'a', b: 'b' })
  const log = appended(logOf(encode(type, rows)), changes.map(write))
  const decoder = vi.fn((bytes: Uint8Array): Rows => decode(type, bytes))
  return { log, rowType: { type, layout: 1, decode: decoder }, decodings: () => decoder.mock.calls.splice(0).length }
}

describe('the rows of a log', () => {
  test('need only the new patches, and unchanged rows keep their identity', () => {
    const { log, rowType, decodings } = logWith({ c: 'c' }, { a: '', c: 'new' }, { d: 'd' })
    const before = rowsOfLog(rowType, withoutNewest(log, 2))
    expect([valueIn(before), decodings()]).toEqual([{ a: 'a', b: 'b', c: 'c' }, 2])
    const after = rowsOfLog(rowType, log)
    expect(rowsOfLog(rowType, log)).toBe(after)
    expect([valueIn(after), decodings()]).toEqual([{ b: 'b', c: 'new', d: 'd' }, 2])
    expect(rowIn(after, 'b')).toBe(rowIn(before, 'b'))
    expect([valueIn(before).a, patchBetween(type, after, after)]).toEqual(['a', undefined])
  })

  test('lose the keys that a patch names without a row', () => {
    const { log, rowType } = logWith()
    const patch = patchOfKeys(type, someRows(rowsOfLog(rowType, log), ['b']), ['a'], encode)
    const rows = rowsOfLog(rowType, appended(log, [patch]))
    expect([valueIn(rows), rowIn(rows, 'a')]).toEqual([{ b: 'b' }, undefined])
  })

  test.each([{ layout: 2 }, { type: { ...type } }])('are decoded again for another layout or type (%#)', other => {
    const { log, rowType } = logWith({ c: 'c' })
    expect(rowsOfLog({ ...rowType, ...other }, log)).not.toBe(rowsOfLog(rowType, log))
  })

  test('count as memory once they are decoded, with the rows that patches have replaced', () => {
    const text = 'x'.repeat(1000)
    const { log, rowType } = logWith({ a: text }, { a: `${text}!` }, { a: '' })
    expect(decodedMemory(log)).toBe(0)
    const sizes = [3, 2, 1].map(count => {
      rowsOfLog(rowType, withoutNewest(log, count))
      return decodedMemory(log)
    })
    expect(sizes[1]! - sizes[0]!).toBeGreaterThan(1000)
    expect(sizes[0]).toBeGreaterThan(0)
    expect(sizes[2]! - sizes[1]!).toBeGreaterThan(1000)
  })

  test.each([compacted, mostlyCompacted])('are not decoded again after a compaction (%#)', compact => {
    const { log, rowType, decodings } = logWith({ a: 'x'.repeat(3000) }, { b: '' })
    const rows = rowsOfLog(rowType, log)
    const next = compact(rowType, log)
    decodings()
    expect(rowsOfLog(rowType, next)).toBe(rows)
    expect([next.last.id, next.count, decodings()]).toEqual([log.last.id, compact === compacted ? 0 : 1, 0])
    expect(valueIn(rowsOfLog({ ...rowType, layout: 2 }, next))).toEqual(valueIn(rows))
  })

  test('that arrives whole are shared with an earlier version where they are equal', () => {
    const [{ log, rowType }, earlier] = [logWith({ c: 'c' }, { a: '', c: 'new', d: 'd' }), logWith({ c: 'c' })]
    const before = rowsOfLog(rowType, earlier.log)
    shareRows(rowType, log, before)
    const after = rowsOfLog(rowType, log)
    expect(valueIn(after)).toEqual({ b: 'b', c: 'new', d: 'd' })
    expect(rowIn(after, 'b')).toBe(rowIn(before, 'b'))
    expect(isSameRow(type, 'a', undefined, undefined, 0)).toBe(true)
  })
})

describe('a stored log that is decoded in steps', () => {
  function prepare(rowType: Parameters<typeof prepareRows>[0], log: RowLog) {
    const slicer = {
      *decode(_: unknown, bytes: Uint8Array) {
        yield bytes.length
        return tryDecode(() => decode(type, bytes))
      },
      *measure() {
        yield 0
      },
    }
    Array.from(prepareRows(rowType, log, slicer as unknown as Slicer))
  }

  test('has the rows and memory of one that is decoded at once', () => {
    const [{ log, rowType, decodings }, other] = [logWith({ c: 'c' }, { a: '' }), logWith({ c: 'c' }, { a: '' })]
    prepare(rowType, log)
    expect(valueIn(rowsOfLog(rowType, log))).toEqual(valueIn(rowsOfLog(other.rowType, other.log)))
    expect([decodings(), decodedMemory(log)]).toEqual([0, decodedMemory(other.log)])
  })

  const patchOf = (key: unknown, rows: Uint8Array) =>
    withBlobs(to => {
      to.head.list([key], each => to.head.value(each))
      to.blob(rows)
    })
  const { log, rowType } = logWith()

  test.each([
    ['snapshot', logOf(Uint8Array.of(1))],
    ['patch', appended(log, [Uint8Array.of(1)])],
    ['row', appended(log, [patchOf('a', Uint8Array.of(1))])],
    ['key', appended(log, [patchOf({}, log.snapshot)])],
  ])('with a damaged %s throws only when it is used', (_, damaged) => {
    prepare(rowType, damaged)
    expect(() => rowsOfLog(rowType, damaged)).toThrow(DecodeError)
  })

  test('may delete the key null', () => {
    expect(decodePatch(rowType, patchOf(null, log.snapshot)).deleted).toEqual([null])
  })
})

test('a patch fits if it writes only the given keys, or if any key is allowed', () => {
  const { log, rowType } = logWith({ c: 'c', d: 'd' })
  const [changes, rows] = [decodePatch(rowType, log.last.bytes), rowsOfLog(rowType, log)]
  const keys = [['c', 'd'], undefined, ['c'], ['d']]
  expect(keys.map(each => fits(changes, rows, each))).toEqual([true, true, false, false])
})
