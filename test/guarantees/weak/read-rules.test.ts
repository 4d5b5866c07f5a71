// Read rules of weak fields.
// @module-tag deep

import { eventual, lwwRegister, pnCounter, presence, weak } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { type RoomWeakRules, rulesOf, type Store, type StoreOptions, type Transport } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { messagePort } from 'meldkit/transport/message-port'
import { describe, expect, test } from 'vitest'
import { withDatagrams } from '../../adapters/transport/lossy-datagrams'
import { virtualGroup } from '../../store/virtual-group'
import { byDepth, slow } from '../../support/depth'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

type Viewing = { issue: string; at?: number }
type User = { id: string; issues: string[] }

const score = eventual(pnCounter())
const schema = {
  viewing: weak(presence<Viewing>(), { expire: '2m' }),
  pointer: weak(lwwRegister<Viewing>({ issue: 'none' }), { expire: '5s', repeat: false }),
  score,
}
type Client = Store<typeof schema>
type Rule = RoomWeakRules<Viewing, User, { readonly score: number }>

const byUser: Rule = { read: ({ user, other }) => user.issues.includes(other.issue) }
const sameIssue: Rule = {
  read: ({ own, other }) => own?.issue === other.issue,
  write: ({ user, after }) => user.issues.includes(after.issue),
}

/** Cy sees no entry while the score is odd. */
const isSuspended = (id: string, score: number) => id === 'cy' && score % 2 === 1
const unlessSuspended: Rule = {
  ...sameIssue,
  read: ({ user, own, other, value }) => own?.issue === other.issue && !isSuspended(user.id, value.score),
}

const names = ({ viewing }: Client) => [...viewing.value.keys()].join(' ')

/** Message ports in virtual time, for two names. */
function ports() {
  const ends = new Map<string, EventTarget>()
  return {
    transport(name: string) {
      const postMessage = (data: unknown) =>
        setTimeout(() => {
          for (const [other, end] of ends) if (other !== name) end.dispatchEvent(new MessageEvent('message', { data }))
        })
      const port = Object.assign(new EventTarget(), { postMessage })
      ends.set(name, port)
      return messagePort(port, { firstMs: 10 })
    },
  }
}

async function office(time: VirtualTime, rule: Rule, seed?: number) {
  const group = virtualGroup(time, seed)
  const { hub, openStore, random } = group
  const below = (count: number) => Math.floor((random() / 2 ** 32) * count)
  const issues: Record<string, string[]> = { ann: ['open', 'SECRET'], bob: ['open'], cy: ['open', 'SECRET'] }
  const grant = (id: string) => ({ write: true, user: { id, issues: issues[id] ?? [] } })
  /** The bytes that each user has received. */
  const received: Record<string, string> = {}
  function watched(transport: Transport, user: string): Transport {
    const record = (bytes: Uint8Array) => (received[user] += Buffer.from(bytes).toString('latin1'))
    received[user] ??= ''
    return withDatagrams(transport, {
      delays: bytes => (record(bytes) && seed ? Array.from({ length: below(3) }, () => below(20) ** below(4)) : [0]),
      stallMs: bytes => (record(bytes) && seed && below(10) === 0 ? below(300) : 0),
    })
  }
  const serving: StoreOptions = {
    replica: 'server',
    storage: memoryStorage(),
    peers: [watched(hub.server('server'), 'server')],
    authorize: (_, { credentials }) => (credentials === 'edge' ? { write: true, forward: true } : grant(credentials)),
  }
  const rules = rulesOf<typeof schema, User>(schema, { viewing: rule, pointer: rule })
  const serve = () => openStore(schema, { ...serving, rules })
  await preload()
  return {
    ...group,
    ...{ issues, grant, received, serving, rules, serve, below },
    server: await serve(),
    async join(
      replica: string,
      { user = replica, to = 'server', peers = [] as Transport[] } = {},
      more?: StoreOptions,
    ) {
      const all = to ? [watched(hub.client(replica, to), user), ...peers] : peers
      const store = await openStore(schema, { replica, credentials: user, peers: all, ...more })
      await time.pass(50)
      return store
    },
    async view(store: Client, issue: string) {
      store.viewing.change(me => me.set({ issue }))
      await time.pass(50)
    },
  }
}

