// Valid clocks of every kind, the forms in which programs store or write them, and malformed ones.

import * as clocks from 'meldkit/clocks'

export interface Samples {
  /** Clocks as the library makes them. */
  readonly valid: readonly unknown[]
  /** Other forms of one clock, beside the copies that `formsOf` makes for every kind. */
  readonly forms: (clock: never) => readonly unknown[]
  readonly malformed: readonly unknown[]
}

/** Ids that are also properties of objects or of a clock's inner form, or that objects reorder. */
export const oddIds = ['__proto__', 'constructor', 'toJSON', 'ids', 'values', 'nodes', 'get', 'length', '10', '9']

/** More than 256, so that maps keep them in a tree. */
const manyIds = Array.from({ length: 270 }, (_, i) => `r${i}`)
const idLists = [[], ['a', 'b'], ['b', 'c'], ['ids', 'values'], oddIds, manyIds, ['a', ...manyIds.slice(5)]]

const jsonCopy = (value: unknown): unknown => JSON.parse(JSON.stringify(value))

/** Replaces each number, as a database driver may. */
const withNumbers = (value: unknown, convert: (n: number) => unknown): unknown =>
  JSON.parse(JSON.stringify(value), (_, part) => (typeof part === 'number' ? convert(part) : part))

const knownForms = new Map<Samples, Map<unknown, readonly unknown[]>>()

/** Returns all forms of a clock that must be treated like the clock itself. They are made once, to save time. */
export function formsOf(samples: Samples, clock: unknown): readonly unknown[] {
  const known = knownForms.get(samples) ?? new Map<unknown, readonly unknown[]>()
  const forms = known.get(clock) ?? [jsonCopy(clock), structuredClone(clock), ...samples.forms(clock as never)]
  knownForms.set(samples, known.set(clock, forms))
  return forms
}

const asText = (clock: unknown) => [withNumbers(clock, String), withNumbers(clock, BigInt)]

function mapForms(map: clocks.ReplicaMap<unknown>, plain: object): unknown[] {
  return [
    { ...map },
    { ids: map.ids.toReversed(), values: map.values.toReversed() },
    { ...map, __typename: 'Clock' },
    plain,
    Object.assign(Object.create(null), plain),
    new Map(Object.entries(plain)),
  ]
}

const noObjects = [
  undefined,
  null,
  true,
  Symbol('s'),
  () => 1,
  [],
  [1, 2],
  new Date(0),
  new Set([1]),
  Promise.resolve(),
]
const badNumbers = [-1, 1.5, Number.NaN, Infinity, 2 ** 53, -1n, 2n ** 64n, '', ' 1', '1.5', '-1', '0x1', 'one']
const badCounters = [...badNumbers, ...noObjects, {}]

/** Maps that are malformed whatever their kind. `value` is a valid value. */
const badMaps = (value: unknown): unknown[] => [
  ...noObjects,
  7,
  '{"a":1}',
  { ids: ['a', 'a'], values: [value, value] },
  { ids: ['a', 'b', 'a'], values: [value, value, value] },
  { ids: ['a', 'b'], values: [value] },
  { ids: ['a'], values: [value, value] },
  { ids: ['a'] },
  { ids: ['a'], values: null },
  { ids: null, values: null },
  { ids: [1, 2], values: [value, value] },
  { ids: new Array(1), values: [value] },
  new Map([[1, value]]),
]

/** The same, and maps of each size with one bad value or with an entry outside their arrays. */
const badMapsOf = (value: unknown, badValues: readonly unknown[]): unknown[] => {
  const large = clocks.replicaMapOf(manyIds.map(id => [id as never, value]))
  return [
    ...badMaps(value),
    ...badValues.flatMap(bad => [{ a: bad }, { ids: ['a', 'b'], values: [value, bad] }]),
    { ids: ['a'], values: new Array(1) },
    { ids: ['a'], values: [value], b: value },
    clocks.setOf(large, 'r7' as never, badValues[0]),
    { ...large, values: large.values.with(7, badValues[0]) },
  ]
}

