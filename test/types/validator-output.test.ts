// Reading values that were stored without the reader's validator.

import {
  type AnyCrdt,
  change,
  diff,
  draft,
  encode,
  facetsOf,
  lwwMap,
  lwwRegister,
  merge,
  mvMap,
  mvRegister,
  quorum,
  reconcile,
  register,
  replica,
  type StandardSchema,
  strong,
  view,
} from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { champGet } from '../../src/core/collections/champ'
import { type RowMap, withoutPast } from '../../src/protocol/partial-sync/fields'
import { filterOf, matches } from '../../src/protocol/selection/filter'
import { inScope } from './support'

const custom = (validate: (value: never) => unknown) =>
  ({ '~standard': { version: 1, vendor: 'test', validate } }) as StandardSchema

const due = '2027-03-01'
const Task = z.object({ due: z.coerce.date(), tags: z.array(z.string()).default([]) })
const task = { due: new Date(due), tags: [] }

const failing: [string, StandardSchema][] = [
  ['throws', custom(text => ({ value: new URL(text).href }))],
  ['throws inside Zod', z.string().refine(text => new URL(text).protocol === 'https:')],
  ['rejects', custom(() => Promise.reject(new Error('no')))],
  ['returns nothing', custom(() => undefined)],
]

const outputs: [string, StandardSchema, stored: unknown, shown: unknown][] = [
  ['defaults and dates', Task, { due }, task],
  ['a date for a string', z.coerce.date(), due, task.due],
  ['null for a string', z.null().catch(null), 'x', null],
  ['no undefined property', z.object({ a: z.number().optional().catch(undefined) }), { a: 'x' }, {}],
  ['the stored value if a transform would run twice', z.number().transform(n => n * 100), 500, 500],
  ['the stored value if the output is invalid', z.string().transform(text => text.length), 'abc', 'abc'],
  ['the stored value if the output causes a throw', custom((text: string) => ({ value: text.split(',') })), 'a', 'a'],
  ['the stored value if the output cannot be stored', custom(items => ({ value: new Set(items) })), [1], [1]],
  ['the stored value if there is no output', custom(() => ({ value: undefined })), 1, 1],
  ['an array that was sorted in place', custom((items: number[]) => ({ value: items.sort() })), [2, 1], [1, 2]],
  [
    'bytes that were changed in place',
    custom((bytes: Uint8Array) => ({ value: bytes.fill(0) })),
    Uint8Array.of(1),
    Uint8Array.of(0),
  ],
]

describe.each<[string, (options: never) => AnyCrdt]>([
  ['register', options => register('none', options)],
  ['lwwRegister', options => lwwRegister('none', options)],
  ['mvRegister', options => mvRegister(options)],
  ['lwwMap', options => lwwMap(options)],
  ['mvMap', options => mvMap(options)],
])('%s', (name, make) => {
  const isMap = name.endsWith('Map')
  const Plain = make(undefined as never)
  const write = (type: AnyCrdt, value: unknown, from = replica(type, 'ann')) =>
    change(type, from, edit => (isMap ? edit.set('key', value) : edit.set(value)))[0]
  function read(type: AnyCrdt, from: ReturnType<typeof write>): unknown {
    const cell = isMap ? view(type, from).get('key') : view(type, from)
    return name.startsWith('mv') ? cell?.[0] : cell
  }

  // Vitest fails on an unhandled rejection.
  test.each(failing)('hides a value for which the validator %s, and does not write it', (_, schema) => {
    const type = make({ schema } as never)
    const old = write(Plain, 'example')
    expect(read(type, old) ?? 'none').toBe('none')
    expect(facetsOf(type).why(old.state)).toMatchObject({ winners: [], losers: [{ value: 'example' }] })
    expect(() => write(type, 'example')).toThrow()
  })

  test.each(outputs)('shows %s', (_, schema, stored, shown) => {
    const type = make({ schema } as never)
    const old = write(Plain, stored)
    const value = read(type, old)
    expect(value).toStrictEqual(shown)
    expect(value instanceof Uint8Array || Object.isFrozen(value)).toBe(true)
    expect(read(type, { ...old })).toBe(value)
    expect(facetsOf(type).why(old.state).winners[0]?.value).toBe(value)
    expect(encode(type, old)).toEqual(encode(Plain, write(Plain, stored)))
  })

  test('restores the stored form in an undo', () => {
    const type = make({ schema: Task } as never)
    const old = write(Plain, { due, extra: 1 })
    const next = write(type, { due, tags: ['new'] }, old)
    const restored = { find: <T>(dot: T) => dot, note: () => undefined }
    const [undone] = inScope(type, next, scope => facetsOf(type).inverse(scope, old.state, next.state, restored))
    expect(read(type, undone)).toBe(read(type, old))
    expect(read(Plain, undone)).toEqual({ due, extra: 1 })
  })
})

