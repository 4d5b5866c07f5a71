// The code of docs/guarantees/eventual.md.

// #region offline
import { addWinsSet, eventual } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const schema = { tags: eventual(addWinsSet<string>()) }
const hub = inProcessHub() // simulates a network
const members = ['a', 'b']
const start = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [a, b] = await Promise.all([start('a'), start('b')])

hub.cut('a', 'b') // offline
const red = a.tags.change(tags => tags.add('red'))
const blue = b.tags.change(tags => tags.add('blue'))
a.tags.value // => ['red']

hub.heal('a', 'b') // online again
await Promise.all([red.reached('all'), blue.reached('all')])
a.tags.value // => ['blue', 'red']
// #endregion
b.tags.value // => ['blue', 'red']
await Promise.all([a.close(), b.close()])
