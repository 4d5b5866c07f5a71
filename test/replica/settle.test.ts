// The stamps and the initial content of changes that a server rewrites. `types/settle/` has the cases of each type.

import {
  type AnyCrdt,
  change,
  decode,
  encode,
  lwwRegister,
  merge,
  orMap,
  pnCounter,
  reconcile,
  record,
  replica,
  struct,
  text,
  undo,
  undoHistory,
  view,
  withInitial,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { hasCustomBlank, lostSeeds, omitsSeed, restampDelta, unwrittenSeeds } from '../../src/replica/settle'
import { blankDelta, rebaseDelta } from '../types/settle/all-rules'

describe('a change from the future', () => {
  const [now, future] = [1_800_000_000_000, 1_900_000_000_000]
  const stamp = now * 1024
  const Rows = orMap(lwwRegister(''), { onConflict: 'keep' })

  test.each([{ a: 'new', b: 'jam' }, {}])('to %j becomes the change that a right clock would have made', value => {
    const [start] = reconcile(Rows, replica(Rows, 'ann'), { a: 'tea' }, { now: 1 })
    const madeAt = (now: number) => reconcile(Rows, start, value, { now })[1]
    const [right, lowered] = [madeAt(now), restampDelta(Rows, madeAt(future), stamp, stamp)]
    expect(encode(Rows, { ...lowered, chains: right.chains })).toEqual(encode(Rows, right))
    expect(lowered.chains.values[0]?.map(mark => mark.stamp)).toEqual([start.stamp, stamp])
  })

  test('that is undone restores its value with the stamp of the write that it replaces', () => {
    const Name = lwwRegister('')
    const [first, ahead] = change(Name, replica(Name, 'ann'), name => name.set('first'), { now: future })
    const [second, next] = change(Name, first, name => name.set('second'), { now: future })
    const { delta } = undo(Name, second, record(Name, undoHistory(Name), first, second))
    const held = merge(Name, restampDelta(Name, ahead, stamp, stamp), restampDelta(Name, next, stamp + 1, stamp + 1))
    const lowered = restampDelta(Name, delta, stamp + 9, stamp + 9, held.state)
    const merged = merge(Name, held, lowered)
    expect([view(Name, merged), merged.state.at(-1)?.stamp]).toEqual(['first', stamp + 1])
  })
})

describe('initial content', () => {
  const fields = { note: text(), title: text(), likes: pnCounter() }
  const Plain: AnyCrdt = struct(fields)
  const Doc: AnyCrdt = struct({ ...fields, note: withInitial(text(), 'ad'), title: withInitial(text(), 'tea') })
  const fresh = replica(Doc, 'ann')
  const [was, bad] = change(Doc, fresh, doc => doc.note.insert(1, 'X'))
  const plain = (version: typeof bad) => decode(Plain, encode(Doc, version))
  const writers = (version: typeof bad | undefined) => version?.seen.ids.length

  test('stays in a rejected change only if the schema declares it', () => {
    const [kept, dropped] = [blankDelta(Doc, bad), blankDelta(Plain, plain(bad))]
    expect([writers(kept), view(Plain, plain(kept)).note, writers(dropped)]).toEqual([2, 'ad', 1])
    expect(dropped.state).toEqual(Plain.bottom)
  })

  test('that was dropped returns with the next edit of its field, which needs a schema that declares it', () => {
    const now = blankDelta(Plain, plain(bad))
    const [, edit] = change(Doc, was, doc => doc.note.insert(0, 'b'))
    const [, like] = change(Doc, was, doc => doc.likes.increment())
    const own = decode(Doc, encode(Plain, now))
    expect([edit, like].map(delta => writers(rebaseDelta(Doc, delta, was, own)))).toEqual([2, 1])
    expect([edit, like].map(delta => writers(rebaseDelta(Plain, plain(delta), plain(was), now)))).toEqual([
      undefined,
      1,
    ])
    expect(writers(rebaseDelta(Doc, edit, was, blankDelta(Doc, bad)))).toBe(1)
    const [seed] = lostSeeds(Doc, was, own)
    expect([lostSeeds(Doc, was, own).length, unwrittenSeeds(Doc, own.state).length]).toEqual([1, 2])
    expect([bad, edit, like].map(delta => omitsSeed(delta, seed!))).toEqual([false, true, false])
  })
})

test('a custom blank is found at any depth', () => {
  const custom = { ...pnCounter(), blank: (state: unknown) => state } as never
  expect([struct({ rows: orMap(custom) }), struct({ rows: orMap(text()) })].map(hasCustomBlank)).toEqual([true, false])
})
