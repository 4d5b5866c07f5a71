// Descriptions of other schema versions are either read or refused with a DecodeError, at bounded cost.

import { readdirSync, readFileSync } from 'node:fs'
import fc from 'fast-check'
import * as meldkit from 'meldkit'
import {
  type AnyCausalCrdt,
  type AnyCrdt,
  change,
  DecodeError,
  type Delta,
  decode,
  encode,
  list,
  lwwRegister,
  merge,
  movableList,
  openStruct,
  orMap,
  reconcile,
  replica,
  struct,
  tree,
} from 'meldkit'
import { expect, test } from 'vitest'
import { uint32At } from '../../src/codec/checksum'
import { seal } from '../../src/codec/envelope'
import type { MemoryLimits } from '../../src/codec/format'
import { heapSize } from '../../src/core/base/heap-size'
import { versionPairs } from '../../src/lab/laws/version-pairs'
import { layoutOfAll, parseDescription } from '../../src/protocol/state/schema-state'
import { namedForm } from '../../src/types/named-fields'
import { layoutOf, outlineOf, recordDepthMax } from '../../src/types/shape'
import { allTypes } from '../../src/types/versions/all-types'
import { commonLeaf, commonShapes, containerTags, rebuild } from '../../src/types/versions/catalog'
import { knownLayouts, translatorOf } from '../../src/types/versions/translator'
import { schemasWith } from '../../src/types/versions/version-reader'
import { fixtures } from '../support/arbitraries'
import { byDepth, slow } from '../support/depth'

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)
const numRuns = byDepth(2000, 3000, 200_000)
const rebuilt = (outline: string) => rebuild(allTypes, outline, shape => commonLeaf(allTypes, shape))

