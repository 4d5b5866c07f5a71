// Stored values that a validator hides, and rows of which a deletion has left only a part.

import {
  type AnyCrdt,
  change,
  type Delta,
  decode,
  encode,
  list,
  lwwMap,
  lwwRegister,
  merge,
  orMap,
  pnCounter,
  reconcile,
  replica,
  struct,
  text,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { answerOfRead, isRemnant, knownTestOf, splitsRow } from '../../../src/store/guards/incomplete-rows'
import { holdsInvalidValue, invalidValueIn } from '../../../src/store/guards/invalid-values'
import { changedRows } from '../../../src/store/guards/stored-rows'

const small = { schema: z.number().max(10) }
const anything = { schema: z.number() }
type Options = typeof small

const written = (type: AnyCrdt, value: unknown, from = replica(type, 'ann')) => reconcile(type, from, value)[0]
const copied = (from: AnyCrdt, version: Delta<AnyCrdt>, to: AnyCrdt) => decode(to, encode(from, version))
const rowOf = (type: AnyCrdt, before: Delta<AnyCrdt>, after: Delta<AnyCrdt>) =>
  changedRows({ type, before: before.state, after: after.state })[0]!
const cellIn = (type: AnyCrdt, version: Delta<AnyCrdt>) => rowOf(type, replica(type, 'empty'), version).after

describe('an invalid value', () => {
  const docOf = (options: Options): AnyCrdt =>
    struct({
      note: text(),
      prices: lwwMap<number>(options),
      rows: orMap(struct({ size: lwwRegister<number>(0, options), likes: pnCounter() })),
      items: list(struct({ size: lwwRegister<number>(0, options) })),
    })
  const [Lax, Strict] = [docOf(anything), docOf(small)]
  const found = (before: Delta<AnyCrdt>, after: Delta<AnyCrdt>) =>
    invalidValueIn({
      type: Strict,
      before: copied(Lax, before, Strict).state,
      after: copied(Lax, after, Strict).state,
      mayBeCopies: true,
    })
  const isNew = (...path: string[]) => ({ isNew: true, path })
  const isOld = (...path: string[]) => ({ isNew: false, path })

  test.each([
    [{}, { prices: { a: 10 }, rows: { a: { size: 1 } }, items: [{ size: 1 }] }, undefined],
    [{ prices: { a: 1 } }, { prices: { a: 11 } }, isNew('prices', 'a')],
    [{ prices: { a: 1 } }, { prices: {} }, undefined],
    [{ prices: { a: 11 } }, { prices: { a: 1 } }, isOld('prices', 'a')],
    [{ prices: { a: 11 } }, { prices: { a: 11, b: 1 }, note: 'hi' }, undefined],
    [{}, { rows: { a: { size: 11 } } }, isNew('rows', 'a', 'size')],
    [{ rows: { a: { size: 11 } } }, { rows: { a: { likes: 1 } } }, isOld('rows', 'a', 'size')],
    [{ items: [{ size: 1 }] }, { items: [{ size: 1 }, { size: 11 }] }, isNew('items', 'size')],
    [{ items: [{ size: 11 }] }, { items: [] }, isOld('items', 'size')],
  ])('in the change from %j to %j is %j', (from, to, expected) => {
    const before = written(Lax, from)
    expect(found(before, written(Lax, to, before))).toEqual(expected)
  })

  test('that has lost to a later write is neither old nor new', () => {
    const [loser, winner] = [11, 1].map(
      (a, i) => reconcile(Lax, replica(Lax, `w${i}`), { prices: { a } }, { now: 1000 + i })[0],
    )
    const both = merge(Lax, winner!, loser!)
    const other = written(Lax, { prices: { a: 2 } }, replica(Lax, 'cy'))
    expect([found(winner!, both), found(both, merge(Lax, both, other))]).toEqual([isNew('prices', 'a'), undefined])
  })

  test('in a long list is found only if the change involves its item', () => {
    const [Loose, Items] = [anything, small].map(options => list(lwwRegister<number>(0, options))) as [AnyCrdt, AnyCrdt]
    const [long] = change(Loose, replica(Loose, 'ann'), items => {
      for (let i = 0; i < 100; i++) items.insert(0).set(i === 30 ? 11 : 1)
    })
    const before = replica(Items, 'bob', copied(Loose, long, Items))
    const deleting = (at: number) =>
      invalidValueIn({
        type: Items,
        before: before.state,
        after: change(Items, before, items => items.delete(at, 1))[0].state,
      })
    expect([0, 68, 69, 70, 99].map(deleting)).toEqual([undefined, undefined, isOld(), undefined, undefined])
    expect([holdsInvalidValue(Items, before.state), holdsInvalidValue(Loose, long.state)]).toEqual([true, false])
  })
})

describe('an incomplete row', () => {
  const rowsOf = (options: Options, onConflict?: 'keep'): AnyCrdt =>
    orMap(struct({ owner: lwwRegister(''), size: lwwRegister<number>(0, options), likes: pnCounter() }), { onConflict })
  const Rows = rowsOf(anything)

  /** The versions of a row that Bob edits while Cy deletes it. */
  function race(type = Rows, row: unknown = { owner: 'ann', size: 1 }, edit: unknown = { size: 2, likes: 1 }) {
    const whole = written(type, { a: row })
    const edited = written(type, { a: edit }, replica(type, 'bob', whole))
    const deleted = written(type, {}, replica(type, 'cy', whole))
    return { whole, edited, deleted, both: merge(type, edited, deleted) }
  }

  test('arises when an edit and a deletion meet, in either order', () => {
    const { whole, edited, deleted, both } = race()
    const splits = (before: Delta<AnyCrdt>, after: Delta<AnyCrdt>) => splitsRow(Rows, rowOf(Rows, before, after))
    const recreated = written(Rows, { a: { owner: 'cy' } }, deleted)
    const editedAgain = merge(Rows, both, written(Rows, { a: { size: 3 } }, edited))
    expect([splits(edited, both), splits(deleted, both), splits(edited, merge(Rows, edited, recreated))]).toEqual([
      true,
      true,
      true,
    ])
    const harmless = [
      splits(whole, edited),
      splits(whole, deleted),
      splits(whole, recreated),
      splits(both, editedAgain),
    ]
    expect(harmless).not.toContain(true)
    expect([whole, both].map(version => isRemnant(Rows, cellIn(Rows, version)))).toEqual([false, true])
  })

  test.each([
    ['with onConflict', rowsOf(anything, 'keep'), undefined, undefined],
    ['of plain values', orMap(lwwRegister(0)), 1, 2],
  ])('does not arise in a map %s', (_, type: AnyCrdt, row, edit) => {
    const { edited, both } = race(type, row, edit)
    expect([splitsRow(type, rowOf(type, edited, both)), isRemnant(type, cellIn(type, both))]).toEqual([false, false])
  })

  const Strict = rowsOf(small)
  test.each([
    ['a whole row', Strict, () => copied(Rows, race().whole, Strict), ['owner', 'size', 'likes', 'other']],
    ['a remnant', Rows, () => race().both, ['size']],
    [
      'a row with a hidden size',
      Strict,
      () => copied(Rows, written(Rows, { a: { size: 11 } }), Strict),
      ['owner', 'likes'],
    ],
  ])('the properties of %s that may decide about reading', (_, type, versionOf, known) => {
    const version = versionOf()
    const [cell, names] = [cellIn(type, version), ['owner', 'size', 'likes', 'other']]
    const argument = { user: 'ann', key: 'a', row: view(type, version).get('a') }
    const answer = (name: string, result: unknown) =>
      answerOfRead(({ row }) => [Reflect.get(row as object, name), result][1], argument, type, cell)
    expect(names.filter(name => knownTestOf(type)?.(cell, name))).toEqual(known)
    expect(names.filter(name => answer(name, true))).toEqual(known)
    expect(names.map(name => answer(name, 'no'))).toEqual(names.map(() => 'no'))
  })

  test('that is a map can be allowed only by a rule that ignores the row', () => {
    const Maps: AnyCrdt = orMap(lwwMap<number>())
    const cell = cellIn(Maps, race(Maps, { x: 1 }, { x: 1, y: 2 }).both)
    const argument = { user: 'ann', key: 'a', row: {} }
    expect(answerOfRead(({ key }) => key === 'a', argument, Maps, cell)).toBe(true)
    expect(answerOfRead(({ row }) => row !== undefined, argument, Maps, cell)).toBe(false)
    expect([orMap(lwwRegister(0)), lwwMap()].map(knownTestOf)).toEqual([undefined, undefined])
  })
})
