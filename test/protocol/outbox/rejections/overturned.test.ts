// A server confirms a change, loses it, and then rejects it. Another user has made pending changes on top of it.

import {
  addWinsSet,
  causalLengthSet,
  eventual,
  lwwMap,
  lwwRegister,
  mvRegister,
  orMap,
  pnCounter,
  resettableCounter,
  struct,
  text,
} from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { type AnyEdit, type Story, story } from '../stories'

type Recipe = (edit: AnyEdit) => unknown

interface Case {
  readonly type: AnyEdit
  readonly saved: Recipe
  readonly overturned: Recipe
  readonly pending: readonly Recipe[]
  /** Each is made at the same time in another tab, which has no server connection. */
  readonly inOtherTabs?: readonly Recipe[]
  /** Made by the author of the overturned change, after its rejection. */
  readonly later: Recipe
  readonly outcomes: readonly string[]
  readonly value: unknown
}

const add = (element: string) => (set: AnyEdit) => set.add(element)
const remove = (set: AnyEdit) => set.delete('x')
const write = (value: string) => (register: AnyEdit) => register.set(value)
const count = (by: number) => (counter: AnyEdit) => counter.increment(by)
const vote = (key: string, by: number) => (rows: AnyEdit) => rows.at(key).votes.increment(by)
const sets = { type: addWinsSet(), saved: add('x'), later: add('later') }
const counters = { saved: count(1), overturned: count(10), later: count(1000) }
const writes = { saved: write('saved'), overturned: write('overturned'), pending: [write('pending')], later() {} }

const cases: Record<string, Case> = {
  'the removal of an element that it had added again': {
    ...sets,
    overturned: add('x'),
    pending: [remove, add('y')],
    outcomes: ['failed', 'ok'],
    value: ['later', 'x', 'y'],
  },
  'the removal of an element that only it had added': {
    ...sets,
    saved: add('y'),
    overturned: add('x'),
    pending: [remove],
    outcomes: ['ok'],
    value: ['later', 'y'],
  },
  'adding and removing an element that it had removed': {
    ...sets,
    overturned: remove,
    pending: [add('x'), remove],
    outcomes: ['ok', 'failed'],
    value: ['later', 'x'],
  },
  'the removal of an element whose length it had raised': {
    ...sets,
    type: causalLengthSet(),
    saved: add('y'),
    overturned: add('x'),
    pending: [remove],
    outcomes: ['failed'],
    value: ['later', 'y'],
  },
  'a write over it in an mvRegister': { ...writes, type: mvRegister(), outcomes: ['failed'], value: ['saved'] },
  'writes of three tabs over it in an mvRegister': {
    ...writes,
    type: mvRegister(),
    inOtherTabs: [write('second'), write('third')],
    outcomes: ['failed', 'failed', 'failed'],
    value: ['saved'],
  },
  'a write over it in an lwwRegister': { ...writes, type: lwwRegister(''), outcomes: ['ok'], value: 'pending' },
  'the deletion of its key in an lwwMap': {
    type: lwwMap(),
    saved: map => map.set('x', 1),
    overturned: map => map.set('x', 2),
    pending: [remove],
    later: map => map.set('later', 3),
    outcomes: ['ok'],
    value: ['later'],
  },
  'a count': { ...counters, type: pnCounter(), pending: [count(100)], outcomes: ['ok'], value: 1101 },
  'a count after its reset': {
    ...counters,
    type: resettableCounter(),
    overturned: counter => counter.reset(),
    pending: [count(100)],
    outcomes: ['ok'],
    value: 1101,
  },
  'the reset of its count': {
    ...counters,
    type: resettableCounter(),
    pending: [counter => counter.reset()],
    outcomes: ['failed'],
    value: 1001,
  },
  'the reset of a count that it had not touched': {
    ...counters,
    type: resettableCounter(),
    overturned() {},
    pending: [count(100), counter => counter.reset(), count(10_000)],
    later() {},
    outcomes: ['ok', 'ok', 'ok'],
    value: 10_000,
  },
  'a count after the reset of its count': {
    ...counters,
    type: resettableCounter(),
    pending: [count(100), counter => counter.reset(), count(10_000)],
    outcomes: ['ok', 'failed', 'ok'],
    value: 11_101,
  },
  'the deletion of a row that it had edited': {
    type: orMap(struct({ votes: pnCounter() })),
    saved: vote('x', 1),
    overturned: vote('x', 10),
    pending: [remove, vote('y', 1)],
    later: vote('later', 1),
    outcomes: ['failed', 'ok'],
    value: ['later', 'x', 'y'],
  },
  'typing after its text, and deleting that': {
    type: text(),
    saved: note => note.insert(0, 'a'),
    overturned: note => note.insert(1, 'b'),
    pending: [note => note.insert(2, 'c'), note => note.delete(0, 2)],
    later: note => note.insert(0, '>'),
    outcomes: ['ok', 'ok'],
    value: '>c',
  },
}

const plain = (value: AnyEdit): unknown =>
  typeof value === 'object' ? [...(Array.isArray(value) ? value : value.keys())].sort() : value

