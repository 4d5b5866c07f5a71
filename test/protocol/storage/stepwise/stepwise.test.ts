// Decoding, merging and encoding in steps have the same results as doing so at once.
// @module-tag deep

import fc from 'fast-check'
import {
  type AnyCrdt,
  addWinsSet,
  change,
  type Delta,
  decode,
  emptyDelta,
  encode,
  growOnlySet,
  list,
  lwwMap,
  lwwRegister,
  merge,
  openStruct,
  orMap,
  pnCounter,
  replica,
  struct,
  text,
} from 'meldkit'
import { histories, interpret } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { headerSize, seal } from '../../../../src/codec/envelope'
import type { Stored } from '../../../../src/protocol/state/class-state'
import { load } from '../../../../src/protocol/storage/load'
import { decodeInSteps } from '../../../../src/protocol/storage/stepwise/decode'
import { encodeInSteps } from '../../../../src/protocol/storage/stepwise/encode'
import { loadInSteps } from '../../../../src/protocol/storage/stepwise/load'
import { mergeInSteps } from '../../../../src/protocol/storage/stepwise/merge'
import { atOnce } from '../../../../src/protocol/storage/stepwise/steps'
import { encodeQuickly } from '../../../../src/replica/encode'
import { lazyTranslator, loadAllTypes } from '../../../../src/store/type-code'
import type { Schemas } from '../../../../src/types/contract'
import { fingerprintOf, layoutOf } from '../../../../src/types/shape'
import { schemasWith } from '../../../../src/types/versions/version-reader'
import { fixtures } from '../../../support/arbitraries'
import { byDepth, slow } from '../../../support/depth'

await loadAllTypes()

function schemasOf(writer: AnyCrdt): Schemas {
  const translator = lazyTranslator([writer])
  return schemasWith([layoutOf(writer)], () => translator)
}

const contentOf = (type: AnyCrdt, version: Delta<AnyCrdt>) => [encodeQuickly(type, version).join(), version.ahead]

/** Compares all three verbs on some records, and returns their snapshot. */
function expectSame(type: AnyCrdt, records: readonly Uint8Array[], schemas?: Schemas): Uint8Array {
  const owner = {}
  let expected: Delta<AnyCrdt> = { ...emptyDelta(type), names: false }
  let got = expected
  const deltas = records.map(bytes => {
    const plain = decode(type, bytes, { schemas })
    const stepwise = atOnce(decodeInSteps(type, bytes, schemas))!
    expected = merge(type, expected, plain)
    got = atOnce(mergeInSteps(type, got, stepwise, owner))
    expect(contentOf(type, got)).toEqual(contentOf(type, expected))
    return { plain, stepwise }
  })
  // Small records stay in memory, so later merges must not have changed them.
  for (const { plain, stepwise } of deltas) expect(contentOf(type, stepwise)).toEqual(contentOf(type, plain))
  const snapshot = atOnce(encodeInSteps(type, got))
  expect(snapshot.join()).toBe(encodeQuickly(type, expected).join())
  return snapshot
}

test.each(fixtures)('$name: any records give the same state and bytes', slow, fixture => {
  const type = openStruct({ field: fixture.type })
  const without = openStruct({})
  const schemas = schemasOf(type)
  const law = fc.property(histories(fixture.edits), fc.array(fc.nat(), { minLength: 3 }), (history, picks) => {
    const { versions, changes } = interpret(fixture, history, { freeze: false })
    const all = [...versions.map(({ value }) => value), ...changes.flatMap(({ delta }) => delta ?? [])]
    const records = picks.map(pick => {
      const version = all[pick % all.length]!
      return encodeQuickly(type, { ...version, state: [version.state] })
    })
    expectSame(type, records)
    // A version that lacks the field carries it, and writes it by name.
    expectSame(type, [expectSame(without, records, schemas)], schemas)
    const stored: Stored<AnyCrdt> = [type, 'causal', new Map(records.map((each, i) => [`causal/${i + 1}`, each])), []]
    const started = (version: Delta<AnyCrdt>) => contentOf(type, replica<AnyCrdt>(type, 'new', version))
    expect(started(atOnce(loadInSteps(stored)).version)).toEqual(started(load(...stored).version))
  })
  fc.assert(law, { numRuns: byDepth(3, 10, 500) })
})

