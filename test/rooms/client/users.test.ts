// The rooms of a room client sync only as its user.

import { eventual, pnCounter } from 'meldkit'
import { roomClient } from 'meldkit/rooms/client'
import { memoryStorage } from 'meldkit/storage/memory'
import { handOverWork, rulesOf, type Storage } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { expect, onTestFinished, test } from 'vitest'
import { slow } from '../../support/depth'

const schema = { likes: eventual(pnCounter()) }

/** Ann's device. Her session starts with the id `first`. The room `lobby` has no users. */
async function device(first = 'ann') {
  const authors = new Set<unknown>()
  const app = await testRooms(schema, {
    authorize: ({ room, credentials: id }) =>
      room === 'lobby' ? { write: ['likes'] } : id === '' ? {} : { user: { id }, write: true },
    rules: rulesOf<typeof schema, { id: string } | undefined>(schema, {
      likes: ({ user }) => Boolean(authors.add(user?.id)),
    }),
  })
  onTestFinished(() => app.close())
  const disks = new Map<string, Storage>()
  let session = first
  function load() {
    const client = roomClient({
      url: 'ws://127.0.0.1',
      user: 'ann',
      credentials: () => session,
      storage: name => disks.set(name, disks.get(name) ?? memoryStorage(name)).get(name)!,
      paths: { events: { schema, onRefused() {} } },
      transport: (_, { room }) => app.transport(room),
      clock: app.clock,
    })
    onTestFinished(() => client.close())
    return client
  }
  const client = load()
  const jazz = await client.events.open('jazz')
  await app.settle()
  return {
    ...{ app, client, jazz, load },
    authors: () => [...authors],
    async likeOffline(room: string): Promise<void> {
      await app.offline()
      const store = await client.events.open(room)
      store.likes.change(likes => likes.increment())
    },
    async signIn(id: string): Promise<void> {
      session = id
      await app.server.reauthorize({})
      await app.online()
      await app.advance('2s')
    },
  }
}

test.each([
  ['a known room', 'jazz', 'ann', 'bob'],
  ['a known room, after the session has expired', 'jazz', 'ann', ''],
  ['a known room whose server has other ids', 'jazz', '17', '18'],
  ['a new room', 'rock', 'ann', 'bob'],
  ['a new room, after the session has expired', 'rock', 'ann', ''],
])('a change waits for its user in %s, also across a reload', slow, async (_, room, own, other) => {
  const { app, client, load, authors, likeOffline, signIn } = await device(own)
  const unsent = [{ path: 'events', room, count: 1, refusal: expect.stringMatching(/another user/) }]
  await likeOffline(room)
  await signIn(other)
  expect(client.status().unsent).toEqual(unsent)
  await client.close()
  const next = load()
  await app.advance('5s')
  expect([next.status().unsent, authors()]).toEqual([unsent, []])
  await signIn(own)
  await app.advance('2m')
  expect([next.status().unsent, authors()]).toEqual([[], [own]])
})

test('a room with nothing pending does not switch users', async () => {
  const { jazz, signIn } = await device()
  await signIn('bob')
  expect(jazz.status()).toMatchObject({ user: { id: 'ann' }, userMismatch: { owner: 'ann', signedIn: 'bob' } })
})

test('a room without users accepts changes', async () => {
  const { authors, likeOffline, signIn } = await device()
  await likeOffline('lobby')
  await signIn('ann')
  expect(authors()).toEqual([undefined])
})

test('a room can be handed over, and returns to its user', async () => {
  const { jazz, authors, likeOffline, signIn } = await device()
  await likeOffline('jazz')
  await handOverWork(jazz, 'bob')
  await signIn('bob')
  await signIn('ann')
  expect([authors(), jazz.status().user]).toEqual([['bob'], { id: 'ann' }])
})
