// The code of docs/drafts.md.

// #region store
import { enableWinsFlag, eventual, lwwRegister, orMap, struct } from 'meldkit'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'

const Task = struct({ done: enableWinsFlag(), title: lwwRegister('') })
const store = await open({ tasks: eventual(orMap(Task)) })
const tasks = editing(store.tasks)

tasks.reconcile([{ id: 't1', title: 'tea' }], { key: 'id' })
tasks.draft(all => {
  for (const task of all.values()) task.done = true
})
tasks.value.get('t1') // => { done: true, title: 'tea' }
// #endregion
await store.close()

// The rest checks the rules that the page states.

import { addWinsSet, draft, InvariantError, pnCounter, replica, view } from 'meldkit'

/** Runs an edit that must throw the code `value`, and returns the path at the start of the message. */
function rejectedAt(run: () => unknown): string {
  try {
    run()
  } catch (error) {
    if (error instanceof InvariantError && error.code === 'value') return /^At (\S+): /.exec(error.message)?.[1] ?? ''
    throw error
  }
  return 'nothing was thrown'
}

const Todo = struct({ done: enableWinsFlag(), tags: addWinsSet<string>(), title: lwwRegister('') })
const Board = struct({ likes: pnCounter(), title: lwwRegister(''), todos: orMap(Todo) })

const [one] = draft(Board, replica(Board, 'alice'), board => {
  board.title = 'Shopping'
  board.likes += 2
  board.todos.set('t1', { done: false, tags: new Set(['green']), title: 'tea' })
})
const [two, delta] = draft(Board, one, board => {
  const tea = board.todos.get('t1')
  if (tea === undefined) return
  tea.done = true
  tea.tags.add('loose')
})
view(Board, two).todos.get('t1') // => { done: true, tags: ['loose', 'green'], title: 'tea' }
view(Board, two).likes // => 2

import { merge } from 'meldkit'

const bob = replica(Board, 'bob', one)
const [, praise] = draft(Board, bob, board => {
  board.likes += 1
  board.title = 'Groceries'
})
const both = merge(Board, merge(Board, bob, praise), delta)
view(Board, both).likes // => 3
view(Board, both).title // => 'Groceries'
view(Board, both).todos.get('t1')?.done // => true

draft(Board, two, () => undefined)[0] === two // => true
const touched = draft(Board, two, board => {
  board.likes += 1
})[0]
view(Board, touched).todos === view(Board, two).todos // => true

const renamed = draft(Board, two, board => {
  board.title = 'Groceries'
})[1]
renamed.seen // => { ids: ['alice'], values: [[8, 8]] }
rejectedAt(() => draft(Board, two, board => Object.assign(board, { colour: 'red' }))) // => ''

const [changed] = draft(Board, two, ({ todos }) => {
  todos.set('t2', { done: false, tags: new Set(), title: 'jam' })
  todos.set('t3', todos.get('t1') ?? { done: false, tags: new Set(), title: '' })
  todos.delete('t1')
})
view(Board, changed).todos.get('t2')?.title // => 'jam'
view(Board, changed).todos.get('t3')?.title // => 'tea'
view(Board, changed).todos.has('t1') // => false

const [down, less] = draft(Board, two, board => {
  board.likes = 0
})
view(Board, down).likes // => 0
view(Board, merge(Board, merge(Board, bob, praise), less)).likes // => 1
rejectedAt(() => draft(Board, two, board => Object.assign(board, { likes: 0.5 }))) // => 'likes'

const [, tags] = draft(Board, two, ({ todos }) => {
  const tea = todos.get('t1')
  tea?.tags.add('green')
  tea?.tags.add('hot')
  tea?.tags.delete('loose')
})
tags.seen // => { ids: ['alice'], values: [[8, 8]] }
view(Board, merge(Board, two, tags)).todos.get('t1')?.tags // => ['green', 'hot']

import { type Json, maxRegister, mvRegister } from 'meldkit'

const Sheet = struct({
  best: maxRegister(),
  note: lwwRegister<Json>(null),
  on: enableWinsFlag(),
  owner: mvRegister<string>(),
})
const [sheet] = draft(Sheet, replica(Sheet, 'alice'), sheet => {
  sheet.best = 7
  sheet.note = { b: 1, a: 2 }
  sheet.on = true
  sheet.owner = ['alice']
})
view(Sheet, sheet) // => { best: 7, note: { a: 2, b: 1 }, on: true, owner: ['alice'] }
const [same] = draft(Sheet, sheet, sheet => {
  sheet.note = { a: 2, b: 1 }
  sheet.on = true
})
same === sheet // => true
rejectedAt(() => draft(Sheet, sheet, sheet => Object.assign(sheet, { best: 3 }))) // => 'best'
rejectedAt(() => draft(Sheet, sheet, sheet => Object.assign(sheet, { on: 'yes' }))) // => 'on'
rejectedAt(() => draft(Sheet, sheet, sheet => void sheet.owner.push('bob'))) // => 'owner'