describe.each([
  ['text', 'tea'],
  ['bytes', Uint8Array.of(1)],
  ['a date', new Date(5)],
])('rows with %s', (_, value) => {
  const cell = lwwRegister<typeof value>('')
  const tableOf = (row: AnyCrdt): AnyCrdt => openStruct({ rows: orMap(row as never) })
  const fields = { value: cell, inner: struct({ tags: addWinsSet<string>() }) }

  test.each([struct, openStruct])('are read by versions with more or fewer fields (%#)', record => {
    const writer = tableOf(record(fields))
    const [, delta] = change(writer, replica(writer, 'a'), ({ rows }) => {
      for (const key of 'ab') {
        rows.at(key).value.set(value)
        rows.at(key).inner.tags.add(key)
      }
    })
    const bytes = encode(writer, delta)
    const schemas = schemasOf(writer)
    const whole = expectSame(writer, [bytes])
    for (const row of [struct({ ...fields, added: cell }), struct({ value: cell }), struct({ inner: struct({}) })]) {
      const reader = tableOf(row)
      const snapshot = expectSame(reader, [expectSame(reader, [bytes], schemas)], schemas)
      expect(expectSame(writer, [snapshot], schemasOf(reader))).toEqual(whole)
    }
  })
})

const Prices = openStruct({ prices: lwwMap<number>() })
const pricesOf = (writer: string, count: number) =>
  change(Prices, replica(Prices, writer), ({ prices }) => {
    for (let i = 0; i < count; i++) prices.set(`${writer}${i}`, i)
  })[1]

test('a map that is sorted in several steps has its canonical bytes', () => {
  expectSame(Prices, [encode(Prices, pricesOf('a', 2100))])
})

test('large maps inside rows merge with removals, in any order', () => {
  const Shops = openStruct({ shops: orMap(struct({ stock: addWinsSet<number>() })) })
  const [full, added] = change(Shops, replica(Shops, 'a'), ({ shops }) => {
    for (let i = 0; i < 200; i++) shops.at(i % 2 ? 'odd' : 'even').stock.add(i)
  })
  const [rest, removed] = change(Shops, full, ({ shops }) => {
    shops.delete('odd')
    shops.at('even').stock.delete(2)
  })
  const records = [full, added, rest, removed].map(version => encode(Shops, version))
  for (const first of records) for (const second of records) expectSame(Shops, [first, second])
})

test('fields of many types merge in any order, also through a version that only carries them', () => {
  const item = struct({ done: lwwRegister(false) })
  const Doc = openStruct({
    ids: growOnlySet<number>(),
    items: list(item),
    likes: pnCounter(),
    notes: text(),
    rows: orMap(item),
  })
  const [full, added] = change(Doc, replica(Doc, 'a'), ({ ids, items, likes, notes, rows }) => {
    for (const id of [1, 2]) ids.add(id)
    items.push().done.set(true)
    likes.increment()
    notes.insert(0, 'tea')
    rows.at('a').done.set(true)
  })
  const [rest, removed] = change(Doc, replica(Doc, 'b', full), ({ ids, notes, rows }) => {
    ids.add(3)
    notes.delete(0, 1)
    rows.delete('a')
  })
  const schemas = schemasOf(Doc)
  for (const versions of [
    [removed, added],
    [full, rest],
    [rest, full, added],
  ]) {
    const records = versions.map(version => encode(Doc, version))
    const whole = expectSame(Doc, records)
    expect(expectSame(Doc, [expectSame(openStruct({}), records, schemas)], schemas)).toEqual(whole)
  }
})

