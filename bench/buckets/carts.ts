/** The calls of the benchmark. Each key is a cart with a counter for each product, and a change increments one. */
import { eventual, type Outcome, orMap, pnCounter, quorum, strong } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import type { BucketBackend } from 'meldkit/quorum'
import { atOnce, type Job } from './rounds'
import { type Backends, bareSpace, type Setup } from './setups'

const cart = orMap(pnCounter())
export const schema = { eventual: eventual(cart), quorum: quorum(cart), strong: strong(cart) }
export const guarantees = ['eventual', 'quorum', 'strong'] as const
export type Guarantee = (typeof guarantees)[number]

export interface Shape {
  /** Also the prefix or table. */
  readonly name: string
  readonly products: number
  /** In so many runs of the servers, with restarts between them, a change has incremented every counter. */
  readonly runs: number
  /** True if all callers use one key. Otherwise each has its own. */
  readonly isHot?: boolean
}

export const usual: Shape = { name: 'usual', products: 4, runs: 1 }
export const large: Shape = { name: 'large', products: 40, runs: 10 }
export const hot: Shape = { name: 'hot', products: 4, runs: 1, isHot: true }

export interface Stored {
  readonly title: string
  readonly bytes: readonly [text: number, total: number]
}

/** The time limit of the calls that prepare and check. */
export const unhurried = { deadline: '60s' } as const
const byHand = 'hand-written change'
/** A record remembers at most so many changes, and stops growing then. */
const rememberedChanges = 64

export async function settled<Value>(call: Promise<Outcome<Value> & { done?: Promise<void> }>): Promise<Value> {
  const outcome = await call
  if (outcome.kind !== 'ok') throw new Error(`A call was ${outcome.kind}: ${outcome.reason}`)
  await outcome.done
  return outcome.value
}

/** Returns the backends as they would answer in an earlier run, before a restart. */
function inEarlierRun(backends: Backends, number: number): Backends {
  const earlier = (backend: BucketBackend): BucketBackend => ({
    ...backend,
    inspect: (key, other) =>
      backend.inspect(key, other).then(found => ({ ...found, generation: `${number}${found.generation}` })),
    replace: (key, expected, next, seen) => backend.replace(key, expected, next, seen.slice(`${number}`.length)),
  })
  return Object.fromEntries(Object.entries(backends).map(([name, backend]) => [name, earlier(backend)]))
}

/** Stores the carts of one shape, and returns the calls on them. */
export async function cartsOf({ bare, backendsOf, bytesOf }: Setup, { name, products, runs, isHot }: Shape) {
  const backends = backendsOf(name)
  const shared = buckets(schema, backends)
  const names = Array.from({ length: products }, (_, at) => `product ${at}`)
  const text = JSON.stringify(Object.fromEntries(names.map(product => [product, runs])))
  const keyOf = (caller: number): string => `${name} ${isHot ? 0 : caller}`
  const productOf = (step: number): string => names[step % products] as string
  const eachKey = <Result>(work: (key: string) => Promise<Result>): Promise<Result[]> =>
    isHot ? Promise.all([work(keyOf(0))]) : atOnce(caller => work(keyOf(caller)))
  /** The increments that were acknowledged, and those that may have been applied. */
  const counts = new Map([byHand, ...guarantees].map(title => [title, { ok: 0, unknown: 0, failed: 0 }]))
  const count = (title: string, kind: Outcome<unknown>['kind']): number => ++counts.get(title)![kind]

  await eachKey(key => bare.set(key, text))
  for (let run = runs; run > 0; run--) {
    const db = buckets(schema, run === 1 ? backends : inEarlierRun(backends, run), unhurried)
    for (const guarantee of guarantees)
      await eachKey(key => settled(db[guarantee].change(key, edit => names.map(it => edit.at(it).increment()))))
  }

  async function changeByHand(caller: number, step: number): Promise<undefined> {
    const key = keyOf(caller)
    for (let isStored = false; !isStored; ) {
      const before = await bare.get(key)
      const value = JSON.parse(before)
      value[productOf(step)]++
      isStored = await bare.compareAndSet(key, before, JSON.stringify(value))
    }
    count(byHand, 'ok')
  }

  const instanceOf = (isNew: boolean) => (isNew ? buckets(schema, backends) : shared)
  const suffixOf = (isNew: boolean): string => (isNew ? ', new instance' : '')

  const read = (guarantee: Guarantee, isNew = false): Job => ({
    title: `\`${guarantee}\` read${suffixOf(isNew)}`,
    baseline: 'bare get',
    call: caller => instanceOf(isNew)[guarantee].read(keyOf(caller)),
  })

  const change = (guarantee: Guarantee, isNew = false): Job => ({
    title: `\`${guarantee}\` change${suffixOf(isNew)}`,
    baseline: byHand,
    async call(caller, step) {
      const bucket = instanceOf(isNew)[guarantee]
      const outcome = await bucket.change(keyOf(caller), edit => edit.at(productOf(step)).increment())
      count(guarantee, outcome.kind)
      return outcome
    },
  })

  return {
    read,
    change,
    get: { title: 'bare get', call: async caller => void (await bare.get(keyOf(caller))) } satisfies Job,
    set: { title: 'bare set', call: async caller => void (await bare.set(`set ${caller}`, text)) } satisfies Job,
    byHand: { title: byHand, call: changeByHand } satisfies Job,

    /** Throws if an increment was lost or doubled. */
    async check(): Promise<void> {
      async function countersOf(title: string, key: string): Promise<readonly number[]> {
        if (title === byHand) return Object.values(JSON.parse(await bare.get(key)))
        const value = await settled(shared[title as Guarantee].read(key, { ...unhurried, level: 'all' }))
        return [...(value?.values() ?? [])]
      }
      for (const [title, { ok, unknown }] of counts) {
        const counters = (await eachKey(key => countersOf(title, key))).flat()
        const found = counters.reduce((sum, counter) => sum + counter - runs, 0)
        if (found < ok || found > ok + unknown)
          throw new Error(`${title}: ${ok} changes were ok and ${unknown} unknown, but the carts have ${found}.`)
      }
    },

    async stored(): Promise<readonly Stored[]> {
      const key = keyOf(0)
      const rows: Stored[] = [{ title: 'JSON', bytes: await bytesOf(bareSpace, key) }]
      for (const guarantee of guarantees) {
        for (let step = 0; step < rememberedChanges; step++) await (await change(guarantee).call(0, step))?.done
        const space = guarantee === 'strong' && Object.keys(backends).length > 1 ? '~s' : '~b'
        rows.push({ title: `\`${guarantee}\``, bytes: await bytesOf(name, `${space}/${guarantee}/${key}`) })
      }
      return rows
    },
  }
}
