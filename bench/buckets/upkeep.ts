/** The costs of `buckets` beside its calls: the rate of `repair`, and the memory of an instance. */
import { buckets } from 'meldkit/buckets'
import { median } from '../shared/figures'
import { type Guarantee, schema, settled, unhurried } from './carts'
import { atOnce, callers } from './rounds'
import type { Setup } from './setups'

const warmUpMs = 500

/** Keys per second. */
export interface RepairRates {
  readonly agreeing: number | undefined
  /** Absent for a single server, which has no other copy. */
  readonly emptied: number | undefined
}

export async function repairRates(setup: Setup, guarantee: Guarantee, keys: number): Promise<RepairRates> {
  const space = `repair_${guarantee}`
  const backends = setup.backendsOf(space)
  const db = buckets({ carts: schema[guarantee] }, backends, unhurried)
  await atOnce(async caller => {
    for (let key = caller; key < keys; key += callers)
      await settled(db.carts.change(`${key}`, cart => cart.at('product').increment()))
  })
  async function rate(): Promise<number> {
    const startMs = performance.now()
    const { checked } = await settled(db.repair())
    if (checked !== keys) throw new Error(`The repair checked ${checked} of ${keys} keys.`)
    return (1000 * keys) / (performance.now() - startMs)
  }
  for (const untilMs = performance.now() + warmUpMs; performance.now() < untilMs; ) await rate()
  const agreeing = median([await rate(), await rate(), await rate()])
  if (Object.keys(backends).length === 1) return { agreeing, emptied: undefined }
  await setup.empty(space)
  return { agreeing, emptied: await rate() }
}

/** Resolves to the bytes on the heap of one instance, after it has read a key of each guarantee. */
export async function instanceBytes(setup: Setup, space: string): Promise<number> {
  const backends = setup.backendsOf(space)
  async function usedInstance(caller: number): Promise<unknown> {
    const db = buckets(schema, backends, unhurried)
    for (const bucket of [db.eventual, db.quorum, db.strong]) await settled(bucket.read(`${space} ${caller}`))
    return db
  }
  function heapBytes(): number {
    for (let pass = 0; pass < 3; pass++) globalThis.gc?.()
    return process.memoryUsage().heapUsed
  }
  const instances: unknown[] = []
  for (let batch = 0; batch < 4; batch++) instances.push(...(await atOnce(usedInstance)))
  const [count, held] = [instances.length, heapBytes()]
  instances.length = 0
  return (held - heapBytes()) / count
}
