// The readers of the clocks that users pass: other forms, normal forms and limits.

import { describe, expect, test } from 'vitest'
import { counterMax } from '../../src/clocks/dot'
import { perMs, stampMax } from '../../src/clocks/hlc'
import {
  contextInput,
  copyMatrix,
  readDot,
  readItc,
  readMatrix,
  readMembership,
  readStamp,
} from '../../src/clocks/input/clocks'
import { plainObjectOf, readPairs, storedVersionInput, vectorInput } from '../../src/clocks/input/maps'
import { itcDepthMax } from '../../src/clocks/interval-tree'
import { errorNaming } from '../support/naming'

const most = Number.MAX_SAFE_INTEGER
const readers = {
  dot: readDot,
  stamp: readStamp,
  itc: readItc,
  context: contextInput.read,
  vector: vectorInput.read,
  matrix: readMatrix,
  membership: readMembership,
  pairs: (input: unknown) => readPairs(input as object, 'Clock'),
}
type Kind = keyof typeof readers
const ofA = (value: unknown) => ({ ids: ['a'], values: [value] })
const none = { ids: [], values: [] }

test.each<[Kind, unknown, unknown]>([
  ['dot', '12@a@b', { id: 'a@b', counter: 12 }],
  ['dot', { id: 'a', counter: '0', other: 1 }, { id: 'a', counter: 0 }],
  ['stamp', `${stampMax}`, stampMax],
  ['stamp', { wallMs: '2', logical: 3 }, 2 * perMs + 3],
  ['stamp', { wallMs: Math.floor(stampMax / perMs), logical: perMs - 1 }, stampMax],
  ['itc', { id: '0', event: '3' }, { id: 0, event: 3 }],
  ['itc', { id: { left: 1, right: '1' }, event: { base: 1, left: 2, right: 2 } }, { id: 1, event: 3 }],
  ['itc', { id: 1, event: { base: 1, left: 2, right: 5 } }, { id: 1, event: { base: 3, left: 0, right: 3 } }],
  ['itc', { id: { left: '1', right: 0 }, event: 0 }, { id: { left: 1, right: 0 }, event: 0 }],
  [
    'context',
    {
      a: [
        [5, 6],
        ['1', 2],
      ],
    },
    ofA([1, 2, 5, 6]),
  ],
  ['context', ofA([1, 2, 3, 4]), ofA([1, 4])],
  ['context', ofA([4, 4, 1, 1]), ofA([1, 1, 4, 4])],
  ['context', ofA([]), none],
  ['context', { ids: [[1, 2]] }, { ids: ['ids'], values: [[1, 2]] }],
  [
    'vector',
    new Map([
      ['b', 1],
      ['a', 2],
      ['c', 0],
    ]),
    { ids: ['a', 'b'], values: [2, 1] },
  ],
  ['vector', { ids: ['a', 'b'], values: [0, 1] }, { ids: ['b'], values: [1] }],
  ['vector', { ids: 2, values: 3 }, { ids: ['ids', 'values'], values: [2, 3] }],
  ['matrix', { epoch: '1', rows: ofA(ofA(2)) }, { epoch: 1, rows: ofA(ofA(2)) }],
  ['matrix', { epoch: 1, rows: ofA({ a: 2 }) }, { epoch: 1, rows: ofA(ofA(2)) }],
  ['membership', { epoch: '1', members: ['a'] }, { epoch: 1, members: ['a'] }],
  ['pairs', [['a', 1]], [['a', 1]]],
])('a %s is read from %j', (kind, input, expected) => {
  expect(readers[kind](input)).toEqual(expected)
})

