// A deployment of b8cbf21, and the same of 7355b2a: a server of rooms with private rows, a strong map, a follow-up and
// a feed. Ann has cached rows, three pending changes and a queued call. tracker.json has the values that the release
// showed, the feed's copy, a backup, and the records of a `quorumKv`.

import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import * as m from 'meldkit'
import { getMarkdown } from 'meldkit/document/markdown'
import { quorumKv } from 'meldkit/quorum'
import { rooms } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { action, actionsOf, callsOf, open, rulesOf, type Store } from 'meldkit/store'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { deadline, socketTo, urlOf } from '../rooms/support'
import { slow } from '../support/depth'
import { root } from '../support/source'
import { plain } from './plain'

const Task = m.struct({
  owner: m.lwwRegister(''),
  state: m.lwwRegister('open'),
  due: m.lwwRegister<Date | null>(null),
  votes: m.pnCounter(),
})
const schema = {
  tasks: m.eventual(m.orMap(Task)),
  reminders: m.eventual(m.pnCounter()),
  outline: m.eventual(m.tree(m.lwwRegister(''))),
  page: m.causal(m.richDocument()),
  numbers: m.strong(m.lwwMap<number>()),
}
const rules = rulesOf<typeof schema, { id: string }>(schema, {
  tasks: {
    read: ({ user, row }) => row.owner === user.id,
    write: ({ after }) => after?.state !== 'forbidden' || 'No such state',
  },
})
const actions = actionsOf(schema)({
  number: action(z.object({ id: z.string() }), ({ edit, value }, { id }) =>
    edit.numbers.set(id, value.numbers.size + 1),
  ),
  remind: action(z.object({}), ({ edit }) => edit.reminders.increment()),
})

const numbers = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`t${i}`, i + 1]))

/** Returns all rows. Only the votes of the first one have changed since they were written. */
const tasksWith = (votes: number) =>
  Array.from({ length: 300 }, (_, i) => {
    const task = {
      owner: i % 2 ? 'bob' : 'ann',
      state: i % 3 ? 'done' : 'open',
      due: new Date(i * 864e5),
      votes: i === 0 ? votes : 1,
    }
    return [`t${i}`, task] as const
  })

function copyOfTracker(folder: string): string {
  const copy = mkdtempSync(join(tmpdir(), 'meldkit-released-'))
  onTestFinished(() => rmSync(copy, { recursive: true, force: true }))
  cpSync(join(folder, 'tracker'), copy, { recursive: true })
  return copy
}

async function client(copy: string, url?: string, rejections: string[] = []) {
  const store = await open(schema, {
    credentials: 'ann',
    onDemand: ['tasks'],
    storage: classicLevelStorage(join(copy, 'ann')),
    peers: url === undefined ? [] : [socketTo(`${url}/team`)],
    onRejected: ({ reason }) => void rejections.push(reason),
  })
  onTestFinished(() => store.close())
  return store
}

async function serve(copy: string, fed: Record<string, { position: string; votes: Record<string, number> }>) {
  const db = new ClassicLevel(join(copy, 'server'))
  const server = await rooms(schema, {
    port: 0,
    host: '127.0.0.1',
    rules,
    actions,
    authorize: ({ credentials: id }) => ({ write: true, actions: true, user: { id } }),
    storage: room => levelStorage(db.sublevel(Buffer.from(room).toString('hex'))),
    feeds: {
      copy: {
        fields: ['tasks'],
        position: async room => fed[room]?.position,
        async apply({ room, to, isWhole, rows }) {
          const votes = isWhole ? {} : fed[room]!.votes
          for (const { key, value } of rows) votes[key as string] = (value as m.Value<typeof Task>).votes
          fed[room] = { position: to, votes }
        },
      },
    },
  })
  const close = () => server.close().then(() => db.close())
  onTestFinished(close)
  return { server, close }
}

