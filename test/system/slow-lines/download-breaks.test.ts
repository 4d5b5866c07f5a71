// Downloads on a line that breaks after a fixed number of bytes, while the room keeps changing.
// @module-tag slow
// @module-tag long

import { causal, lwwMap, text } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { StoreOptions, Transport } from 'meldkit/store'
import { expect, test } from 'vitest'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

const schema = { rows: causal(lwwMap<string>()), doc: causal(text()), secret: causal(lwwMap<string>()) }
type Permissions = Awaited<ReturnType<NonNullable<StoreOptions['authorize']>>>
const readList = { read: ['rows', 'doc'] }
const connectionBytes = 150_000
const dataBytes = 500_000

async function room(time: VirtualTime, permissions: Permissions) {
  await preload()
  const { hub, random, openStore, closeAll, errors } = virtualGroup(time)
  const line = { permissions, free: Infinity, bytes: 0, content: '' }
  const limited = (transport: Transport): Transport => ({
    ...transport,
    start: host =>
      transport.start({
        ...host,
        connected: connection =>
          host.connected({
            ...connection,
            send(frame) {
              line.free -= frame.length
              if (line.free < 0) return
              line.bytes += frame.length
              line.content += Buffer.from(frame).toString('latin1')
              connection.send(frame)
            },
          }),
      }),
  })
  const peers = [limited(hub.server('hub'))]
  const server = await openStore(schema, { replica: 'hub', members: ['hub'], peers, authorize: () => line.permissions })
  hub.cut('ann', 'hub')
  const client = await openStore(schema, {
    replica: 'ann',
    storage: memoryStorage(),
    peers: [hub.client('ann', 'hub')],
  })
  const noise = (length: number) => Array.from({ length: length / 10 }, () => `${random()}`.padEnd(10)).join('')

  /** Connects for a while. `meanwhile` runs once the two have met. */
  async function connect(bytes: number, meanwhile?: () => Promise<void>): Promise<void> {
    line.free = bytes
    hub.heal('ann', 'hub')
    await time.pass(2000)
    await meanwhile?.()
    hub.cut('ann', 'hub')
    await time.pass(100)
  }

  /** Edits rows all over the map, and makes more changes than the server keeps. */
  function churn(): void {
    for (let i = 0; i < 100; i++) server.rows.change(rows => rows.set(`small${(random() >> 8) % 200}`, `${i}`))
    for (let i = 0; i < 1000; i++) server.doc.change(doc => doc.insert(doc.length, 'x'))
  }

  function fill(changes: number, rowsEach: number): void {
    for (let i = 0; i < changes; i++)
      server.rows.change(rows => {
        for (let j = 0; j < rowsEach; j++) rows.set(`${i} ${j}`, noise(dataBytes / changes / rowsEach))
      })
  }

  async function finish(): Promise<void> {
    for (let i = 0; i < 6 && (i === 0 || line.free < 0); i++) {
      await connect(connectionBytes)
      if (line.free < 0) churn()
    }
    expect(client.rows.value.size).toBe(server.rows.value.size)
    expect(Object.fromEntries(client.rows.value)).toEqual(Object.fromEntries(server.rows.value))
    expect(`${client.doc.value}`).toBe(`${server.doc.value}`)
    expect(line.bytes).toBeLessThan(1.2 * dataBytes)
    await closeAll()
    expect(errors).toEqual([])
  }

  server.doc.change(doc => doc.insert(0, 'Hello'))
  return { server, client, line, connect, churn, fill, finish, pass: time.pass }
}

const slowly = (
  title: string,
  permissions: Permissions,
  body: (given: Awaited<ReturnType<typeof room>>) => Promise<void>,
) =>
  test(
    title,
    { tags: ['slow'] },
    inVirtualTime(async time => body(await room(time, permissions))),
  )

const clients = { 'all permissions': true, 'a read list': readList, 'no history': { history: false } }

for (const [name, permissions] of Object.entries(clients)) {
  slowly(`the first sync of a client with ${name} finishes`, permissions, async ({ fill, finish }) => {
    fill(50, 10)
    await finish()
  })

  slowly(`a long change reaches a connected client with ${name}`, permissions, async given => {
    await given.connect(connectionBytes, async () => {
      given.fill(1, 500)
      await given.pass(100)
      given.churn()
    })
    await given.finish()
  })
}

slowly('a returning client keeps the whole changes that have arrived, in order', true, async given => {
  const { connect, fill, finish, churn, client } = given
  await connect(Infinity)
  fill(50, 10)
  await connect(connectionBytes)
  const { size } = client.rows.value
  expect(size).toBeGreaterThan(50)
  expect(client.rows.value.has(`${size / 10 - 1} 9`)).toBe(true)
  churn()
  await finish()
})

slowly('a reset finishes', readList, async ({ connect, fill, finish, line }) => {
  await connect(Infinity)
  fill(50, 10)
  line.permissions = true
  await finish()
})

slowly('a client that returns with fewer permissions gets nothing of its old download', true, async given => {
  const { server, connect, fill, finish, line } = given
  server.secret.change(secret => secret.set('code', 'swordfish'))
  fill(50, 10)
  await connect(connectionBytes)
  Object.assign(line, { permissions: readList, content: '', bytes: 0 })
  await finish()
  expect(line.content.includes('swordfish')).toBe(false)
})

for (const user of ['ann', 'eve'])
  slowly(
    `only ann resumes her download with text that is deleted by now: ${user}`,
    { history: false, user: 'ann' },
    async given => {
      const { server, connect, fill, line } = given
      server.doc.change(doc => doc.insert(0, 'swordfish'))
      fill(50, 10)
      await connect(connectionBytes / 2)
      server.doc.change(doc => doc.delete(0, 9))
      Object.assign(line, { permissions: { history: false, user }, content: '' })
      await connect(Infinity)
      expect(`${given.client.doc.value}`).toBe('Hello')
      expect(line.content.includes('swordfish')).toBe(user === 'ann')
    },
  )
