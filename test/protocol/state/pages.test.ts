// The pages of an outbox: their positions, and their merged deltas against plain merges.
// @module-tag deep

import { addWinsSet, change, type Delta, encode, lwwMap, merge, pnCounter, replica, struct, text } from 'meldkit'
import { expect, test } from 'vitest'
import { dotsOfAll } from '../../../src/protocol/state/entry'
import {
  allEntries,
  emptyOutbox,
  endOf,
  joinOf,
  standingDots,
  withEntry,
  withoutFirst,
} from '../../../src/protocol/state/pages'
import { isDeep, slow } from '../../support/depth'

const Doc = struct({ count: pnCounter(), notes: text(), rows: lwwMap<number>(), tags: addWinsSet<number>() })

function randomOf(seed: number): (below: number) => number {
  let state = seed
  return below => {
    state = (state * 48_271) % 2_147_483_647
    return state % below
  }
}

/** Returns the deltas of random changes. With two writers, each has seen the other's. */
function history(random: (below: number) => number, writers: number): readonly Delta<typeof Doc>[] {
  let replicas = ['ann', 'bob'].slice(0, writers).map(name => replica(Doc, name))
  return Array.from({ length: 120 }, (_, step) => {
    const at = random(20) === 0 ? writers - 1 : 0
    const [next, delta] = change(Doc, replicas[at] as (typeof replicas)[number], ({ count, notes, rows, tags }) => {
      const kind = random(6)
      if (kind === 0 && notes.length > 0) notes.delete(random(notes.length), 1)
      else if (kind === 1) rows.set(`row ${random(4)}`, step)
      else if (kind === 2) tags.add(random(3))
      else if (kind === 3) tags.remove(random(3))
      else notes.insert(random(2) === 0 ? notes.length : random(notes.length + 1), 'ab')
      if (kind === 3 || random(4) === 0) count.increment()
    })
    replicas = replicas.map((each, i) => (i === at ? next : merge(Doc, each, delta)))
    return delta
  })
}

test('entries in a row, with gaps, or of two writers join as their merges do', slow, () => {
  for (let seed = 1; seed <= (isDeep ? 12 : 2); seed++) {
    const random = randomOf(seed)
    const deltas = history(random, 1 + (seed % 2))
    for (let round = 0; round < (isDeep ? 6 : 2); round++) {
      const from = random(60)
      const some = deltas.slice(from, from + 2 + random(100)).filter((_, i) => round > 0 || i !== 1)
      const plain = some.reduce((all, delta) => merge(Doc, all, delta))
      const entries = some.map(delta => ({ delta }))
      const joined = joinOf(Doc, entries) as Delta<typeof Doc>
      for (const part of ['seen', 'ahead', 'chains', 'stamp', 'names'] as const)
        expect(joined[part], `${part} of seed ${seed}`).toEqual(plain[part])
      expect(encode(Doc, joined)).toEqual(encode(Doc, plain))
    }
  }
})

test('saved entries leave the outbox from its start, and a page only as a whole', () => {
  const entries = history(randomOf(1), 1)
    .slice(0, 8)
    .map((delta, at) => ({ delta, undoes: undefined, isVoid: at === 4 }))
  const outbox = entries.reduce((all, entry) => withEntry(Doc, all, entry, 3), emptyOutbox(10))
  expect(outbox.pages.map(({ voids }) => voids)).toEqual([dotsOfAll([]), dotsOfAll([entries[4]!])])
  expect(standingDots(outbox)).toEqual(dotsOfAll(entries.filter(({ isVoid }) => !isVoid)))
  expect(withoutFirst(outbox, dotsOfAll(entries.slice(1)))).toBe(outbox)
  for (const [saved, dropped] of [0, 0, 0, 3, 3, 3, 6, 7, 8].entries()) {
    const rest = withoutFirst(outbox, dotsOfAll(entries.slice(0, saved)))
    expect([rest.first, endOf(rest), rest.dots]).toEqual([10 + dropped, 18, dotsOfAll(entries.slice(dropped))])
    expect(dotsOfAll(allEntries(Doc, rest, undefined))).toEqual(rest.dots)
  }
})
