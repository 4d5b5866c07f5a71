// Hundreds of changes that wait, so that pieces, deletions and runs of dots fill more than one node or window.

import { createHash } from 'node:crypto'
import {
  type AnyCrdt,
  change,
  compact,
  type Delta,
  decode,
  diff,
  emptyDelta,
  encode,
  list,
  merge,
  replica,
  text,
  versionOf,
} from 'meldkit'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { seeded, shuffled } from './shuffled'

const Text = text()
const List = list<number>()

interface Editing {
  readonly length: number
  insert(index: number, value: unknown): void
  delete(index: number): void
}

/** Three writers take turns. They type, backspace and jump. */
function history(type: AnyCrdt, value: unknown, jumpEvery: number): Delta<AnyCrdt>[] {
  const random = seeded(jumpEvery)
  const deltas: Delta<AnyCrdt>[] = []
  let version = replica(type, 'alice')
  let [at, deletes] = [0, false]
  for (let i = 0; i < 500; i++) {
    if (i % 220 === 219) version = replica(type, `writer${i}`, version)
    const [next, delta] = change(type, version, open => {
      const edit = open as Editing
      if (random(jumpEvery) === 0) [at, deletes] = [random(edit.length + 1), random(5) < 2]
      if (deletes && at > 0) edit.delete(--at)
      else edit.insert(at++, value)
    })
    version = next
    deltas.push(delta)
  }
  return deltas
}

test.each([
  ['a text with many jumps', Text, 'x', 2],
  ['a text with few jumps', Text, 'x', 6],
  ['a list with long runs', List, 1, 150],
] as const)('%s has the same bytes in whatever order its changes arrive', slow, (_, given, value, jumpEvery) => {
  const type: AnyCrdt = given
  const all = history(type, value, jumpEvery)
  const joined = (deltas: readonly Delta<AnyCrdt>[], start = emptyDelta(type)) =>
    deltas.reduce((sum, delta) => merge(type, sum, delta), start)
  const bytes = (delta: Delta<AnyCrdt>): string =>
    createHash('sha1')
      .update(encode(type, replica(type, 'reader', delta)))
      .digest('hex')
  // Without the first change, the rest is pending: first without a tree, then beside that of an unrelated writer.
  all.splice(300, 0, change(type, replica(type, 'zoe'), edit => (edit as Editing).insert(0, value))[1])
  const waiting = all.slice(1)
  const [ordered, whole] = [joined(waiting), bytes(joined(all))]
  for (const order of [shuffled(waiting), waiting.toReversed()]) {
    const half = joined(order.slice(0, 250))
    const most = joined(order.slice(250), half)
    expect(bytes(most)).toBe(bytes(ordered))
    expect(bytes(merge(type, half, diff(type, most, half)))).toBe(bytes(ordered))
    expect(bytes(merge(type, half, joined(order.slice(200))))).toBe(bytes(ordered))
    expect(bytes(merge(type, most, all[0]!))).toBe(whole)
    expect(bytes(merge(type, most, joined(all.slice(0, 3))))).toBe(whole)
    expect(bytes(merge(type, decode(type, encode(type, most)), all[0]!))).toBe(whole)
  }
})

test('text whose parent was compacted too early waits as one piece, so the version can be loaded', () => {
  const [start] = change(Text, replica(Text, 'alice'), edit => {
    edit.insert(0, 'ag')
    for (const index of [1, 1, 2, 2, 1]) edit.insert(index, 'b')
  })
  const [typed] = change(Text, replica(Text, 'bob', start), edit => {
    edit.insert(4, 'XYZ')
    edit.delete(5)
  })
  const [deleted] = change(Text, start, edit => edit.delete(1, 5))
  const merged = merge(Text, typed, compact(Text, deleted, versionOf(deleted.seen))[0])
  expect(merged.state.pending.pieces).not.toEqual([])
  expect(encode(Text, decode(Text, encode(Text, merged)))).toEqual(encode(Text, merged))
})
