// Writes that start from the same state under one id get the same dot. None of their values may vanish.

import fc from 'fast-check'
import {
  currentValues,
  type DottedValues,
  discardSeen,
  dottedContext,
  dottedValuesFromJson,
  dottedValuesToJson,
  emptyDottedValues,
  joinDottedValues as join,
  versionVectorFromJson,
  versionVectorToJson,
  writeDotted,
} from 'meldkit/clocks'
import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'

type Held = DottedValues<unknown>

const none: Held = emptyDottedValues()
const first = (value: unknown): Held => writeDotted(none, {}, value, 'api')
const replace = (held: Held, read: Held, value: unknown, id = 'api'): Held =>
  writeDotted(held, dottedContext(read), value, id)
const sorted = (held: Held) => [...currentValues(held)].sort()
const viaJson = (held: Held): Held => dottedValuesFromJson(JSON.stringify(dottedValuesToJson(held)))
const [eggs, flour, milk] = [first('eggs'), first('flour'), first('milk')]
const both = join(eggs, flour)

test.each<readonly [string, readonly unknown[]]>([
  ['strings', ['eggs', 'flour', 'milk']],
  ['objects', [{ n: 1 }, { n: 2 }, { n: { n: 1 } }]],
  ['arrays', [[], [1], [[1], 2]]],
  ['bytes', [Uint8Array.of(1), Uint8Array.of(2), { of: Uint8Array.of(1) }]],
  ['empty values', [undefined, null, '', 0]],
])('%s under one dot become siblings once, in one order', (_, values) => {
  const writes = [...values, ...structuredClone(values)].map(first)
  const all = writes.reduce(join)
  expect(writes.reduceRight(join)).toEqual(all)
  expect(currentValues(all)).toHaveLength(values.length)
  expect(currentValues(all)).toEqual(expect.arrayContaining([...values]))
  expect(join(all, structuredClone(all))).toBe(all)
})

test('a copy of a value is no collision', () => {
  const held = first({ at: new Date(0), note: undefined, items: ['tea'] })
  expect(join(held, viaJson(held))).toBe(held)
})

test('a collision at an older dot is kept', () => {
  expect(currentValues(join(writeDotted(eggs, {}, 'tea', 'api'), flour))).toEqual(['tea', 'eggs', 'flour'])
})

describe('a later write', () => {
  test('replaces the siblings that it has read, and leaves no trace of the collision', () => {
    const context = versionVectorFromJson(JSON.stringify(versionVectorToJson(dottedContext(both))))
    const next = writeDotted(viaJson(both), context, 'cake', 'api')
    expect(dottedValuesToJson(join(next, both))).toEqual({ api: { count: 2, values: ['cake'] } })
  })

  test.each(['api', 'other'])('through %s keeps a value that it has not read', id => {
    const next = join(both, replace(both, eggs, 'omelette', id))
    expect(sorted(next)).toEqual(['eggs', 'flour', 'omelette'])
    expect(sorted(replace(next, next, 'cake', id))).toEqual(['cake'])
  })

  test('that has read two of three keeps the third', () => {
    expect(sorted(replace(join(both, milk), both, 'cake'))).toEqual(['cake', 'milk'])
    expect(sorted(replace(milk, both, 'cake'))).toEqual(['cake', 'milk'])
  })

  test('replaces the newer values that it has read', () => {
    const read = writeDotted(eggs, {}, 'tea', 'api')
    expect(sorted(replace(join(read, flour), read, 'cake'))).toEqual(['cake', 'eggs', 'flour'])
  })
})

test('discarding keeps a shared dot until all its values were read', () => {
  expect(discardSeen(both, dottedContext(eggs))).toBe(both)
  expect(dottedValuesToJson(discardSeen(both, dottedContext(both)))).toEqual({ api: { count: 1, values: [] } })
})

test.each([null, 'flour', [], ['flour'], [['flour'], []]])('stored collisions %j are refused', collisions => {
  const read = () => dottedValuesFromJson({ api: { count: 1, values: ['eggs'], collisions } })
  expect(read).toThrow('one array for each value')
})

describe('in any history of writes from old states', () => {
  const step = fc.record({
    kind: fc.constantFrom('write', 'write', 'blind write', 'join', 'join', 'discard'),
    held: fc.nat(),
    other: fc.nat(),
    id: fc.constantFrom('a', 'a', 'b'),
    value: fc.nat(5).map(n => ({ n })),
  })
  const histories = fc.array(step, { maxLength: 25, size: 'max' }).map(steps => {
    const states = [none]
    for (const { kind, held, other, id, value } of steps) {
      const [base, read] = [states[held % states.length] as Held, states[other % states.length] as Held]
      if (kind === 'join') states.push(viaJson(join(base, read)))
      else if (kind === 'discard') states.push(discardSeen(base, dottedContext(read)))
      else states.push(replace(base, kind === 'write' ? read : none, value, id))
    }
    return states
  })
  const triples = histories.chain(states => {
    const state = fc.shuffledSubarray(states).map(some => some.slice(0, 3).reduce(join, none))
    return fc.tuple(state, state, state)
  })
  const check = (law: (a: Held, b: Held, c: Held) => void) =>
    fc.assert(
      fc.property(triples, states => {
        law(...states)
      }),
      { numRuns: 500 },
    )

  test('collisions are common', () => {
    const joined = fc.sample(triples, 200).map(states => states.reduce(join))
    expect(joined.filter(held => held.values.some(row => row.collisions)).length).toBeGreaterThan(40)
  })

  test('the join is commutative, associative and idempotent', slow, () => {
    check((a, b, c) => {
      const joined = join(a, b)
      expect(join(b, a)).toEqual(joined)
      expect(join(joined, c)).toEqual(join(a, join(b, c)))
      for (const part of [a, b, joined]) expect(join(joined, viaJson(part))).toBe(joined)
    })
  })

  test('a write contains the state that it started from', slow, () => {
    check((a, b) => {
      const next = replace(a, b, 'new', 'a')
      expect(join(next, a)).toBe(next)
    })
  })

  test('a write or discard removes only values that its reader saw', slow, () => {
    check((read, other) => {
      const held = join(read, other)
      const seen = currentValues(read).map(value => JSON.stringify(value))
      const unread = currentValues(held).filter(value => !seen.includes(JSON.stringify(value)))
      for (const next of [replace(held, read, 'new', 'a'), discardSeen(held, dottedContext(read))])
        expect(currentValues(next)).toEqual(expect.arrayContaining(unread))
    })
  })

  test('a write that has read everything leaves one value', slow, () => {
    check(held => expect(currentValues(join(held, replace(held, held, 'new', 'a')))).toEqual(['new']))
  })
})
