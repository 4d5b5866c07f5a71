// The code of docs/migrating/rest.md.

const rows = new Map<string, Record<string, string>>([['list-1', { t1: 'Buy milk' }]])
const db = {
  readTodos: async (list: string) => rows.get(list) ?? {},
  writeTodos: async (list: string, todos: Record<string, string>) => void rows.set(list, todos),
}

// #region server
import { enableWinsFlag, eventual, lwwMap } from 'meldkit'
import { editing } from 'meldkit/edit'
import { rooms } from 'meldkit/rooms'

const schema = { todos: eventual(lwwMap<string>()), imported: eventual(enableWinsFlag()) }
const server = await rooms(schema, {
  port: 0,
  host: '127.0.0.1',
  async onOpen({ room, store }) {
    if (store.imported.value) return
    editing(store.todos).reconcile(await db.readTodos(room))
    store.imported.change(flag => flag.enable())
  },
  onChange: ({ room, store }) => db.writeTodos(room, Object.fromEntries(store.todos.value)),
})
// #endregion

// #region route
// PUT /lists/:list/todos/:id
async function putTodo(list: string, id: string, title: string) {
  const room = await server.open(list)
  try {
    room.todos.change(todos => todos.set(id, title))
  } finally {
    await room.close() // waits until the change is saved
  }
}
// #endregion

await putTodo('list-1', 't2', 'Call Ann')
await server.close()
rows.get('list-1') // => { t1: 'Buy milk', t2: 'Call Ann' }