import { boundedCounter, disableWinsFlag, gCounter, minRegister, register, resettableCounter } from 'meldkit'

const Shop = struct({
  consent: disableWinsFlag(),
  fastest: minRegister(),
  mode: register('open'),
  stock: boundedCounter(),
  unread: resettableCounter(),
  visits: gCounter(),
})
const [shop] = draft(Shop, replica(Shop, 'alice'), shop => {
  shop.consent = false
  shop.fastest = 12
  shop.mode = 'closed'
  shop.stock.value += 5
  shop.unread += 3
  shop.visits += 1
})
view(Shop, shop).stock // => { value: 5, rights: { alice: 5 } }
const [sold] = draft(Shop, shop, shop => {
  shop.fastest = 9
  shop.stock.value -= 2
  shop.unread = 0
})
const after = view(Shop, sold)
after.consent // => false
after.fastest // => 9
after.mode // => 'closed'
after.stock // => { value: 3, rights: { alice: 3 } }
after.unread // => 0
after.visits // => 1
rejectedAt(() => draft(Shop, sold, shop => Object.assign(shop, { visits: 0 }))) // => 'visits'
rejectedAt(() => draft(Shop, sold, shop => Object.assign(shop, { fastest: 10 }))) // => 'fastest'
rejectedAt(() => draft(Shop, sold, shop => void Object.assign(shop.stock, { value: -1 }))) // => 'stock'

import { causalLengthSet, growOnlySet, lwwMap, mvMap, presence, removeWinsSet, replicaId } from 'meldkit'

const Room = struct({
  admins: removeWinsSet<string>(),
  here: presence<string>(),
  seats: mvMap<string>(),
  seen: growOnlySet<string>(),
  settings: lwwMap<string>(),
  starred: causalLengthSet<string>(),
})
const [room] = draft(Room, replica(Room, 'alice'), room => {
  room.admins.add('ann')
  room.here.set(replicaId('alice'), 'typing')
  room.seats.set('12A', ['Ann'])
  room.seen.add('m1')
  room.settings.set('theme', 'dark')
  room.starred.add('m1')
})
const [left] = draft(Room, room, room => {
  room.admins.delete('ann')
  room.here.delete(replicaId('alice'))
  room.seats.set('12A', ['Ben'])
  room.settings.delete('theme')
  room.starred.delete('m1')
})
view(Room, left) // => { admins: [], here: {}, seats: { '12A': ['Ben'] }, seen: ['m1'], settings: {}, starred: [] }
rejectedAt(() => draft(Room, left, room => void room.seen.delete('m1'))) // => 'seen'
rejectedAt(() => draft(Room, left, room => void room.here.set(replicaId('bob'), 'x'))) // => 'here'

import { latticeRegister, unionLattice } from 'meldkit/types'

const Features = latticeRegister(unionLattice<string>())
const [features] = draft(Features, replica(Features, 'alice'), () => ['chat', 'video'])
view(Features, features) // => ['chat', 'video']
rejectedAt(() => draft(Features, features, () => ['chat'])) // => ''

const Likes = pnCounter()
const [likes] = draft(Likes, replica(Likes, 'alice'), likes => likes + 1)
view(Likes, likes) // => 1
const [empty] = draft(Board, two, board => ({ ...board, todos: new Map() }))
view(Board, empty).todos.size // => 0

import { reconcile } from 'meldkit'

const [form, edits] = reconcile(Board, two, { likes: 5, title: 'Shopping' })
view(Board, form).likes // => 5
view(Board, form).todos === view(Board, two).todos // => true
edits.seen // => { ids: ['alice'], values: [[8, 8]] }
reconcile(Board, form, { likes: 5, title: 'Shopping' })[0] === form // => true
rejectedAt(() => reconcile(Board, two, { todos: { t1: { title: null, tag: 'x' } } })) // => 'todos.t1'

const rows = [
  { id: 't1', title: 'tea', done: true },
  { id: 't4', title: 'salt' },
]
const [listed] = reconcile(Board, two, { todos: rows }, { key: 'id' })
view(Board, listed).todos.size // => 2
view(Board, listed).todos.get('t4') // => { done: false, tags: [], title: 'salt' }
view(Board, listed).todos.get('t1') // => { done: true, tags: ['loose', 'green'], title: 'tea' }
rejectedAt(() => reconcile(Board, two, { todos: [rows[0], rows[0]] }, { key: 'id' })) // => 'todos'
rejectedAt(() => reconcile(Board, two, { todos: rows })) // => 'todos'

const [restored] = reconcile(Board, changed, view(Board, one))
view(Board, restored).todos // => { t1: { done: false, tags: ['green'], title: 'tea' } }
