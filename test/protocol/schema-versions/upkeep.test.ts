// Retired writers, compaction, second tabs and guarantees among stores of two schema versions.

import {
  addWinsSet,
  bounded,
  change,
  encode,
  eventual,
  lwwRegister,
  openStruct,
  orMap,
  pnCounter,
  replica,
  session,
  struct,
  text,
} from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { StoreOptions } from 'meldkit/store'
import { expect, test } from 'vitest'
import { load } from '../../../src/protocol/storage/load'
import { planOf } from '../../../src/store/make-plan'
import { versionsOf } from '../../../src/store/versions'
import { namedForm } from '../../../src/types/named-fields'
import { schemasWith } from '../../../src/types/versions/version-reader'
import { recordsOf, retire } from '../../released/old-records'
import { slow } from '../../support/depth'
import { address } from './servers'
import { withVersions } from './support'

const Stats = struct({ views: pnCounter(), shares: pnCounter() })
const Tags = addWinsSet<string>()
const versions = {
  old: { stats: eventual(struct({ views: pnCounter() })) },
  new: { stats: eventual(Stats), likes: eventual(pnCounter()), tags: eventual(Tags) },
}
const members = ['server']

/** Returns an export with enough writers to retire them. One has left a tag, so it must stay. */
function visits(): Uint8Array {
  const All = openStruct({ stats: Stats, likes: pnCounter(), tags: Tags })
  const empty = replica(All, 'nobody')
  let all = change(All, replica(All, 'tagger'), ({ tags }) => tags.add('kept'))[0]
  for (let i = 0; i < 210; i++)
    all = change(All, replica(All, `v${i}`, all), ({ stats, likes }) =>
      [stats.views, stats.shares, likes].map(count => count.increment()),
    )[0]
  const parts = [all, empty].map(part => encode(namedForm(All), part))
  const head = Buffer.from('MX\x01    ')
  head.writeUInt32BE(parts[0]!.length, 3)
  return new Uint8Array(Buffer.concat([head, ...parts]))
}

/** Retires the visitors in the storage of a closed store, as release 0ea9a66 did. */
async function retireVisitors(storage: ReturnType<typeof memoryStorage>, schema: keyof typeof versions) {
  const plan = planOf(versions[schema])
  const type = plan.eventual
  const { version, disk } = load(type, 'eventual', storage.records(), [], schemasWith([], versionsOf(plan).translator))
  const edition = retire(type, version, 2, id => /^v\d/.test(id))
  expect(edition.past.seen.ids).toHaveLength(210)
  const session = await storage.open()
  if (!('records' in session)) throw new Error('The storage is in use.')
  await session.write(
    [...recordsOf(type, edition.version, [edition], disk.next)].map(([key, value]) => ({ key, value })),
  )
  await session.close()
}

test.each([
  ['old', 'old'],
  ['old', 'new'],
  ['new', 'old'],
  ['new', 'new'],
] as const)(
  'writers that the %s server has retired count once, when clients return to the %s one through an edge server',
  slow,
  withVersions(async ({ start, stop, pass }, retiring, later) => {
    const [net, edgeNet] = [address(), address()]
    const [storage, annDisk, bobDisk] = [memoryStorage(), memoryStorage(), memoryStorage()]
    const authorize: StoreOptions['authorize'] = (_, { name }) => name !== 'guest' || { read: ['stats'], write: true }
    const serve = (version: keyof typeof versions) =>
      start(versions[version], 'server', { members, storage, authorize, peers: [net.listen()] })
    const server = await serve(retiring)
    server.import(visits())
    const live = await start(versions.old, 'live', { peers: [net.dial('live')] })
    const guest = await start(versions.old, 'guest', { peers: [net.dial('guest')] })
    const away = [
      await start(versions.new, 'ann', { storage: annDisk, peers: [net.dial('ann')] }),
      await start(versions.new, 'bob', { storage: bobDisk, peers: [net.dial('bob')] }),
    ]
    await pass(100)
    for (const name of ['ann', 'bob', 'guest']) net.cut(name)
    for (const { likes } of away) likes.change(count => count.increment())
    await stop(...away)
    server.import(away[0]!.export())
    await stop(server)
    await retireVisitors(storage, retiring)
    for (const disk of [annDisk, bobDisk]) await retireVisitors(disk, 'new')

    const next = await serve(later)
    expect(next.export().length).toBeGreaterThan(5000)
    await start(versions.old, 'edge', { members, peers: [net.dial('edge'), edgeNet.listen()] })
    await pass(100)
    net.heal('guest')
    const ann = await start(versions.new, 'ann', { storage: annDisk, peers: [edgeNet.dial('ann')] })
    const bob = await start(versions.old, 'bob', { storage: bobDisk, peers: [edgeNet.dial('bob')] })
    guest.stats.change(({ views }) => views.increment())
    next.import(visits())
    await pass(6000)
    expect([ann.stats.value, ann.likes.value, [...ann.tags.value]]).toEqual([
      { views: 211, shares: 210 },
      212,
      ['kept'],
    ])
    for (const store of [ann, bob, live]) expect(store.export()).toEqual(next.export())
    expect(Object.keys(guest.status().schema.unknownFields)).toEqual(['stats'])
    expect(net.received.guest).not.toMatch(/likes|kept/)
  }),
)

