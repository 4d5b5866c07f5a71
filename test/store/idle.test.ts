// Idle stores cost one shared timer and an occasional heartbeat.
// @module-tag slow
import { eventual, lwwMap, text } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { ownTime } from './support'

test('idle stores share one timer, and track the last message of each peer', async () => {
  const { clock, pass, count } = ownTime()
  let messages = 0
  const observer = { transferred: () => void messages++ }
  const stores = []
  for (const document of ['one', 'two', 'three']) {
    const hub = inProcessHub()
    for (const replica of ['server', 'client']) {
      const schema = { notes: eventual(text()), rows: eventual(lwwMap<number>()) }
      stores.push(await open(schema, { replica, store: document, peers: [hub.transport(replica)], clock, observer }))
    }
  }
  for (const store of stores) store.rows.change(rows => rows.set(store.status().replica, 1))
  await pass(60_000)
  expect(stores.map(store => store.rows.value.size)).toEqual(Array(6).fill(2))
  expect(count()).toBe(1)
  const before = messages
  const startMs = clock.wallMs()
  await pass(600_000)
  expect([messages - before, count()]).toEqual([0, 1])
  const lastSeen = Object.values(stores[0]?.status().peers ?? {}).map(({ heardMs = 0 }) => heardMs - startMs)
  expect(lastSeen.length).toBe(1)
  expect(lastSeen[0]).toBeGreaterThanOrEqual(570_000)
  await Promise.all(stores.map(store => store.close()))
  expect(count()).toBe(0)
})
