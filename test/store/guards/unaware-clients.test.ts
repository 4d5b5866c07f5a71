// The server enforces permissions on clients that do not know or ignore them.
// @module-tag slow

import { pnCounter, quorum, register, strong } from 'meldkit'
import { open, type Rejection, type StoreOptions, type Transport } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { FrameWriter } from '../../../src/runtime/connections/frame'
import { encodeWelcome } from '../../../src/runtime/connections/handshake'
import { closedAfterEach, localFields, pause, quick, until } from '../support'

const schema = {
  ...localFields,
  stock: strong(register(10)),
  votes: quorum(pnCounter()),
}
const opened = closedAfterEach()

/** Wraps a transport, and strips the permissions from the welcome. */
const unaware = ({ label, start }: Transport): Transport => ({
  label,
  start: host =>
    start({
      ...host,
      connected(connection) {
        const writer = new FrameWriter(host.frameBytesMax)
        writer.frames('hello')
        const welcome = writer.frames('welcome', encodeWelcome(undefined))[0]!
        let [sent, received] = [0, 0]
        const handlers = host.connected({
          ...connection,
          send: frame => connection.send(sent++ === 1 ? welcome : frame),
        })
        return { ...handlers, frame: frame => handlers.frame(received++ === 1 ? welcome : frame) }
      },
    }),
})

async function serve(options: StoreOptions) {
  const hub = inProcessHub({ reconnectMs: 1 })
  const peers = [hub.transport('server')]
  const server = await open(schema, { replica: 'server', members: ['server'], peers, sync: quick, ...options })
  const reported: Rejection[] = []
  const onRejected = (rejection: Rejection) => reported.push(rejection)
  const client = await open(schema, {
    replica: 'client',
    peers: [unaware(hub.transport('client'))],
    sync: quick,
    onRejected,
  })
  opened.push(server, client)
  expect(await client.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
  expect(client.status().readOnly).toEqual([])
  return { server, client, told: reported }
}

test.each<[string, StoreOptions]>([
  ['a reader', { authorize: () => ({}) }],
  ['a client whose changes canApply forbids', { authorize: () => true, canApply: () => false }],
])('%s cannot change anything', async (_, options) => {
  const { server, client, told: reported } = await serve(options)
  client.cart.change(cart => cart.add('milk'))
  client.transaction('eventual', edit => {
    edit.likes.increment()
    edit.price.set(2)
  })
  client.notes.change(notes => notes.insert(0, 'x'))
  client.seen.change(seen => seen.add('x'))
  client.cursor.change(cursor => cursor.set(7))
  const other = await open(schema, { replica: 'admin' })
  other.cart.change(cart => cart.add('by an admin'))
  client.import(other.export())
  await other.close()
  const deadline = '1s'
  const outcomes = await Promise.all([
    client.stock.update(() => 0, { deadline }),
    client.votes.change(votes => votes.increment(), { deadline }),
    client.members.add(['client'], { deadline }),
    client.members.remove(['server'], { deadline }),
  ])
  expect(outcomes.map(({ kind }) => kind)).not.toContain('ok')
  // The client undoes its changes, and continues with the server's data.
  await until(() => client.cart.value.size + client.likes.value + client.notes.value.length === 0)
  await until(() => new Set(reported.flatMap(({ data }) => data)).size >= 5)
  await pause(50)
  expect([server.cart.value.size, server.likes.value, `${server.notes.value}`]).toEqual([0, 0, ''])
  expect([server.price.value, server.cursor.value]).toMatchObject([{ value: 1 }, 0])
  const seen = await server.seen.read()
  expect(seen.kind === 'ok' && seen.value.value.size).toBe(0)
  expect(await server.stock.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 10 })
  expect(await server.votes.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 0 })
  expect(server.status().members).toEqual(['server'])
  server.cart.change(cart => cart.add('bread'))
  await until(() => client.cart.value.has('bread'))
})
