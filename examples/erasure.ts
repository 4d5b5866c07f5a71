// The code of docs/erasure.md.

import { eventual, lwwMap, lwwRegister, orMap, strong, struct, text } from 'meldkit'
import { rooms } from 'meldkit/rooms'

const Comment = struct({ by: lwwRegister(''), body: text() })
const schema = { comments: eventual(orMap(Comment, { onConflict: 'delete' })), buyers: strong(lwwMap<string>()) }
const server = await rooms(schema, { port: 0, host: '127.0.0.1' })

const jazz = await server.open('jazz')
jazz.comments.change(comments => {
  comments.create('c1')
  comments.at('c1').by.set('u7')
  comments.at('c1').body.insert(0, 'Call me at 555 0100')
})
await jazz.buyers.change(buyers => buyers.set('u7', 'Ann Smith'))

// #region erase
async function erase(user: string, name: string) {
  const room = await server.open(name)
  try {
    room.comments.change(comments => {
      for (const [key, { by }] of room.comments.value) if (by === user) comments.delete(key)
    })
    const outcome = await room.buyers.change(buyers => buyers.delete(user))
    if (outcome.kind !== 'ok') throw new Error(outcome.reason)
  } finally {
    await room.close()
  }
  return server.purge(name)
}

await erase('u7', 'jazz') // => { skipped: [] }
// #endregion

jazz.comments.value.size // => 0
await server.close()
