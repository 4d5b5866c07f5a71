// The status, exports and waits of one store, without a network.

import { causal, eventual, lwwMap, lwwRegister, pnCounter, struct } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { discardWork, handOverWork, pendingChanges, type StoreOptions } from 'meldkit/store'
import { describe, expect, onTestFinished, test } from 'vitest'
import { emptyContext, rangeContext } from '../../src/clocks/causal-context'
import type { ReplicaId } from '../../src/clocks/replica-id'
import { grantOf } from '../../src/runtime/connections/handshake'
import { NotLoadedError, withCode } from '../../src/runtime/lazy'
import { sliceCost } from '../../src/runtime/slices'
import { openWithParts } from '../../src/store/open'
import { slicerOf } from '../../src/store/sliced-load'
import { FirstSyncWatch, report } from '../../src/store/status-report'
import type { AnyEdit } from '../protocol/outbox/stories'
import { fakeClock } from '../runtime/fake-clock'
import { errorNaming } from '../support/naming'

const schema = { likes: eventual(pnCounter()), views: eventual(pnCounter()), votes: causal(pnCounter()) }
const peers = [{ label: 'net', role: 'client' as const, start: async () => async () => {} }]
const dots = (count: number) => (count === 0 ? emptyContext() : rangeContext('bob#2' as ReplicaId, 1, count))

async function opened(options: StoreOptions = {}, own: object = schema) {
  const clock = fakeClock()
  const usual = { replica: 'ann', clock, onError() {} }
  const { store, context } = await openWithParts(own as never, { ...usual, ...options })
  onTestFinished(() => store.close())
  const add = (field: string) => (store as AnyEdit)[field].change((counter: AnyEdit) => counter.increment())
  return { store, context, clock, add }
}

describe('a first sync', () => {
  /** Each peer has a number of changes. A negative number stands for a peer that has not reported its version. */
  function stateWith(own: number, counts: Record<string, number>, outbox = {}, causalCounts = counts) {
    const part = (all: typeof counts, seen: number) => {
      const entries = Object.entries(all).map(([name, count]) => {
        return [name, { seen: dots(Math.max(0, count)), heardMs: count < 0 ? undefined : 1 }] as const
      })
      return { sync: { peers: new Map(entries), replica: { seen: dots(seen) } } }
    }
    return { eventual: part(counts, own), causal: part(causalCounts, 0), outbox: { timers: {}, ...outbox } } as never
  }
  const client = (upstream: string) => ({ role: 'follower', expectsServer: true, upstream })

  test('counts both kinds of data of the first peer that has reported them, and keeps its reference', () => {
    const watch = new FirstSyncWatch(false, true)
    expect(watch.look(stateWith(0, { a: 3 }, {}, { a: -1 })).from).toBeUndefined()
    const first = watch.look(stateWith(1, { a: -1, b: 3 }))
    expect(first).toEqual({ from: 'b', missing: 5, isDone: false })
    expect(watch.look(stateWith(1, { a: 1, b: -1 }))).toBe(first)
  })

  test('does not wait for changes that its peer has lost, and stays done', () => {
    const watch = new FirstSyncWatch(false, false)
    const missing = [5, 2, 1, 9].map(count => watch.look(stateWith(1, { a: count })).missing)
    expect(missing).toEqual([4, 1, 0, 0])
  })

  test('of a client follows its route to the server, but no tab that is still sending', () => {
    const watch = new FirstSyncWatch(false, false)
    const sources = [{ ...client('a'), timers: { tab: true } }, client('b'), client('a'), client('c')].map(
      outbox => watch.look(stateWith(0, { a: 1, b: 1 }, outbox)).from,
    )
    expect(sources).toEqual([undefined, 'b', 'a', 'a'])
    const relay = { label: 'redis', isCaughtUp: true } as never
    expect(watch.look(stateWith(0, {}), relay)).toEqual({ from: 'redis', missing: 0, isDone: true })
  })
})