const story = (name: string, rule: Rule, run: (world: Awaited<ReturnType<typeof office>>) => Promise<void>) =>
  test(
    name,
    inVirtualTime(async time => {
      const world = await office(time, rule)
      await run(world)
      expect(world.received.bob ?? '').not.toContain('SECRET')
      expect(world.errors).toEqual([])
    }),
  )

describe('an entry', () => {
  story('reaches only the users who may read it', byUser, async ({ join, view, received, pass }) => {
    const ann = await join('ann')
    await view(ann, 'SECRET')
    const all = [await join('bob'), await join('cy')]
    expect(all.map(names)).toEqual(['', 'ann'])
    expect(received.cy).toContain('SECRET')
    await pass(3000)
    const before = received.bob
    await view(ann, 'SECRET')
    expect(received.bob).toBe(before)
    expect(before).not.toContain('ann')
    await view(ann, 'open')
    expect(all.map(names)).toEqual(['ann', 'ann'])
    await view(ann, 'SECRET')
    expect(all.map(names)).toEqual(['', 'ann'])
  })

  story('appears and disappears when only the reader moves', sameIssue, async ({ join, view, pass }) => {
    await view(await join('ann'), 'SECRET')
    await view(await join('bob'), 'open')
    const cy = await join('cy')
    expect(names(cy)).toBe('')
    for (const issue of ['open', 'SECRET', 'open', 'SECRET']) {
      await view(cy, issue)
      expect(names(cy)).toBe(issue === 'open' ? 'bob cy' : 'ann cy')
    }
    cy.viewing.change(me => me.leave())
    await pass(50)
    expect(names(cy)).toBe('')
  })

  story('of a register disappears when the own value expires', sameIssue, async ({ join, pass }) => {
    const ann = await join('ann')
    const cy = await join('cy')
    cy.pointer.change(me => me.set({ issue: 'open' }))
    await pass(3000)
    ann.pointer.change(me => me.set({ issue: 'open', at: 1 }))
    await pass(1900)
    expect(cy.pointer.value.at).toBe(1)
    await pass(200)
    expect(cy.pointer.value.issue).toBe('none')
  })

  for (const rule of [byUser, sameIssue])
    for (const how of ['permit', 'a reconnect'])
      story(`follows new permissions after ${how}, with ${Object.keys(rule)}`, rule, async world => {
        const { join, view, server, hub, issues, grant, pass } = world
        await view(await join('ann'), 'SECRET')
        const cy = await join('cy')
        await view(cy, 'SECRET')
        for (const allowed of [[], ['SECRET', 'other']]) {
          issues.cy = allowed
          if (how === 'permit') server.permit('cy', grant('cy'))
          else hub.cut('cy', 'server')
          await pass(100)
          hub.heal('cy', 'server')
          await pass(500)
          expect(names(cy)).toBe(allowed.length > 0 ? 'ann cy' : 'cy')
        }
      })

  story('is not revealed by a forbidden own value, or by taking a name', sameIssue, async ({ join, view, hub }) => {
    await view(await join('ann'), 'SECRET')
    await view(await join('cy'), 'SECRET')
    hub.cut('cy', 'server')
    const bob = await join('bob', {}, { replica: 'cy' })
    expect([bob.status().server.isConnected, names(bob)]).toEqual([true, ''])
    await view(bob, 'SECRET')
    expect(names(bob)).toBe('cy')
  })

  story('reaches a page through its worker, by the value of the page', sameIssue, async ({ join, view }) => {
    const port = ports()
    await view(await join('ann'), 'SECRET')
    await join('worker', { user: 'cy', peers: [port.transport('worker')] })
    const page = await join('page', { to: '', peers: [port.transport('page')] })
    for (const issue of ['SECRET', 'open', 'SECRET']) {
      await view(page, issue)
      expect(names(page)).toBe(issue === 'open' ? 'page' : 'ann page')
    }
  })

  story('is not passed to a peer with a server of its own', sameIssue, async ({ join, view }) => {
    const tabs = ports()
    await view(await join('ann'), 'SECRET')
    const first = await join('first', { user: 'cy', peers: [tabs.transport('first')] })
    const second = await join('second', { user: 'cy', peers: [tabs.transport('second')] })
    await view(first, 'SECRET')
    await view(second, 'open')
    expect([first, second].map(names)).toEqual(['ann first', 'second'])
  })

  story('is not passed to another device that has lost its server', byUser, async ({ join, view, hub }) => {
    const call = inProcessHub()
    const cy = await join('cy', { peers: [call.transport('cy')] })
    const bob = await join('bob', { peers: [call.transport('bob')] })
    hub.cut('bob', 'server')
    await view(await join('ann'), 'SECRET')
    expect([names(cy), names(bob), bob.status().server.isConnected]).toEqual(['ann', '', true])
  })

  story('is filtered by the edge that a client uses', byUser, async ({ join, view, hub, serving, rules }) => {
    const listener = withDatagrams(hub.server('edge'), { delays: () => [0] })
    await join('edge', { peers: [listener] }, { authorize: serving.authorize!, rules })
    await view(await join('ann'), 'SECRET')
    expect([await join('bob', { to: 'edge' }), await join('cy', { to: 'edge' })].map(names)).toEqual(['', 'ann'])
  })

  story('stays private after a rollback to a schema without its field', byUser, async world => {
    const { join, view, server, openStore, serving, wait } = world
    await wait(server.close())
    await openStore({ score }, serving)
    await view(await join('ann'), 'SECRET')
    const bob = await join('bob')
    expect([bob.status().server.isConnected, names(bob)]).toEqual([true, ''])
  })

  for (const [problem, read] of Object.entries({
    'reading .issue': ({ own }: { own: Viewing }) => own.issue !== '',
    'must be synchronous': async () => true,
  }))
    story(`is hidden if its rule fails: ${problem}`, { read: read as never }, async ({ join, view, errors }) => {
      const bob = await join('bob')
      for (const name of ['ann', 'cy']) await view(await join(name), 'SECRET')
      expect(names(bob)).toBe('')
      expect(errors.splice(0).map(String)).toEqual([expect.stringMatching(problem)])
    })
})

