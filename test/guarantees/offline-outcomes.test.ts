// An operation that cannot reach enough members names that first, and reports no decision that nobody made.

import { quorum, register, strong } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import { type AskOptions, open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { describe, expect, test } from 'vitest'
import { slowCluster } from '../store/slow-stores'
import { type FullStore, withStores } from '../store/virtual-stores'
import { slow } from '../support/depth'
import { inVirtualTime } from '../support/virtual-time'

const calls = {
  'a strong update': (store, options) => store.stock.update(sold => sold + 1, options),
  'a strong read': (store, options) => store.stock.read(options),
  'a change of a strong set': (store, options) => store.seats.change(seats => seats.add('A1'), options),
  'a quorum write': (store, options) => store.motd.write(1, options),
  'a quorum read': (store, options) => store.votes.read(options),
  'a list of the members': (store, options) => store.members.list(options),
} satisfies Record<string, (store: FullStore, options?: AskOptions) => Promise<unknown>>

const startingWith = (text: string) => expect.stringMatching(new RegExp(`^${text}`))

describe.each(Object.entries(calls))('%s', slow, (_, given) => {
  const call: (store: FullStore, options?: AskOptions) => Promise<unknown> = given

  test(
    'fails at once when connecting has failed, and with a deadline waits for the connection',
    withStores(async stores => {
      const { client, far } = await slowCluster(stores, { members: ['a'] })
      const kim = await client('kim')
      expect(await stores.wait(call(kim))).toMatchObject({ kind: 'ok' })
      far.cut('kim', 'a')
      await stores.pass(1)
      const tookMs = stores.stopwatch()
      expect(await stores.wait(call(kim))).toEqual({ kind: 'failed', reason: 'Not connected: a.' })
      expect(tookMs()).toBe(0)
      const reason = 'Not connected: a. Timed out after 30000 ms.'
      expect(await stores.wait(call(kim, { deadline: '30s' }))).toEqual({ kind: 'failed', reason })
      const patient = call(kim, { deadline: '1m' })
      await stores.pass(50_000)
      far.heal('kim', 'a')
      expect(await stores.wait(patient)).toMatchObject({ kind: 'ok' })
    }),
  )

  test(
    'names the missing members first on a member without a majority',
    withStores(async stores => {
      const [a] = await stores.openMembers()
      for (const other of ['b', 'c']) stores.hub.cut('a', other)
      await stores.pass(1)
      expect(await stores.wait(call(a))).toEqual({ kind: 'failed', reason: 'Not connected: b, c.' })
    }),
  )
})

test(
  'a store that has never connected fails at once, also after a reload',
  withStores(async stores => {
    const storage = memoryStorage()
    const page = () => stores.open('kim', { storage, peers: [stores.hub.client('kim', 'a')] })
    const first = await page()
    const tookMs = stores.stopwatch()
    expect(await stores.wait(first.stock.read())).toMatchObject({ reason: startingWith('Not connected. ') })
    expect(tookMs()).toBe(0)
    const server = await stores.open('a', { members: ['a'], peers: [stores.hub.server('a')] })
    expect(await stores.wait(first.stock.read())).toMatchObject({ kind: 'ok' })
    await stores.wait(Promise.all([first.close(), server.close()]))
    expect(await stores.wait((await page()).stock.read())).toEqual({ kind: 'failed', reason: 'Not connected: a.' })
  }),
)

test(
  'a sale in flight is unknown as soon as its connection is permanently lost, and can be retried',
  slow,
  withStores(async stores => {
    const { client, far } = await slowCluster(stores, { members: ['a'], clientMs: 2000 })
    const kim = await client('kim')
    await stores.wait(calls['a strong update'](kim, {}))
    const sale = calls['a strong update'](kim, {})
    await stores.pass(1500)
    far.cut('kim', 'a')
    const tookMs = stores.stopwatch()
    const outcome = await stores.wait(sale)
    expect([outcome, tookMs()]).toMatchObject([{ kind: 'unknown', reason: startingWith('Not connected: a. ') }, 0])
    far.heal('kim', 'a')
    const operation = outcome.kind === 'unknown' ? outcome.operation : expect.unreachable()
    expect(await stores.wait(calls['a strong update'](kim, { operation }))).toMatchObject({ kind: 'ok', value: 2 })
  }),
)

test(
  'a connected server that stays silent ends an operation without a deadline',
  withStores(async stores => {
    const { client, far } = await slowCluster(stores, { members: ['a'] })
    const kim = await client('kim')
    await stores.pass(100)
    far.stall('kim', 'a')
    const tookMs = stores.stopwatch()
    const reason = 'No majority of the members answered.'
    expect([await stores.wait(kim.stock.read()), tookMs()]).toMatchObject([{ kind: 'failed', reason }, 10_000])
  }),
)

test(
  'over a WebSocket, an operation waits for the attempt to connect, and no longer',
  inVirtualTime(async time => {
    /** Fails after 7 s. */
    class Unreachable {
      onerror?: () => void
      constructor() {
        setTimeout(() => this.onerror?.(), 7000)
      }
      close(): void {}
    }
    const peers = [webSocket('ws://127.0.0.1', { WebSocket: Unreachable as never })]
    const store = await open({ stock: strong(register(0)) }, { peers, clock: time.clock })
    expect(await time.wait(store.stock.read())).toMatchObject({ kind: 'failed', reason: startingWith('Not connected') })
    expect(time.now()).toBeGreaterThanOrEqual(7000)
    expect(time.now()).toBeLessThan(7100)
    await time.wait(store.close())
  }),
)

describe('an error thrown from a value that may be stale is no decision', () => {
  const soldOut = (): never => {
    throw new Error('Sold out')
  }

  test.each(['cut', 'stall'] as const)(
    'on a member after a %s',
    slow,
    withStores(async (stores, fault) => {
      const [a] = await stores.openMembers()
      await stores.wait(a.stock.update(sold => sold + 1))
      await expect(stores.wait(a.stock.update(soldOut))).rejects.toThrow('Sold out')
      for (const other of ['b', 'c']) stores.hub[fault]('a', other)
      const reason = startingWith(fault === 'cut' ? 'Not connected: b, c' : 'No majority')
      expect(await stores.wait(a.stock.update(soldOut))).toMatchObject({ reason })
      expect(await stores.wait(a.votes.change(soldOut))).toMatchObject({ kind: 'failed' })
    }),
  )

  test(
    'on a client of a silent server',
    withStores(async stores => {
      const { client, far } = await slowCluster(stores, { members: ['a'] })
      const kim = await client('kim')
      await stores.wait(kim.stock.update(sold => sold + 1))
      far.stall('kim', 'a')
      expect(await stores.wait(kim.stock.update(soldOut, { deadline: '1s' }))).not.toMatchObject({ kind: 'ok' })
    }),
  )

  test(
    'with an engine that cannot be reached',
    withStores(async stores => {
      const engine = memoryEngine()
      const ann = await stores.open('ann', { peers: [], engine: { strong: engine.strong() } })
      await stores.wait(ann.stock.update(sold => sold + 1))
      engine.cut()
      const reason = startingWith('The engine cannot be reached')
      expect(await stores.wait(ann.stock.update(soldOut))).toMatchObject({ kind: 'failed', reason })
      engine.heal()
      await expect(stores.wait(ann.stock.update(soldOut))).rejects.toThrow('Sold out')
    }),
  )
})

test(
  'a member that is cut off still reads what needs only one member, also as a live value',
  inVirtualTime(async time => {
    const schema = { motd: quorum(register('hello'), { read: 1, write: 'all' }) }
    const store = await open(schema, { replica: 'a', members: ['a', 'b', 'c'], peers: [], clock: time.clock })
    store.motd.subscribe(() => {})
    expect(await time.wait(store.motd.read())).toMatchObject({ kind: 'ok', value: 'hello' })
    await time.pass(2000)
    expect(store.motd.value).toEqual({ kind: 'current', value: 'hello' })
    expect(await time.wait(store.motd.write('bye'))).toEqual({ kind: 'failed', reason: 'Not connected: b, c.' })
    await time.wait(store.close())
  }),
)
