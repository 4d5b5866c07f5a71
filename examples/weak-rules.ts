// The code of docs/guarantees/weak.md: read rules for privacy and for interest.

import { eventual, lwwMap, presence, weak } from 'meldkit'
import { open, rulesOf } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

// #region rules
const schema = {
  viewing: weak(presence<{ team: string; issue: string }>()),
  players: weak(presence<{ x: number; y: number }>()),
}

const rules = rulesOf<typeof schema, { teams: string[] }>(schema, {
  viewing: { read: ({ user, other }) => user.teams.includes(other.team) },
  players: {
    read: ({ own, other }) => own !== undefined && Math.hypot(own.x - other.x, own.y - other.y) < 100,
  },
})
// #endregion

const hub = inProcessHub()
const authorize = () => ({ write: true, user: { teams: ['sales'] } })
const server = await open(schema, { peers: [hub.server('server')], authorize, rules })
const ann = await open(schema, { peers: [hub.client('ann', 'server')] })

server.viewing.change(me => me.set({ team: 'legal', issue: 'L-7' }))
server.players.change(me => me.set({ x: 0, y: 0 }))
ann.players.change(me => me.set({ x: 30, y: 40 }))
while (ann.players.value.size < 2) await new Promise(resolve => setTimeout(resolve, 5))
ann.viewing.value.size // => 0

await ann.close()
await server.close()

// #region memberships
const office = {
  teams: eventual(lwwMap<string[]>()),
  viewing: weak(presence<{ team: string; issue: string }>()),
}

const byTeam = rulesOf<typeof office, { id: string }>(office, {
  teams: () => 'Only the server changes teams',
  viewing: { read: ({ user, other, value }) => value.teams.get(user.id)?.includes(other.team) ?? false },
})
// #endregion

const asBob = () => ({ write: true, user: { id: 'bob' } })
const room = await open(office, { peers: [hub.server('room')], authorize: asBob, rules: byTeam })
const bob = await open(office, { peers: [hub.client('bob', 'room')] })

room.viewing.change(me => me.set({ team: 'legal', issue: 'L-7' }))
room.teams.change(teams => teams.set('bob', ['legal']))
while (bob.viewing.value.size === 0) await new Promise(resolve => setTimeout(resolve, 5))
room.teams.change(teams => teams.delete('bob'))
while (bob.viewing.value.size > 0) await new Promise(resolve => setTimeout(resolve, 5))

await bob.close()
await room.close()