const vectors = idLists.map((ids, k) => clocks.vectorClock(new Map(ids.map((id, i) => [id, 1 + ((i + k) % 3)]))))

const vector: Samples = {
  valid: vectors,
  forms: (clock: clocks.VectorClock) => {
    const plain = clocks.vectorClockToJson(clock)
    return [...mapForms(clock, plain), ...asText(clock), ...asText(plain), { ...plain, idle: 0 }]
  },
  malformed: [...badMapsOf(1, badCounters), clocks.rangeContext('a', 1, 2), clocks.matrixClock(1), clocks.dot('a', 1)],
}

const context: Samples = {
  valid: vectors.map((v, k) => (k === 0 ? clocks.emptyContext() : clocks.addRange(clocks.contextOf(v), 'b', 5, 5 + k))),
  forms: (clock: clocks.CausalContext) => {
    const plain = clocks.causalContextToJson(clock)
    const repeated = Object.entries(plain).map(([id, ranges]) => [id, [...ranges.toReversed(), ...ranges]] as const)
    return [...mapForms(clock, plain), ...asText(clock), ...asText(plain), new Map([...repeated, ['idle', []]])]
  },
  malformed: badMapsOf(
    [1, 2],
    [
      [3, 1],
      [0, 1],
      [1],
      [1, 2, 4],
      [[1]],
      [[1, 2, 3]],
      [[1, 2], 4],
      [1, 2 ** 50],
      3,
      null,
      {},
      ...badNumbers.map(n => [1, n]),
    ],
  ),
}

const matrix: Samples = {
  valid: [
    clocks.matrixClock(2),
    ...idLists.map((ids, k) =>
      ids.reduce(
        (m, id, i) => clocks.matrixUpdate(m, 1, id, vectors[i === 0 ? k : 1 + (i % 2)]!),
        clocks.matrixClock(1),
      ),
    ),
  ],
  forms: (clock: clocks.MatrixClock) => {
    const plain = clocks.matrixClockToJson(clock)
    return [...mapForms(clock.rows, plain.rows).map(rows => ({ ...clock, rows })), ...asText(clock), ...asText(plain)]
  },
  malformed: [
    ...noObjects,
    { epoch: 1 },
    vectors[1],
    ...badCounters.map(epoch => ({ epoch, rows: {} })),
    ...badMapsOf(vectors[1], vector.malformed.slice(1)).map(rows => ({ epoch: 1, rows })),
  ],
}

const dotted: Samples = {
  valid: idLists.map((ids, k) =>
    [...ids, ...ids.slice(0, k)].reduce((held, id) => clocks.writeDotted(held, {}, id, id), clocks.emptyDottedValues()),
  ),
  forms: (held: clocks.DottedValues<string>) => [...mapForms(held, clocks.dottedValuesToJson(held)), ...asText(held)],
  malformed: badMapsOf({ count: 1, values: ['x'] }, [
    { count: 1, values: ['x', 'y'] },
    { count: 1, values: 'x' },
    { count: 1 },
    1,
    null,
    ...badCounters.map(count => ({ count, values: [] })),
  ]),
}

const cyclic: Record<string, unknown> = { base: 0, right: 0 }
cyclic.left = cyclic
const tooDeep = Array.from({ length: 1001 }).reduce(left => ({ base: 0, left, right: 0 }), 1)
const [left, right] = clocks.itcFork(clocks.itcSeed)

