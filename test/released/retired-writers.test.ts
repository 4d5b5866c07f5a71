// Storages in which release 0ea9a66 has retired writers open completely, and every change counts once.

import {
  type AnyCrdt,
  addWinsSet,
  change,
  type Delta,
  encode,
  eventual,
  gCounter,
  pnCounter,
  type ReplicaId,
  replica,
  replicaId,
  withInitial,
} from 'meldkit'
import type { Store } from 'meldkit/store'
import { beforeAll, describe, expect, test } from 'vitest'
import { load } from '../../src/protocol/storage/load'
import { deltaOf, emptyDeltaLog, replicaOf } from '../../src/replica/replica'
import { planOf } from '../../src/store/make-plan'
import { loadAllTypes } from '../../src/store/type-code'
import { type AnyEdit, type Story, story, transports } from '../protocol/outbox/stories'
import { slow } from '../support/depth'
import { disk } from '../support/world/disk'
import { deferredRecord, recordsOf, retire, withReturned } from './old-records'

// A storage without a record of its schema needs them, and an import takes real time.
beforeAll(loadAllTypes)

const schema = { visits: eventual(pnCounter()), likes: eventual(gCounter()), tags: eventual(addWinsSet<string>()) }
const type = planOf(schema).eventual
type Version = Delta<AnyCrdt>

const writer = (name: string, incarnation = 2) => replicaId(name, incarnation)
const edited = (from: Version | undefined, id: ReplicaId, recipe: (edit: AnyEdit) => unknown, of = type): Version =>
  deltaOf(change(of, from ? replicaOf(id, from, emptyDeltaLog()) : replica(of, id), recipe, { now: 1000 })[0])
const isVisitor = (id: ReplicaId) => /^(visitor|ann)/.test(id)

/** Adds 20 writers that each count one visit and two likes. */
const visited = (from: Version, first: number): Version =>
  Array.from({ length: 20 }, (_, i) => writer(`visitor-${first + i}`)).reduce(
    (all, id) => edited(all, id, ({ visits, likes }) => [visits.increment(), likes.increment(2)]),
    from,
  )

// A server with two editions. Ann counted five visits before the first. `whole` is the same history without retirement.
const begun = edited(
  edited(undefined, writer('tagger'), ({ tags }) => [tags.add('kept'), tags.add('old')]),
  writer('ann'),
  ({ visits }) => visits.increment(5),
)
const untagged = (from: Version) => edited(from, writer('tagger', 4), ({ tags }) => tags.remove('old'))
const early = visited(begun, 0)
const first = retire(type, early, 2, isVisitor)
const second = retire(type, untagged(visited(first.version, 20)), 4, isVisitor)
const whole = untagged(visited(early, 20))
const serverRecords = () => recordsOf(type, second.version, [first, second])

const shown = ({ visits, likes, tags }: Store<typeof schema>) => [visits.value, likes.value, ...[...tags.value].sort()]
const stored = (records: Map<string, Uint8Array>) => load(type, 'eventual', records, []).version
const unsent = (from: Version, id: ReplicaId) =>
  edited(from, id, ({ visits, tags }) => [visits.increment(100), tags.add('new')])

/** Opens the server on its old storage. */
const serve = (world: Story, records = serverRecords(), options = {}) =>
  world.serve(schema, { disk: disk(world, 2, records), ...options })

describe('a server whose storage has two editions', () => {
  test(
    'restores all writers, and saves the bytes that it would have without retirement',
    story(true, async world => {
      const records = serverRecords()
      expect(stored(records).seen.ids).toHaveLength(3)
      const server = await serve(world, records)
      expect(shown(server)).toEqual([45, 80, 'kept'])
      await world.pass(1000)
      await world.close(server)
      expect(encode(type, stored(records))).toEqual(encode(type, whole))

      for (const key of records.keys()) if (key.includes('/past/')) records.delete(key)
      const again = await serve(world, records)
      expect([shown(again), again.status().damaged]).toEqual([[45, 80, 'kept'], []])
    }),
  )

  test.each([2, 4])(
    'keeps its values and reports the damage if it cannot read the retired part %i',
    story(true, async (world, number: number) => {
      const records = serverRecords()
      const key = `eventual/past/${number}`
      records.set(key, records.get(key)!.slice(0, 100))
      const server = await serve(world, records)
      expect(shown(server)).toEqual([45, 80, 'kept'])
      expect(server.status().damaged).toEqual([key])

      const bob = await world.open(schema, { replica: 'bob', peers: [world.at.line()] })
      bob.visits.change(visits => visits.increment())
      await world.pass(5000)
      for (const store of [server, bob]) expect(shown(store)).toEqual([46, 80, 'kept'])
    }),
  )
})

