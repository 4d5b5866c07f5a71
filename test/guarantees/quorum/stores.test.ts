// Quorum data across several stores, and queued operations.

import { addWinsSet, type Outcome, operationId, pnCounter, quorum, register, type Schema, strong } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { afterEach, describe, expect, test } from 'vitest'
import { pause, quick, until } from '../../store/support'
import { slow } from '../../support/depth'

const Board = {
  motd: quorum(register('hello')),
  votes: quorum(pnCounter()),
  tags: quorum(addWinsSet<string>(), { repair: 'awaited' }),
  exact: quorum(pnCounter(), { read: 1, write: 'all' }),
  patient: quorum(pnCounter(), { otherwise: 'queue' }),
  seats: strong(register(5), { otherwise: 'queue' }),
}
const three = ['a', 'b', 'c']
const soon = { deadline: '30s' } as const

const ends: (() => Promise<void>)[] = []
afterEach(async () => {
  await Promise.all(ends.splice(0).map(end => end()))
})

function world<S extends Schema>(schema: S, members: readonly string[] = three) {
  const hub = inProcessHub({ reconnectMs: 2 })
  return {
    hub,
    async open(name: string, options: Partial<StoreOptions> = {}): Promise<Store<S>> {
      const store = await open(schema as Schema, {
        replica: name,
        members,
        peers: [hub.transport(name)],
        sync: quick,
        ...options,
      })
      ends.push(() => store.close())
      return store as unknown as Store<S>
    },
    isolate: (name: string, isCut: boolean) => {
      for (const other of members) if (other !== name) hub[isCut ? 'cut' : 'heal'](name, other)
    },
  }
}

/**
 * Retries until the operation starts within its deadline, which a busy machine may miss. A failed one has had no
 * effect.
 */
async function begun<T>(ask: () => Promise<Outcome<T>>): Promise<Outcome<T>> {
  for (;;) {
    const outcome = await ask()
    if (outcome.kind !== 'failed') return outcome
  }
}

