// The fragments of a large state assemble to exactly that state, in any order.

import {
  type AnyCrdt,
  addWinsSet,
  change,
  DecodeError,
  type Delta,
  decode,
  encode,
  lwwMap,
  lwwRegister,
  merge,
  openStruct,
  orMap,
  replica,
  text,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import type { Assembly, Fragments } from '../../../../src/protocol/sync/core/transfer-state'
import {
  assembled,
  assemblyOf,
  encodeHead,
  fragmentsHad,
  fragmentsOf,
  nextFragment,
  withFragment,
} from '../../../../src/protocol/sync/fragments/fragment'
import { goldenTypes, history, typeOf } from '../../../codec/golden'
import { byDepth, slow } from '../../../support/depth'
import { same } from '../support/same'

const Board = openStruct({ notes: text(), tags: addWinsSet<string>(), todos: lwwMap<string>() })
type Board = Delta<typeof Board>

function allFragments<T extends AnyCrdt>(type: T, version: Delta<T>): Uint8Array[] {
  const all: Uint8Array[] = []
  for (let rest: Fragments<T> | undefined = fragmentsOf(type, version); rest !== undefined; ) {
    const [bytes, next]: readonly [Uint8Array, Fragments<T> | undefined] = nextFragment<T>(rest)
    all.push(bytes)
    rest = next
  }
  return all
}

function together<T extends AnyCrdt>(type: T, version: Delta<T>, order: (numbers: number[]) => number[]): Assembly<T> {
  const fragments = allFragments(type, version)
  const numbers = order(fragments.map((_, i) => i))
  return numbers.reduce(
    (assembly, i) => withFragment(assembly, i, i === fragments.length - 1, fragments[i] as Uint8Array),
    assemblyOf(type, encodeHead(type, version)),
  )
}

function board(entries: number): Board {
  return change(Board, replica(Board, 'alice'), ({ todos, tags, notes }) => {
    for (let i = 0; i < entries; i++) todos.set(`todo-${i}`, `text of ${i}`)
    for (let i = 0; i < entries / 4; i++) tags.add(`tag ${i}`)
    notes.insert(0, 'A note.')
  })[0]
}

test.each(goldenTypes)('%s: fragments assemble to the state, in any order', slow, name => {
  const type = typeOf(name)
  for (let seed = 1; seed <= byDepth(1, 1, 100); seed++)
    for (const version of history(name, 700 + seed, 12).slice(0, 3) as readonly Delta<AnyCrdt>[])
      for (const order of [(numbers: number[]) => numbers, (numbers: number[]) => numbers.reverse()]) {
        const whole = assembled(together(type, version, order))
        expect(whole !== undefined && same(type, whole, version)).toBe(true)
        expect(encode(type, whole as Delta<AnyCrdt>)).toEqual(encode(type, version))
        expect(whole?.ahead).toEqual(version.ahead)
      }
})

describe('a large state', () => {
  const version = board(byDepth(6000, 6000, 100_000))

  test('is split into small fragments, which together are not much larger than its encoding', () => {
    const fragments = allFragments(Board, version)
    const bytes = fragments.reduce((sum, { length }) => sum + length, 0)
    const ratio = bytes / encode(Board, version).length
    console.log(`${fragments.length} fragments, ${bytes} bytes, ${ratio.toFixed(2)} times the snapshot.`)
    expect(ratio).toBeLessThan(1.3)
    expect(fragments.length).toBeGreaterThan(5)
    expect(Math.max(...fragments.map(({ length }) => length))).toBeLessThan(64 * 1024)
  })

  test('is complete only with all fragments, and tolerates duplicates', slow, () => {
    const fragments = allFragments(Board, version)
    const last = fragments.length - 1
    for (const missing of [0, 3, last]) {
      const partial = together(Board, version, numbers => numbers.flatMap(i => (i === missing ? [] : [i, i])))
      expect(assembled(partial)).toBeUndefined()
      expect(fragmentsHad(partial)).toBe(missing)
      const whole = assembled(withFragment(partial, missing, missing === last, fragments[missing] as Uint8Array))
      expect(whole && same(Board, whole, version)).toBe(true)
    }
  })

  test('is adopted by an empty replica, and merges into another one like its encoding', slow, () => {
    const whole = assembled(together(Board, version, numbers => numbers)) as Board
    const fresh = merge(Board, replica(Board, 'bob'), whole)
    expect(fresh.state[2]).toBe(whole.state[2])
    const [busy] = change(Board, replica(Board, 'carol'), ({ todos }) => todos.set('todo-1', 'mine'))
    expect(same(Board, merge(Board, busy, whole), merge(Board, busy, decode(Board, encode(Board, version))))).toBe(true)
  })

  test('with long values gets fewer entries per fragment', () => {
    const Texts = orMap(lwwRegister(''))
    const [long] = change(Texts, replica(Texts, 'alice'), map => {
      for (let i = 0; i < 60; i++) map.at(`text ${i}`).set('x'.repeat(10_000))
    })
    const fragments = allFragments(Texts, long)
    expect(fragments.length).toBeGreaterThan(8)
    expect(Math.max(...fragments.map(({ length }) => length))).toBeLessThan(80 * 1024)
    const whole = assembled(together(Texts, long, numbers => numbers))
    expect(whole && same(Texts, whole, long)).toBe(true)
  })

  test('a damaged part is refused and changes nothing', () => {
    const [first] = allFragments(Board, version)
    const damaged = (first as Uint8Array).slice()
    damaged[50]! ^= 1
    expect(() => withFragment(assemblyOf(Board, encodeHead(Board, version)), 0, false, damaged)).toThrow(DecodeError)
  })
})

test('a long text with small additions by many writers is not split', () => {
  const Notes = text()
  let version = replica(Notes, 'writer-0')
  for (let i = 1; i <= 700; i++) {
    // Names in no order, as those of visitors.
    const next = replica(Notes, `writer-${(i * 7919) % 10_007}`, version)
    version = change(Notes, next, notes => notes.insert(notes.length, 'a few words'.repeat(5)))[0]
  }
  expect(allFragments(Notes, version)).toHaveLength(1)
  const [alone] = change(Notes, replica(Notes, 'writer'), notes => notes.insert(0, 'a few words'.repeat(3500)))
  expect(allFragments(Notes, alone).length).toBeGreaterThan(1)
})