describe('a status', () => {
  async function withPeer() {
    const { context, add } = await opened()
    add('likes')
    const [real, node] = [context.state(), context.currentNode()]
    const peer = { seen: real.eventual.sync.replica.seen, heardMs: 5 as number | undefined, needsUpgrade: false }
    const sync = { ...real.eventual.sync, peers: new Map([['bob', peer]]) }
    const state = { ...real, eventual: { ...real.eventual, sync } }
    const [names, link] = [new Set(['bob']), { heardMs: 7, outbound: { isSlow: true } }]
    const links = { setup: {}, to: (name: string) => (name === 'bob' ? link : undefined) }
    const instance = { ...node, peers: { names, links, known: new Map(), hasDatagrams: () => false } }
    const source = Object.assign(Object.create(context), {
      state: () => state,
      currentNode: () => instance,
      firstSync: () => context.firstSync(),
    })
    return { status: report(source).status, peer, names, link }
  }

  test('shows the last frame of a peer in steps of ten seconds, and a new peer as lacking everything', async () => {
    const { status, link, names } = await withPeer()
    names.add('cy')
    const first = status()
    expect(first.peers).toMatchObject({
      bob: { heardMs: 1_000_007, behind: 0, ahead: 0, isSlow: true, needsUpgrade: false },
      cy: { heardMs: undefined, behind: 1, ahead: 0, isSlow: false, needsUpgrade: false },
    })
    link.heardMs += 9999
    expect(status()).toBe(first)
    link.heardMs++
    expect(status().peers.bob?.heardMs).toBe(1_010_007)
  })

  test.each(['equal', 'behind', 'ahead', 'gone'])('counts a field as synced only with an equal peer: %s', async how => {
    const { status, peer, names } = await withPeer()
    if (how === 'gone') names.clear()
    else if (how !== 'equal') peer.seen = dots(Number(how === 'ahead'))
    peer.needsUpgrade = how === 'ahead'
    expect(status().data).toMatchObject({
      likes: { isSynced: how === 'equal', needsUpgrade: how === 'ahead' },
      votes: { isSynced: false, needsUpgrade: false },
    })
  })
})

describe('a client without a connection', () => {
  test('lists its pending changes by time, and keeps them in exports and backups', async () => {
    const { store, add, clock } = await opened({ peers, user: 'ann' })
    const { operation } = add('votes')
    clock.forward(5)
    add('likes')
    const pending = pendingChanges(store)
    expect(pending).toMatchObject([{ operation, fields: ['votes'], timeMs: 1_000_000 }, { fields: ['likes'] }])
    const [storage, other] = [memoryStorage(), await opened({ peers, replica: 'bob' })]
    await store.backup(storage)
    await expect(opened({ peers, storage, user: 'bob' })).rejects.toMatchObject({ user: 'ann' })
    other.store.import(store.export())
    for (const copy of [other, await opened({ peers, storage, user: 'ann' })])
      expect([copy.store.value, pendingChanges(copy.store)]).toEqual([store.value, pending])
    expect(() => pendingChanges({} as never)).toThrow(errorNaming('argument', 'pendingChanges'))
  })

  test.each(['import', 'offer'] as const)('can %s only data that leaves its read-only fields alone', async how => {
    const [{ store, context }, bob] = [await opened({ peers }), await opened({ replica: 'bob' })]
    context.rights.follow({ name: 'hub', life: 1, label: '', role: 'server', received: grantOf({ write: ['likes'] }) })
    bob.add('likes')
    store[how](bob.store.export())
    const { value } = store
    for (const field of ['likes', 'votes']) bob.add(field)
    expect(() => store[how](bob.store.export())).toThrow(errorNaming('permission', 'votes'))
    expect([store.value === value, value]).toEqual([true, { likes: 1, views: 0, votes: 0 }])
  })
})

test.each([
  [eventual(lwwMap()), false],
  [eventual(struct({ title: lwwRegister('') })), true],
])('an export describes its fields only if another schema could not infer them (%#)', async (field, hasNames) => {
  const { store } = await opened({}, { field })
  expect(store.export().length > store.export({ fieldNames: false }).length).toBe(hasNames)
})

test('a store refuses other kinds of transactions, permit without authorize, and work of no user', async () => {
  const storage = memoryStorage()
  const { store, add } = await opened({ storage, canApply: () => true })
  add('likes')
  expect(() => store.transaction('strong' as never, () => {})).toThrow(errorNaming('argument', 'strong', 'update'))
  expect(() => store.permit('bob', true)).toThrow(errorNaming('argument', 'authorize'))
  await expect(handOverWork(store, 'bob')).rejects.toThrow(errorNaming('argument', 'server'))
  await expect(handOverWork(store, '')).rejects.toThrow(errorNaming('argument', '4096'))
  await store.close()
  await expect(handOverWork(store, 'bob')).rejects.toMatchObject({ code: 'closed' })
  await expect(discardWork(storage)).rejects.toThrow(errorNaming('argument', 'no user'))
  await expect(discardWork({} as never)).rejects.toThrow(errorNaming('argument', 'expected a storage'))
  await discardWork(memoryStorage())
})

test('only records larger than a slice are loaded in slices, and the result is for the same records', async () => {
  const { prepare } = slicerOf(fakeClock())
  const records = new Map(Object.entries({ 'a/1': new Uint8Array(sliceCost), 'b/1': new Uint8Array(1) }))
  function* steps() {
    yield 1
    return 'loaded'
  }
  expect(prepare('a/', records, steps())).toBeUndefined()
  records.set('a/2', new Uint8Array(1))
  expect(() => prepare('a/', records, steps())).toThrow(NotLoadedError)
  expect(await withCode(() => prepare('a/', new Map(records), steps()))).toBe('loaded')
  for (const key of ['a/2', 'a/3'])
    expect(prepare('a/', new Map(records).set(key, new Uint8Array(1)), steps())).toBeUndefined()
})