/**
 * Runs a case, and returns the outcomes of Eve's changes and each store's value.
 *
 * @param restorer If set, the server confirms Eve's changes before it crashes, and this user returns first.
 */
async function overturn(w: Story, order: string, each: Case, restorer?: string) {
  const schema = { field: eventual(each.type), forbidden: eventual(pnCounter()) }
  const [disk, toBob, toEve, toReader] = [w.disk(), w.at.line(), w.at.line(), w.at.line()]
  const crashing = await w.serve(schema, { disk })
  const bob: AnyEdit = await w.open(schema, { name: 'bob', peers: [toBob] })
  const [channel, device] = [w.channel(), w.disk()]
  const eve: AnyEdit = await w.open(schema, { name: 'eve', disk: device, peers: [channel, toEve] })
  const tabs: AnyEdit[] = []
  for (const _ of each.inOtherTabs ?? [])
    tabs.push(await w.open(schema, { name: `tab ${tabs.length}`, disk: device, peers: [channel] }))
  const reader: AnyEdit = await w.open(schema, { name: 'reader', peers: [toReader] })
  bob.field.change(each.saved)
  await w.pass(2000)
  disk.delayMs = 50_000
  bob.transaction('eventual', ({ field, forbidden }: AnyEdit) => {
    each.overturned(field)
    forbidden.increment()
  })
  // The change reaches the server, but its author gets no confirmation.
  await w.pass(8)
  toBob.cut()
  expect(await w.until(() => [eve, ...tabs].every(({ forbidden }) => forbidden.value === 1))).toBe(true)
  if (restorer === undefined) toEve.cut()
  const changes = [
    ...each.pending.map(recipe => [eve, recipe]),
    ...tabs.map((tab, at) => [tab, each.inOtherTabs![at]]),
  ].map(([store, recipe]) => [store, store.field.change(recipe).operation])
  await w.pass(500)
  for (const line of [toEve, toReader]) line.cut()
  w.crash(crashing)
  disk.delayMs = 2
  const server = await w.serve(schema, { disk, rules: rulesOf(schema, { forbidden: () => 'No' }) })
  if (order === 'before the rejection is saved') disk.delayMs = 3000
  toBob.heal()
  await w.pass(1000)
  if (order === 'last') bob.field.change(each.later)
  await w.pass(1000)
  for (const line of restorer === 'a reader' ? [toReader, toEve] : [toEve, toReader]) {
    line.heal()
    await w.pass(20_000)
  }
  if (order !== 'last') bob.field.change(each.later)
  await w.pass(1000)
  const outcomes = []
  for (const [store, operation] of changes) outcomes.push(await w.reached(store.receipt(operation)))
  return { outcomes, values: [server, bob, eve, reader, ...tabs].map(({ field }) => plain(field.value)) }
}

/** The results that differ if Eve's changes are restored in their accepted form. */
const restored: Record<string, Partial<Case>> = {
  'the removal of an element that it had added again': { outcomes: ['ok', 'ok'] },
  'adding and removing an element that it had removed': { outcomes: ['ok', 'ok'] },
  'the removal of an element whose length it had raised': { outcomes: ['ok'] },
  'a write over it in an mvRegister': { outcomes: ['ok'], value: ['pending', 'saved'] },
  'writes of three tabs over it in an mvRegister': {
    outcomes: ['ok', 'ok', 'ok'],
    value: ['pending', 'saved', 'second', 'third'],
  },
  'the reset of its count': { outcomes: ['unknown'] },
  'the reset of a count that it had not touched': { outcomes: ['unknown', 'unknown', 'unknown'] },
  'a count after the reset of its count': { outcomes: ['ok', 'unknown', 'ok'] },
  'the deletion of a row that it had edited': { outcomes: ['unknown', 'ok'] },
}

const pendingStory = (order: string) =>
  story(true, async (w, name: string) => {
    const each = cases[name]!
    const { outcomes, values } = await overturn(w, order, each)
    expect([outcomes, values]).toEqual([each.outcomes, values.map(() => each.value)])
    expect(w.rejections).toHaveLength(1 + outcomes.filter(kind => kind === 'failed').length)
  })

test.each(['writes of three tabs over it in an mvRegister', 'a count after the reset of its count'])(
  'only the dependent changes are rejected: %s',
  pendingStory('last'),
)

describe.each(['before the rejection is saved', 'before its author writes again', 'last'])(
  'the other user returns %s',
  slow,
  order => {
    test.each(Object.keys(cases))('%s keeps its effect, or is rejected', pendingStory(order))

    test.each(Object.keys(cases).flatMap(name => ['its author', 'a reader'].map(restorer => [name, restorer])))(
      '%s was confirmed too, and cancels no later count if %s restores it',
      story(true, async (w, name: string, restorer: string) => {
        const each = { ...cases[name]!, ...restored[name] }
        const { outcomes, values } = await overturn(w, order, each, restorer)
        expect([outcomes, values]).toEqual([each.outcomes, values.map(() => each.value)])
        if (outcomes.includes('unknown')) expect(w.warnings).toContainEqual(expect.stringContaining('lost changes'))
      }),
    )
  },
)
