// The code of docs/guarantees/session.md: a browser whose requests reach different servers.

import { strict as assert } from 'node:assert'

// #region use
import { addWinsSet, joinTokens, session, sessionToken } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub() // simulates a network
const schema = { posts: session(addWinsSet<string>()) }
const members = ['east', 'west']
const start = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [east, west] = await Promise.all([start('east'), start('west')])

// The first request writes, and returns the token in a cookie.
const { token } = east.posts.change(posts => posts.add('hello'))
const cookie: string = token

// The next request reaches the other server, which waits for the post.
const read = await west.posts.read({ token: sessionToken(cookie), deadline: '5s' })
read.kind === 'ok' && read.value.value.has('hello') // => true
// #endregion
cookie.length < 100 // => true

// After parallel requests, join their tokens.
const other = west.posts.change(posts => posts.add('from west'))
const all = await east.posts.read({ token: joinTokens(token, other.token), deadline: '5s' })
all.kind === 'ok' && all.value.value.size // => 2

// During a partition, a read fails and a change throws.
hub.cut('east', 'west')
const next = east.posts.change(posts => posts.add('again'), { token })
const late = await west.posts.read({ token: next.token, deadline: 20 })
late.kind // => 'failed'
assert.throws(() => west.posts.change(posts => posts.remove('again'), { token: next.token }), { code: 'session' })

await Promise.all([east.close(), west.close()])
