// A range comparison reconstructs the peer's version exactly, for every type.

import {
  type AnyCrdt,
  addWinsSet,
  change,
  type Delta,
  decode,
  diff,
  encode,
  lwwMap,
  lwwRegister,
  merge,
  openStruct,
  orMap,
  pnCounter,
  type Replica,
  replica,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { warmFingerprints } from '../../../../src/protocol/sync/ranges/fingerprint'
import { goldenTypes, history, typeOf } from '../../../codec/golden'
import { byDepth, slow } from '../../../support/depth'
import { findOut, rightSteps } from '../support/ranges'
import { same } from '../support/same'

const Board = openStruct({ likes: pnCounter(), tags: addWinsSet<string>(), todos: lwwMap<string>() })
type Board = Replica<typeof Board>

/** Returns two replicas of a board with some entries. */
function twoBoards(entries: number): readonly [Board, Board] {
  const [alice] = change(Board, replica(Board, 'alice'), ({ todos }) => {
    for (let i = 0; i < entries; i++) todos.set(`todo-${i}`, `text of ${i}`)
  })
  return [alice, replica(Board, 'bob', decode(Board, encode(Board, alice)))]
}

/** Both sides after each has got the exact difference. */
function exchanged<T extends AnyCrdt>(type: T, own: Delta<T>, other: Delta<T>, theirs: Delta<T>) {
  return [merge(type, own, diff(type, theirs, own)), merge(type, other, diff(type, own, theirs))] as const
}

test.each(goldenTypes)('%s: the other version is reconstructed, and both replicas converge', slow, name => {
  const type = typeOf(name)
  for (let seed = 1; seed <= byDepth(1, 1, 100); seed++) {
    const versions = history(name, 500 + seed, 12).slice(0, 3) as readonly Delta<AnyCrdt>[]
    for (const own of versions)
      for (const other of versions) {
        const { theirs } = findOut(type, own, other)
        expect(theirs !== undefined && same(type, theirs, other)).toBe(true)
        const both = merge(type, own, other)
        for (const side of exchanged(type, own, other, theirs as Delta<AnyCrdt>))
          expect(same(type, side, both)).toBe(true)
      }
  }
})

test('values with bytes are reconstructed too', () => {
  const Album = openStruct({ photos: lwwMap<Uint8Array | number>(), title: lwwRegister('') })
  const [alice] = change(Album, replica(Album, 'alice'), ({ photos, title }) => {
    for (let i = 0; i < 100; i++) photos.set(`photo-${i}`, i % 9 === 0 ? Uint8Array.of(i, 7) : i)
    title.set('tea')
  })
  const [bob] = change(Album, replica(Album, 'bob', alice), ({ photos }) => photos.set('new', Uint8Array.of(1)))
  for (const [own, other] of [
    [alice, bob],
    [bob, alice],
    [replica(Album, 'cy'), bob],
  ] as const)
    expect(same(Album, findOut(Album, own, other).theirs as Delta<typeof Album>, other)).toBe(true)
})

describe('a large map', slow, () => {
  const size = byDepth(5000, 5000, 100_000)
  let [alice, bob] = twoBoards(size)
  alice = change(Board, alice, ({ todos, likes }) => {
    for (let i = 0; i < 6; i++) todos.set(`new ${i}`, 'tea')
    todos.set('todo-17', 'other')
    likes.increment(3)
  })[0]
  bob = change(Board, bob, ({ todos }) => {
    todos.delete('todo-471')
    todos.set('todo-17', 'different')
  })[0]

  test('is compared in at most five rounds and 16 KB, in short messages', () => {
    for (const [own, other] of [
      [alice, bob],
      [bob, alice],
    ] as const) {
      const { theirs, rounds, bytes, longest } = findOut(Board, own, other)
      expect(theirs && same(Board, theirs, other)).toBe(true)
      const all = bytes + encode(Board, diff(Board, own, theirs as Delta<typeof Board>)).length
      console.log(`${size} entries, 8 differ: ${rounds} rounds, ${all} bytes, the longest message ${longest}.`)
      expect(rounds).toBeLessThanOrEqual(5)
      expect(all).toBeLessThan(16 * 1024)
    }
  })

  test('is reconstructed by an empty replica, or the comparison is abandoned', () => {
    const { theirs, asker } = findOut(Board, replica(Board, 'carol'), bob)
    if (theirs === undefined) expect(asker.isLost).toBe(true)
    else expect(same(Board, theirs, bob)).toBe(true)
    // In the other direction, one round is enough.
    expect(findOut(Board, bob, replica(Board, 'carol')).rounds).toBe(1)
  })

  test('has its fingerprints computed in steps, and after an edit only along one path', () => {
    const [fresh] = twoBoards(5000)
    let steps = 1
    while (!warmFingerprints(Board, fresh.state, 500)) steps++
    expect(steps).toBeGreaterThan(8)
    expect(steps).toBeLessThan(40)
    const [edited] = change(Board, fresh, ({ todos }) => todos.set('todo-1', 'again'))
    expect(warmFingerprints(Board, edited.state, 150)).toBe(true)
  })
})

describe('special cases', () => {
  test('the causal context distinguishes a removed element from one that never arrived', () => {
    const Tags = addWinsSet<string>()
    const [one] = change(Tags, replica(Tags, 'alice'), tags => ['a', 'b', 'c'].forEach(tags.add))
    const [added] = change(Tags, one, tags => tags.add('d'))
    const [removed] = change(Tags, replica(Tags, 'bob', one), tags => tags.remove('b'))
    const { theirs } = findOut(Tags, added, removed)
    const [left, right] = exchanged(Tags, added, removed, theirs as Delta<typeof Tags>)
    expect([...view(Tags, left)].sort()).toEqual(['a', 'c', 'd'])
    expect(same(Tags, left, right)).toBe(true)
  })

  test('equal states with different histories differ only in their causal contexts', () => {
    const Tags = addWinsSet<string>()
    const [one] = change(Tags, replica(Tags, 'alice'), tags => tags.add('a'))
    const [two] = change(Tags, one, tags => tags.add('b'))
    const [three] = change(Tags, two, tags => tags.remove('b'))
    const { theirs, rounds } = findOut(Tags, one, three)
    expect(rounds).toBe(1)
    expect(same(Tags, theirs as Delta<typeof Tags>, three)).toBe(true)
  })

  test('a version with a few entries gets a large one in several answers', slow, () => {
    const [[few], [many]] = [twoBoards(3), twoBoards(3000)]
    const { theirs, rounds } = findOut(Board, few, many)
    expect(same(Board, theirs as Board, many)).toBe(true)
    expect(rounds).toBeGreaterThan(1)
  })

  test('an answer from a different version than the first is detected', slow, () => {
    const [alice, bob] = twoBoards(3000)
    const [older] = change(Board, bob, ({ todos }) => todos.set('todo-5', 'x'))
    const [newer] = change(Board, older, ({ todos }) => todos.set('todo-6', 'y'))
    let asked = 0
    const { theirs, asker } = findOut(Board, alice, older, {
      ...rightSteps,
      answer: (type, version, ask) =>
        rightSteps.answer(type, asked++ === 0 ? version : (newer as unknown as typeof version), ask),
    })
    expect(theirs).toBeUndefined()
    expect(asker.isLost).toBe(true)
  })

  test('an unknown field of the peer requires an upgrade, and a field that the peer lacks is empty', () => {
    const Later = openStruct({
      ...Object.fromEntries(Board.children),
      note: lwwRegister(''),
    }) as unknown as typeof Board
    const [alice, bob] = twoBoards(10)
    const [noted] = change(Later, replica(Later, 'carol'), edit =>
      (edit as unknown as { note: { set(text: string): void } }).note.set('hi'),
    )
    expect(() => findOut(Board, alice, noted, rightSteps, Later)).toThrow(/newer: upgrade.*"note"/)
    const { theirs } = findOut(Later, noted, bob, rightSteps, Board)
    expect(same(Later, theirs as Board, decode(Later, encode(Board, bob)))).toBe(true)
    // An empty unknown field needs no upgrade.
    const { theirs: also } = findOut(Board, alice, decode(Later, encode(Board, bob)), rightSteps, Later)
    expect(same(Board, also as Board, bob)).toBe(true)
  })

  test('a field of another type is refused by name', () => {
    const Other = openStruct({ likes: lwwRegister('') }) as unknown as typeof Board
    expect(() => findOut(Board, twoBoards(3)[0], replica(Other, 'carol'), rightSteps, Other)).toThrow(
      /"likes" .*lwwRegister1/,
    )
  })

  test('nested maps are compared by the entries of the outer map', () => {
    const Deep = orMap(orMap(lwwRegister('')))
    const [alice] = change(Deep, replica(Deep, 'alice'), deep => {
      for (let i = 0; i < 200; i++) deep.at(`row ${i}`).at('a').set('x')
    })
    const [bob] = change(Deep, replica(Deep, 'bob', alice), deep => deep.at('row 7').at('b').set('y'))
    const { theirs, bytes } = findOut(Deep, alice, bob)
    expect(same(Deep, theirs as Delta<typeof Deep>, bob)).toBe(true)
    expect(bytes).toBeLessThan(4000)
  })
})
