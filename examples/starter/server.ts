import { randomBytes } from 'node:crypto'
import { createServer } from 'node:http'
import { ClassicLevel } from 'classic-level'
import express from 'express'
import { rooms } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { checkToken, issueToken } from 'meldkit/store'
import { actions } from './actions'
import { rules, schema, shows } from './schema'

const { PORT = '8080', PASSWORD = 'open sesame' } = process.env
const db = new ClassicLevel('data')
const secret = (await db.get('secret')) ?? randomBytes(32).toString('hex')
await db.put('secret', secret)

const app = express().use(express.json(), express.static('build/public'))
app.get('/', (_, response) => response.sendFile('index.html', { root: '.' }))
// Put your own accounts here. A token is valid for one device of one user.
app.post('/sign-in', async (request, response) => {
  const { user = '', device = '', password } = request.body ?? {}
  const name = `${user}:${device}`
  if (password !== PASSWORD || !/^[\p{L}\d ]{1,30}:[\w-]{1,40}$/u.test(name)) return response.sendStatus(401)
  return response.json({ name, token: await issueToken(secret, { name, expiresIn: '12h', claims: { user } }) })
})

const http = createServer(app)
const server = await rooms(schema, {
  server: http,
  path: '/rooms',
  rules,
  actions,
  exists: room => shows.includes(room),
  storage: room => levelStorage(db.sublevel(room)),
  async authorize(request) {
    // Guests change nothing, and do not receive deleted text.
    if (request.credentials === '' && !request.name.includes(':')) return { history: false }
    const granted = await checkToken(secret, request, ({ user, exp }) => {
      return { user, until: exp * 1000, write: ['note', 'here'], actions: true }
    })
    return typeof granted === 'string' ? { refuse: 'Sign in again', retry: false } : granted
  },
})
http.listen(Number(PORT), '127.0.0.1', () => console.log(`Open http://127.0.0.1:${PORT}. Password: ${PASSWORD}`))
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => server.close().then(() => process.exit()))
