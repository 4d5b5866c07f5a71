// Round-trip laws for the JSON form of every clock, and a fuzzer for its parser.

import fc from 'fast-check'
import { InvariantError } from 'meldkit'
import * as clocks from 'meldkit/clocks'
import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../support/depth'
import { deepFreeze } from './history'
import { oddIds, samples } from './samples'

const id = fc.constantFrom('a', 'b#2', 'é "x"', ...oddIds)
const counter = fc.oneof(fc.integer({ min: 1, max: 12 }), fc.constant(clocks.counterMax))
const counters = fc.array(fc.tuple(id, counter), { maxLength: 5 }).map(entries => new Map(entries))

/** Clocks that result from random steps. */
const built = <Clock, Step>(start: Clock, step: fc.Arbitrary<Step>, apply: (clock: Clock, step: Step) => Clock) =>
  fc.array(step, { maxLength: 12 }).map(steps => steps.reduce(apply, start))

const itcStamps = built([clocks.itcSeed], fc.tuple(fc.nat(2), fc.nat(20)), ([first, ...rest], [action, turn]) => {
  const [second, ...others] = rest
  const joined = second === undefined ? [first!] : [clocks.itcJoin(first!, second), ...others]
  const next = [[...clocks.itcFork(first!), ...rest], [clocks.itcEvent(first!), ...rest], joined][action]!
  return [...next.slice(turn % next.length), ...next.slice(0, turn % next.length)]
}).map(stamps => stamps[0]!)

const kinds = {
  vectorClock: [counters.map(clocks.vectorClock), samples.vector],
  versionVector: [counters.map(clocks.versionVector), samples.vector],
  lamportTime: [fc.maxSafeNat(), samples.integer],
  stamp: [fc.integer({ min: 0, max: clocks.stampMax }), samples.stamp],
  dot: [fc.tuple(id, counter).map(args => clocks.dot(...args)), samples.dot],
  itcStamp: [itcStamps, samples.itc],
  matrixClock: [
    built(clocks.matrixClock(0), fc.tuple(fc.nat(1), id, counters), (m, args) => clocks.matrixUpdate(m, ...args)),
    samples.matrix,
  ],
  causalContext: [
    built(clocks.emptyContext(), fc.tuple(id, fc.nat(20), fc.nat(3)), (context, [writer, before, more]) =>
      clocks.addRange(context, writer, before + 1, before + 1 + more),
    ),
    samples.context,
  ],
  dottedValues: [
    built(clocks.emptyDottedValues(), fc.tuple(id, id, fc.nat(2), fc.string()), (held, [writer, seen, count, value]) =>
      clocks.writeDotted(held, new Map([[seen, count]]), value, writer),
    ),
    samples.dotted,
  ],
} as const

const junk = fc.oneof(
  fc.constantFrom(0, 1, -1, '1', 'a', 'a@b', null, undefined, [], {}, [[]], 2 ** 53),
  fc.anything({
    key: fc.constantFrom('id', 'counter', 'event', 'base', 'left', 'right', 'epoch', 'rows', 'count', ...oddIds),
    maxDepth: 2,
    withBigInt: true,
    withMap: true,
    withSet: true,
    withDate: true,
    withNullPrototype: true,
    withSparseArray: true,
    withTypedArray: true,
  }),
)

/** Replaces the part that `path` chooses. */
function damage(value: unknown, [step, ...path]: readonly number[], replacement: unknown): unknown {
  const entries = typeof value === 'object' && value !== null ? Object.entries(value) : []
  if (step === undefined || entries.length === 0) return replacement
  const next = entries.map(([key, part], i) => [
    key,
    i === step % entries.length ? damage(part, path, replacement) : part,
  ])
  return Array.isArray(value) ? next.map(([, part]) => part) : Object.fromEntries(next)
}

test('every clock has both conversions', () => {
  const expected = Object.keys(kinds).flatMap(name => [`${name}FromJson`, `${name}ToJson`])
  expect(
    Object.keys(clocks)
      .filter(name => name.endsWith('Json'))
      .sort(),
  ).toEqual(expected.sort())
})

