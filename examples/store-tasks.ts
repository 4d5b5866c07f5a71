// The code of docs/store.md.

// #region open
import { eventual, lwwRegister, orMap, pnCounter, register, strong, struct } from 'meldkit'
import { open } from 'meldkit/store'

const Todo = struct({ title: lwwRegister(''), done: lwwRegister(false) })
const store = await open({
  todos: eventual(orMap(Todo, { onConflict: 'keep' })),
  points: eventual(pnCounter()),
  stock: strong(register(10)),
})
// #endregion

// #region change
store.todos.change(todos => todos.at('t1').title.set('Buy milk'))
// #endregion

// #region read
store.todos.value.get('t1') // => { title: 'Buy milk', done: false }
// #endregion

const rendered: number[] = []
const render = (points: number) => rendered.push(points)
// #region subscribe
const unsubscribe = store.points.subscribe(points => render(points))
// #endregion

// #region transaction
store.transaction('eventual', ({ todos, points }) => {
  todos.at('t1').done.set(true)
  points.increment()
})
// #endregion
await Promise.resolve()
rendered // => [1]
unsubscribe()

// #region delete
store.todos.change(todos => todos.delete('t1'))
// #endregion
store.todos.value.size // => 0

// #region receipt
const receipt = store.points.change(points => points.increment())
const saved = await receipt.reached('saved', { deadline: '5s' })
saved.kind // => 'ok'
// #endregion

// #region strong
const sold = await store.stock.update(left => {
  if (left === 0) throw new Error('Sold out')
  return left - 1
})
// #endregion
sold.kind === 'ok' && sold.value // => 9

await store.close()