describe('quorum data', () => {
  test('is read and written by members and by clients', slow, async () => {
    const { open } = world(Board)
    const [a, b] = await Promise.all(three.map(name => open(name)))
    const guest = await open('guest', { members: [] })
    expect(await a!.motd.read(soon)).toMatchObject({ kind: 'ok', value: 'hello', needed: 2 })
    expect(await guest.motd.write('tea', soon)).toMatchObject({ kind: 'ok', value: 'tea' })
    expect(await b!.motd.read(soon)).toMatchObject({ kind: 'ok', value: 'tea' })
    const both = await Promise.all([a!, b!, guest].map(store => store.votes.change(votes => votes.increment(), soon)))
    expect(both.map(({ kind }) => kind)).toEqual(['ok', 'ok', 'ok'])
    expect(await guest.votes.read(soon)).toMatchObject({ kind: 'ok', value: 3 })
    const reported = await a!.tags.change((tags, value) => tags.add(`${value.size}`), soon)
    expect(reported.kind === 'ok' && [...reported.value]).toEqual(['0'])
  })

  test('works only where a quorum is reachable, and a retried unknown change counts once', slow, async () => {
    const { open, isolate } = world(Board)
    const [a, b] = await Promise.all(three.map(name => open(name)))
    await a!.votes.change(votes => votes.increment(), soon)
    isolate('a', true)
    await until(() => a!.status().peers.b?.isConnected === false)
    expect(await a!.votes.read({ deadline: 50 })).toMatchObject({ kind: 'failed' })
    expect((await b!.votes.change(votes => votes.increment(), soon)).kind).toBe('ok')
    // Its read round reached no quorum, so no write was sent.
    expect((await a!.votes.change(votes => votes.increment(), { deadline: 50 })).kind).toBe('failed')
    // This one is stored here already.
    const early = await begun(() => a!.exact.change(exact => exact.increment(), { deadline: 50 }))
    expect(early.kind).toBe('unknown')
    isolate('a', false)
    if (early.kind !== 'unknown') return
    const again = await a!.exact.change(exact => exact.increment(), { ...soon, operation: early.operation })
    expect(again).toMatchObject({ kind: 'ok', value: 1 })
    expect(await b!.exact.read(soon)).toMatchObject({ kind: 'ok', value: 1 })
    expect(await b!.votes.read(soon)).toMatchObject({ kind: 'ok', value: 2 })
  })

  test('starts nothing with an aborted signal, and neither does strong data', async () => {
    const { open } = world({ ...Board, stock: strong(register(5)) }, ['a'])
    const a = await open('a')
    const signal = AbortSignal.abort()
    const changes = [
      (options: object) => a.votes.change(votes => votes.increment(), options),
      (options: object) => a.stock.update(stock => stock - 1, options),
      (options: object) => a.seats.update(seats => seats - 1, options),
    ]
    for (const change of changes) {
      expect((await change({ signal })).kind).toBe('failed')
      // This one may have been tried before.
      expect((await change({ signal, operation: operationId('b', 1) })).kind).toBe('unknown')
    }
    await pause(20)
    const read = await Promise.all([a.votes.read(), a.stock.read(), a.seats.read()])
    expect(read.map(each => each.kind === 'ok' && each.value)).toEqual([0, 5, 5])
  })

  test('is unchanged by a recipe that throws or writes an invalid value, and a no-op costs a read', async () => {
    const { open } = world(Board, ['a'])
    const a = await open('a')
    const error = new Error('no')
    const throws = a.votes.change(votes => {
      votes.increment()
      throw error
    })
    await expect(throws).rejects.toBe(error)
    await expect(a.motd.write(Number.NaN as never)).rejects.toMatchObject({ code: 'value' })
    expect(await a.votes.change(() => undefined)).toMatchObject({ kind: 'ok', value: 0 })
  })

  test('survives closing all stores', async () => {
    const { open } = world(Board, ['a'])
    const storage = memoryStorage()
    const first = await open('a', { storage })
    await first.votes.change(votes => votes.increment(4))
    await first.motd.write('tea')
    await first.close()
    const again = await open('a', { storage })
    expect(await again.votes.change(votes => votes.increment())).toMatchObject({ value: 5 })
    expect(await again.motd.read()).toMatchObject({ value: 'tea' })
  })

  test(
    'is refused with advice if its quorums do not overlap, and fails once new members cause that',
    slow,
    async () => {
      const Loose = { motd: quorum(register(''), { read: 1, write: 2 }) }
      await expect(world(Loose).open('a')).rejects.toThrow(/"motd".*misses a write.*Use read: 2 or write: 3/)
      const { open } = world(Loose, ['a', 'b'])
      const [a] = [await open('a'), await open('b'), await open('c', { members: [] })]
      expect(await a.motd.write('tea', soon)).toMatchObject({ kind: 'ok' })
      expect((await a.members.add(['c'], soon)).kind).toBe('ok')
      expect(await a.motd.read(soon)).toMatchObject({
        kind: 'failed',
        reason: expect.stringMatching(/Use read: 2 or write: 3/),
      })
      expect((await a.members.remove(['b'], soon)).kind).toBe('ok')
      expect(await a.motd.read(soon)).toMatchObject({ kind: 'ok', value: 'tea' })
    },
  )

  test('moves to new members, even if a member that every write needs is down', slow, async () => {
    const All = { motd: quorum(register(''), { read: 1, write: 'all' }) }
    const { open, hub } = world(All)
    const [a, b, c] = await Promise.all(three.map(name => open(name)))
    expect((await a!.motd.write('tea', soon)).kind).toBe('ok')
    await c!.close()
    expect((await begun(() => a!.motd.write('milk', { deadline: 50 }))).kind).toBe('unknown')
    expect((await b!.members.remove(['c'], soon)).kind).toBe('ok')
    expect((await a!.motd.write('coffee', soon)).kind).toBe('ok')
    hub.cut('a', 'b')
    expect(await b!.motd.read(soon)).toMatchObject({ kind: 'ok', value: 'coffee' })
  })
})