test.each([
  ['old', 'new'],
  ['new', 'old'],
] as const)(
  'the storage of an %s tab goes to a %s tab with another edition',
  slow,
  withVersions(async ({ start, stop, pass }, holder, waiter) => {
    const [net, storage] = [address(), memoryStorage()]
    const server = await start(versions.new, 'server', { members, storage: memoryStorage(), peers: [net.listen()] })
    server.import(visits())
    const earlier = await start(versions[holder], 'ann', { storage, peers: [net.dial('earlier')] })
    await pass(100)
    await stop(earlier)
    await retireVisitors(storage, holder)
    const one = await start(versions[holder], 'ann', { storage, on: [] })
    const two = await start(versions[waiter], 'ann', { storage, peers: [net.dial('two')] })
    await pass(100)
    net.cut('two')
    const other = await start(versions.new, 'other', { on: [] })
    other.transaction('eventual', ({ stats, likes }) => [stats.shares.increment(), likes.increment()])
    two.import(other.export())
    await pass(100)
    await stop(one)
    await pass(10)
    await stop(two)
    expect([...storage.records().keys()].join()).toContain('aside')
    const last = await start(versions[holder], 'ann', { storage, peers: [net.dial('one')] })
    await pass(5000)
    expect([server.stats.value.shares, server.likes.value]).toEqual([211, 211])
    expect(last.export()).toEqual(server.export())
    expect([...storage.records().keys()].join()).not.toContain('aside')
  }),
)

test(
  'the error about unsaved changes names unknown fields',
  withVersions(async ({ start, stop, problems }) => {
    const storage = memoryStorage()
    const old = await start(versions.old, 'old', { storage })
    storage.failWith(new Error('disk full'))
    old.import(visits())
    await stop(old)
    expect(problems.splice(0).join()).toContain('saved, in "stats", "likes", "tags"')
  }),
)

test.each(['a', 'z'])(
  'compaction keeps unknown fields (old member %s)',
  withVersions(async ({ start, pass }, name) => {
    const options = { members: [name, 'new'] }
    const Row = { title: text() }
    const old = await start({ rows: eventual(orMap(struct(Row))), log: eventual(text()) }, name, options)
    const fields = {
      rows: eventual(orMap(struct({ ...Row, amount: lwwRegister(0) }))),
      log: eventual(text()),
      note: eventual(text()),
    }
    const now = await start(fields, 'new', options)
    now.rows.change(rows => rows.at('milk').amount.set(3))
    for (const field of [now.log, now.note]) {
      field.change(edit =>
        edit.insert(0, `${Array.from({ length: 400 }, (_, i) => i * i)}`.slice(0, 1200).concat('kept')),
      )
      field.change(edit => edit.delete(0, 1200))
    }
    const before = now.export()
    await pass(62_000)
    expect(now.export().length).toBeLessThan(before.length)
    expect(old.export()).toEqual(now.export())
    expect([now.rows.value.get('milk')?.amount, `${now.note.value}`]).toEqual([3, 'kept'])
  }),
)

test(
  'receipts, session tokens and ages hold through an old member',
  withVersions(async ({ start, pass, wait }) => {
    const net = address()
    const fields = { drafts: session(Tags), prices: bounded(Tags, { staleness: 300 }) }
    await start(versions.old, 'server', { members, storage: memoryStorage(), peers: [net.listen()] })
    const ann = await start(fields, 'ann', { members, peers: [net.dial('ann')] })
    const bob = await start(fields, 'bob', { members, peers: [net.dial('bob')] })
    await pass(100)
    net.cut('bob')
    const { token, reached } = ann.drafts.change(drafts => drafts.add('letter'))
    ann.prices.change(prices => prices.add('tea'))
    expect(await wait(reached('all'))).toMatchObject({ kind: 'ok' })
    expect(await wait(bob.drafts.read({ token, deadline: 500 }))).toMatchObject({ kind: 'failed' })
    net.heal('bob')
    const [drafts, prices] = await wait(Promise.all([bob.drafts.read({ token }), bob.prices.fresh()]))
    expect(drafts.kind === 'ok' && prices.kind === 'ok' && [...drafts.value.value, ...prices.value]).toEqual([
      'letter',
      'tea',
    ])
  }),
)
