// Waiting for a server whose disk is slow. Room clients are tested in rooms/client/unsaved.test.ts.

import { eventual, pnCounter, register, strong } from 'meldkit'
import { action, actionsOf, callsOf, type Store, savedByServer } from 'meldkit/store'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { errorNaming } from '../support/naming'
import { inWorld, type OpenOptions, type World } from '../support/world/world'

const schema = { likes: eventual(pnCounter()), stock: strong(register(0)) }
const actions = actionsOf(schema)({ ping: action(z.string(), () => true) })
type Client = Store<typeof schema>

async function clientIn(world: World, options: OpenOptions = {}) {
  const [address, disk] = [world.address(), world.disk()]
  const authorize: OpenOptions['authorize'] = (_, { credentials }) =>
    credentials !== 'banned' && { user: 'ann', write: true, strong: true, actions: true }
  const server = await world.open(schema, {
    replica: 'hub',
    members: ['hub'],
    peers: [address],
    disk,
    authorize,
    actions,
  })
  const line = address.line()
  const client = await world.open(schema, { peers: [line], ...options })
  await world.pass(200)
  disk.delayMs = 500
  return { server, client, line }
}

const like = (store: Client) => store.likes.change(likes => likes.increment())
const ping = (store: Client, options: object) => Reflect.get(callsOf(store), 'ping')('hi', options)
const failedWith = (reason: RegExp) => ({ kind: 'failed', reason: expect.stringMatching(reason) })

test.each<[string, (client: Client, exported: Uint8Array) => unknown]>([
  ['a change', like],
  ['an import', (client, exported) => client.import(exported)],
  ['a strong change', client => client.stock.update(() => 1)],
])('savedByServer waits until %s is on the disk of the server', (_, work) =>
  inWorld({}, async world => {
    const { client } = await clientIn(world)
    const other = await world.open(schema, { replica: 'other' })
    like(other)
    work(client, other.export())
    expect(await world.wait(savedByServer(client, { deadline: 400 }))).toEqual(failedWith(/saved\. Timed out/))
    expect(await world.wait(savedByServer(client))).toMatchObject({ kind: 'ok' })
  }),
)

test.each([{ otherwise: 'queue' }, { deadline: '1m' }])('savedByServer waits for an offline call with %j', options =>
  inWorld({}, async world => {
    const { client, line } = await clientIn(world)
    line.cut()
    await world.pass(10)
    expect(await world.wait(savedByServer(client, { deadline: 1 }))).toMatchObject({ kind: 'ok' })
    ping(client, options)
    await world.pass(10)
    expect(await world.wait(savedByServer(client, { deadline: 400 }))).toEqual(failedWith(/not connected/))
    line.heal()
    expect(await world.wait(savedByServer(client, { deadline: '30s' }))).toMatchObject({ kind: 'ok' })
  }),
)

test('savedByServer refuses a server, a store without peers, and other values', () =>
  inWorld({}, async world => {
    for (const store of [(await clientIn(world)).server, await world.open(schema)])
      await expect(savedByServer(store)).rejects.toEqual(errorNaming('argument', 'no server'))
    await expect(savedByServer(7 as never)).rejects.toEqual(errorNaming('argument', 'open store', '7'))
  }))

test.each([
  ['ann', true, true],
  ['ann', false, false],
  [undefined, true, false],
])('with the user %s and a storage (%s), close waits until the server has saved: %s', (user, hasDisk, waits) =>
  inWorld({}, async world => {
    const { client } = await clientIn(world, { user, ...(hasDisk && { disk: world.disk() }) })
    like(client)
    const { monotonicMs } = world.process('stopwatch').clock
    const startMs = monotonicMs()
    await world.close(client)
    expect(monotonicMs() - startMs).toSatisfy(ms => ms < 3000 && ms >= 500 === waits)
  }),
)

test('synced names what is missing at its deadline, and fails at once on a refusal only without one', () =>
  inWorld({}, async world => {
    const { server, client, line } = await clientIn(world)
    const synced = (store: Client, options = {}) => world.wait(store.synced(options))
    line.cut()
    like(client)
    expect(await synced(client, { deadline: 10 })).toEqual(failedWith(/^1 changes have not reached/))
    const newcomer = await world.open(schema, { peers: [line], credentials: 'banned' })
    expect(await synced(newcomer, { deadline: 10 })).toEqual(failedWith(/^No peer/))
    line.heal()
    expect(await synced(newcomer)).toEqual(failedWith(/refused: [^.]*\.$/))
    expect(await synced(newcomer, { deadline: 10 })).toEqual(failedWith(/refused.*Timed out/))
    await world.close(server)
    expect(() => server.permit('ann', {})).toThrow(errorNaming('closed', 'closed'))
    await expect(server.backup({} as never)).rejects.toEqual(errorNaming('closed', 'closed'))
  }))
