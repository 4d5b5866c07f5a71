import { randomBytes } from 'node:crypto'
import { createServer } from 'node:http'
import { ClassicLevel } from 'classic-level'
import compression from 'compression'
import express from 'express'
import { rooms } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { checkToken, issueToken } from 'meldkit/store'
import { actions } from './actions'
import { listSchema, manager, rules, schema } from './schema'
import { seed } from './seed'

const { PORT = '8080', PASSWORD = 'open sesame' } = process.env
const db = new ClassicLevel('data')
const secret = (await db.get('secret')) ?? randomBytes(32).toString('hex')
await db.put('secret', secret)

const app = express().use(compression(), express.json(), express.static('build'))
app.post('/sign-in', async (request, response) => {
  const { user, password } = request.body ?? {} // put your own accounts here
  if (password !== PASSWORD || typeof user !== 'string' || !/^[\w ]{1,20}$/.test(user)) return response.sendStatus(401)
  return response.json({ user, token: await issueToken(secret, { name: encodeURIComponent(user), expiresIn: '12h' }) })
})

const http = createServer(app)
const lists = await rooms(listSchema, {
  server: http,
  path: '/lists',
  exists: room => room === 'all',
  storage: () => levelStorage(db.sublevel('list')),
  authorize: () => ({}), // everyone reads it, and only this server writes it
})
const { events } = await lists.open('all')
const server = await rooms(schema, {
  server: http,
  path: '/events',
  rules,
  actions,
  userConnectionsMax: 100, // each open event counts, in each tab
  exists: room => events.value.has(room),
  storage: room => levelStorage(db.sublevel(`event-${room}`)),
  async authorize({ name, credentials }) {
    const [id = ''] = name.split(':') // a replica is named `user:device`
    if (id === '') return { history: false } // guests change nothing, and do not receive deleted text
    const granted = await checkToken(secret, { name: id, credentials }, ({ exp }) => {
      const user = decodeURIComponent(id)
      const write = ['note', 'here', 'arrived', ...(user === manager ? ['staff'] : [])]
      return { user, until: exp * 1000, write, actions: true }
    })
    return typeof granted === 'string' ? { refuse: 'Sign in again', retry: false } : granted
  },
})

events.change(edit => {
  if (!edit.has('jazz')) edit.set('jazz', { title: 'Jazz night', date: new Date('2030-05-10T20:00Z') })
  if (!edit.has('opera')) edit.set('opera', { title: 'Opera night', date: new Date('2030-06-14T19:00Z') })
})
for (const room of events.value.keys()) {
  const event = await server.open(room)
  await seed(event)
  await event.close()
}

http.listen(Number(PORT), '127.0.0.1', () => {
  if (!process.argv.includes('--dev')) console.log(`Open http://127.0.0.1:${PORT}`) // Vite prints its own address
  console.log(`Sign in as ${manager}, or with any other name. Password: ${PASSWORD}`)
})
const stop = () => Promise.all([server.close(), lists.close()]).then(() => process.exit())
process.once('SIGINT', stop).once('SIGTERM', stop)
