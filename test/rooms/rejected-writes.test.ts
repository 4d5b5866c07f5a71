// The hook and the counts for the writes that a server rejects.

import { causal, eventual, lwwMap, lwwRegister, presence, quorum, register, strong, text, weak } from 'meldkit'
import type { RoomRejection } from 'meldkit/rooms'
import { action, actionsOf, callsOf, open, rulesOf, type Store } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { beforeEach, expect, test } from 'vitest'
import { z } from 'zod'
import { slow } from '../support/depth'
import { silence } from './testing/support'

const schema = {
  title: eventual(lwwRegister('')),
  note: causal(text()),
  here: weak(presence<string>()),
  motd: quorum(register('')),
  banner: strong(register('')),
  seats: strong(lwwMap<string>()),
}
type Schema = typeof schema
type Client = Store<Schema>
type User = { readonly id: string }
type Options = NonNullable<Parameters<typeof testRooms<Schema, User>>[1]>

const actions = actionsOf<Schema>(schema)({
  rename: action(z.string().max(5), ({ edit }, title) => {
    if (title === 'taken') throw new Error('That name is taken')
    edit.title.set(title)
  }),
})

const writes: Record<keyof Schema, (client: Client, value: string) => unknown> = {
  title: (client, value) => client.title.change(title => title.set(value)),
  note: (client, value) => client.note.change(note => note.insert(0, value)),
  here: (client, value) => client.here.change(here => here.set(value)),
  motd: (client, value) => client.motd.write(value),
  banner: (client, value) => client.banner.update(() => value),
  seats: (client, value) => client.seats.change(seats => seats.set('A1', value)),
}
const fields = Object.keys(writes) as (keyof Schema)[]
const forbidAll = rulesOf<Schema, User>(schema, Object.fromEntries(fields.map(name => [name, () => 'Closed today'])))

beforeEach(() => void silence())

async function start(options: Options, own: Schema = schema) {
  const seen: RoomRejection<User>[] = []
  const app = await testRooms<Schema, User>(own, {
    authorize: ({ credentials }) => ({ user: { id: credentials }, write: true, strong: true, actions: true }),
    onRejected: rejection => void seen.push(rejection),
    ...options,
  })
  const client = (credentials: string) => app.client('jazz', { credentials, replica: `${credentials}:phone` })
  const counts = () => Object.fromEntries(Object.entries(app.server.status().rejections).filter(([, count]) => count))
  return { app, seen, client, counts, [Symbol.asyncDispose]: app.close }
}

const byAnn = (field: string, reason: string) => ({
  ...{ room: 'jazz', user: { id: 'ann' }, name: 'ann:phone', action: undefined },
  fields: [field],
  reason: expect.stringContaining(reason),
})

const checks: [string, Options, string][] = [
  ['a rule', { rules: forbidAll }, 'Closed today'],
  ['canApply', { canApply: () => false }, 'canApply'],
]

test.each(checks.flatMap(check => fields.map(field => [field, ...check] as const)))(
  'each write of %s that %s rejects is reported once',
  async (field, _, options, reason) => {
    await using server = await start(options)
    const ann = await server.client('ann')
    for (const value of ['a', 'b', 'c']) {
      void writes[field](ann, value)
      await server.app.advance('1m')
    }
    expect(server.seen).toEqual(Array(3).fill(byAnn(field, reason)))
    expect(server.counts()).toEqual({ [field]: 3 })
  },
)

test.each(['title', 'note'] as const)(
  '50 offline writes of %s after a lost permission count as 50',
  slow,
  async field => {
    let write = true
    await using server = await start({ authorize: () => ({ user: { id: 'ann' }, write }) })
    const ann = await server.client('ann')
    await server.app.offline()
    for (let i = 0; i < 50; i++) writes[field](ann, `${i}`)
    write = false
    await server.app.online()
    expect(server.seen[0]).toEqual(byAnn(field, 'no permission'))
    expect(server.counts()).toEqual({ [field]: 50 })
  },
)

test.each(fields)('a write of %s that arrives after a lost permission is reported', async field => {
  await using server = await start({})
  const [ann, room] = [await server.client('ann'), await server.app.server.open('jazz')]
  // The client must not learn of the loss before it has sent the write.
  for (const each of fields) await writes[each](ann, 'first')
  await server.app.settle()
  await server.app.throttle(ann, { up: 20 })
  void writes[field](ann, 'a')
  await server.app.advance(100)
  room.permit('ann:phone', { user: { id: 'ann' } })
  await server.app.advance('1m')
  expect(server.seen).toEqual([byAnn(field, 'no permission')])
})

