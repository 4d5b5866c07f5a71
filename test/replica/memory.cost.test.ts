// Memory use and structural sharing of merges.
// @module-tag slow

import { describe, expect, test } from 'vitest'
import {
  champEntries,
  change,
  decode,
  encode,
  lwwMap,
  lwwRegister,
  merge,
  orMap,
  type Replica,
  replica,
  view,
} from '../../src/index'
import { stepsOf } from '../support/steps'
import { heapUsed, hexOf, Tags } from './support'

const Titles = orMap(lwwRegister(''))
const size = 20_000

function filled(): Replica<typeof Titles> {
  const [titles] = change(Titles, replica(Titles, 'alice'), titles => {
    for (let i = 0; i < size; i++) titles.at(`key ${i}`).set(`title ${i}`)
  })
  return titles
}

describe('merges that bring nothing', () => {
  test('100,000 of them keep nothing in memory, and give the target itself', () => {
    const [alice, delta] = change(Tags, replica(Tags, 'alice'), tags => {
      for (let i = 0; i < 100; i++) tags.add(`tag ${i}`)
    })
    const bob = merge(Tags, replica(Tags, 'bob'), alice)
    const copy = decode(Tags, encode(Tags, alice))
    const sources = [alice, delta, copy]
    const run = (times: number) => {
      let version = bob
      for (let i = 0; i < times; i++) version = merge(Tags, version, sources[i % 3]!)
      return version
    }
    run(1000)
    const before = heapUsed()
    expect(run(100_000)).toBe(bob)
    const kept = heapUsed() - before
    expect(kept).toBeLessThan(2 ** 20)
  })
})

test('a map that was read has no spare room behind the write of each key', () => {
  const Rows = lwwMap<number>()
  const [rows] = change(Rows, replica(Rows, 'alice'), rows => {
    for (let i = 0; i < 5000; i++) rows.set(`${i}`, i)
  })
  const bytes = encode(Rows, rows)
  decode(Rows, bytes)
  // Several copies and a median, because code that the engine compiles or discards meanwhile moves the heap by up to
  // 300 KB.
  const copies: unknown[] = []
  const sizes = [0, 1, 2].map(() => {
    const before = heapUsed()
    for (let i = 0; i < 5; i++) copies.push(decode(Rows, bytes))
    return (heapUsed() - before) / 5 / rows.state.size
  })
  expect(sizes.sort((a, b) => a - b)[1]).toBeLessThan(240)
})

describe('maps of 10^5 entries', () => {
  const base = filled()
  const bytes = encode(Titles, base)

  /** The slots of a state by key, to compare by reference. */
  const slotsOf = (version: Replica<typeof Titles>) => new Map<string, unknown>(champEntries(version.state))
  /** How many slots of a version are not those of the version before. */
  const newSlots = (from: Replica<typeof Titles>, to: Replica<typeof Titles>) => {
    const before = slotsOf(from)
    return [...slotsOf(to)].filter(([key, slot]) => before.get(key) !== slot).length
  }
  const changed = (from: Replica<typeof Titles>, id: string, count: number) =>
    change(Titles, replica(Titles, id, from), titles => {
      for (let i = 0; i < count; i++) titles.at(`key ${i * 7}`).set(`by ${id}`)
    })[0]

  test.each([1, 10, 100])('that share structure and differ in %i keys are merged by touching these alone', count => {
    const [ours, theirs] = [changed(base, 'bob', count), changed(base, 'carol', count)]
    let merged = ours
    const steps = stepsOf(() => {
      merged = merge(Titles, ours, theirs)
    })
    expect(newSlots(ours, merged)).toBe(count)
    expect(view(Titles, merged).get('key 0')).toBe('by carol')
    // No more than it takes to write these keys, and two more for the start.
    expect(steps).toBeLessThan(stepsOf(() => changed(base, 'dave', count + 2)))
  })

  test('of which one came over the wire are walked once, and share with the target from then on', () => {
    const source = changed(base, 'carol', 10)
    const foreign = replica(Titles, 'dave', decode(Titles, encode(Titles, source)))
    let once = base
    const first = stepsOf(() => {
      once = merge(Titles, base, foreign)
    })
    // All that was equal is still the target's own, though the source held copies.
    expect(newSlots(base, once)).toBe(10)
    const [next] = change(Titles, replica(Titles, 'erin', once), titles => titles.at('key 3').set('more'))
    let twice = once
    const second = stepsOf(() => {
      twice = merge(Titles, once, next)
    })
    expect(view(Titles, twice).get('key 3')).toBe('more')
    expect(second).toBeLessThan(first / 100)
  })

  test('encode to the bytes they were read from, after all this', () => {
    expect(Buffer.compare(encode(Titles, base), bytes)).toBe(0)
    expect(hexOf(Titles, decode(Titles, bytes)).length).toBe(2 * bytes.length)
  })
})