test('a weak field has no readRows', () => {
  expect(() => rulesOf(schema, { viewing: { readRows: () => ({}) } as never })).toThrow('cannot have these row rules')
})

/** As many further seeds have a rule that reads the room. */
const seedCount = byDepth(2, 12, 200)

test.each(Array.from({ length: 2 * seedCount }, (_, at) => at + 1))(
  'readers see exactly their entries after lost datagrams, reloads, tabs, restarts and new permissions: seed %i',
  inVirtualTime(async (time, seed: number) => {
    const readsRoom = seed > seedCount
    const world = await office(time, readsRoom ? unlessSuspended : sameIssue, seed)
    const { below, hub, issues } = world
    const tabs = ports()
    const port = ports()
    const storage = memoryStorage()
    const tab = (name: string) => () => world.join(name, { user: 'ann', peers: [tabs.transport(name)] }, { storage })
    const devices = [
      { user: 'ann', line: 'ann-1', open: tab('ann-1') },
      { user: 'ann', line: 'ann-2', open: tab('ann-2') },
      { user: 'bob', line: 'bob', open: () => world.join('bob') },
      { user: 'cy', line: 'worker', open: () => world.join('cy', { to: '', peers: [port.transport('cy')] }) },
    ]
    // The worker has an earlier schema.
    const uplink = withDatagrams(hub.client('worker', 'server'), { delays: () => (below(4) ? [below(100)] : []) })
    await world.openStore({ score }, { replica: 'worker', credentials: 'cy', peers: [uplink, port.transport('w')] })
    const stores: Client[] = []
    for (const { open } of devices) stores.push(await open())
    let { server } = world
    for (let at = 0; at < 150; at++) {
      const index = below(devices.length)
      const { user, line, open } = devices[index]!
      const store = stores[index]!
      const dice = below(50)
      if (dice === 0) stores[index] = await time.wait(store.close()).then(open)
      else if (dice === 1 && below(3) === 0) server = await time.wait(server.close()).then(world.serve)
      else if (dice === 2) hub.cut(line, 'server')
      else if (dice < 7) hub.heal(line, 'server')
      else if (dice === 7) store.viewing.change(me => me.leave())
      else if (dice === 8 && server.status().peers.bob?.isConnected) {
        issues.bob = ['open', `new-${at}`]
        server.permit('bob', world.grant('bob'))
      } else if (readsRoom && dice < 20) (dice < 12 ? store : server).score.change(score => score.increment())
      else store.viewing.change(me => me.set({ issue: user !== 'bob' && below(3) === 0 ? 'SECRET' : 'open', at }))
      await time.pass(below(40))
    }
    for (const { line } of devices) hub.heal(line, 'server')
    // The first check precedes all heartbeats. The second follows the expiry of stores whose last message was lost.
    for (const ms of [15_000, 120_000]) {
      await time.pass(ms)
      const replicas = stores.map(store => store.status().replica)
      const values = stores.map((store, at) => store.viewing.value.get(replicas[at]!))
      const shown = [server, ...stores].flatMap(({ viewing }) => [...viewing.value.keys()])
      const hasDeparted = ms === 15_000 && shown.some(name => !replicas.includes(name))
      for (const [reader, { viewing }] of stores.entries()) {
        const readable = values.flatMap((value, writer) => {
          // Tabs that have synced with each other also exchange their own values directly.
          const isDirect = devices[writer]!.user === devices[reader]!.user && viewing.value.has(replicas[writer]!)
          const isHidden = writer !== reader && isSuspended(devices[reader]!.user, server.score.value)
          return value && !isHidden && (isDirect || value.issue === values[reader]?.issue)
            ? [[replicas[writer], value]]
            : []
        })
        const found = expect(Object.fromEntries(viewing.value), `${replicas[reader]} after ${ms} ms`)
        if (hasDeparted) found.toMatchObject(Object.fromEntries(readable))
        else found.toEqual(Object.fromEntries(readable))
      }
    }
    expect(world.received.bob).not.toContain('SECRET')
    // A store without a storage reports the points that it had not sent when it closed.
    const isUnsent = (error: unknown) => readsRoom && /was closed before .* in "score"/.test(String(error))
    expect(world.errors.filter(error => !isUnsent(error))).toEqual([])
  }),
)

