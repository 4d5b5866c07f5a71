// A difference that is computed over many steps equals `diff`, also if the replica changes meanwhile.

import fc from 'fast-check'
import { causal, change, diff, encode, lwwMap, orMap, pnCounter, replica, struct, text } from 'meldkit'
import { testRooms } from 'meldkit/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import * as steps from '../../../../src/protocol/sync/ranges/difference'
import { slow } from '../../../support/depth'

const { finishedDiff, nextDifference, startDifference } = steps
const Doc = struct({ rows: orMap(text(), { onConflict: 'keep' }), cells: lwwMap<number>(), likes: pnCounter() })
type Version = ReturnType<typeof replica<typeof Doc>>

const edits = fc.array(fc.tuple(fc.nat(4), fc.nat(11)), { maxLength: 25, size: 'max' })

const edited = (version: Version, all: readonly (readonly [number, number])[]): Version =>
  all.reduce(
    (before, [kind, key]) =>
      change(Doc, before, ({ rows, cells, likes }) => {
        if (kind === 0) rows.at(`${key}`).insert(0, 'ab')
        else if (kind === 1) rows.delete(`${key}`)
        else if (kind === 2) cells.set(`${key}`, key)
        else if (kind === 3) cells.delete(`${key}`)
        else likes.increment()
      })[0],
    version,
  )

test('the steps find the same delta as diff', slow, () => {
  let stepped = 0
  const property = fc.property(edits, edits, edits, (first, missed, later) => {
    const older = edited(replica(Doc, 'ann'), first)
    const newer = edited(replica(Doc, 'bob', older), missed)
    let difference = startDifference(Doc, newer, older, 2)
    if (difference === undefined) return
    for (stepped++; difference.pending.length > 0; ) difference = nextDifference(difference, older)
    for (const now of [newer, edited(newer, later)]) {
      const [found, expected] = [finishedDiff(Doc, difference, now, older), diff(Doc, now, older)]
      expect([encode(Doc, found), found.ahead]).toEqual([encode(Doc, expected), expected.ahead])
    }
  })
  fc.assert(property, { numRuns: 200 })
  expect(stepped).toBeGreaterThan(100)
})

test('a peer that has changes of its own gets an ordinary diff', () => {
  const all = Array.from({ length: 10 }, (_, key) => [2, key] as const)
  const [ann, bob] = ['ann', 'bob'].map(name => edited(replica(Doc, name), all)) as [Version, Version]
  expect(startDifference(Doc, ann, bob, 2)).toBeUndefined()
})

test('after a purge, a client catches up in steps while the room changes', slow, async () => {
  const stepping = vi.spyOn(steps, 'nextDifference')
  onTestFinished(() => stepping.mockRestore())
  await using app = await testRooms({ cells: causal(lwwMap<number>()) })
  const room = await app.server.open('a')
  const keys = Array.from({ length: 12_000 }, (_, key) => `${key}`)
  room.cells.change(cells => keys.map(key => cells.set(key, 1)))
  room.cells.change(cells => keys.slice(0, 1600).map(key => cells.delete(key)))
  const ann = await app.client('a')
  await app.server.purge('a')
  stepping.mockImplementationOnce((...args) => {
    queueMicrotask(() => room.cells.change(cells => [cells.set('0', 2), cells.delete('2000')]))
    return nextDifference(...args)
  })
  await app.advance('10s')
  expect([stepping.mock.calls.length, ann.export().length < 1.05 * room.export().length]).toEqual([4, true])
  expect([ann.cells.value.size, ann.cells.value.get('0'), ann.cells.value.has('2000')]).toEqual([10_400, 2, false])
})
