// Operators, several sort properties and child rows are typed from the schema. `check:package` also compiles this file
// without `exactOptionalPropertyTypes`.

import { expectTypeOf, test } from 'vitest'
import {
  type AnyCrdt,
  addWinsSet,
  eventual,
  list,
  lwwMap,
  mvMap,
  orMap,
  strong,
  struct,
  text,
} from '../../../src/index'
import {
  type ListQuery,
  type LiveWindow,
  type LocalRows,
  type RowFilter,
  type RowQuery,
  type Rows,
  type RowWindow,
  rulesOf,
  type Store,
  type WindowQuery,
} from '../../../src/store/index'

type Issue = {
  title: string
  status: 'todo' | 'done'
  priority: number
  labels: string[]
  due?: Date
  parent: string | null
  assignee?: { id: string; teams: readonly number[] }
}
type Issues = ReadonlyMap<string, Issue>

const issues = lwwMap<Issue>()
const schema = {
  issues: eventual(issues),
  tasks: eventual(orMap(struct({ title: text(), labels: addWinsSet<string>(), steps: list<number>() }))),
  drafts: eventual(mvMap<Issue>()),
  sold: strong(lwwMap<Issue>()),
  untyped: eventual(lwwMap()),
}
declare const store: Store<typeof schema>
declare const label: string | undefined
declare const status: Issue['status'] | undefined
declare const declared: (query: ListQuery<Issue>) => void

test('operators follow the type of their property', () => {
  store.issues.rows({ where: { labels: { $has: 'bug' }, status: { $not: 'done' }, title: { $search: 'a' } } })
  store.issues.rows({ where: { due: { $isNull: true }, parent: { $not: [null, 'a'] }, assignee: { $isNull: false } } })
  store.issues.rows({ where: { assignee: { id: { $search: 'a' }, teams: { $has: [1, 2] } } } })
  store.tasks.rows({ where: { title: { $search: 'a' }, labels: { $has: ['a', 'b'] }, steps: { $has: 1 } } })
  void ({ where: { by: { ann: { $not: 1 } } } } satisfies ListQuery<{ by: Record<string, number> }>)
  store.drafts.rows({ where: { labels: { $has: 'bug' } }, limit: 5 })
  store.sold.rows({ where: { labels: { $not: { $has: 'bug' } } } })
  store.untyped.rows({ where: { a: { $has: 1 }, b: { c: { $gte: new Date(), $not: { $isNull: true } } } } })
  void ({ where: { one: { $has: 1 }, all: { $has: 'a' } } } satisfies ListQuery<{ one: unknown; all: unknown[] }>)
  // @ts-expect-error the items are strings
  store.issues.rows({ where: { labels: { $has: 1 } } })
  // @ts-expect-error a string has no items
  store.issues.rows({ where: { title: { $has: 'a' } } })
  // @ts-expect-error a number has no words
  store.issues.rows({ where: { priority: { $search: '1' } } })
  // @ts-expect-error no such status
  store.issues.rows({ where: { status: { $not: 'late' } } })
  // @ts-expect-error a list is not a value
  store.issues.rows({ where: { labels: 'bug' } })
  // @ts-expect-error no such operator
  store.issues.rows({ where: { title: { $search: 'a', $like: 'a' } } })
  // @ts-expect-error no such property
  store.issues.rows({ where: { labels: { $has: 'bug' }, titles: 'a' } })
  // @ts-expect-error a negation cannot be negated
  store.issues.rows({ where: { status: { $not: { $not: 'done' } } } })
})

test('one property can have several operators and a range', () => {
  store.issues.rows({ where: { labels: { $has: 'bug', $not: { $has: 'ui' } }, priority: { $gte: 1, $not: 3 } } })
  declared({ where: { title: { $search: 'a', $lt: 'm' }, due: { $isNull: false, $not: { $lt: new Date() } } } })
  // @ts-expect-error the operand has another type
  store.issues.rows({ where: { priority: { $gte: 1, $not: '3' } } })
})