describe.each<[string, AnyCrdt, (field: ReturnType<AnyCrdt['view']>, key: string, value: string) => unknown]>([
  ['a map', lwwMap<string>(), (map, key, value) => map.set(key, value)],
  [
    'a map in a row',
    orMap(struct({ cells: lwwMap<string>() })),
    (rows, key, value) => rows.at('row').cells.set(key, value),
  ],
  ['rows', orMap(struct({ title: lwwRegister('') })), (rows, key, value) => rows.at(key).title.set(value)],
])('the work on %s', (_, field, set) => {
  test('pauses between entries, and reports costs that add up to its size', () => {
    const type: AnyCrdt = openStruct({ field })
    const [a, b] = ['a', 'b'].map(
      writer =>
        change(type, replica(type, writer), edit => {
          for (let at = 0; at < 40; at++) set(edit.field, `${writer}${at}`, `${writer.repeat(40)}${at}`)
        })[0],
    ) as never as [Delta<AnyCrdt>, Delta<AnyCrdt>]
    const bytes = encodeQuickly(type, a)
    const all = [decodeInSteps(type, bytes), encodeInSteps(type, a), mergeInSteps(type, a, b, {})]
    for (const steps of all) {
      const costs = [...steps]
      expect(costs.length).toBeGreaterThanOrEqual(40)
      expect(Math.min(...costs)).toBeGreaterThanOrEqual(0)
      expect(costs.reduce((sum, cost) => sum + cost)).toBeGreaterThan(bytes.length / 2)
    }
  })
})

test('a record that it cannot read is left to `decode`', () => {
  const bytes = encode(Prices, pricesOf('a', 1))
  const Other = openStruct({ prices: addWinsSet<string>() })
  const results = [
    decodeInSteps(Prices, bytes.with(0, bytes[0]! ^ 1)),
    decodeInSteps(Prices, bytes.with(6, bytes[6]! ^ 1)),
    decodeInSteps(openStruct({}), bytes),
    decodeInSteps(Other, bytes),
    decodeInSteps(lwwMap<number>(), bytes),
  ]
  expect(results.map(atOnce)).toEqual(results.map(() => undefined))
})

test('a merge that adds nothing returns its target', () => {
  const version = merge(Prices, { ...emptyDelta(Prices), names: false }, pricesOf('a', 2))
  expect(atOnce(mergeInSteps(Prices, version, pricesOf('a', 2), {}))).toBe(version)
})

test('a custom type that replaces the codec of a map keeps its own', () => {
  const map = lwwMap<number>()
  const prices: typeof map = {
    ...map,
    write(writer, state) {
      writer.uint(7)
      map.write(writer, state)
    },
    read(reader) {
      reader.uint()
      return map.read(reader)
    },
  }
  const type = openStruct({ prices })
  expectSame(type, [encode(type, pricesOf('a', 3))])
})

const resealed = (bytes: Iterable<number>) => seal(Uint8Array.from(bytes).subarray(headerSize), fingerprintOf(Prices))

test.each<[string, 'damaged' | 'kept', (bytes: Uint8Array) => Uint8Array]>([
  ['a wrong value', 'damaged', bytes => bytes.with(-1, bytes.at(-1)! ^ 1)],
  ['half a header', 'damaged', bytes => bytes.slice(0, 5)],
  ['a newer format', 'kept', bytes => bytes.with(1, 9)],
  ['more bytes under its checksum', 'kept', bytes => resealed([...bytes, 0])],
  ['fewer bytes under its checksum', 'kept', bytes => resealed(bytes.slice(0, -1))],
])('a record with %s is %s', (_, verdict, spoil) => {
  const records = new Map([...'abc'].map((name, i) => [`causal/${i + 1}`, encode(Prices, pricesOf(name, 3))]))
  records.set('causal/2', spoil(records.get('causal/2')!))
  const { damaged, kept, useless, marks } = load(Prices, 'causal', records, [])
  const loaded = atOnce(loadInSteps([Prices, 'causal', records, []]))
  expect(loaded).toMatchObject({ damaged, kept, useless, marks })
  expect(loaded[verdict]).toContain('causal/2')
  expect(Prices.view(loaded.version.state).prices.size).toBe(3)
})