describe('an old row', () => {
  const Tasks = lwwMap({ schema: Task.extend({ state: z.string().default('open') }) })
  const Plain = lwwMap() as unknown as typeof Tasks
  const wrote = (id: string) =>
    change(Plain, replica(Plain, id), tasks => tasks.set('t1', { due, owner: id } as never), { now: 1 })[0]
  const old = wrote('ann')
  const row = { ...task, state: 'open' }

  test('has its new form in edits, drafts, reconcile and diff', () => {
    change(Tasks, old, tasks => expect(tasks.get('t1')).toBe(view(Tasks, old).get('t1')))
    expect(reconcile(Tasks, old, { t1: row })[0]).toBe(old)
    const [next] = draft(Tasks, old, tasks => void tasks.get('t1')?.tags.push('new'))
    expect(view(Tasks, next).get('t1')).toEqual({ ...row, tags: ['new'] })
    expect(view(Tasks, merge(Tasks, replica(Tasks, 'bob'), diff(Tasks, old, replica(Tasks, 'bob')))).get('t1')).toEqual(
      row,
    )
  })

  test('matches filters on defaults, and on properties that only other versions show', () => {
    const isFound = (where: object) => matches(filterOf('tasks', { where }), 't1', view(Tasks, old).get('t1'))
    expect([{ state: 'open', owner: 'ann' }, { due }, { owner: 'bob' }].map(isFound)).toEqual([true, true, false])
  })

  test('keeps its winning write when a read rule strips the losers', () => {
    const cell = champGet(merge(Tasks, old, wrote('bob')).state, 't1')
    const map = { type: Tasks, cell: Reflect.get(Tasks, 'cell') } as unknown as RowMap
    expect(withoutPast(map, cell)).toMatchObject([{ value: { due, owner: 'bob' } }])
  })

  test('stays deleted if the validator has a default for the whole row', () => {
    const [deleted] = change(Plain, old, tasks => tasks.delete('t1'))
    expect(view(lwwMap({ schema: Task.default(task) }), deleted).size).toBe(0)
  })
})

test('a cycle in a validated write is reported as a cycle', () => {
  const Any = lwwMap({ schema: z.unknown() })
  const cycle: unknown[] = []
  cycle.push(cycle)
  expect(() => change(Any, replica(Any, 'ann'), map => map.set('key', cycle))).toThrow('Cannot save a cycle')
})

test('strong and quorum registers show the output, and keep showing an invalid value', async () => {
  const storage = memoryStorage()
  const start = (schema: StandardSchema) => {
    const type = register<unknown>(null, { schema })
    return open(
      { agreed: strong(type), copied: quorum(type), invalid: strong(type) },
      { storage, replica: 'a', members: ['a'] },
    )
  }
  const older = await start(z.unknown())
  await older.agreed.update(() => ({ due }))
  await older.copied.write({ due })
  await older.invalid.update(() => 7)
  await older.close()
  const newer = await start(Task)
  const reads = await Promise.all([newer.agreed.read(), newer.copied.read(), newer.invalid.read()])
  expect(reads).toMatchObject([{ value: task }, { value: task }, { value: 7 }])
  await newer.agreed.update(value => value)
  await newer.close()
  const again = await start(z.unknown())
  expect(await again.agreed.read()).toMatchObject({ value: { due } })
  await again.close()
})