test.each<[Kind, unknown, string]>([
  ['dot', 'alice', '3@alice'],
  ['dot', { counter: 1 }, '3@alice'],
  ['dot', { id: 'a', counter: -1 }, 'counter'],
  ['stamp', stampMax + 1, 'a stamp'],
  ['stamp', { logical: 1 }, 'a stamp'],
  ['stamp', { wallMs: Math.floor(stampMax / perMs) + 1, logical: 0 }, 'wallMs'],
  ['stamp', { wallMs: 0, logical: perMs }, 'logical'],
  ['itc', null, '{ id, event }'],
  ['itc', { id: 1 }, '{ id, event }'],
  ['itc', { event: 1 }, '{ id, event }'],
  ['itc', { id: 2, event: 0 }, 'an id'],
  ['itc', { id: 1, event: { left: 0, right: 1 } }, 'base'],
  ['itc', { id: 1, event: { base: most, left: 0, right: 1 } }, 'height'],
  ['context', { a: 3 }, 'array of ranges'],
  ['context', { a: [[1, 2], 'ab'] }, '[from, to]'],
  ['context', { a: [[1, 2, 3]] }, '[from, to]'],
  ['context', ofA([1, 2, 4]), '[from, to]'],
  ['context', ofA([0, 2]), 'start'],
  ['context', ofA([3, 2]), 'end'],
  ['context', ofA([1, 1, 3, counterMax + 1]), 'end'],
  ['context', { ...none, b: [[1, 2]] }, '"b"'],
  ['vector', null, 'keyed by replica id'],
  ['vector', new Set(), 'keyed by replica id'],
  ['vector', new WeakMap(), 'keyed by replica id'],
  ['vector', { ids: ['a'], values: [1, 2] }, 'length 1'],
  ['vector', { ids: ['a'], values: '1' }, 'length 1'],
  ['vector', { ids: [1], values: [1] }, 'a replica id'],
  ['matrix', null, '{ epoch, rows }'],
  ['matrix', { epoch: 0 }, '{ epoch, rows }'],
  ['matrix', { epoch: 0, rows: { a: 1 } }, 'a version vector for "a"'],
  ['membership', null, 'a membership'],
  ['membership', { epoch: 0, members: 'ab' }, 'a membership'],
  ['membership', { epoch: 0, members: [1] }, 'a replica id'],
  ['pairs', ['ab'], 'an entry'],
  ['pairs', [['a']], 'an entry'],
])('a %s is not read from %j', (kind, input, fact) => {
  expect(() => readers[kind](input)).toThrow(errorNaming('argument', fact))
})

test.each<[Kind, unknown]>([
  ['context', { ...ofA([1, 1, 3, counterMax]), note: 'text' }],
  ['vector', { ids: ['a', 'b'], values: [1, most], note: 'text' }],
  ['matrix', { epoch: 0, rows: ofA(ofA(1)) }],
])('a valid %s is returned as it is', (kind, input) => {
  expect(readers[kind](input)).toBe(input)
})

test('a copy shares nothing with its input, and a stored one has only the counters of dots', () => {
  const row = ofA(1)
  const copy = copyMatrix({ epoch: 0, rows: ofA(row) })
  row.values[0] = 2
  expect(copy).toEqual({ epoch: 0, rows: ofA(ofA(1)) })
  expect(storedVersionInput.copy({ a: counterMax })).toEqual(ofA(counterMax))
  expect(() => storedVersionInput.copy({ a: counterMax + 1 })).toThrow(errorNaming('argument', '"a"'))
})

test('a large map is valid only as its own kind, and a spread copy is read from its arrays', () => {
  const counters = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`r${at}`, at + 1]))
  const large = vectorInput.read(counters)
  expect([vectorInput.read(large) === large, contextInput.isValid(large)]).toEqual([true, false])
  expect(plainObjectOf(vectorInput.read({ ...large, ...ofA(2) }), String)).toEqual({ a: '2' })
})

describe('an interval tree', () => {
  function nested(levels: number, side: string, tree: unknown = 1): unknown {
    return levels === 0 ? tree : nested(levels - 1, side, { left: 0, right: 0, [side]: tree })
  }

  test('in normal form is shared with the stamp', () => {
    const stamp = { id: { left: 1, right: 0 }, event: { base: most - 1, left: 0, right: 1 } }
    const { id, event } = readItc(stamp)
    expect([id === stamp.id, event === stamp.event]).toEqual([true, true])
  })

  test.each(['left', 'right'])('has a bounded depth on the %s, also with a part that was read before', side => {
    const id = nested(itcDepthMax, side)
    const tooDeep = errorNaming('argument', `${itcDepthMax} levels`, `${itcDepthMax + 1}`)
    expect(() => readItc({ id: nested(1, side, id), event: 0 })).toThrow(tooDeep)
    for (const _ of [1, 2]) expect(readItc({ id, event: 0 }).id === id).toBe(true)
    expect(() => readItc({ id: nested(1, side, id), event: 0 })).toThrow(tooDeep)
  })

  test.each([
    [16, 'left', true],
    [17, 'left', false],
    [17, 'right', false],
  ])('of %i nodes on the %s is checked on each call: %s', (nodes, side, isChecked) => {
    let reads = 0
    const id = nested(nodes - 1, side, Object.defineProperty({ left: 1 }, 'right', { get: () => ++reads && 0 }))
    readItc({ id, event: 0 })
    reads = 0
    readItc({ id, event: 0 })
    expect(reads > 0).toBe(isChecked)
  })
})
