// A purge works on large maps piece by piece, with the result of one compaction.

import fc from 'fast-check'
import type * as meldkit from 'meldkit'
import { change, compact, lwwMap, lwwRegister, merge, orMap, replica, struct, text, versionOf, view } from 'meldkit'
import { expect, test } from 'vitest'
import { hashWriter } from '../../../src/codec/hash-writer'
import { atOnce } from '../../../src/protocol/storage/stepwise/steps'
import { pieceEntries, piecesOf } from '../../../src/rooms/purge/pieces'
import { withoutDeleted } from '../../../src/rooms/purge/replicas'
import { slow } from '../../support/depth'
import type { Loose } from './support/secrets'

const Row = struct({ name: lwwRegister(''), note: text(), cells: lwwMap<number>() })
const Sheet: meldkit.AnyCrdt = struct({ rows: orMap(Row, { onConflict: 'keep' }), tags: lwwMap<number>() })

/** A row has so many cells, and is then deleted or loses every second one. */
const rows = fc.array(fc.record({ cells: fc.constantFrom(0, 0, 0, 0, 3, 100), isDeleted: fc.boolean() }), {
  maxLength: 200,
  size: 'max',
})

function sheetOf(all: readonly { cells: number; isDeleted: boolean }[]) {
  const [written] = change(Sheet, replica(Sheet, 'ann'), (sheet: Loose) => {
    for (const [i, { cells }] of all.entries()) {
      sheet.tags.set(`${i}`, i)
      sheet.rows.create(`${i}`)
      sheet.rows.at(`${i}`).note.insert(0, 'some text')
      for (let cell = 0; cell < cells; cell++) sheet.rows.at(`${i}`).cells.set(`${cell}`, cell)
    }
  })
  return change(Sheet, written, (sheet: Loose) => {
    for (const [i, { cells, isDeleted }] of all.entries()) {
      sheet.rows.at(`${i}`).note.delete(2, 3)
      for (let cell = 0; cell < cells; cell += 2) sheet.rows.at(`${i}`).cells.delete(`${cell}`)
      if (isDeleted) for (const map of [sheet.rows, sheet.tags]) map.delete(`${i}`)
    }
  })[0]
}

function hashOf({ state }: { state: unknown }): number {
  const writer = hashWriter(0)
  Sheet.write(writer, state)
  return writer.hash()
}

test('the pieces together remove what one compaction removes, also at a replica that merges the result', slow, () => {
  const purging = {
    ...Sheet,
    compact: (state: Loose, horizon: Loose) => Sheet.compact(state, { ...horizon, ...flags }),
  }
  const flags = { isOpen: true, isPurge: true }
  const property = fc.property(rows, all => {
    const before = sheetOf(all)
    const after = atOnce(withoutDeleted(Sheet, replica(Sheet, 'server', before)))
    const [whole] = compact(purging, replica(Sheet, 'server', before), versionOf(before.seen))
    expect([hashOf(after), hashOf(merge(Sheet, before, after))]).toEqual([hashOf(whole), hashOf(whole)])
    expect(view(Sheet, after)).toEqual(view(Sheet, before))
  })
  fc.assert(property, { numRuns: 8 })
})

test('no piece has more than a few entries, also within one row', () => {
  const { state } = sheetOf([{ cells: 1000, isDeleted: false }, ...Array(500).fill({ cells: 0, isDeleted: true })])
  const sizes = Array.from(piecesOf(Sheet, state), piece => (piece.state as { size?: number }).size ?? 0)
  expect([Math.max(...sizes), sizes.reduce((sum, size) => sum + size)]).toEqual([pieceEntries, 1000 + 500 + 501])
})
