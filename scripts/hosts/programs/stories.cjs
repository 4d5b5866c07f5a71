// Small programs that must work in each host, by their titles.

const assert = require('node:assert/strict')
const meldkit = require('meldkit')
const { undoOf } = require('meldkit/edit')
const { roomClient } = require('meldkit/rooms/client')
const { memoryStorage } = require('meldkit/storage/memory')
const { action, actionsOf, callsOf, checkToken, issueToken, open, rulesOf } = require('meldkit/store')
const { testRooms } = require('meldkit/testing')
const { inProcessHub } = require('meldkit/transport/in-process')

const { causal, change, decode, encode, eventual, lwwMap, pnCounter, register, replica, strong, text, view } = meldkit
const { addWinsSet, draft, list, orMap, presence, quorum, struct, weak } = meldkit

const words = '\ufeff100% thé 茶 🍵'
const same = (actual, expected) => assert.equal(JSON.stringify(actual), JSON.stringify(expected))
const schema = {
  likes: eventual(pnCounter()),
  note: causal(text()),
  tasks: eventual(orMap(struct({ title: text(), votes: pnCounter() }))),
  stock: strong(register(5)),
  seats: strong(lwwMap()),
  activity: weak(presence()),
}

module.exports = {
  'short and long text survives encoding, also in a Buffer'() {
    const Note = text()
    for (const content of [words, words.repeat(1000)]) {
      const [note] = change(Note, replica(Note, 'zoë'), edit => edit.insert(0, content))
      same(view(Note, replica(Note, 'bob', decode(Note, Buffer.from(encode(Note, note))))), content)
    }
  },

  'drafts edit records, lists and sets'() {
    const Card = struct({ title: text(), steps: list(), tags: addWinsSet() })
    const [card] = draft(Card, replica(Card, 'ann'), value => {
      value.title = words
      value.steps.push('boil', 'pour')
      value.tags.add('tea')
    })
    const { title, steps, tags } = view(Card, card)
    same([title, steps, [...tags]], [words, ['boil', 'pour'], ['tea']])
  },

  'errors keep their class'() {
    assert.throws(() => decode(text(), Buffer.of(1)), meldkit.DecodeError)
  },

  async 'members sync, agree, export and reopen'() {
    const hub = inProcessHub()
    const fields = { ...schema, notice: quorum(register('')) }
    const start = (name, storage) =>
      open(fields, { replica: name, storage, members: ['ann', 'bob'], peers: [hub.transport(name)] })
    const disk = memoryStorage()
    const ann = await start('ann', memoryStorage())
    const bob = await start('bob', disk)
    const patience = { deadline: '30s' }
    await ann.note.change(note => note.insert(0, words)).reached('all', patience)
    same((await ann.stock.update(left => left - 1, patience)).kind, 'ok')
    same((await bob.stock.read(patience)).value, 4)
    same((await bob.notice.read(patience)).kind, 'ok')
    const copy = await open({ likes: schema.likes, note: schema.note, tasks: schema.tasks })
    copy.import(Buffer.from(bob.export()))
    await bob.close()
    await ann.close()
    const reopened = await start('bob', disk)
    same([copy.note.value, reopened.note.value], [words, words])
    await Promise.all([copy.close(), reopened.close()])
  },

  async 'a room checks tokens, runs actions, rejects changes and restarts'() {
    const secret = Buffer.alloc(32, 7)
    const anything = { '~standard': { version: 1, vendor: 'stories', validate: value => ({ value }) } }
    const app = await testRooms(schema, {
      actions: actionsOf(schema)({ hold: action(anything, ({ edit }, seat) => edit.seats.set(seat, words)) }),
      authorize: request => checkToken(secret, request),
      rules: rulesOf(schema, { likes: () => 'Voting has ended' }),
    })
    const join = async name =>
      app.client('jazz', {
        replica: name,
        credentials: await issueToken(secret, { name, expiresIn: '1h' }),
        onRejected() {},
      })
    const ann = await join('ann')
    const bob = await join('bob')
    same((await callsOf(ann).hold('A1')).kind, 'ok')
    same((await bob.seats.read()).value.get('A1'), words)
    ann.activity.change(me => me.set(words))
    await app.settle()
    same([...bob.activity.value.values()], [words])
    await app.offline(ann)
    ann.likes.change(likes => likes.increment())
    ann.tasks.change(tasks => tasks.at('tea').votes.increment())
    await app.restart()
    await app.online(ann)
    same([ann.likes.value, bob.likes.value, bob.tasks.value.get('tea').votes], [0, 0, 1])
    await app.close()
  },

  async 'undo reverts a change'() {
    const store = await open({ note: schema.note })
    const history = undoOf(store, ['note'])
    store.note.change(note => note.insert(0, words))
    history.undo()
    same(store.note.value, '')
    await store.close()
  },

  async 'a room client sends its changes'() {
    const app = await testRooms(schema, {})
    const client = roomClient({
      url: 'ws://localhost',
      transport: (_, { room }) => app.transport(room),
      storage: () => memoryStorage(),
      paths: { events: { schema } },
      clock: app.clock,
    })
    const event = await client.events.open('jazz')
    event.likes.change(likes => likes.increment())
    await app.settle()
    same((await app.client('jazz')).likes.value, 1)
    await client.close()
    await app.close()
  },
}
