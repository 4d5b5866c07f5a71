// A map with a read rule stays private on servers that do not know it.

import { eventual, lwwMap, pnCounter, register, strong } from 'meldkit'
import { evolve, removed } from 'meldkit/schema'
import { memoryStorage } from 'meldkit/storage/memory'
import { rulesOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { type Story, story } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'
import type { OpenOptions } from '../../support/world/world'

type Row = { owner: string }
const v1 = { likes: eventual(pnCounter()) }
const v2 = { ...v1, news: eventual(lwwMap<string>()), salaries: eventual(lwwMap<Row>()) }
const own = { read: ({ user, row }: { user: { id: string }; row: Row }) => row.owner === user.id }
const rules = rulesOf<typeof v2, { id: string }>(v2, { salaries: own })
const authorize: NonNullable<OpenOptions['authorize']> = (_, { name, credentials: id }) =>
  name.startsWith('server') || { user: { id }, write: true, strong: true, forward: name === 'edge' }

async function join(w: Story, id: string, options: OpenOptions = {}) {
  const store = await w.open(v2, { credentials: id, peers: [w.at.line()], ...options })
  await w.pass(1000)
  return store
}
type Client = Awaited<ReturnType<typeof join>>

async function fill(w: Story, ann: Client) {
  ann.salaries.change(rows => rows.set('s1', { owner: 'ann' }))
  ann.news.change(news => news.set('n1', 'public'))
  await w.pass(10_000)
}

const keysOf = ({ news, salaries }: Client) => [...news.value.keys(), ...salaries.value.keys()].sort()

/** Runs the second release, and stops its server. */
async function released(w: Story, options: OpenOptions = {}) {
  const disk = w.disk()
  const server = await w.serve(v2, { disk, authorize, rules })
  const ann = await join(w, 'ann', options)
  await fill(w, ann)
  await w.close(server)
  return { disk, ann }
}

test.each([
  ['lacks it', v1, authorize],
  ['lacks it and has no authorize', v1, undefined],
  ['has removed it by a migration', evolve(v2, { salaries: removed() }), authorize],
])('a server that %s withholds only the private map, and keeps new rows', slow, (_, schema, check) =>
  story(true, async w => {
    const { disk, ann } = await released(w)
    const old = await w.serve(schema as typeof v1, { disk, authorize: check as never })
    const bob = await join(w, 'bob')
    const added = ann.salaries.change(rows => rows.set('s2', { owner: 'ann' }))
    await w.pass(10_000)
    expect([await w.reached(added), keysOf(bob)]).toEqual(['ok', ['n1']])
    await w.close(old)
    await w.serve(v2, { disk, authorize, rules })
    await w.pass(20_000)
    expect([keysOf(ann), keysOf(bob), w.warnings]).toEqual([['n1', 's1', 's2'], ['n1'], []])
  })(),
)

test(
  'the next user of a device does not get the rows that it had before the rollback',
  slow,
  story(true, async w => {
    const device = w.disk()
    const { disk, ann } = await released(w, { disk: device })
    await w.close(ann)
    await w.serve(v1, { disk, authorize })
    expect(keysOf(await join(w, 'bob', { disk: device }))).toEqual(['n1'])
  }),
)

test(
  'a server that declares the map without a rule makes it public, and logs that once',
  slow,
  story(true, async w => {
    const { disk } = await released(w)
    for (const schema of [v2, v2, v1]) {
      const server = await w.serve(schema, { disk, authorize })
      expect(keysOf(await join(w, 'bob'))).toEqual(['n1', 's1'])
      await w.close(server)
    }
    expect(w.warnings).toEqual([expect.stringContaining('"salaries" had a read rule')])
  }),
)

test(
  'a script without rules publishes nothing, and its backup knows the private map',
  slow,
  story(true, async w => {
    const { disk } = await released(w)
    const script = await w.open(v2, { disk, replica: 'server', members: ['server'] })
    const storage = memoryStorage()
    await w.wait(script.backup(storage))
    await w.close(script)
    for (const options of [{ disk }, { disk: undefined, storage }]) {
      const server = await w.serve(v1, { authorize, ...(options as OpenOptions) })
      expect(keysOf(await join(w, 'bob'))).toEqual(['n1'])
      await w.close(server)
    }
  }),
)

test.each(['server2', 'edge'])('%s learns of a private map from a newer server', replica =>
  story(true, async w => {
    const members = replica === 'edge' ? ['server'] : ['server', 'server2']
    const at = w.address()
    await w.serve(v1, { replica, members, authorize, peers: [at, w.at.line()] })
    const bob = await join(w, 'bob', { peers: [at.line()] })
    const seen: string[] = []
    bob.salaries.subscribe(rows => seen.push(...rows.keys()))
    await w.serve(v2, { members, authorize, rules })
    await fill(w, await join(w, 'ann'))
    expect([keysOf(bob), seen]).toEqual([['n1'], []])
  })(),
)

test(
  'servers without storages learn of a private map from their relay, also from its snapshot',
  slow,
  story(true, async w => {
    const relay = w.relay()
    const common = () => ({ authorize, relay: relay.line(), stream: { snapshotMessages: 2 } })
    const oldServer = async () => {
      const at = w.address()
      await w.open(v1, { ...common(), peers: [at] })
      return join(w, 'bob', { peers: [at.line()] })
    }
    const early = await oldServer()
    const server = await w.open(v2, { ...common(), rules, peers: [w.at] })
    await fill(w, await join(w, 'ann'))
    await w.close(server)
    for (let n = 0; n < 10; n++)
      await w.reached(
        early.likes.change(likes => likes.increment()),
        'majority',
      )
    const late = await oldServer()
    await w.pass(10_000)
    expect([keysOf(early), keysOf(late)]).toEqual([['n1'], ['n1']])
  }),
)

test(
  'a withheld strong map is not sent with the rest of its group',
  story(true, async w => {
    const first = { stock: strong(register(5), { group: 'shop' }) }
    const second = { ...first, sales: strong(lwwMap<Row>(), { group: 'shop' }) }
    const disk = w.disk()
    const server = await w.serve(second, { disk, authorize, rules: rulesOf(second, { sales: own }) })
    await w.wait(server.sales.change(rows => void rows.set('s1', { owner: 'ann' })))
    await w.close(server)
    await w.serve(first, { disk, authorize })
    const options = () => ({ members: ['server'], peers: [w.at.line()] })
    const [bob, old] = [await w.open(second, options()), await w.open(first, options())]
    const reads = await w.wait(Promise.all([bob.sales.read(), bob.stock.read(), old.stock.read()]))
    expect(reads.map(({ kind }) => kind)).toEqual(['failed', 'ok', 'failed'])
  }),
)
