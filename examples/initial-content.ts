// The code of docs/initial-content.md.

// #region start
import { causal, eventual, lwwRegister, orMap, struct, text, withInitial } from 'meldkit'
import { open } from 'meldkit/store'

const Item = struct({ title: lwwRegister(''), done: lwwRegister(false) })
const schema = {
  note: causal(withInitial(text(), 'Agenda: ')),
  items: eventual(withInitial(orMap(Item, { onConflict: 'keep' }), { first: { title: 'Invite the team' } })),
}
const store = await open(schema)
store.note.value // => 'Agenda: '
// #endregion

// Concurrent edits share one copy of the content.
const [ann, bob] = [await open(schema), await open(schema)]
ann.note.change(note => note.insert(8, 'budget'))
bob.note.change(note => note.insert(0, '# '))
bob.items.change(items => items.delete('first'))
ann.import(bob.export()) // instead of a network
ann.note.value // => '# Agenda: budget'
ann.items.value.size // => 0

// Without withInitial, the defaults of two clients are both kept.
const plain = { note: causal(text()), seeded: causal(lwwRegister(false)) }
const [first, second] = [await open(plain), await open(plain)]
for (const client of [first, second]) client.note.change(note => note.insert(0, 'Agenda: '))
first.import(second.export())
first.note.value // => 'Agenda: Agenda: '
await Promise.all([store, ann, bob, first, second].map(each => each.close()))

import { rooms } from 'meldkit/rooms'

const saved = new Map<string, Uint8Array>()
const serve = () =>
  rooms(plain, {
    port: 0,
    host: '127.0.0.1',
    load: room => saved.get(room),
    save: (room, bytes) => saved.set(room, bytes),
    saveAfter: 10,
    // #region server
    async onOpen({ room, store }) {
      if (store.seeded.value) return
      const receipt = store.transaction('causal', ({ note, seeded }) => {
        note.insert(0, `Notes for ${room}`)
        seeded.set(true)
      })
      await receipt.reached('saved')
    },
    // #endregion
  })

// A restarted server does not seed the room again.
for (let start = 0; start < 2; start++) {
  const server = await serve()
  const board = await server.open('board-7')
  board.note.value // => 'Notes for board-7'
  await server.close()
}