describe.each(Object.keys(kinds) as (keyof typeof kinds)[])('%s', name => {
  const toJson = Reflect.get(clocks, `${name}ToJson`) as (clock: unknown) => unknown
  const fromJson: (json: unknown) => unknown = Reflect.get(clocks, `${name}FromJson`)
  const valid: fc.Arbitrary<unknown> = kinds[name][0]

  const expectRoundTrips = (clock: unknown): void => {
    const json = deepFreeze(toJson(clock))
    const text = JSON.stringify(json)
    const inner = JSON.stringify(clock)
    for (const stored of [json, text, JSON.parse(text), inner, structuredClone(clock)]) {
      expect(JSON.stringify(fromJson(stored))).toBe(inner)
      expect(JSON.stringify(toJson(fromJson(stored)))).toBe(text)
    }
  }

  /** Whatever the parser accepts must be a clock that it can write and read again. */
  const expectClockOrRefusal = (input: unknown): void => {
    let clock: unknown
    try {
      clock = fromJson(input)
    } catch (error) {
      if (error instanceof InvariantError) return
      throw error
    }
    expect(fromJson(toJson(clock))).toEqual(clock)
  }

  test('survives plain data, JSON text and copies', slow, () => {
    for (const clock of kinds[name][1].valid) expectRoundTrips(clock)
    fc.assert(fc.property(valid, expectRoundTrips))
  })

  test('damaged data is read as a clock or refused', () => {
    const data = fc.oneof(valid, valid.map(toJson))
    const damaged = fc.tuple(data, fc.array(fc.nat(9), { maxLength: 5 }), junk).map(args => damage(...args))
    fc.assert(fc.property(damaged, expectClockOrRefusal), { numRuns: byDepth(150, 1500, 50_000) })
  })

  test('damaged text is read as a clock or refused', () => {
    const insert = fc.string({ unit: fc.constantFrom(...'{}[]",:;@-.e019a'), maxLength: 2 })
    const damaged = fc.tuple(valid, fc.nat(200), fc.nat(3), insert).map(([clock, offset, length, inserted]) => {
      const text = JSON.stringify(toJson(clock))
      const at = offset % text.length
      return text.slice(0, at) + inserted + text.slice(at + length)
    })
    fc.assert(fc.property(damaged, expectClockOrRefusal), { numRuns: byDepth(100, 1000, 50_000) })
  })
})

test('the plain forms are those of the guide', () => {
  const context = clocks.addRange(clocks.rangeContext('a', 1, 3), 'a', 5, 6)
  expect(JSON.stringify(clocks.causalContextToJson(context))).toBe('{"a":[[1,3],[5,6]]}')
  const matrix = clocks.matrixUpdate(clocks.matrixClock(1), 1, 'a', { b: 3 })
  expect(JSON.stringify(clocks.matrixClockToJson(matrix))).toBe('{"epoch":1,"rows":{"a":{"b":3}}}')
  const vector = clocks.vectorClockTick({}, '__proto__')
  expect(JSON.stringify(clocks.vectorClockToJson(vector))).toBe('{"__proto__":1}')
})

test('dots and interval tree stamps are also read from their own text, with or without JSON quotes', () => {
  for (const quote of [String, JSON.stringify]) {
    expect(clocks.dotFromJson(quote('3@a'))).toEqual({ id: 'a', counter: 3 })
    expect(clocks.itcStampFromJson(quote('(1,0);2'))).toEqual({ id: { left: 1, right: 0 }, event: 2 })
  }
})

test('the deepest interval tree stamp survives', () => {
  const [deepest] = clocks.itcFork(clocks.parseItc(`${'('.repeat(999)}1${',0)'.repeat(999)};0`))
  const stamp = clocks.itcEvent(deepest)
  expect(clocks.itcText(clocks.itcStampFromJson(JSON.stringify(stamp)))).toBe(clocks.itcText(stamp))
})

test('a loaded clock does not change with its source', () => {
  const stored = { ids: ['a'], values: [[1, 2]] }
  const context = clocks.causalContextFromJson(stored)
  stored.values[0]![1] = 9
  expect(clocks.countDots(context)).toBe(2)
})

test('a dot and a version vector require valid replica ids', () => {
  const invalid = expect.objectContaining({ code: 'replica-id' })
  expect(() => clocks.versionVector({ 'a@b': 1 })).toThrow(invalid)
  expect(() => clocks.dotFromJson('1@a@b')).toThrow(invalid)
})
