// Bytes of other schema versions are read by position or by name, and their unknown fields are carried.

import {
  type AnyCrdt,
  addWinsSet,
  decode,
  encode,
  list,
  lwwRegister,
  openStruct,
  orMap,
  pnCounter,
  reconcile,
  replica,
  shapeOf,
  struct,
  text,
  view,
} from 'meldkit'
import { plainOf } from 'meldkit/laws'
import { expect, test } from 'vitest'
import { namedForm } from '../../../src/types/named-fields'
import { layoutOf, recordDepthMax } from '../../../src/types/shape'
import { allTypes } from '../../../src/types/versions/all-types'
import { translatorOf } from '../../../src/types/versions/translator'
import { schemasWith } from '../../../src/types/versions/version-reader'
import { errorNaming } from '../../support/naming'

const custom: AnyCrdt = { ...pnCounter(), tag: 'example.count', facetsFrom: facetsOf => facetsOf(pnCounter()) }
const [count, note] = [pnCounter(), text()]

/** Reads a value that `from` has written as `to`. The reader knows the layouts and types in `options`. */
function translated(
  from: AnyCrdt,
  value: unknown,
  to: AnyCrdt,
  { layouts = [from], types = [to], isNamed = false, isStrict = true } = {},
) {
  const translator = translatorOf(allTypes, types)
  const bytes = encode(isNamed ? namedForm(from) : from, reconcile(from, replica(from, 'ann'), value)[0])
  return decode(to, bytes, { schemas: schemasWith(layouts.map(layoutOf), () => translator, isStrict) })
}

test.each<[string, AnyCrdt, unknown, AnyCrdt, unknown]>([
  [
    'without two fields',
    struct({ b: count }),
    { b: 1 },
    struct({ a: note, b: count, c: note }),
    { a: '', b: 1, c: '' },
  ],
  [
    'without a nested field',
    struct({ a: note, rows: orMap(struct({ b: count })) }),
    { rows: { k: { b: 1 } } },
    struct({ a: note, rows: orMap(struct({ a: note, b: count })) }),
    { a: '', rows: { k: { a: '', b: 1 } } },
  ],
  [
    'with an empty struct',
    struct({ a: struct({}), b: count }),
    { b: 1 },
    struct({ a: struct({ c: note }), b: count }),
    { a: { c: '' }, b: 1 },
  ],
  ['that is an open one now', struct({ b: count }), { b: 1 }, openStruct({ a: note, b: count }), { a: '', b: 1 }],
  [
    'with an open one inside',
    struct({ b: openStruct({ c: count }) }),
    { b: { c: 1 } },
    struct({ a: note, b: openStruct({ c: count }) }),
    { a: '', b: { c: 1 } },
  ],
])('the layout of an earlier struct %s is found without a record of it', (_, from, value, to, expected) => {
  expect(plainOf(view(to, translated(from, value, to, { layouts: [] })))).toEqual(expected)
})

const Wide = struct({ a: custom, b: count, empty: note, rows: list(struct({ n: count, tags: addWinsSet() })) })
const Narrow = struct({ b: count, rows: list(struct({ n: count })) })
const wide = { a: 1, b: 2, empty: '', rows: [{ n: 3, tags: ['x'] }] }

test.each([false, true])('undeclared fields are carried and written again (by name: %s)', isNamed => {
  const carried = translated(Wide, wide, Narrow, { types: [Narrow, Wide], isNamed })
  expect(plainOf(view(Narrow, carried))).toEqual({ b: 2, rows: [{ n: 3 }] })
  expect(encode(namedForm(Narrow), carried)).toEqual(
    encode(namedForm(Wide), reconcile(Wide, replica(Wide, 'ann'), wide)[0]),
  )
  expect(() => translated(Wide, wide, Narrow, { isNamed })).toThrow(/"a"/)
})

test('the memory of carried fields is reported by top-level field', () => {
  const sizesOf = (value: unknown) => {
    const sizes = new Map([['a', 1]])
    const { state } = translated(Wide, value, Narrow, { types: [Wide] })
    translatorOf(allTypes, []).addCarriedSizes(sizes, Narrow, state, name => `data.${name}`)
    return Object.fromEntries(sizes)
  }
  const [small, large] = [wide, { ...wide, rows: [{ tags: ['x'.repeat(1000)] }] }].map(sizesOf)
  expect(Object.keys(small!)).toEqual(['a', 'data.rows'])
  expect(small!.a).toBeGreaterThan(1)
  expect(large!['data.rows']).toBeGreaterThan(small!['data.rows']! + 900)
  expect(sizesOf({ b: 2, rows: [{ n: 3 }] })).toEqual({ a: 1 })
})

test.each([false, true])('a field of another type is refused unless it is empty (by name: %s)', isNamed => {
  const [from, to] = [struct({ a: note, b: count }), struct({ a: count, b: count })]
  expect(() => translated(from, { a: 'x' }, to, { isNamed })).toThrow(errorNaming('type', '"a"', 'pnCounter', 'text'))
  expect(view(to, translated(from, { b: 1 }, to, { isNamed }))).toEqual({ a: 0, b: 1 })
})

test('a peer that only forwards named data carries a field of another type', () => {
  const to = struct({ a: count })
  expect(view(to, translated(struct({ a: note }), { a: 'x' }, to, { isNamed: true, isStrict: false }))).toEqual({
    a: 0,
  })
})

test('named data of a container is read only by the same container, also with dates', () => {
  const [from, value] = [orMap(struct({ at: lwwRegister<Date | null>(null) })), { k: { at: new Date(5) } }]
  const to = orMap(struct({ at: lwwRegister<Date | null>(null), b: count }))
  expect(+view(to, translated(from, value, to, { isNamed: true })).get('k')!.at!).toBe(5)
  expect(() => translated(from, value, list(struct({})), { isNamed: true })).toThrow(
    errorNaming('type', 'list', 'orMap'),
  )
  expect(() => translated(openStruct({ b: count }), { b: 1 }, to)).toThrow(errorNaming('type', 'orMap', 'struct'))
})

test('records of another version nest up to a limit, which siblings do not count towards', () => {
  const nested = (depth: number): AnyCrdt =>
    depth === 1 ? struct({ a: count }) : struct({ a: nested(depth - 1), b: struct({}) })
  const read = (depth: number) => translated(nested(depth), {}, struct({}))
  expect(() => read(recordDepthMax)).not.toThrow()
  expect(() => read(recordDepthMax + 1)).toThrow(errorNaming('limit', `${recordDepthMax}`))
})

test('a layout is rebuilt with all its fields, and only an open record may lack those of unknown types', () => {
  const rebuilt = (type: AnyCrdt, types: AnyCrdt[] = []) => translatorOf(allTypes, types).typeOf(layoutOf(type))
  expect(shapeOf(rebuilt(Wide, [list(custom)])!)).toBe(shapeOf(Wide))
  expect(rebuilt(Wide)).toBeUndefined()
  expect(layoutOf(rebuilt(openStruct({ a: custom, b: count }))!)).toEqual(layoutOf(openStruct({ b: count })))
})
