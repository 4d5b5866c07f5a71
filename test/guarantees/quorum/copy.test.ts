// A member's copy of a quorum field, and the recent changes that it keeps of a map.

import { DecodeError, type Edit, lwwMap, operationId, register } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { replicaId } from '../../../src/clocks/replica-id'
import { type Author, type Copy, copiesOf, ifReadable } from '../../../src/guarantees/quorum/copy'
import { changesAfter, changesBeyond, extended, historyOf, type Rows } from '../../../src/guarantees/quorum/history'

const Seats = lwwMap<string>()
const copies = copiesOf(Seats)
const author = (id: string, last?: Author['last']) => ({
  operation: operationId(id, 1),
  fresh: replicaId(id),
  last,
  nowMs: 1,
})
const sale = (id: string, found?: Copy, last?: Author['last']) =>
  copies.change(found, (seats: Edit<typeof Seats>) => seats.set(id, id), author(id, last))!
const [a, b, c, d] = [...'abcd'].map(id => sale(id).copy) as [Rows, Rows, Rows, Rows]
const historyWith = (...changes: Rows[]) => changes.reduce((all, rows) => extended(Seats, all, rows), historyOf(Seats))

describe('a copy of a map', () => {
  test('reuses a writer id only if it contains the last change of that writer', () => {
    const { copy, last } = sale('a')
    expect([copy, undefined].map(found => sale('b', found, last).last)).toEqual([
      { id: 'a', counter: 2 },
      { id: 'b', counter: 1 },
    ])
  })

  test('has nothing to store after a recipe without a change', () => {
    expect(copies.change(a, () => {}, author('b'))).toBeUndefined()
  })

  test('counts as unreadable only after a decoding error', () => {
    expect(ifReadable(() => copies.decode(Uint8Array.of(9)))).toBeUndefined()
    expect(() => ifReadable(() => new Uint8Array(-1))).toThrow(RangeError)
  })
})

describe('a copy of a register', () => {
  const { change, join, writtenBy, encode, decode } = copiesOf(register(0))
  const write = (id: string, found?: Copy) =>
    change(found, (edit: { set(n: number): void }) => edit.set(1), author(id))!.copy

  test('outranks the copy that its change has read, and names its operation', () => {
    const first = write('z')
    const next = change(first, (edit: { set(n: number): void }) => edit.set(2), author('a'))!.copy
    expect([join(first, next), join(next, first), change(first, () => {}, author('a'))]).toEqual([
      next,
      next,
      undefined,
    ])
    expect(join(next, decode(encode(next)))).toBe(next)
    expect(['a', 'z'].map(id => writtenBy(next, operationId(id, 1)))).toEqual([next, undefined])
  })

  test('is refused without a version, and is distinguished from a copy of a map', () => {
    expect(() => decode(encode({ version: { seq: 0, writer: '' }, value: 1 }))).toThrow(DecodeError)
    for (const read of [() => decode(copies.encode(a)), () => copies.decode(encode(write('a')))])
      expect(read).toThrow(expect.objectContaining({ code: 'type' }))
  })
})

describe('the history of a map', () => {
  test('has a hash that depends only on its set of changes', () => {
    const next = sale('b', a, sale('a').last).copy as Rows
    const history = historyWith(a, next, c)
    for (const same of [historyWith(c, next, a), historyOf(Seats, history.copy)]) expect(same.hash).toBe(history.hash)
    expect(historyWith(a, c).hash).not.toBe(history.hash)
    expect(extended(Seats, history, c)).toBe(history)
  })

  test.each([
    [[a, b, c], [], []],
    [[a], [b, c], [b, c]],
    [[a, c], undefined, [b]],
    [[a, b, d], undefined, [c]],
    [[], undefined, undefined],
  ])('finds the changes that a peer lacks, by its hash and by its change ids (%#)', (known, byHash, byIds) => {
    const [history, { hash, seen }] = [historyWith(a, b, c), historyWith(...known)]
    expect([changesAfter(history, hash), changesBeyond(history, seen)]).toEqual([byHash, byIds])
  })

  test('records only the new part of an overlapping copy', () => {
    const changes = changesAfter(historyWith(a, historyWith(a, b).copy), historyWith(a).hash)
    expect(changes?.map(({ seen }) => seen)).toEqual([b.seen])
  })

  test.each([
    [0, [b, c, d]],
    [-1, undefined],
  ])('forgets changes after two overfull generations (room: %i)', (room, expected) => {
    let history = historyWith(a, b)
    for (const rows of [c, d]) history = extended(Seats, { ...history, room }, rows)
    expect(changesAfter(history, historyWith(a).hash)).toEqual(expected)
    expect(changesAfter(history, historyWith(a, b).hash)).toEqual([c, d])
    expect(history.room > 0).toBe(room < 0)
  })
})
