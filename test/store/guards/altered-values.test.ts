// Which differences between a stored value and a validator's output are put back for the rules.

import fc from 'fast-check'
import * as v from 'valibot'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { checkValue } from '../../../src/codec/check-value'
import { valueAsStored } from '../../../src/store/guards/altered-values'
import { type StandardSchema, valueRule } from '../../../src/types/schema'
import { slow } from '../../support/depth'

function formsOf(schema: StandardSchema, value: unknown) {
  const rule = valueRule(schema)
  const write = { value: checkValue(value) }
  expect(rule.shows(write)).toBe(true)
  const output = rule.read(write)
  return { output, asStored: valueAsStored(rule, write.value, output) }
}

const level = z.enum(['public', 'private']).catch('public')
const bulk = 'x'.repeat(1000)
const list = z.union([z.array(z.string()), z.string().transform(text => text.split(','))])
const day = new Date('2020-01-02')

test.each<[string, z.ZodType, unknown]>([
  ['an unknown property', z.object({}), { extra: 1 }],
  ['a property named like one of all objects', z.object({}), JSON.parse('{ "constructor": 1, "toString": 2 }')],
  ['an unknown property in a list', z.array(z.object({})), [{}, { extra: 1 }]],
  ['a text with a fallback', level, 'team'],
  ['a number with a fallback', level, 5],
  ['null with a fallback', level, null],
  ['an object with a fallback', level, { team: 'a' }],
  ['an empty text with a numeric fallback', z.number().catch(0), ''],
  ['a text that falls back to null', z.literal('a').nullable().catch(null), 'b'],
  ['a text that falls back to a list', z.array(z.string()).catch(['all']), 'team'],
  ['a list that falls back to a longer one', z.array(z.enum(['a', 'b'])).catch(['a', 'b']), ['c']],
  ['an object that falls back to another', z.object({ isPublic: z.boolean() }).catch({ isPublic: true }), { team: 1 }],
  ['a text that falls back to a date', z.coerce.date().catch(day), 'soon'],
  ['a text that becomes true, like any other', z.coerce.boolean(), 'false'],
  ['a clamped number', z.number().transform(n => Math.min(n, 100)), 1e9],
  ['a cut text', z.string().transform(text => text.slice(0, 3)), 'abcd'],
  ['a cut list', z.array(z.number()).transform(items => items.slice(0, 1)), [1, 2]],
  ['bulk in white space', z.string().trim(), `a${' '.repeat(20)}`],
  ['bulk in a number', z.coerce.number(), `${'0'.repeat(1000)}5`],
  ['bulk in a date', z.coerce.date(), `Jan 2 2020 (${bulk})`],
])('%s counts as stored', (_, schema, value) => {
  const { output, asStored } = formsOf(z.object({ at: schema }), { at: value })
  expect(output).not.toEqual({ at: value })
  expect(asStored).toEqual({ at: value })
  expect(formsOf(schema, value).asStored).toEqual(value)
})

test.each<[string, z.ZodType, unknown, unknown]>([
  ['a default', z.object({ n: z.number().default(1) }), {}, { n: 1 }],
  ['the fallback of an absent property', z.object({ level }), {}, { level: 'public' }],
  ['a text as a date', z.coerce.date(), '2020-01-02', day],
  ['a long text as a date', z.coerce.date(), day.toString(), day],
  ['a number as a date', z.coerce.date().catch(new Date(0)), +day, day],
  ['seconds as a date', z.union([z.date(), z.number().transform(n => new Date(n * 1000))]), +day / 1000, day],
  ['a text as a number', z.coerce.number().catch(0), '0', 0],
  ['a decimal text as a number', z.coerce.number().catch(0), '1.50', 1.5],
  ['a number as a text', z.coerce.string(), 7, '7'],
  ['one as true', z.coerce.boolean(), 1, true],
  ['a text as a list', list, 'a,b', ['a', 'b']],
  ['many texts as lists', z.array(list), Array(200).fill('a'), Array(200).fill(['a'])],
  [
    'null as a default',
    z
      .string()
      .nullable()
      .transform(text => text ?? 'none'),
    null,
    'none',
  ],
  ['a trimmed text in lower case', z.string().trim().toLowerCase(), ' Ann ', 'ann'],
])('%s counts as the output, also beside a dropped property', (_, schema, value, shown) => {
  const alone = formsOf(z.object({ at: schema }), { at: value })
  expect(alone.output).toEqual({ at: shown })
  expect(alone.asStored).toBe(alone.output)
  expect(formsOf(z.object({ at: schema }), { at: value, extra: 1 }).asStored).toEqual({ at: shown, extra: 1 })
})

test('the validator of another library gives the same results', () => {
  const schema = v.object({ level: v.fallback(v.literal('public'), 'public'), n: v.optional(v.number(), 1) })
  expect(formsOf(schema, { level: 3, extra: bulk }).asStored).toEqual({ level: 3, extra: bulk, n: 1 })
})

test('a value with many converted properties takes a bounded number of validations', slow, () => {
  const runsFor = (count: number) => {
    let runs = 0
    const schema = z.preprocess(value => (++runs ? value : undefined), z.record(z.string(), list))
    formsOf(schema, Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, 'a,b'])))
    return runs
  }
  expect(runsFor(400)).toBe(runsFor(100))
})

test('whatever a validator with fallbacks gets, the rules see it', slow, () => {
  const inner = z.object({ level, n: z.number().catch(0) }).catch({ level: 'public', n: 0 })
  const schema = z.object({ level, inner, tags: z.array(level).catch([]) })
  const anything = fc.jsonValue({ maxDepth: 2 }).map(value => JSON.parse(JSON.stringify(value)))
  const rows = fc.record({ level: anything, inner: fc.record({ level: anything, n: anything }), tags: anything })
  fc.assert(
    fc.property(rows, anything, (row, extra) => {
      expect(formsOf(schema, { ...row, extra }).asStored).toEqual({ ...row, extra })
    }),
    { numRuns: 200 },
  )
})