test('an undefined condition does not compile, and a conditional spread does', () => {
  declared({ where: { ...(label && { labels: { $has: label } }), ...(status ? { status } : {}) } })
  store.issues.rows({ where: { title: { $search: '' }, ...(label && { labels: { $has: label } }) }, limit: 5 })
  store.issues.rows({ where: label ? { labels: { $has: label } } : {}, ...(status && { ignoreCase: true }) })
  // @ts-expect-error the status may be undefined
  declared({ where: { status } })
  // @ts-expect-error the label may be undefined
  declared({ where: { labels: { $has: label } } })
  // @ts-expect-error the bound may be undefined
  declared({ where: { title: { $not: { $gte: label } } } })
  // @ts-expect-error the id may be undefined
  declared({ where: { assignee: { id: label } } })
  // @ts-expect-error the text may be undefined
  store.issues.rows({ where: { title: { $search: label } } })
  // @ts-expect-error beside an operator
  store.issues.rows({ where: { status, labels: { $has: 'bug' } } })
  // @ts-expect-error beside an operator on a string
  store.issues.rows({ where: { status, title: { $not: 'a' } } })
  // @ts-expect-error beside several sort properties
  store.issues.rows({ where: { status }, sortBy: ['priority', 'title'] })
  // @ts-expect-error beside ignoreCase
  store.sold.rows({ where: { status }, sortBy: 'title', ignoreCase: true })
  // @ts-expect-error beside the keys of other rows
  store.issues.rows({ where: { status }, keys: store.tasks.rows({}) })
  // @ts-expect-error in rows without a type
  void ({ where: { title: { $search: label } } } satisfies ListQuery)
  // @ts-expect-error in their nested properties
  void ({ where: { assignee: { id: label } } } satisfies ListQuery)
})

test('several sort properties make a window', () => {
  const sorted = store.issues.rows({ sortBy: ['priority', 'assignee.id'], descending: [true, false], ignoreCase: true })
  expectTypeOf(sorted.value).toEqualTypeOf<RowWindow<Issues>>()
  expectTypeOf(store.sold.rows({ sortBy: ['due', 'title'] }).value).toEqualTypeOf<LiveWindow<Issues>>()
  expectTypeOf(store.issues.rows({ where: { title: { $search: '' } } }).value).toEqualTypeOf<Rows<Issues>>()
  expectTypeOf(store.issues.rows({ where: { due: { $isNull: true } }, limit: 0 }).value.total).toEqualTypeOf<
    number | undefined
  >()
  const query: ListQuery<Issue> = { sortBy: ['priority'], limit: 5 }
  expectTypeOf(store.issues.rows(query).value).toEqualTypeOf<RowWindow<Issues>>()
  // @ts-expect-error no such property
  store.issues.rows({ sortBy: ['priority', 'name'] })
  // @ts-expect-error an mvMap has no order
  store.drafts.rows({ sortBy: ['priority', 'title'] })
  // @ts-expect-error the flags are booleans
  store.issues.rows({ sortBy: ['priority'], descending: ['desc'] })
})

test('a result of rows stands for its keys', () => {
  const [window, sold] = [store.issues.rows({ limit: 5 }), store.sold.rows({})]
  expectTypeOf(store.issues.rows({ keys: sold }).value).toEqualTypeOf<Rows<Issues>>()
  expectTypeOf(store.sold.rows({ where: { parent: window }, limit: 5 }).value).toEqualTypeOf<LiveWindow<Issues>>()
  store.untyped.rows({ where: { issue: store.tasks.rows({ keys: window }) } })
  // @ts-expect-error keys are strings
  store.issues.rows({ where: { priority: window } })
  // @ts-expect-error only in a top-level property
  store.issues.rows({ where: { assignee: { id: window } } })
  // @ts-expect-error not in an operator
  store.issues.rows({ where: { parent: { $not: window } } })
  // @ts-expect-error a whole field is not a result of rows
  store.issues.rows({ keys: store.tasks })
})

