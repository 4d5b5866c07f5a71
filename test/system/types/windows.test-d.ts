// Filters and windows are typed from the schema.

import { expectTypeOf, test } from 'vitest'
import { eventual, lwwMap, lwwRegister, mvMap, orMap, struct } from '../../../src/index'
import type {
  LocalHandle,
  LocalRows,
  RowFilter,
  Rows,
  RowsHandle,
  RowWindow,
  Store,
  WindowQuery,
} from '../../../src/store/index'

type Issue = { created: number; due?: Date; tags: string[]; position: { status: 'todo' | 'done'; rank: string } }
type Issues = ReadonlyMap<string, Issue>

const issues = lwwMap<Issue>()
const schema = {
  issues: eventual(issues),
  tasks: eventual(orMap(struct({ created: lwwRegister(0), at: struct({ x: lwwRegister(0) }) }))),
  drafts: eventual(mvMap<Issue>()),
  untyped: eventual(lwwMap()),
}
declare const store: Store<typeof schema>

test('only sortBy or limit adds keys and a total', () => {
  expectTypeOf(store.issues.rows({}).value).toEqualTypeOf<Rows<Issues>>()
  expectTypeOf(store.issues.rows({ where: { created: [1, 2] } }).value).toEqualTypeOf<Rows<Issues>>()
  expectTypeOf(store.issues.rows({ limit: 0 }).value).toEqualTypeOf<RowWindow<Issues>>()
  expectTypeOf(store.issues.rows({ sortBy: 'position.rank' }).value).toEqualTypeOf<RowWindow<Issues>>()
  const newest: WindowQuery<Issue> = { sortBy: 'due', descending: true, limit: 50 }
  expectTypeOf(store.issues.rows(newest).value).toEqualTypeOf<RowWindow<Issues>>()
})

test('conditions and paths follow the rows', () => {
  store.issues.rows({ where: { position: { status: ['todo'], rank: { $lt: 'm' } }, due: { $gte: new Date() } } })
  store.tasks.rows({ where: { at: { x: { $gt: 1 } } }, sortBy: 'at.x' })
  store.drafts.rows({ where: { created: { $gt: 1 } }, limit: 5 })
  store.untyped.rows({ where: { any: { name: [1, 'a'] }, at: { $gt: 1 } }, sortBy: 'any.name' })
  // @ts-expect-error no such property
  store.issues.rows({ sortBy: 'position.name', limit: 5 })
  // @ts-expect-error no such property
  store.issues.rows({ where: { created: 1 }, sortBy: 'made' })
  // @ts-expect-error an array has no order
  store.issues.rows({ sortBy: 'tags' })
  // @ts-expect-error an mvMap has no order
  store.drafts.rows({ sortBy: 'created' })
  // @ts-expect-error no such status
  store.issues.rows({ where: { position: { status: ['late'] } }, limit: 5 })
  // @ts-expect-error no such property
  store.issues.rows({ where: { position: { status: 'todo', name: 'a' } }, limit: 5 })
  // @ts-expect-error the bound has another type
  store.issues.rows({ where: { created: { $gt: 'a' } } })
  // @ts-expect-error no such option
  store.issues.rows({ limit: 5, offset: 5 })
  // @ts-expect-error the limit is a number
  store.issues.rows({ prefix: '', limit: '5' })
})

test('programs for plain filters compile', () => {
  const filter: RowFilter<Issue> = { where: { created: 1 } }
  expectTypeOf(store.issues.rows(filter).value).toEqualTypeOf<Rows<Issues>>()
  expectTypeOf<ReturnType<typeof store.issues.rows>>().toEqualTypeOf<RowsHandle<Rows<Issues>>>()
  expectTypeOf(store.issues).toEqualTypeOf<LocalHandle<typeof issues, 'eventual'> & LocalRows<typeof issues>>()
  for (const name of ['issues', 'tasks'] as const) store[name].rows({ where: { created: 1 } })
})