test('the catalog has every exported type and lattice', slow, () => {
  const sources = readdirSync('src/types', { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.ts'))
    .map(file => readFileSync(`src/types/${file}`, 'utf8'))
    .join('\n')
  const { latticeRegister, maxLattice } = meldkit
  const found = Object.entries<unknown>(meldkit)
    .filter(([name]) => new RegExp(`^export (function|const) ${name}\\b`, 'm').test(sources))
    .flatMap(([name, value]): AnyCrdt[] => {
      const make = (typeof value === 'function' ? value : () => value) as (...args: unknown[]) => never
      if (name.endsWith('Lattice')) return [latticeRegister(make(maxLattice, maxLattice))]
      // The lattices cover the first, and the second keeps the outline of its argument.
      if (name === 'latticeRegister' || name === 'upcast') return []
      return [[], [0], [lwwRegister(0)]].flatMap(args => {
        try {
          const type: AnyCrdt = make(...args)
          return typeof type.tag === 'string' ? [type] : []
        } catch {
          return []
        }
      })
    })
    .map(outlineOf)
  expect(found).toEqual(expect.arrayContaining([...commonShapes]))
  expect(commonShapes.map(shape => outlineOf(rebuilt(shape)!))).toEqual(commonShapes)
  expect(found.filter(outline => rebuilt(outline) === undefined)).toEqual([])
})

test('damaged bytes of another version are refused, or can be merged and forwarded', slow, () => {
  const samples = fixtures.flatMap(({ type, edits, apply }) =>
    versionPairs(type).flatMap(({ wide, narrow, position }) => {
      const [made] = change(wide.type, replica(wide.type, 'a'), edit => {
        const { field } = position.at(edit, undefined)
        for (const op of fc.sample(edits, { seed, numRuns: 4 })) apply(field, op)
      })
      return [wide.type, namedForm(wide.type)].map(form => ({ ...narrow, bytes: encode(form, made) }))
    }),
  )
  const damage = fc.tuple(fc.noBias(fc.nat()), fc.nat(2), fc.array(fc.oneof(fc.nat(4), fc.nat(255)), { maxLength: 2 }))
  let accepted = 0
  const property = fc.property(
    fc.noBias(fc.nat(samples.length - 1)),
    fc.array(damage, { minLength: 1, maxLength: 2 }),
    (i, damages) => {
      const { type, schemas, bytes } = samples[i] as (typeof samples)[number]
      const body = [...bytes.subarray(10)]
      for (const [at, removed, added] of damages) body.splice(at % body.length, removed, ...added)
      let read: Delta<AnyCrdt>
      try {
        read = decode(type, seal(Uint8Array.from(body), uint32At(bytes, 2)), { schemas })
      } catch (error) {
        if (error instanceof DecodeError) return
        throw error
      }
      accepted++
      expect(heapSize(read.state)).toBeLessThan(500 * bytes.length)
      const forwarded = encode(type, read)
      expect(encode(type, decode(type, forwarded, { schemas }))).toEqual(forwarded)
      type.view(merge(type, replica(type, 'reader'), read).state)
    },
  )
  fc.assert(property, { seed, numRuns })
  expect(accepted).toBeGreaterThan(numRuns / 50)
})

const words = fc
  .array(fc.constantFrom(...'( ) , * ] 1 a max union record product __proto__ constructor \ud800'.split(' ')))
  .map(all => all.join(''))
const outlines = fc
  .tuple(
    fc.array(fc.constantFrom(...containerTags.map(tag => `${tag}1`), 'constructor'), { maxLength: 3 }),
    fc.oneof(
      fc.constantFrom(...commonShapes),
      fc.constant('openStruct1'),
      words,
      words.map(text => `richText[${text}]1`),
      words.map(text => `latticeRegister:${text}1`),
    ),
  )
  .map(([outer, leaf]) => outer.reduce((inner, name) => `${name}(${inner})`, leaf))

test('an outline is rebuilt exactly or not at all', slow, () => {
  const isExact = (outline: string) => {
    const type = rebuilt(outline)
    return type === undefined || outlineOf(type) === outline
  }
  fc.assert(fc.property(outlines, isExact), { seed, numRuns })
  for (const start of ['list1(', 'latticeRegister:record('])
    for (const depth of [40, 50_000]) expect(rebuilt(`${start.repeat(depth)}text1${')'.repeat(depth)}`)).toBeUndefined()
})

test('any description is refused, or reads any bytes without another error', slow, () => {
  const orJunk = (good: fc.Arbitrary<unknown>) =>
    fc.oneof({ weight: 15, arbitrary: good }, { weight: 1, arbitrary: fc.jsonValue({ maxDepth: 1 }) })
  const fields = (depth: number): fc.Arbitrary<unknown> => {
    const leaf = fc.tuple(orJunk(outlines))
    const layout =
      depth === 0
        ? leaf
        : fc.oneof(
            leaf,
            fc.tuple(fc.oneof(outlines, fc.constant('openStruct1')), fields(depth - 1), orJunk(fc.boolean())),
          )
    return orJunk(fc.array(fc.tuple(orJunk(words), orJunk(layout), orJunk(fc.constant('causal'))), { maxLength: 2 }))
  }
  const Own = struct({ a: lwwRegister(0) })
  let accepted = 0
  const property = fc.property(
    orJunk(fc.record({ version: orJunk(fc.nat()), fields: fields(2) })),
    fc.array(fc.nat(2)),
    (json, body) => {
      const description = parseDescription(JSON.stringify(json))
      if (description === undefined) return
      const layouts = [layoutOfAll(description)]
      const translator = translatorOf(allTypes, [Own])
      const schemas = schemasWith(layouts, () => translator)
      schemas().writerType()
      for (const identity of knownLayouts(layouts).keys())
        try {
          decode(Own, seal(Uint8Array.of(0, 0, ...body), identity * 16), { schemas })
          accepted++
        } catch (error) {
          if (!(error instanceof DecodeError)) throw error
        }
    },
  )
  fc.assert(property, { seed, numRuns })
  expect(accepted).toBeGreaterThan(0)
  const deep = `${'[["a",["openStruct1",'.repeat(20_000)}[]${'],"causal"]]'.repeat(20_000)}`
  for (const text of ['', '{', `{"version":0,"fields":${deep}}`]) expect(parseDescription(text)).toBeUndefined()
})

const Empty = struct({})

/** Returns functions that read both forms of a value into a record without fields. */
function readers(type: AnyCrdt, value: unknown, limits: MemoryLimits = {}): (() => Delta<typeof Empty>)[] {
  const [made] = reconcile(type, replica(type, 'a'), value)
  const translator = translatorOf(allTypes, [])
  const schemas = schemasWith([layoutOf(type)], () => translator)
  return [type, namedForm(type)].map(form => () => decode(Empty, encode(form, made), { ...limits, schemas }))
}
const limit = expect.objectContaining({ name: 'DecodeError', code: 'limit' })

test.each([struct, openStruct])('records nest up to the limit, in all containers: %#', slow, record => {
  const nested = (depth: number): [AnyCausalCrdt, unknown] => {
    if (depth === 0) return [lwwRegister(0), 1]
    const [type, value] = nested(depth - 1)
    const [a, held] = [
      [orMap(type), { k: value }],
      [list(type), [value]],
      [movableList(type), [value]],
      [tree(type), [{ value }]],
    ][depth % 4] as [AnyCausalCrdt, unknown]
    return [record({ a }), { a: held }]
  }
  for (const read of readers(...nested(recordDepthMax)))
    expect(encode(Empty, merge(Empty, replica(Empty, 'b'), read()))).toEqual(encode(Empty, read()))
  // An open record at the top is read by position with one level more, which must then be readable by name.
  expect(readers(...nested(recordDepthMax + 1))[1]).not.toThrow()
  for (const read of readers(...nested(2 * recordDepthMax + 1))) expect(read).toThrow(limit)
})

test('a long name is refused, since it is sent once but hashed for every row', () => {
  const name = 'n'.repeat(1025)
  for (const record of [struct, openStruct])
    for (const read of readers(record({ [name]: lwwRegister(0) }), { [name]: 1 })) expect(read).toThrow(limit)
})

test('unknown fields that take no bytes count against the memory limit', () => {
  let taken = 0
  const Row = struct(Object.fromEntries(Array.from({ length: 100 }, (_, i) => [i, Empty])))
  const memory = {
    take(bytes: number) {
      taken += bytes
    },
    field: () => undefined,
  }
  readers(struct({ rows: orMap(Row) }), { rows: { a: {}, b: {} } }, { memory })[0]?.()
  expect(taken).toBeGreaterThan(200 * 64)
})
