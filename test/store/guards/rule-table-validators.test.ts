// Validators that drop, replace, default and convert, under every kind of rule and on every guarantee that has it.
// One client has the server's validator, and one has none.

import { lwwMap, register, type Schema } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { describe, expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import * as alteredValues from '../../../src/store/guards/altered-values'
import { type AnyEdit, story } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'
import { replacing } from '../../system/outbox-model/mutants'
import { type Cell, guarantees, type Program, stageOf, supported } from './rule-table'

interface Validator {
  readonly schema: z.ZodType
  readonly allows: (row: AnyEdit) => boolean
  /** The filter of `readRows`. It cannot test a size. */
  readonly where: object
  /** Each has a property that the server does not know, as the row of a newer client does. */
  readonly good: object
  readonly bad: object
  /** True if the validator's output for `bad` is allowed. */
  readonly looksGood: boolean
}

const validators: Record<string, Validator> = {
  drops: {
    schema: z.object({ title: z.string() }),
    allows: row => JSON.stringify(row).length <= 100,
    where: { extra: 'small' },
    good: { title: 'Hello', extra: 'small' },
    bad: { title: 'Hello', extra: 'x'.repeat(200) },
    looksGood: true,
  },
  replaces: {
    schema: z.object({ level: z.enum(['public', 'private']).catch('public') }),
    allows: row => row.level === 'public',
    where: { level: 'public' },
    good: { level: 'public', extra: 1 },
    bad: { level: 'team', extra: 1 },
    looksGood: true,
  },
  defaults: {
    schema: z.object({ level: z.string().default('public') }),
    allows: row => row.level.startsWith('public'),
    where: { level: 'public' },
    good: { extra: 1 },
    bad: { level: 'team', extra: 1 },
    looksGood: false,
  },
  converts: {
    schema: z.object({ at: z.coerce.date() }),
    allows: row => row.at.getTime() < 1e12,
    where: { at: { $lt: new Date(1e12) } },
    good: { at: '1999-01-01', extra: 1 },
    bad: { at: '2030-01-01', extra: 1 },
    looksGood: false,
  },
}

const kinds = {
  ...supported,
  'a write rule': [...supported['a write rule'], 'weak'],
  'a read rule': [...supported['a read rule'], 'weak'],
  readRows: supported['a read rule'],
}

interface Crossing extends Omit<Cell, 'kind' | 'client'> {
  readonly kind: keyof typeof kinds
  readonly hasValidator: boolean
}

const crossings = Object.entries(kinds).flatMap(([kind, names]) =>
  names.flatMap(guarantee => [false, true].map(hasValidator => ({ kind, guarantee, hasValidator }) as Crossing)),
)

const isReading = ({ kind }: Crossing) => kind === 'a read rule' || kind === 'readRows'

function fieldsOf({ kind, guarantee }: Crossing): readonly string[] {
  if (guarantee === 'weak') return ['single']
  return kind === 'a field rule' || kind === 'canApply' ? ['values', 'single'] : ['values']
}

function programOf(crossing: Crossing, { schema, allows, where }: Validator): Program {
  const { kind, guarantee } = crossing
  const isAllowed = (value: AnyEdit): boolean =>
    value?.values ? [...value.values()].every(allows) : !value || allows(value)
  const write = ({ after }: AnyEdit) => isAllowed(after) || 'Not allowed'
  const rule = {
    'a field rule': write,
    'a write rule': { write },
    'a read rule': { read: ({ row, other }: AnyEdit) => allows(row ?? other) },
    readRows: { readRows: () => ({ where }) },
  }
  const byField = <Part>(partOf: (name: string) => Part) =>
    Object.fromEntries(fieldsOf(crossing).map(name => [name, partOf(name)]))
  return {
    schemaOf(_, version) {
      const options: AnyEdit = version === 'equal' ? { schema } : undefined
      const declare = guarantees[guarantee] as AnyEdit
      return byField(name => declare(name === 'values' ? lwwMap(options) : register<unknown>(null, options))) as Schema
    },
    guardOf: (_, fields) =>
      kind === 'canApply'
        ? { canApply: ({ data, value }) => data.every(name => isAllowed(value[name])) }
        : { rules: rulesOf(fields, byField(() => rule[kind]) as never) },
  }
}

const run = (crossing: Crossing, validator: Validator) =>
  story(true, async w => {
    const { kind, guarantee, hasValidator } = crossing
    const cell = { kind, guarantee, client: hasValidator ? 'equal' : 'older' } as Cell
    const { serve, join, write, read } = stageOf(w, cell, programOf(crossing, validator))
    // No validator runs on a weak value: rules and readers get it as it was sent.
    const isWeak = guarantee === 'weak'
    const sent = (row: object) => (isWeak && !validator.looksGood ? validator.schema.parse(row) : row)
    await serve()
    const [ann, bob] = [await join('ann'), await join('bob')]
    for (const name of fieldsOf(crossing)) {
      // A client with the validator stores its output, except in the `update` of a strong register.
      const isCleaned = hasValidator && !isWeak && !(guarantee === 'strong' && name === 'single')
      const isFiltered = isCleaned && kind === 'readRows' && 'extra' in validator.where
      const expected = [!isFiltered, isCleaned && validator.looksGood && !isFiltered]
      const passed: boolean[] = []
      for (const [key, row] of Object.entries({ good: validator.good, bad: validator.bad })) {
        const before = JSON.stringify(await read(bob[name]))
        const answer = await write(ann[name], edit => (name === 'values' ? edit.set(key, row) : edit.set(sent(row))))
        const now = await read(bob[name])
        const hasArrived = name === 'values' ? now.has(key) : now !== null && JSON.stringify(now) !== before
        passed.push(isReading(crossing) ? hasArrived : answer === 'ok')
        if (answer !== 'ok')
          expect([answer, hasArrived]).toEqual([expect.stringMatching(/Not allowed|canApply|forwarded/), false])
        if (answer === 'ok' && !isReading(crossing) && name === 'values') expect(hasArrived).toBe(true)
      }
      expect(passed, name).toEqual(expected)
    }
    // The stored row stays as it was written.
    if (!isWeak && !hasValidator)
      expect((await read((await serve('older')).values)).get('good')).toEqual(validator.good)
  })()

const isQuick = ({ guarantee, hasValidator }: Crossing, { looksGood }: Validator) =>
  !hasValidator && (guarantee === 'eventual' || (guarantee === 'strong' && looksGood))

describe.each(Object.entries(validators))('a validator that %s', (_, validator) => {
  for (const crossing of crossings) {
    const { kind, guarantee, hasValidator } = crossing
    const title = `${kind}, ${guarantee}, a client ${hasValidator ? 'with' : 'without'} the validator`
    test(title, isQuick(crossing, validator) ? {} : slow, () => run(crossing, validator))
  }
})

const mutants = [
  ['only the output', ['drops', 'replaces'], (_: unknown, output: unknown) => output],
  ['the stored value without defaults and conversions', ['defaults', 'converts'], (stored: unknown) => stored],
] as const

describe.each(mutants)('the mutant in which rules see %s', slow, (_, names, formOf) => {
  const caught = crossings.filter(({ guarantee, hasValidator }) => guarantee !== 'weak' && !hasValidator)
  test.each(names)('is caught on every guarantee if the validator %s', async name => {
    onTestFinished(replacing(alteredValues, 'valueAsStored', () => (_, stored, output) => formOf(stored, output))())
    // A filter compares the stored property if the validator drops it.
    for (const crossing of caught.filter(({ kind }) => kind !== 'readRows' || name !== 'drops'))
      await expect(run(crossing, validators[name]!), JSON.stringify(crossing)).rejects.toMatchObject({
        name: 'AssertionError',
      })
  })
})