async function contentOf(room: Store<typeof schema>) {
  const read = await room.numbers.read(deadline)
  return {
    tasks: Object.fromEntries(room.tasks.value),
    reminders: room.reminders.value,
    outline: plain(room.outline.value),
    page: getMarkdown(room.page),
    numbers: read.kind === 'ok' ? Object.fromEntries(read.value) : read,
  }
}

describe.each(['b8cbf21', '7355b2a'])('version %s', version => {
  const folder = join(root, 'test/released', version)
  const written = JSON.parse(readFileSync(join(folder, 'tracker.json'), 'utf8'))

  // A queued call expires after 30 days, so the tests run ten minutes after the data was written.
  beforeEach(() => {
    const now = Date.now
    const shiftMs = written.writtenAt + 600_000 - now()
    vi.spyOn(Date, 'now').mockImplementation(() => now() + shiftMs)
  })
  afterEach(() => vi.restoreAllMocks())

  test('the client shows its cached rows, pending changes and queued call while offline', slow, async () => {
    const ann = await client(copyOfTracker(folder))
    const cached = Object.fromEntries(tasksWith(111).filter((_, i) => i % 6 === 0))
    expect(Object.fromEntries(ann.tasks.value)).toEqual({ ...cached, t6: { ...cached.t6, state: 'forbidden' } })
    expect({ outline: plain(ann.outline.value), page: getMarkdown(ann.page) }).toEqual(written.shown)
    await vi.waitFor(
      () => expect(callsOf<typeof actions>(ann).pending).toMatchObject([{ args: { id: 'queued' } }]),
      30_000,
    )
    expect([ann.status().damaged, ann.status().kept]).toEqual([[], []])
  })

  test('every change, call and follow-up counts once, also after a restart', { tags: 'slow' }, async () => {
    const copy = copyOfTracker(folder)
    const fed = structuredClone(written.copy)
    const rejections: string[] = []
    const tasks = tasksWith(111)
    for (const _ of ['update', 'restart']) {
      const { server, close } = await serve(copy, fed)
      const room = await server.open('team')
      const ann = await client(copy, urlOf(server), rejections)
      expect(await ann.synced(deadline)).toMatchObject({ kind: 'ok' })
      await vi.waitFor(async () => {
        expect(callsOf<typeof actions>(ann).pending).toEqual([])
        expect(await contentOf(room)).toEqual({
          ...written.shown,
          tasks: Object.fromEntries(tasks),
          reminders: 1,
          numbers: { ...numbers, queued: 21 },
        })
        expect(fed.team.votes).toEqual(Object.fromEntries(tasks.map(([key, { votes }]) => [key, votes])))
        expect(rejections).toEqual(['No such state'])
      }, 30_000)
      expect([room.status().damaged, room.status().recovering]).toEqual([[], {}])
      await ann.close()
      await close()
    }
  })

  test('the backup restores completely', { tags: 'slow' }, async () => {
    const { server } = await serve(copyOfTracker(folder), structuredClone(written.copy))
    await server.restore('earlier', new Uint8Array(Buffer.from(written.backup, 'base64')))
    expect(await contentOf(await server.open('earlier'))).toEqual({
      ...written.shown,
      tasks: Object.fromEntries(tasksWith(1)),
      reminders: 0,
      numbers,
    })
  })

  test('quorumKv reads its value and its deletion', async () => {
    function backendOf(name: string) {
      const data = new Map<string, string>(Object.entries(written.servers[name]))
      return {
        get: async (key: string) => data.get(key),
        async compareAndSet(key: string, expected: string | undefined, next: string) {
          if (data.get(key) !== expected) return false
          data.set(key, next)
          return true
        },
      }
    }
    const kv = quorumKv({ a: backendOf('a'), b: backendOf('b'), c: backendOf('c') })
    expect(await kv.get('kept', deadline)).toMatchObject({ kind: 'ok', value: { at: new Date(5), count: 1 } })
    expect(await kv.get('deleted', deadline)).toMatchObject({ kind: 'ok', value: undefined })
  })
})
