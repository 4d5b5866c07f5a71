// Range queries and answers arrive as they were written, and malformed ones are refused.

import { type AnyCrdt, change, decode, encode, lwwMap, lwwRegister, openStruct, pnCounter, replica } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { type ByteWriter, byteWriter } from '../../../../src/codec/byte-writer'
import { writeContext } from '../../../../src/codec/replica-map'
import { leafFieldsOf } from '../../../../src/protocol/sync/core/leaf-fields'
import { sealFor } from '../../../../src/protocol/sync/fragments/fragment'
import {
  type AnsweredRange,
  answerWriter,
  decodeAnswer,
  decodeQuery,
  encodeQuery,
  type QueriedRange,
} from '../../../../src/protocol/sync/ranges/range-codec'
import { lazyTranslator, loadAllTypes } from '../../../../src/store/type-code'
import { layoutOf, outlineOf, recordDepthMax, recordOutline } from '../../../../src/types/shape'
import { schemasWith } from '../../../../src/types/versions/version-reader'

await loadAllTypes()

const type = openStruct({ rows: lwwMap<number>() })
const leaf = leafFieldsOf(type)[0]!
const [version] = change(type, replica(type, 'ann'), ({ rows }) => rows.set('a', 1))
const { state, seen, ahead } = decode(type, encode(type, version))
const [one, two] = [1, 3].map(low => ({ low, high: low + 1 })) as [
  { low: number; high: number },
  { low: number; high: number },
]
const children = { kind: 'children', bits: 0x8000_0001, prints: [one, two] } as const
const translator = lazyTranslator([type])
const limits = { schemas: schemasWith([layoutOf(type)], () => translator) }
const failure = (code: string, fact = '') => expect.objectContaining({ code, message: expect.stringContaining(fact) })

function answerOf(
  ranges: Parameters<ReturnType<typeof answerWriter>['add']>[0][],
  isNamed: boolean,
  of: AnyCrdt = type,
) {
  const writer = answerWriter(of, one, ahead, isNamed)
  for (const range of ranges) writer.add(range)
  return writer.end(7)
}

describe.each([false, true])('with fields by name: %s', isNamed => {
  const query: QueriedRange[] = [
    { leaf, prefix: [0, 31], holds: children },
    { leaf, prefix: [], holds: { ...children, bits: 0xffff_ffff, prints: Array(32).fill(one) } },
    { leaf, prefix: [], holds: { kind: 'list', prints: [two] } },
  ]

  test.each([false, true])('a query arrives unchanged (first: %s)', isFirst => {
    expect(decodeQuery(type, encodeQuery(type, isFirst, query, isNamed), {})).toEqual({
      isFirst,
      isNamed,
      ranges: query,
    })
  })

  test('an answer arrives unchanged', () => {
    const all: AnsweredRange['holds'][] = [
      { kind: 'want' },
      children,
      { kind: 'all', state: state[0] },
      { kind: 'changes', lacks: [0, 1, 5], state: state[0] },
    ]
    const ranges = all.map((holds, at) => ({ leaf, prefix: [at], holds }))
    const answer = decodeAnswer(type, answerOf(ranges, isNamed), seen, {}, isNamed)
    expect(answer).toEqual({ print: one, ahead, done: 7, ranges })
  })

  test('a field that the peer lacks is answered as unknown', () => {
    const older = openStruct({})
    const { ranges } = decodeQuery(older, encodeQuery(type, true, query.slice(2), isNamed), {})
    expect(ranges).toEqual([{ names: ['rows'], typeId: isNamed ? outlineOf(leaf.type) : 0 }])
    expect(decodeAnswer(type, answerOf(ranges as never, isNamed, older), seen, {}, isNamed).ranges).toEqual([
      { leaf, prefix: [], holds: { kind: 'unknown' } },
    ])
  })

  test('a field of another type is refused by its number, and unknown by its name', () => {
    const other = openStruct({ rows: lwwRegister(0) })
    const read = () => decodeQuery(other, encodeQuery(type, true, query, isNamed), {}).ranges[0]?.leaf
    if (isNamed) expect(read()).toBeUndefined()
    else {
      expect(read).toThrow(failure('type', '"rows"'))
      const answer = answerOf([{ leaf, prefix: [], holds: { kind: 'want' } }], false)
      expect(() => decodeAnswer(other, answer, seen, {})).toThrow(failure('type', '"rows"'))
    }
  })

  test('a prefix has only digits of five bits', () => {
    const bytes = encodeQuery(type, true, [{ ...query[0]!, prefix: [32] }], isNamed)
    expect(() => decodeQuery(type, bytes, {})).toThrow(failure('malformed', '32'))
  })
})

describe('a range of an answer by name', () => {
  const outline = outlineOf(pnCounter())
  function read(names: unknown, typeId: unknown, rest = (to: ByteWriter) => [0, 0].forEach(each => to.uint(each))) {
    const to = byteWriter()
    for (const lane of [1, 2]) to.uint(lane)
    writeContext(to, ahead)
    to.uint(1)
    to.value(names as never)
    to.value(typeId as never)
    rest(to)
    for (const end of [0, 1]) to.uint(end)
    return decodeAnswer(type, sealFor(type, to), seen, limits, true).ranges[0]?.leaf
  }

  test.each([1, 2, recordDepthMax])('may name a field of another schema version, %i levels deep', depth => {
    const names = Array(depth).fill('likes')
    const found = read(names, outline)!
    expect([found.names, outlineOf(found.type)]).toEqual([names, outline])
  })

  test.each<[string, unknown, unknown, string]>([
    ['no list of names', 'rows', outline, 'malformed'],
    ['no name', [], outline, 'malformed'],
    ['a number as name', [5], outline, 'malformed'],
    ['too many names', Array(recordDepthMax + 1).fill('a'), outline, 'malformed'],
    ['a number as type', ['likes'], 5, 'malformed'],
    ['a struct as type', ['likes'], recordOutline, 'malformed'],
    ['an unknown type', ['likes'], 'future1', 'upgrade'],
  ])('is refused with %s', (_, names, typeId, code) => {
    expect(() => read(names, typeId)).toThrow(failure(code))
  })

  test.each([
    ['an unknown content', [5], 'what a range holds'],
    ['more than 32 subranges', [1, 0, 2 ** 32], '32 bits'],
  ])('is refused with %s', (_, numbers, fact) => {
    expect(() => read(['likes'], outline, to => numbers.forEach(each => to.uint(each)))).toThrow(
      failure('malformed', fact),
    )
  })
})
