// Equal sequences give equal deltas, however their trees are divided into spans and leaves.

import fc from 'fast-check'
import {
  type AnyCrdt,
  change,
  compact,
  type Delta,
  decode,
  encode,
  list,
  lwwRegister,
  merge,
  movableList,
  type Replica,
  reconcile,
  record,
  replica,
  richDocument,
  richText,
  text,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { versionOf } from '../../../src/clocks/causal-context'
import { byDepth, slow } from '../../support/depth'

interface Sequence {
  readonly length: number
  insert(index: number, ...content: unknown[]): unknown
  delete(index: number, count: number): void
}
type Insert = (edit: Sequence, index: number, count: number) => unknown

const letters: Insert = (edit, index, count) => edit.insert(index, 'ab😀cd'.repeat(count).slice(0, count))
const values: Insert = (edit, index, count) => edit.insert(index, ...Array(count).keys())
const rows: Insert = (edit, index, count) => Array.from({ length: count }, (_, i) => edit.insert(index + i))

const kinds: readonly (readonly [string, AnyCrdt, Insert])[] = [
  ['text', text(), letters],
  ['richText', richText(), letters],
  ['richDocument', richDocument(), letters],
  ['list', list(), values],
  ['list of registers', list(lwwRegister(0)), rows],
  ['movableList', movableList(), values],
]

const step = fc.record({
  kind: fc.constantFrom('insert', 'delete', 'comb', 'undo', 'undo', 'compact'),
  at: fc.nat(1000),
  count: fc.integer({ min: 1, max: 150 }),
})
type Step = typeof step extends fc.Arbitrary<infer Of> ? Of : never

function apply(edit: Sequence, { kind, at, count }: Step, insert: Insert): void {
  const index = at % (edit.length + 1)
  if (kind === 'insert') insert(edit, index, count)
  else if (kind === 'delete') edit.delete(index, Math.min(count, edit.length - index))
  // Many small spans fill several leaves. After an undo, they continue each other across those leaves.
  else for (let i = at % 9; i < edit.length; i += 2) edit.delete(i, 1)
}

/** Runs a history, and checks the delta of each step against that on a decoded copy and on a reordered one. */
function check(type: AnyCrdt, insert: Insert, steps: readonly Step[]): void {
  const bytes = (of: Delta<AnyCrdt>) => Buffer.from(encode(type, of)).toString('hex')
  const sent = (of: Delta<AnyCrdt>) => decode(type, encode(type, of))
  const deltas: Delta<AnyCrdt>[] = []
  let live: Replica<AnyCrdt> = replica(type, 'ann')
  let history = undoHistory(type)
  for (const each of steps) {
    const run = (from: Replica<AnyCrdt>): readonly [Replica<AnyCrdt>, Delta<AnyCrdt>] => {
      if (each.kind === 'compact') return compact(type, from, versionOf(from.seen))
      if (each.kind !== 'undo') return change(type, from, edit => apply(edit, each, insert))
      const undone = undo(type, from, history)
      return [undone.replica, undone.delta]
    }
    const reordered = deltas.reduceRight((sum, delta) => merge(type, sum, delta), replica(type, 'carl'))
    const equal = [live, sent(live), reordered].filter(other => bytes(other) === bytes(live))
    expect(new Set(equal.map(from => bytes(run(replica(type, 'bob', from))[1]))).size).toBe(1)
    const [next, delta] = run(live)
    expect(bytes(merge(type, replica(type, 'dora', sent(live)), sent(delta)))).toBe(bytes(next))
    if (each.kind !== 'compact') history = record(type, undoHistory(type), live, next)
    deltas.push(delta)
    live = next
  }
}

const start: Step = { kind: 'insert', at: 0, count: 200 }
const wide: Step = { kind: 'delete', at: 7, count: 180 }

test.each(kinds)(
  '%s: a deletion across restored elements has the same delta after decoding',
  slow,
  (_, type, insert) => {
    check(type, insert, [
      start,
      { ...start, kind: 'comb' },
      { ...start, kind: 'undo' },
      wide,
      { ...start, kind: 'undo' },
    ])
  },
)

test.each(kinds)('%s: each step of a history has the same delta on equal versions', slow, (_, type, insert) => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 7 }), steps => check(type, insert, [start, ...steps, wide])),
    { numRuns: byDepth(2, 5, 500) },
  )
})

test('a deletion across the chunks of one run takes one dot', () => {
  const List = list()
  const [full] = reconcile(List, replica(List, 'ann'), [...Array(200).keys()])
  const [rest, delta] = change(List, replica(List, 'bob', full), items => items.delete(1, 198))
  expect([view(List, rest), delta.seen.values]).toEqual([[0, 199], [[1, 1]]])
})