test('readRows takes no operators', () => {
  rulesOf(schema, { issues: { readRows: () => ({ where: { status: ['todo'], priority: { $gt: 1 } } }) } })
  // @ts-expect-error $not
  rulesOf(schema, { issues: { readRows: () => ({ where: { status: { $not: 'done' } } }) } })
  // @ts-expect-error $has
  rulesOf(schema, { issues: { readRows: () => ({ where: { labels: { $has: 'bug' } } }) } })
  // @ts-expect-error $search
  rulesOf(schema, { issues: { readRows: () => [{ where: { title: { $search: 'a' } } }] } })
  // @ts-expect-error $isNull
  rulesOf(schema, { issues: { readRows: () => ({ where: { assignee: { $isNull: true } } }) } })
  // @ts-expect-error ignoreCase
  rulesOf(schema, { issues: { readRows: () => ({ prefix: 'a', ignoreCase: true }) } })
  // @ts-expect-error a result of rows
  rulesOf(schema, { issues: { readRows: () => ({ keys: store.tasks.rows({}) }) } })
})

test('programs for the filters of 0.3 compile', () => {
  interface Mine extends WindowQuery<Issue> {
    readonly name: string
  }
  interface ByStatus {
    readonly status: 'todo'
  }
  class Newest implements RowQuery<Issue> {
    readonly where: ByStatus = { status: 'todo' }
  }
  const mine: Mine = { name: 'mine', sortBy: 'title' }
  const widened = { prefix: 'a', sortBy: 'title', limit: 5 }
  for (const filter of [mine, new Newest(), widened]) store.issues.rows(filter)
  expectTypeOf(store.issues.rows(widened).value).toEqualTypeOf<RowWindow<Issues>>()
  expectTypeOf(store.issues.rows<'title', number>({ sortBy: 'title' }).value).toEqualTypeOf<RowWindow<Issues>>()
  expectTypeOf(mine.keys).toEqualTypeOf<readonly string[] | undefined>()
  declared(mine)
  void ({} as WindowQuery satisfies ListQuery)

  const load: (filter: RowFilter<Issue>) => unknown = store.issues.rows
  const fake: LocalRows<typeof issues> = { rows: (filter: WindowQuery<Issue>) => load(filter as never) as never }
  const first = <T extends AnyCrdt>(map: LocalRows<T>) => map.rows({ limit: 1 }).value.keys
  const sorted = <Path extends 'title' | 'due'>(sortBy: Path) => fake.rows({ sortBy, limit: 5 })
  void [first, sorted]
})

test('a function that takes its type from rows reads the filter as in 0.3', () => {
  const log = (_keys: readonly string[] | undefined, _text?: string, _descending?: boolean, _limit?: number) => {}
  const logged: typeof store.sold.rows = filter => {
    log(filter.keys, filter.prefix)
    void filter.where?.title
    return store.sold.rows(filter)
  }
  const fake: LocalRows<typeof issues> = {
    rows(filter) {
      if ('sortBy' in filter) log(filter.keys, filter.sortBy, filter.descending, filter.limit)
      return store.issues.rows(filter)
    },
  }
  const capped: typeof store.issues.rows = ({ keys = [], ...rest }) =>
    store.issues.rows({ ...rest, keys: keys.slice(0, 5) }) as never
  const unfiltered: typeof store.sold.rows = ({ where, ...rest }) =>
    store.sold.rows(rest satisfies WindowQuery<Issue>) as never
  const plain: typeof store.issues.rows = filter => store.issues.rows(filter satisfies RowQuery<Issue>) as never
  const first = (...[filter]: Parameters<typeof store.issues.rows>): WindowQuery<Issue> => filter
  const load: (filter: ListQuery<Issue>) => unknown = store.issues.rows
  logged({ where: { labels: { $has: 'bug' } }, sortBy: ['priority', 'title'] }).value.keys
  void [fake, capped, unfiltered, plain, first, load]
})

test('a union of two maps takes the filters that both do', () => {
  for (const name of ['issues', 'tasks', 'sold'] as const) {
    store[name].rows({ where: { title: 'a' }, sortBy: 'title' }).value.keys
    store[name].rows({ where: { labels: { $has: 'bug' } }, sortBy: ['title'] }).value.keys
  }
})
