// Mixes two copies of one version, in both directions. The arguments name their folders, in the order of loading.

import assert from 'node:assert/strict'

const first = await import(`./${process.argv[2]}/meldkit.mjs`)
const second = await import(`./${process.argv[3]}/meldkit.mjs`)
assert.notEqual(first.rulesOf, second.rulesOf)

for (const check of [editsSurviveRejection, guardsHold, functionsAcceptStores, primitivesMix]) {
  await check(first, second)
  await check(second, first)
}

async function editsSurviveRejection(a, b) {
  const schema = {
    note: a.eventual(a.text()),
    likes: b.eventual(a.pnCounter()),
    cards: a.eventual(b.orMap(a.struct({ title: b.text(), steps: a.list() }))),
  }
  const rules = a.rulesOf(schema, { note: ({ after }) => !after.includes('spam') || 'No spam' })
  const app = await b.testRooms(schema, { rules, authorize: () => ({ write: true }) })
  const [ann, bob] = [await app.client('room', { onRejected() {} }), await app.client('room')]
  const [, receipt] = ['spam', 'hello'].map(word =>
    ann.transaction('eventual', ({ note, likes, cards }) => {
      for (const sequence of [note, cards.at('c').title, cards.at('c').steps]) sequence.insert(0, word)
      likes.increment()
    }),
  )
  await app.settle()
  assert.equal((await receipt.reached('accepted')).kind, 'ok')
  const expected = { note: 'hello', likes: 1, cards: { c: { title: 'hello', steps: ['hello'] } } }
  for (const { value } of [ann, bob]) assert.deepEqual(JSON.parse(JSON.stringify(value)), expected)
  await app.close()
}

async function guardsHold(a, b) {
  const validate = value => (typeof value === 'string' ? { value } : { issues: [{ message: 'Expected text' }] })
  const word = { '~standard': { version: 1, vendor: 'check', validate } }
  const schema = { seats: a.strong(a.lwwMap()), orders: a.eventual(a.lwwMap()) }
  const rules = a.rulesOf(schema, { orders: { read: ({ user, row }) => row.by === user } })
  const actions = a.actionsOf(schema)({ hold: b.action(word, ({ edit, user }, seat) => edit.seats.set(seat, user)) })
  const authorize = ({ credentials }) => ({ user: credentials, write: ['orders'], actions: true })
  const app = await b.testRooms(schema, { rules, actions, authorize })
  const [ann, bob] = [
    await app.client('room', { credentials: 'ann' }),
    await app.client('room', { credentials: 'bob' }),
  ]
  ann.orders.change(orders => orders.set('tea', { by: 'ann' }))
  const calls = [a.callsOf(ann).hold('A1'), a.callsOf(bob).hold(1)]
  await app.settle()
  assert.deepEqual([(await calls[0]).kind, (await calls[1]).kind], ['ok', 'failed'])
  assert.deepEqual([ann.orders.value.size, bob.orders.value.size], [1, 0])
  await app.close()
}

async function functionsAcceptStores(a, b) {
  const store = await a.open({ note: a.eventual(a.text()), prices: a.eventual(a.lwwMap()) })
  const history = b.undoOf(store, ['note'])
  store.note.change(note => note.insert(0, 'tea'))
  b.editing(store.prices).draft(prices => void prices.set('tea', 3))
  assert.equal(b.sum(price => price)(store.prices.value), 3)
  assert.ok(b.editing(store.note))
  history.undo()
  assert.equal(store.note.value, '')
  assert.throws(() => store.prices.change(prices => prices.set('tea', Number.NaN)), b.InvariantError)
  await store.close()
}

function primitivesMix(a, b) {
  const Note = a.text()
  const [ann] = b.change(Note, a.replica(Note, 'ann'), note => note.insert(0, 'tea'))
  assert.equal(a.view(Note, a.merge(b.text(), b.replica(Note, 'bob'), b.decode(Note, a.encode(Note, ann)))), 'tea')
  assert.throws(() => a.decode(Note, new Uint8Array(3)), b.DecodeError)
}
