// The code of docs/migrating/redux.md.

interface State {
  readonly todos: readonly { readonly id: string; readonly done: boolean }[]
}
type Action = { readonly type: 'add' | 'finish'; readonly id: string }

function reducer({ todos }: State, { type, id }: Action): State {
  if (type === 'add') return { todos: [...todos, { id, done: false }] }
  return { todos: todos.map(todo => (todo.id === id ? { ...todo, done: true } : todo)) }
}

// #region reducer
import { eventual, lwwRegister, movableList, struct } from 'meldkit'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'

const Todo = struct({ id: lwwRegister(''), done: lwwRegister(false) })
const schema = { app: eventual(struct({ todos: movableList(Todo, { onConflict: 'delete' }) })) }
const store = await open(schema)
const app = editing(store.app)

const dispatch = (action: Action) => app.reconcile(reducer(app.value, action), { key: 'id' })
dispatch({ type: 'add', id: 'milk' })
// #endregion

const other = await open(schema)
other.import(store.export())
editing(other.app).reconcile(reducer(other.app.value, { type: 'add', id: 'tea' }), { key: 'id' })

// #region draft
app.draft(state => {
  for (const todo of state.todos) todo.done = true
})
// #endregion

store.import(other.export())
app.value.todos // => [{ id: 'milk', done: true }, { id: 'tea', done: false }]
await Promise.all([store.close(), other.close()])
