// Checks of `buckets` and its backends that every setup of real servers must pass.

import { addWinsSet, eventual, type Outcome, orMap, pnCounter, quorum, register, strong, struct } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { backendLaws } from 'meldkit/laws'
import { type BucketBackend, quorumKv } from 'meldkit/quorum'
import { expect } from 'vitest'
import { allKeys, okValue, upTo } from '../../../quorum/support/kv'
import { type Named, nearest, patient, storedKeys } from './bucket-clients'

export const counters = { eventual: eventual(pnCounter()), quorum: quorum(pnCounter()), strong: strong(pnCounter()) }
export const guarantees = ['eventual', 'quorum', 'strong'] as const

/** Each change counts itself under its own id, and in a total that all changes share. */
export const tally = struct({ total: pnCounter(), ids: orMap(pnCounter()) })

/** Resolves to the value of a call that must succeed, once it has reached all servers. */
export async function settled<Value>(call: Promise<Outcome<Value> & { done: Promise<void> }>): Promise<Value> {
  const outcome = await call
  await outcome.done
  return okValue(outcome)
}

/** Keys that mean something to a cluster, a pattern, SQL or the stored form. */
const oddKeys = ['', '{}', '{a}b', 'a*[b]\\', "it's $1", 'nul\0', '~generation', 'é/🙂']

export async function obeysLaws(backend: BucketBackend, losses: Record<string, () => unknown> = {}): Promise<void> {
  for (const check of backendLaws({ backend: () => backend, losses })) await check.run()
}

/** Uses every function with every guarantee, beside a `quorumKv` on the same backends. They must be empty. */
export async function servesBuckets(backends: Named): Promise<void> {
  const kv = quorumKv<string>(backends, { deadline: '30s' })
  okValue(await kv.put('before', 'kept'))
  const schema = { ...counters, brief: eventual(addWinsSet<string>()), seats: strong(register('free')) }
  const options = { ...patient, grace: 1, expire: { brief: 1, quorum: '1h' } } as const
  const [db, far] = [buckets(schema, backends, options), buckets(schema, nearest(backends, 1), options)]

  for (const name of guarantees) {
    expect(await settled(db[name].read('missing'))).toBeUndefined()
    await Promise.all(oddKeys.map(key => settled(db[name].change(key, count => count.increment(2)))))
    await Promise.all(upTo(6).map(at => settled((at % 2 ? db : far)[name].change('', count => count.increment()))))
    expect(await settled(far[name].read(''))).toBe(8)
    await settled(far[name].delete('{}'))
    expect(await settled(db[name].read('{}'))).toBeUndefined()
    expect(okValue(await db[name].list()).keys).toEqual(oddKeys.filter(key => key !== '{}').sort())
    expect(okValue(await db[name].list({ prefix: 'a*[' })).keys).toEqual(['a*[b]\\'])
  }
  expect(await settled(db.seats.change('1A', seat => seat.set('ann')))).toBe('ann')
  expect(await settled(db.brief.change('ann', cart => cart.add('tea')))).toEqual(new Set(['tea']))
  await expect.poll(() => settled(far.brief.read('ann'))).toBeUndefined()

  okValue(await kv.put('~b/eventual/{}', 'also kept'))
  okValue(await kv.repair())
  async function leftAfterRepair(): Promise<string[]> {
    okValue(await db.repair())
    const keys = await Promise.all(Object.values(backends).map(backend => storedKeys(backend, '')))
    return keys.flat().filter(key => /^~[bs]\/(\w+\/\{\}$|brief\/)/.test(key))
  }
  await expect.poll(leftAfterRepair).toEqual([])

  for (const name of guarantees) {
    expect(await settled(far[name].change('{}', count => count.increment()))).toBe(1)
    expect(await Promise.all(oddKeys.slice(2).map(key => settled(db[name].read(key))))).toEqual(Array(6).fill(2))
  }
  expect(okValue(await allKeys(kv))).toEqual(['before', '~b/eventual/{}'])
  expect([await kv.get('before'), await kv.get('~b/eventual/{}')].map(okValue)).toEqual(['kept', 'also kept'])
}

/** Checks that a backend refuses the writes that are based on a read from before `lose`. */
export async function detectsLoss(backend: BucketBackend, lose: () => Promise<unknown>, key = 'k'): Promise<void> {
  const { generation, text } = await backend.inspect(key)
  expect(await backend.replace(key, text, 'before', generation)).toBe(true)
  expect(await backend.inspect(key)).toMatchObject({ generation, text: 'before' })
  await lose()
  // Nothing has read the server since, so the write itself must notice. One of the two texts is the current one.
  for (const expected of [undefined, 'before'])
    expect(await backend.replace(key, expected, 'stale', generation)).toBe(false)
  const after = await backend.inspect(key)
  expect(after.generation).not.toBe(generation)
  expect(await backend.replace(key, after.text, 'stale', generation)).toBe(false)
  expect(await backend.replace(key, after.text, 'after', after.generation)).toBe(true)
  expect(await backend.replace(key, 'after', undefined, generation)).toBe(false)
  expect(await backend.inspect(key)).toMatchObject({ generation: after.generation, text: 'after' })
}