const itc: Samples = {
  valid: [clocks.itcSeed, clocks.itcEvent(left), ...clocks.itcFork(clocks.itcEvent(right)).flatMap(clocks.itcSend)],
  forms: (stamp: clocks.ItcStamp) => {
    const split = (tree: unknown) => (typeof tree === 'number' ? { base: 0, left: tree, right: tree } : tree)
    return [...asText(stamp), { id: split(stamp.id), event: split(stamp.event) }]
  },
  malformed: [
    ...noObjects,
    'text',
    { id: 1 },
    { event: 0 },
    vectors[1],
    ...[2, { left: 1 }, cyclic, tooDeep, ...badCounters].map(id => ({ id, event: 0 })),
    ...[{ left: 0, right: 1 }, cyclic, tooDeep, ...badCounters].map(event => ({ id: 1, event })),
    { id: 1, event: { base: Number.MAX_SAFE_INTEGER, left: 0, right: 1 } },
  ],
}

const integers = (...valid: number[]): Samples => ({ valid, forms: asText, malformed: badCounters })
const only = (valid: unknown[], malformed: unknown[]): Samples => ({ valid, forms: () => [], malformed })
const noStrings = [...noObjects, 1, 1n, {}]

export const samples = {
  vector,
  context,
  matrix,
  dotted,
  itc,
  /** `versionVector` takes only counters that are numbers from 1. */
  exactVector: { ...vector, forms: (clock: clocks.VectorClock) => mapForms(clock, clocks.vectorClockToJson(clock)) },
  /** The argument of `vectorClock` may be missing. */
  optionalVector: { ...vector, malformed: vector.malformed.filter(input => input !== undefined) },
  map: {
    valid: vectors,
    forms: (map: clocks.VectorClock) =>
      mapForms(map, clocks.vectorClockToJson(map)).filter(
        form => !Object.hasOwn(form as object, 'ids') || Array.isArray((form as typeof map).ids),
      ),
    malformed: [...badMaps(1), { values: [1] }],
  },
  entries: {
    valid: [
      [],
      [
        ['b', 1],
        ['a', 2],
      ],
    ],
    forms: (entries: [string, number][]) => [new Map(entries), Object.fromEntries(entries), entries.values()],
    malformed: [undefined, null, 7, 'ab', ['ab'], [['a']], [[1, 1]], new Set([1]), new Date(0)],
  },
  dot: {
    valid: [clocks.dot('a', 1), clocks.dot('a', 10), clocks.dot('a', 9), clocks.dot('__proto__', 2)],
    forms: (dot: clocks.Dot) => [...asText(dot), clocks.dotText(dot)],
    malformed: [
      ...[...noObjects, 'a', '@a', '1@', { a: 1 }],
      ...badCounters.map(counter => ({ id: 'a', counter })),
      ...noStrings.map(id => ({ id, counter: 1 })),
    ],
  },
  stamp: {
    valid: [0, 9, 10, 5121],
    forms: (stamp: clocks.Stamp) => [...asText(stamp), clocks.hlcParts(stamp)],
    malformed: [...badCounters, clocks.stampMax + 1, { wallMs: 1 }, { wallMs: 1, logical: 1024 }],
  },
  membership: {
    valid: idLists.map(members => ({ epoch: 1, members })),
    forms: asText,
    malformed: [...noObjects, { epoch: 1 }, { members: [] }, { epoch: 1, members: 'a' }, { epoch: 1, members: [1] }],
  },
  integer: integers(0, 1, 9, 10),
  from: { ...integers(1, 2), malformed: [...badCounters, 0, 2 ** 50] },
  to: { ...integers(2, 10), malformed: [...badCounters.filter(end => end !== Infinity), 2 ** 50] },
  /** A parameter that takes nothing but a number. */
  number: only([1, 5], [...badCounters, '1', 1n]),
  key: only(['a', 'b', 'r7', '__proto__', 'ids'], noStrings),
  id: only(['a', 'b', 'r7', '__proto__', 'ids'], [...noStrings, '', 'a@b', 'a#x']),
  itcText: only(['1;0'], [...noStrings, '', '2;0']),
  callback: only([], [undefined, null, 1, {}]),
  value: only(['x'], []),
} satisfies Record<string, Samples>