test(
  'among 200 players who each see 10, a player receives at most a fifth of the bytes',
  slow,
  inVirtualTime(async time => {
    const game = { players: weak(presence<{ x: number; y: number }>(), { gather: '50ms' }) }
    const near = rulesOf(game, { players: { read: ({ own, other }) => !!own && (other.x - own.x + 205) % 200 <= 10 } })
    async function bytesWith(options: StoreOptions, visible: number): Promise<number> {
      const { hub, openStore, closeAll } = virtualGroup(time)
      let bytes = 0
      const observer = { transferred: (how: string, size: number) => (bytes += how === 'sent' ? size + 5 : 0) }
      await openStore(game, { peers: [hub.server('server')], authorize: () => true, observer, ...options })
      const stores: Store<typeof game>[] = []
      for (let x = 0; x < 200; x++) stores.push(await openStore(game, { peers: [hub.client(`${x}`, 'server')] }))
      await time.pass(2000)
      bytes = 0
      for (let y = 0; y < 3; y++) {
        for (const [x, { players }] of stores.entries()) players.change(me => me.set({ x, y }))
        await time.pass(100)
      }
      for (const { players } of stores)
        expect([...players.value.values()].filter(({ y }) => y === 2).length).toBe(visible)
      const total = bytes
      await closeAll()
      return total
    }
    await preload()
    expect(await bytesWith({ rules: near }, 11)).toBeLessThan((await bytesWith({}, 200)) / 5)
  }),
)
