// Large messages that are designed to be slow or to expand. Steps and memory must be bounded by their size.
// @module-tag slow

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { describe, expect, test } from 'vitest'
import {
  type AnyCrdt,
  addWinsSet,
  change,
  decode,
  encode,
  fromJson,
  type Json,
  lwwRegister,
  merge,
  orMap,
  pnCounter,
  replica,
  shapeOf,
  toJson,
} from '../../src/index'
import { growth, stepsOf } from '../support/steps'
import { dotHead, firstDot, framed, gone, key, more, note, oneDot, tag, times, varint } from './support'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

const Tags = addWinsSet()
const Note = lwwRegister<Json>(null)
const Count = pnCounter()
const size = 2 ** 15

/** As many pieces as fit. */
function fill(
  piece: (i: number) => readonly number[],
  bytesEach: number,
): { readonly count: number; readonly bytes: number[] } {
  const count = Math.floor(size / bytesEach)
  const bytes: number[] = []
  for (let i = 0; i < count; i++) for (const byte of piece(i)) bytes.push(byte)
  return { count, bytes }
}

const list = ({ count, bytes }: { readonly count: number; readonly bytes: readonly number[] }) =>
  varint(count).concat(bytes)
const letters = (i: number) => [
  97 + (Math.floor(i / 17_576) % 26),
  97 + (Math.floor(i / 676) % 26),
  97 + (Math.floor(i / 26) % 26),
  97 + (i % 26),
]

/** Returns `count` dots, each `difference` after the previous one. */
const manyDots = (count: number, first: number, difference: number, flags = 0) => [
  ...firstDot(first, flags + more),
  ...times(count - 2, ...dotHead(difference, flags + more)),
  ...dotHead(difference, flags),
]

/** Key `i` of texts that share their first 127 units. */
const amplified = (i: number) =>
  i === 0 ? key(`${'k'.repeat(127)}aaaa`) : key(String.fromCharCode(...letters(i)), 127)

const hostile: readonly (readonly [name: string, type: AnyCrdt, body: () => readonly number[]])[] = [
  ['removed dots in a row, one byte each', Tags, () => oneDot.concat([1], tag('x', manyDots(size, 2, 1, gone)))],
  ['removed dots with gaps, two bytes each', Tags, () => oneDot.concat([1], tag('x', manyDots(size / 2, 3, 2, gone)))],
  [
    'runs with gaps, each with its mark',
    Tags,
    () => {
      const { count, bytes } = fill(i => (i === 0 ? [1, 0] : [2, 0]), 5)
      const marks = fill(i => [i === 0 ? 1 : 2, 7, 1], 5)
      return [1, 0, 1, 97].concat(varint(2 * count), bytes, varint(count), marks.bytes, [0])
    },
  ],
  [
    'one run with a million checkpoints',
    Tags,
    () => [1, 0, 1, 97, 2, 1].concat(varint(size), list(fill(() => [1, 16, 1], 3)), [0]),
  ],
  [
    'live dots in as many runs',
    Tags,
    () => {
      const runs = fill(i => (i === 0 ? [1, 0] : [2, 0]), 7)
      const marks = fill(i => [i === 0 ? 1 : 2, 7, 1], 7)
      return [1, 0, 1, 97].concat(
        varint(2 * runs.count),
        runs.bytes,
        varint(marks.count),
        marks.bytes,
        [1],
        tag('x', manyDots(runs.count, 1, 2)),
      )
    },
  ],
  ['writers with a dot each', Tags, () => list(fill(i => [0, 4, ...letters(i), 2, 1, 0, 1, 1, 7, 1], 12)).concat([0])],
  [
    'keys that share 127 units',
    Tags,
    () => oneDot.concat(list(fill(i => [...amplified(i), ...(i === 0 ? firstDot(2, gone) : dotHead(1, gone))], 8))),
  ],
  ['a record of keys that share 127 units', Note, () => note(8).concat(list(fill(i => [...amplified(i), 0], 8)))],
  ['empty lists', Note, () => note(7).concat(list(fill(() => [7, 0], 2)))],
  ['empty records', Note, () => note(7).concat(list(fill(() => [8, 0], 2)))],
  ['no bytes as values', Note, () => note(7).concat(list(fill(() => [12, 0], 2)))],
  ['single bytes as values', Note, () => note(7).concat(list(fill(() => [12, 1, 7], 3)))],
  ['dates', Note, () => note(7).concat(list(fill(i => [13, i % 256, 0], 3)))],
  ['nulls', Note, () => note(7).concat(list(fill(() => [0], 1)))],
  ['short texts', Note, () => note(7).concat(list(fill(i => [130, ...letters(i).slice(2)], 3)))],
  ['lists 60 deep', Note, () => note(7).concat(list(fill(() => [...times(60, 7, 1), 0], 121)))],
  ['a long text of ill-formed bytes', Note, () => note(6).concat(varint(size), times(size, 0xff))],
  [
    'rows of a counter',
    Count,
    () => {
      const ids = fill(i => [0, 4, ...letters(i), 2, 1, 0, 1, 1, 7, 1], 16)
      const rows = fill(i => [...varint(i + 1), 1, 17, 0], 16)
      return list(ids).concat(list(rows))
    },
  ],
]

