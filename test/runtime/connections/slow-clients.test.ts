// A slow client delays no other, and receives several changes merged into one when it catches up.
// @module-tag slow

import { eventual, text } from 'meldkit'
import type { Connection, Transport } from 'meldkit/store'
import { expect, test } from 'vitest'
import { inProcessHub } from '../../../src/adapters/transport/in-process'
import { open } from '../../../src/store/index'
import { closedAfterEach, until } from '../../store/support'

const opened = closedAfterEach()

/** Blocks the first connection of a transport while `isFull`. `sent` counts its frames. */
function narrow({ label, start }: Transport) {
  const first = { isFull: false, sent: 0 }
  let known: Connection | undefined
  const transport: Transport = {
    label,
    start: host =>
      start({
        ...host,
        connected(connection) {
          known ??= connection
          if (known !== connection) return host.connected({ ...connection, isIncoming: true })
          return host.connected({
            ...connection,
            isIncoming: true,
            send(frame) {
              first.sent++
              connection.send(frame)
            },
            bufferedBytes: () => (first.isFull ? 200_000 : 0),
          })
        },
      }),
  }
  return { first, transport }
}

test('a slow client gets merged changes, and the status shows that it is slow', async () => {
  const hub = inProcessHub({ reconnectMs: 2 })
  const schema = { notes: eventual(text()) }
  const { first, transport } = narrow(hub.transport('server'))
  const enter = async (replica: string, peers = [hub.transport(replica)]) => {
    const store = await open(schema, { replica, peers })
    opened.push(store)
    return store
  }
  const server = await enter('server', [transport])
  const slow = await enter('slow')
  await until(() => server.status().peers.slow?.isConnected === true, 'slow')
  hub.cut('slow', 'quick')
  const quick = await enter('quick')
  let letters = 0
  const write = async () => {
    server.notes.change(notes => notes.insert(0, 'x'))
    letters++
    await until(() => quick.notes.value.length === letters, `letter ${letters}`)
  }
  await write()
  await until(() => slow.notes.value.length === 1, 'the first letter')
  first.isFull = true
  let before: number
  do {
    before = first.sent
    await write()
  } while (first.sent > before || server.status().peers.slow?.isSlow !== true)
  const most = letters
  for (let i = 0; i < 20; i++) await write()
  expect([first.sent - before, server.status().peers.quick?.isSlow]).toEqual([0, false])
  expect(slow.notes.value.length).toBeLessThan(most)
  first.isFull = false
  await until(() => slow.notes.value.length === letters, 'the rest')
  expect(first.sent - before).toBeLessThanOrEqual(3)
  expect(server.status().peers.slow?.isSlow).toBe(false)
})