test('a weak value is reported if its field has too many writers', async () => {
  const small = { ...schema, here: weak(presence<string>(), { writersMax: 1 }) }
  await using server = await start({}, small)
  const [bob, ann] = [await server.client('bob'), await server.client('ann')]
  for (const client of [bob, ann]) writes.here(client, 'a')
  await server.app.advance('1m')
  expect(server.seen).toEqual([byAnn('here', 'writersMax')])
})

test.each(['title', 'note', 'motd'] as const)('a write of %s above a size limit is reported', async field => {
  await using server = await start({ limits: { fieldBytesMax: 50_000 } })
  void writes[field](await server.client('ann'), 'x'.repeat(60_000))
  await server.app.advance('1m')
  expect(server.seen).toEqual([byAnn(field, 'fieldBytesMax')])
})

test('a write that a validator of the server rejects is reported', async () => {
  const strict = { ...schema, title: eventual(lwwRegister('', { schema: z.string().max(3) })) }
  await using server = await start({ canApply: () => true }, strict)
  const { app } = server
  const options = { credentials: 'ann', replica: 'ann:phone', clock: app.clock, peers: [app.transport('jazz')] }
  const ann = await open(schema, options)
  writes.title(ann, 'too long')
  await app.settle()
  await ann.close()
  expect(server.seen).toEqual([byAnn('title', 'title')])
})

test('changes that a client returns after a restore are reported if a rule rejects them', async () => {
  let isOpen = true
  await using server = await start({ rules: rulesOf<Schema, User>(schema, { title: () => isOpen || 'Closed today' }) })
  const ann = await server.client('ann')
  const backup = await server.app.server.backup('jazz')
  writes.title(ann, 'a')
  await server.app.settle()
  isOpen = false
  await server.app.server.restore('jazz', backup)
  await server.app.advance('1m')
  expect(server.seen).toEqual([byAnn('title', 'Closed today')])
})

test('failed calls are reported, and invented names share one count', async () => {
  await using server = await start({ actions })
  const calls = callsOf<typeof actions>(await server.client('ann'))
  for (const title of ['fine', 'too long', 'taken']) await calls.rename(title)
  for (const name of ['one', 'two']) await (calls as never as Record<string, typeof calls.rename>)[name]?.('a')
  expect(server.seen.map(({ action, fields, reason }) => [action, fields, reason])).toEqual([
    ['rename', [], expect.stringContaining('invalid')],
    ['rename', [], 'That name is taken'],
    ['one', [], expect.stringContaining('no action')],
    ['two', [], expect.stringContaining('no action')],
  ])
  expect(server.counts()).toEqual({ rename: 2, '(other)': 2 })
})

test("accepted writes, delayed writes and the server's own calls are not reported", async () => {
  await using server = await start({ actions, rateLimits: { user: { messages: 5 } } })
  const joining = server.client('ann')
  await server.app.advance('10s')
  const ann = await joining
  for (const field of fields) void writes[field](ann, 'a')
  await server.app.advance('1m')
  await callsOf<typeof actions>(await server.app.server.open('jazz')).rename('taken')
  expect([server.seen, server.counts(), server.app.server.status().throttled > 0]).toEqual([[], {}, true])
})

test('a reason cannot forge a line of a log', async () => {
  await using server = await start({ rules: rulesOf<Schema, User>(schema, { title: ({ after }) => `No ${after}` }) })
  writes.title(await server.client('ann'), 'a\nb')
  await server.app.settle()
  expect(server.seen[0]?.reason).toMatch(/^No a.+b$/)
})

const broken = new Error('The log is full')

test.each([
  [
    'throws',
    (): never => {
      throw broken
    },
  ],
  ['rejects', () => Promise.reject(broken)],
])('a hook that %s goes to onError, and the room keeps working', async (_, onRejected) => {
  const errors: unknown[] = []
  const rules = rulesOf<Schema, User>(schema, { title: ({ after }) => after !== 'bad' })
  await using server = await start({ rules, onRejected, onError: (...args) => void errors.push(args) })
  const [ann, bob] = [await server.client('ann'), await server.client('bob')]
  writes.title(ann, 'bad')
  await server.app.settle()
  expect([ann.title.value, errors]).toEqual(['', [[broken, 'jazz']]])
  writes.title(ann, 'good')
  await server.app.settle()
  expect(bob.title.value).toBe('good')
})
