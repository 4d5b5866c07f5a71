// The records that began with 7355b2a: the user of a storage, kept windows, the list of private maps, and the list of
// servers of a `quorumKv`. Ann is in the red team, which has the even issues. Her device has one pending issue.

import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { eventual, lwwMap, strong } from 'meldkit'
import { quorumKv } from 'meldkit/quorum'
import { rooms } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { OtherUserError, open, rulesOf } from 'meldkit/store'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { emptiable, okValue } from '../quorum/support/kv'
import { deadline, socketTo, urlOf } from '../rooms/support'
import { slow } from '../support/depth'
import { root } from '../support/source'

const withoutIssues = { teams: eventual(lwwMap<string[]>()), seats: strong(lwwMap<{ number: number }>()) }
const schema = { ...withoutIssues, issues: eventual(lwwMap<{ number: number; team: string }>()) }
const rules = rulesOf<typeof schema, { id: string }>(schema, {
  issues: { readRows: ({ user, value }) => ({ where: { team: value.teams.get(user.id) ?? [] } }) },
})
const newest = { sortBy: 'number', descending: true, limit: 5 } as const

const folder = join(root, 'test/released/7355b2a')
const written = JSON.parse(readFileSync(join(folder, 'teams.json'), 'utf8'))

let copy: string

// Kept rows expire after seven days, so the tests run ten minutes after the data was written.
beforeEach(() => {
  const now = Date.now
  const shiftMs = written.writtenAt + 600_000 - now()
  vi.spyOn(Date, 'now').mockImplementation(() => now() + shiftMs)
  const path = mkdtempSync(join(tmpdir(), 'meldkit-released-'))
  onTestFinished(() => rmSync(path, { recursive: true, force: true }))
  cpSync(join(folder, 'teams'), path, { recursive: true })
  copy = path
})
afterEach(() => vi.restoreAllMocks())

async function device(user: string, url?: string) {
  const store = await open(schema, {
    user,
    credentials: user,
    onDemand: ['issues', 'seats'],
    keepRows: '7d',
    storage: classicLevelStorage(join(copy, 'device')),
    peers: url === undefined ? [] : [socketTo(`${url}/team`)],
  })
  onTestFinished(() => store.close())
  return store
}

async function serve<Fields extends typeof withoutIssues>(fields: Fields, options = {}) {
  const db = new ClassicLevel(join(copy, 'server'))
  const server = await rooms(fields, {
    port: 0,
    host: '127.0.0.1',
    authorize: ({ credentials: id }) => ({ write: true, user: { id } }),
    storage: room => levelStorage(db.sublevel(Buffer.from(room).toString('hex'))),
    ...options,
  })
  onTestFinished(() => server.close().then(() => db.close()))
  return server
}

test('the device refuses another user', async () => {
  await expect(device('bob')).rejects.toBeInstanceOf(OtherUserError)
})

test('the device shows its kept windows while offline', slow, async () => {
  const { issues, seats } = await device('ann')
  const windows = [issues.rows(newest), seats.rows(newest)]
  for (const each of windows) each.subscribe(() => {})
  await expect
    .poll(() => windows.map(({ value }) => `${value.keys.join(' ')} of ${value.total}`))
    .toEqual(['draft i198 i196 i194 i192 of 101', 's19 s18 s17 s16 s15 of 20'])
})

test('a server without the private map withholds its rows', slow, async () => {
  const peers = [socketTo(`${urlOf(await serve(withoutIssues))}/team`)]
  const stranger = await open(schema, { credentials: 'bob', peers, onError() {} })
  onTestFinished(() => stranger.close())
  expect(await stranger.synced(deadline)).toMatchObject({ kind: 'ok' })
  expect([stranger.teams.value.size, stranger.issues.value.size]).toEqual([1, 0])
})

test('the server has all rows, and receives the pending one', slow, async () => {
  const server = await serve(schema, { rules })
  const room = await server.open('team')
  expect(await (await device('ann', urlOf(server))).synced(deadline)).toMatchObject({ kind: 'ok' })
  expect([room.issues.value.size, room.issues.value.get('draft')]).toEqual([201, { number: 500, team: 'red' }])
  expect(await room.seats.read(deadline)).toMatchObject({ value: { size: 20 } })
})

test('quorumKv reads its value, and refuses other servers', async () => {
  const { servers, held } = emptiable()
  for (const [name, texts] of held)
    for (const [key, text] of Object.entries<string>(written.servers[name])) texts.set(key, text)
  expect(okValue(await quorumKv(servers).get('kept'))).toBe(1)
  const others = emptiable().servers
  expect(await quorumKv({ a: servers.a!, d: others.b!, e: others.c! }).get('kept')).toMatchObject({ kind: 'failed' })
})