describe('a queued operation', () => {
  test('waits for a quorum, in order, and is done once', slow, async () => {
    const { open, isolate } = world(Board)
    const [a, b] = await Promise.all(three.map(name => open(name)))
    await until(() => a!.status().peers.b?.isConnected === true && a!.status().peers.c?.isConnected === true)
    isolate('a', true)
    await until(() => a!.status().peers.b?.isConnected === false && a!.status().peers.c?.isConnected === false)
    const order: string[] = []
    const noted = async <T>(name: string, outcome: Promise<T>) => {
      const reported = await outcome
      order.push(name)
      return reported
    }
    const all = [
      noted(
        'vote',
        a!.patient.change(votes => votes.increment()),
      ),
      noted('count', a!.patient.read()),
      noted(
        'vote again',
        a!.patient.change((votes, value) => votes.increment(value)),
      ),
      noted(
        'seat',
        a!.seats.update(n => n - 1),
      ),
      noted('seats', a!.seats.read()),
    ]
    await pause(300)
    expect(order).toEqual([])
    isolate('a', false)
    expect(await Promise.all(all)).toMatchObject([{ value: 1 }, { value: 1 }, { value: 2 }, { value: 4 }, { value: 4 }])
    expect(order.filter(name => !name.startsWith('seat'))).toEqual(['vote', 'count', 'vote again'])
    expect(order.filter(name => name.startsWith('seat'))).toEqual(['seat', 'seats'])
    expect(await b!.patient.read(soon)).toMatchObject({ value: 2 })
  })

  test('ends at its deadline or signal, and is failed if no write was sent', slow, async () => {
    const { open, isolate } = world(Board)
    const a = await open('a')
    isolate('a', true)
    expect(await a.patient.change(votes => votes.increment(), { deadline: 30 })).toMatchObject({ kind: 'failed' })
    expect(await a.seats.update(n => n - 1, { deadline: 30 })).toMatchObject({ kind: 'failed' })
    const stop = new AbortController()
    const waiting = [a.patient.read({ signal: stop.signal }), a.seats.read({ signal: stop.signal })]
    const later = a.patient.change(votes => votes.increment(10))
    stop.abort()
    expect((await Promise.all(waiting)).map(({ kind }) => kind)).toEqual(['failed', 'failed'])
    await Promise.all([open('b'), open('c')])
    isolate('a', false)
    expect(await later).toMatchObject({ kind: 'ok', value: 10 })
    expect(await a.seats.read()).toMatchObject({ kind: 'ok', value: 5 })
  })

  test('needs the same setting in all fields of a group, since they wait for each other', async () => {
    const Mixed = {
      one: strong(register(1), { group: 'both' }),
      two: strong(register(1), { group: 'both', otherwise: 'queue' }),
    }
    await expect(world(Mixed).open('a')).rejects.toThrow(/differ in "otherwise"/)
  })
})

test('a member with a damaged record does not vote as if it had never had one', slow, async () => {
  const { open, hub } = world(Board)
  const storage = memoryStorage()
  const [a, b] = [await open('a'), await open('b', { storage })]
  expect((await a.seats.update(n => n - 1, soon)).kind).toBe('ok')
  expect((await a.votes.change(votes => votes.increment(), soon)).kind).toBe('ok')
  await b.close()
  for (const key of ['strong/seats', 'quorum/votes']) storage.damage(key)
  const again = await open('b', { storage })
  expect(again.status().damaged).toEqual(['strong/seats', 'quorum/votes'])
  hub.cut('a', 'b')
  const late = await open('c')
  hub.cut('a', 'c')
  await until(() => late.status().peers.b?.isConnected === true && late.status().peers.a?.isConnected !== true)
  // The two form a majority without the value, so an answer would undo an acknowledged write.
  expect((await late.seats.read({ deadline: 300 })).kind).toBe('failed')
  expect((await late.votes.read({ deadline: 300 })).kind).toBe('failed')
})

test('the last member stays', async () => {
  const a = await world(Board, ['a']).open('a')
  expect(await a.members.remove(['a'], soon)).toMatchObject({
    kind: 'failed',
    reason: expect.stringMatching(/at least one must stay/),
  })
  expect(await a.seats.read(soon)).toMatchObject({ kind: 'ok', value: 5 })
})