/** The steps for each byte of an ordinary set. */
function ordinaryStepsPerByte(): number {
  const [filled] = change(Tags, replica(Tags, 'a'), tags => {
    for (let i = 0; i < 2000; i++) tags.add(`tag ${i}`)
  })
  const message = encode(Tags, filled)
  return stepsOf(() => decode(Tags, message)) / message.length
}

describe('a large hostile message', () => {
  const ordinary = ordinaryStepsPerByte()
  const table: Record<string, { 'size (KiB)': number; 'steps a byte': number; 'kept (×)': number; outcome: string }> =
    {}

  test.each(hostile)('%s: is answered in bounded steps and memory', (name, type, body) => {
    const message = framed(type, body())
    // The format version that allows such values.
    if (name.includes('bytes as values')) message[1] = 2
    if (name === 'dates') message[1] = 3
    collect()
    const before = process.memoryUsage().heapUsed
    let outcome = 'accepted'
    let kept: unknown
    const steps = stepsOf(() => {
      try {
        kept = decode(type, message)
      } catch (error) {
        outcome = (error as { code: string }).code
      }
    })
    collect()
    const growth = Math.max(0, process.memoryUsage().heapUsed - before) / message.length
    table[name] = {
      'size (KiB)': Math.round(message.length / 1024),
      'steps a byte': Math.round(steps / message.length),
      'kept (×)': Math.round(growth),
      outcome,
    }
    expect(outcome).toMatch(/^(accepted|limit|malformed|non-canonical|truncated)$/)
    expect(steps / message.length / ordinary).toBeLessThan(4)
    // The multiple that src/codec/byte-reader.ts states.
    expect(growth).toBeLessThan(128)
    expect(kept === undefined).toBe(outcome !== 'accepted')
  })

  test('has its cost in a table', () => {
    console.table(table)
    expect(Object.keys(table).length).toBe(hostile.length)
    // An early rejection proves nothing about cost, so all but two messages must be valid.
    expect(Object.values(table).filter(({ outcome }) => outcome === 'accepted').length).toBe(hostile.length - 2)
  })
})

describe('valid input costs linear work', () => {
  test('clearing a set, and sending and reading that', () => {
    const clear = (n: number) => {
      const [filled] = change(Tags, replica(Tags, 'a'), tags => {
        for (let i = 0; i < n; i++) tags.add(`element ${(i * 7919) % n}`)
      })
      const [cleared, delta] = change(Tags, filled, tags => tags.clear())
      const received = decode(Tags, encode(Tags, delta))
      expect(toJson(Tags, merge(Tags, replica(Tags, 'b', filled), received))).toEqual(toJson(Tags, cleared))
      expect(fromJson(Tags, toJson(Tags, delta)).ahead).toEqual(delta.ahead)
    }
    expect(growth(clear, 2000)).toBeLessThan(2.5)
  })

  test('reading canonical JSON with many removed dots', () => {
    const read = (n: number) => {
      const gone = Array.from({ length: n }, (_, i) => [`-${2 * i + 3}@a`])
      const json = { type: shapeOf(Tags), names: 0, writers: [['a', [1, 1], [[1, 7, 1]]]], state: [['x', gone]] }
      expect(fromJson(Tags, json).ahead.values[0]?.length).toBe(2 * n)
    }
    expect(growth(read, 2000)).toBeLessThan(2.5)
  })

  test('reading canonical JSON with many runs', () => {
    const read = (n: number) => {
      const runs = Array.from({ length: n }, (_, i) => 2 * i + 1).flatMap(end => [end, end])
      const marks = Array.from({ length: n }, (_, i) => [2 * i + 1, 7, i + 1])
      const json = { type: shapeOf(Tags), names: 0, writers: [['a', runs, marks]], state: [] }
      expect(fromJson(Tags, json).seen.values[0]?.length).toBe(2 * n)
    }
    expect(growth(read, 2000)).toBeLessThan(2.5)
  })

  test('reading a map of many keys', () => {
    const Titles = orMap(lwwRegister(''))
    const bytesOf = (n: number) => {
      const [filled] = change(Titles, replica(Titles, 'a'), titles => {
        for (let i = 0; i < n; i++) titles.at(`key ${i}`).set('value')
      })
      return encode(Titles, filled)
    }
    const [small, large] = [bytesOf(2000), bytesOf(4000)]
    expect(stepsOf(() => decode(Titles, large))).toBeLessThan(2.5 * stepsOf(() => decode(Titles, small)))
  })
})
