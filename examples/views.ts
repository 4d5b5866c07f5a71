// The code of docs/views.md.

import { strict as assert } from 'node:assert'

// #region store
import { enableWinsFlag, eventual, filter, lwwRegister, orMap, sortBy, struct, sum, type Value } from 'meldkit'
import { open } from 'meldkit/store'

const Todo = struct({ done: enableWinsFlag(), hours: lwwRegister(1), title: lwwRegister('') })
type Todo = Value<typeof Todo>
const store = await open({ todos: eventual(orMap(Todo, { onConflict: 'keep' })) })

const unfinished = filter((todo: Todo) => !todo.done)
const totalHours = sum((todo: Todo) => todo.hours)
const byTitle = sortBy((todo: Todo) => todo.title)

store.todos.change(all => {
  all.at('t1').title.set('tea')
  all.at('t2').title.set('milk')
  all.at('t2').done.enable()
})
totalHours(unfinished(store.todos.value)) // => 1
// #endregion

// #region sort
const sorted = byTitle(store.todos.value)
sorted.slice(0, 50).map(([key]) => key) // => ['t2', 't1']
sorted.indexOf('t1') // => 1

// #endregion

// #region derive
import { derive } from 'meldkit'

const summary = derive((all: ReadonlyMap<string, Todo>) => ({
  hours: totalHours(all),
  next: byTitle(unfinished(all)).at(0)?.[1].title,
}))
summary(store.todos.value) // => { hours: 2, next: 'tea' }
// #endregion
const cached = summary(store.todos.value)
summary(store.todos.value) === cached // => true

// The rest checks the rules that the page states.

import { fold, mapValues } from 'meldkit'

const computed: string[] = []
const titles = mapValues((todo: Todo) => {
  computed.push(todo.title)
  return todo.title
})
titles(store.todos.value) // => { t1: 'tea', t2: 'milk' }
const before = unfinished(store.todos.value)
store.todos.change(all => all.at('t2').title.set('jam'))
titles(store.todos.value) // => { t1: 'tea', t2: 'jam' }
computed.slice(2) // => ['jam']
unfinished(store.todos.value) === before // => true

const unfinishedFirst = sortBy((todo: Todo) => [todo.done, todo.title])
unfinishedFirst(store.todos.value).at(0)?.[0] // => 't1'
const inGerman = sortBy((todo: Todo) => todo.title, { compare: new Intl.Collator('de').compare })
inGerman(store.todos.value).at(0)?.[0] // => 't2'
fold({ zero: 0, of: (todo: Todo) => todo.hours, plus: Math.max })(store.todos.value) // => 1
assert.throws(() => totalHours(new Map()), { code: 'argument' })

await store.close()