describe.each(transports)('an old client, %s', (_, hasRoles) => {
  const versions = {
    'no edition': unsent(early, writer('ann')),
    'the first edition': unsent(first.version, writer('ann', 4)),
    'the last edition': unsent(second.version, writer('ann', 4)),
    'an edition and a retired writer that went on': unsent(withReturned(type, first, writer('ann')), writer('ann')),
  }
  const cases = Object.keys(versions) as (keyof typeof versions)[]

  test.each(cases)(
    'with %s sends its unsent changes once',
    slow,
    story(hasRoles, async (world, name: keyof typeof versions) => {
      const server = await serve(world)
      const options = {
        replica: 'ann',
        disk: disk(world, 2, recordsOf(type, versions[name])),
        peers: [world.at.line()],
      }
      const ann = await world.open(schema, options)
      ann.visits.change(visits => visits.increment(1000))
      await world.pass(5000)
      for (const store of [server, ann]) expect(shown(store)).toEqual([1145, 80, 'kept', 'new'])

      await world.close(ann)
      const again = await world.open(schema, options)
      await world.pass(5000)
      for (const store of [server, again]) expect(shown(store)).toEqual([1145, 80, 'kept', 'new'])
      expect(world.rejections).toEqual([])
    }),
  )

  test.each(cases)(
    'sends a version with %s that it had set aside, and deletes the record',
    slow,
    story(hasRoles, async (world, name: keyof typeof versions) => {
      const records = recordsOf(type, name === 'the last edition' ? first.version : second.version)
      records.set('eventual/aside/7', deferredRecord(type, versions[name]))
      const options = { replica: 'ann', disk: disk(world, 2, records) }
      // The record survives a start without a server.
      const offline = await world.open(schema, { ...options, peers: [world.at.line()] })
      await world.pass(5000)
      await world.close(offline)
      expect(records.has('eventual/aside/7')).toBe(true)

      const server = await serve(world)
      const ann = await world.open(schema, { ...options, peers: [world.at.line()] })
      await world.pass(10_000)
      for (const store of [server, ann]) expect(shown(store)).toEqual([145, 80, 'kept', 'new'])
      expect(records.has('eventual/aside/7')).toBe(false)
    }),
  )

  test(
    'removes nothing from a field that a version which it had set aside lacks',
    story(hasRoles, async world => {
      const { state, ...rest } = edited(first.version, writer('ann', 4), ({ visits }) => visits.increment(100))
      const at = type.children.findIndex(([name]) => name === 'tags')
      const lacking = { ...rest, state: (state as unknown[]).with(at, (type.bottom as unknown[])[at]) }
      const records = recordsOf(type, second.version).set('eventual/aside/7', deferredRecord(type, lacking, ['tags']))
      const server = await serve(world)
      const ann = await world.open(schema, { replica: 'ann', disk: disk(world, 2, records), peers: [world.at.line()] })
      await world.pass(10_000)
      for (const store of [server, ann]) expect(shown(store)).toEqual([145, 80, 'kept'])
    }),
  )

  test.each([false, true])(
    'hands its storage to a tab that has the restored writers (the tab is online: %s)',
    slow,
    story(hasRoles, async (world, isOnline: boolean) => {
      const server = await serve(world)
      const shared = { replica: 'ann', disk: disk(world, 2, recordsOf(type, versions['the first edition'])) }
      const [closed, line] = [world.at.line(), world.at.line()]
      closed.cut()
      const holder = await world.open(schema, { ...shared, peers: [closed] })
      const tab = await world.open(schema, { ...shared, name: 'tab', peers: [line] })
      await world.pass(1000)
      if (!isOnline) line.cut()
      tab.visits.change(visits => visits.increment(1000))
      await world.close(holder)
      await world.pass(1000)
      world.crash(tab)

      const last = await world.open(schema, { ...shared, peers: [world.at.line()] })
      await world.pass(10_000)
      for (const store of [server, last]) expect(shown(store)).toEqual([1145, 80, 'kept', 'new'])
    }),
  )
})

test(
  'a new client neither restores nor doubles the initial content of a server with retired writers',
  story(true, async world => {
    const seeded = {
      visits: eventual(withInitial(pnCounter(), 3)),
      tags: eventual(withInitial(addWinsSet<string>(), ['draft'])),
    }
    const of = planOf(seeded).eventual
    const all = [0, 1, 2].reduce<Version | undefined>(
      (from, i) => edited(from, writer(`visitor-${i}`), ({ visits, tags }) => [visits.increment(), tags.clear()], of),
      undefined,
    )
    const edition = retire(of, all!, 2, isVisitor)
    const server = await world.serve(seeded, { disk: disk(world, 2, recordsOf(of, edition.version, [edition])) })
    const ann = await world.open(seeded, { replica: 'ann', peers: [world.at.line()] })
    ann.transaction('eventual', ({ visits, tags }) => [visits.increment(), tags.add('mine')])
    await world.pass(5000)
    for (const { visits, tags } of [server, ann]) expect([visits.value, ...tags.value]).toEqual([7, 'mine'])
  }),
)
