// A quorum map of a room is a snapshot with a log: feeds, reports and backups have both.
// @module-tag slow

import { EventEmitter } from 'node:events'
import { lwwMap, quorum } from 'meldkit'
import { readRoom, rooms } from 'meldkit/rooms'
import { expect, onTestFinished, test } from 'vitest'
import { feedTable } from './feeds/feed-table'
import { revisionTable, until } from './support'

const schema = { seats: quorum(lwwMap<number>()) }

test('a feed gets each changed row once, across snapshots, and a backup has the log', async () => {
  const table = feedTable<typeof schema>(['seats'])
  const { hooks } = revisionTable()
  const server = await rooms(schema, { server: new EventEmitter(), ...hooks, feeds: { sql: table.feed } })
  onTestFinished(() => server.close())
  const { seats } = await server.open('a')
  await seats.change(edit => Array.from({ length: 300 }, (_, i) => edit.set(`old ${i}`, i ** 3)))
  await until(() => Object.keys(table.rowsOf('a')).length === 300)
  table.batches.length = 0
  const keys = Array.from({ length: 30 }, (_, i) => `old ${i}`)
  for (const key of keys) await seats.change(edit => edit.delete(key))
  await until(() => Object.keys(table.rowsOf('a')).length === 270)
  expect(table.batches.flatMap(({ rows }) => rows.map(({ key }) => key)).sort()).toEqual(keys.sort())
  expect((await readRoom(schema, 'a', { load: hooks.load })).value.seats.size).toBe(270)
  await server.restore('b', await server.backup('a'))
  expect(await (await server.open('b')).seats.read()).toMatchObject({ value: { size: 270 } })
})
