// A game with three guarantees: weak positions, an eventual score and a strong flag.

import { eventual, pnCounter, presence, register, strong, weak } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()

const schema = {
  // At most 20 messages per second. A position expires after one second.
  positions: weak(presence<{ x: number; y: number }>(), { gather: 50, expire: '1s', repeat: false }),
  score: eventual(pnCounter()),
  flag: strong(register('')),
}
const members = ['red', 'blue', 'server']
const openFor = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [red, blue, server] = [await openFor('red'), await openFor('blue'), await openFor('server')]

red.positions.change(position => position.set({ x: 1, y: 2 }))
red.positions.value.get('red') // => { x: 1, y: 2 }

const take = (game: typeof red, by: string) => game.flag.update(holder => (holder === '' ? by : holder))
const [first, second] = await Promise.all([take(red, 'red'), take(blue, 'blue')])
// Both players see the same holder.
first.kind === 'ok' && second.kind === 'ok' && first.value === second.value // => true

const points = [red.score.change(score => score.increment(3)), blue.score.change(score => score.increment())]
await Promise.all(points.map(point => point.reached('all')))
server.score.value // => 4

await Promise.all([red.close(), blue.close(), server.close()])
