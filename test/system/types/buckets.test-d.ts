// The types of `buckets`, and of the backends that it shares with `quorumKv`.

import { addWinsSet, causal, eventual, pnCounter, quorum, register, strong } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { type BucketBackend, type KvBackend, type ListableQuorumKv, memoryBackend, quorumKv } from 'meldkit/quorum'
import { expectTypeOf, test } from 'vitest'

const schema = { carts: eventual(addWinsSet<string>()), votes: quorum(pnCounter()), seats: strong(register('free')) }
const main = memoryBackend()
declare const plain: KvBackend

test('values, mutators and results follow the schema', async () => {
  const db = buckets(schema, { main, other: memoryBackend() }, { expire: { carts: '30d' } })
  const votes = await db.votes.read('post', { level: 'all' })
  if (votes.kind === 'ok') expectTypeOf(votes.value).toEqualTypeOf<number | undefined>()
  const booked = await db.seats.change('1A', (seat, owner) => {
    expectTypeOf(owner).toEqualTypeOf<string | undefined>()
    seat.set('Ann')
    return true
  })
  if (booked.kind === 'ok') expectTypeOf(booked.result).toEqualTypeOf<boolean | undefined>()
  if (booked.kind === 'unknown') await db.seats.delete('1A', { operation: booked.operation })
  expectTypeOf(booked.done).toEqualTypeOf<Promise<void>>()
  // @ts-expect-error a cart holds strings
  await db.carts.change('ann', cart => cart.add(1))
  // @ts-expect-error there is no such bucket
  await db.orders.read('ann')
})

test('arguments that buckets refuses do not compile', () => {
  // @ts-expect-error causal needs a store
  buckets({ posts: causal(pnCounter()) }, { main })
  // @ts-expect-error a register cannot be removed
  buckets({ names: eventual(register('')) }, { main })
  // @ts-expect-error strong keys cannot expire
  buckets(schema, { main }, { expire: { seats: '1d' } })
  // @ts-expect-error there is no such bucket
  buckets(schema, { main }, { expire: { cart: '1d' } })
  // @ts-expect-error it lacks inspect and replace
  buckets(schema, { main, plain })
})

test('a built-in backend is a BucketBackend, and its variable still takes a custom one', () => {
  const wide: Record<string, BucketBackend> = { a: memoryBackend() }
  buckets(schema, wide)
  const backends = { a: memoryBackend(), b: memoryBackend() }
  buckets(schema, backends)
  buckets(schema, Object.fromEntries(['a', 'b'].map(name => [name, memoryBackend()])))
  backends.a = plain
  const own: ReturnType<typeof memoryBackend> = { get: plain.get, compareAndSet: plain.compareAndSet }
  quorumKv({ ...backends, own })
})

test('quorumKv has purge, and a value of its ReturnType needs none', () => {
  expectTypeOf(quorumKv<number>({ main }).purge).toBeFunction()
  expectTypeOf<ReturnType<typeof quorumKv<number>>>().toEqualTypeOf<ListableQuorumKv<number>>()
})
