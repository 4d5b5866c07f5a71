// The code of docs/guarantees/eventual.md.

// #region use
import { addWinsSet, eventual } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub() // in place of a network
const openOn = (replica: string) =>
  open({ tags: eventual(addWinsSet<string>()) }, { replica, peers: [hub.transport(replica)], members: ['a', 'b'] })
const [a, b] = [await openOn('a'), await openOn('b')]

hub.cut('a', 'b')
const red = a.tags.change(tags => tags.add('red'))
const blue = b.tags.change(tags => tags.add('blue'))
a.tags.value // => ['red']
b.tags.value // => ['blue']

hub.heal('a', 'b')
await Promise.all([red.reached('all'), blue.reached('all')])
a.tags.value // => ['blue', 'red']
b.tags.value // => ['blue', 'red']
// #endregion
await Promise.all([a.close(), b.close()])

// #region cause
import { change, merge, replica, view } from 'meldkit'

const Chat = addWinsSet<string>()
const [ann, question] = change(Chat, replica(Chat, 'ann'), chat => chat.add('Tea?'))
const [, answer] = change(Chat, merge(Chat, replica(Chat, 'bob'), question), chat => chat.add('Yes!'))
// The answer is faster than the question.
const early = merge(Chat, replica(Chat, 'cy'), answer)
view(Chat, early) // => ['Yes!']
view(Chat, merge(Chat, early, ann)) // => ['Tea?', 'Yes!']

// #endregion

// #region cost
import { pnCounter } from 'meldkit'
import { explain } from 'meldkit/planner'

const topology = { members: ['fra', 'ams', 'nyc'], latency: 40 }
const { read, write, staleness } = explain(eventual(pnCounter()), { ...topology, writesPerSecond: 0.01 })
;[read.roundTrips, write.roundTrips, staleness.freshAfterMs.p50] // => [0, 0, 40]
// #endregion
