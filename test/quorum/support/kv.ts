// Faulty networks, mutants and a recorded workload for `quorumKv`, on backends in memory or on real servers.

import type { Outcome } from 'meldkit'
import { checkLinearizable, type History, historyRecorder, illegal, type Model, type Verdict } from 'meldkit/check'
import {
  type KvBackend,
  type KvListOptions,
  type ListableQuorumKv,
  memoryBackend,
  type QuorumKv,
  randomFraction,
  randomFrom,
} from 'meldkit/quorum'

export type Backends = Readonly<Record<string, KvBackend>>

export const wait = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))
export const never = (): Promise<never> => new Promise(() => {})

export function seeded(seed: number): () => number {
  let state = randomFrom(seed)
  return () => {
    const [fraction, next] = randomFraction(state)
    state = next
    return fraction
  }
}

export const inMemory = (count = 3): Backends =>
  Object.fromEntries([...'abcde'.slice(0, count)].map(name => [name, memoryBackend()]))

/** Runs one request: `send` reaches the server, and `stores` is the text of a compare-and-set. */
export type Route = <Answer>(send: () => Promise<Answer>, server: string, stores?: string) => Promise<Answer>

/** Returns backends whose requests all pass through `route`. */
export function routed(backends: Backends, route: Route): Backends {
  const wrap = (backend: KvBackend, server: string): KvBackend => ({
    get: key => route(() => backend.get(key), server),
    compareAndSet: (key, expected, next) => route(() => backend.compareAndSet(key, expected, next), server, next),
    ...(backend.scanKeys && { scanKeys: (prefix, cursor) => route(() => backend.scanKeys!(prefix, cursor), server) }),
  })
  return Object.fromEntries(Object.entries(backends).map(([server, backend]) => [server, wrap(backend, server)]))
}

/** Delays each request and each answer. */
export const delayed =
  (oneWayMs: (server: string) => number): Route =>
  async (send, server) => {
    await wait(oneWayMs(server))
    const answer = await send()
    await wait(oneWayMs(server))
    return answer
  }

/** Loses, rejects, repeats and delays requests and answers. Each of the six faults has the given probability. */
export const faulty =
  (random: () => number, rate: number): Route =>
  async send => {
    const fault = Math.floor(random() / rate)
    await wait(random() * (fault === 0 ? 400 : 6))
    if (fault === 1) throw new Error('The request was refused.')
    if (fault === 2) return never()
    if (fault === 3) await send()
    const answer = await send()
    await wait(random() * 6)
    if (fault === 4) throw new Error('The connection broke.')
    return fault === 5 ? never() : answer
  }

/** Backends in memory that can lose their data. The mutant keeps its marker, so clients never notice. */
export function emptiable(count = 3, { keepsMarker = false } = {}) {
  const held = new Map([...'abcde'.slice(0, count)].map(name => [name, new Map<string, string>()]))
  const backendOf = (texts: Map<string, string>): KvBackend => ({
    get: async key => texts.get(key),
    compareAndSet: async (key, expected, next) => texts.get(key) === expected && Boolean(texts.set(key, next)),
    // Small pages that overlap, as those of Redis may.
    async scanKeys(prefix, cursor = '0') {
      const keys = [...texts.keys()].slice(Number(cursor), Number(cursor) + 5)
      const next = keys.length === 5 ? `${Number(cursor) + 4}` : undefined
      return { keys: keys.filter(key => key.startsWith(prefix)), cursor: next }
    },
  })
  const servers: Backends = Object.fromEntries([...held].map(([name, texts]) => [name, backendOf(texts)]))
  function empty(server: string): void {
    const texts = held.get(server)!
    for (const key of texts.keys()) if (!keepsMarker || key !== '~server') texts.delete(key)
  }
  return { servers, empty, held }
}

/** Returns backends of which those named in `down` reject every request. */
export const without = (servers: Backends, down: string, error: unknown = new Error('The server is down.')): Backends =>
  routed(servers, (send, server) => (down.includes(server) ? Promise.reject(error) : send()))

/** The mutant: a compare-and-set that is a plain SET. */
export function withPlainSet(): KvBackend {
  const texts = new Map<string, string>()
  return { get: async key => texts.get(key), compareAndSet: async (key, _, next) => Boolean(texts.set(key, next)) }
}

export function okValue<Value>(outcome: Outcome<Value>): Value {
  if (outcome.kind !== 'ok') throw new Error(`Expected ok, got ${outcome.kind}: ${outcome.reason}`)
  return outcome.value
}

/** Lists all pages. */
export async function allKeys(
  kv: Pick<ListableQuorumKv, 'list'>,
  options: KvListOptions = {},
): Promise<Outcome<string[]>> {
  const keys: string[] = []
  for (let cursor: string | undefined; ; ) {
    const page = await kv.list({ ...options, cursor })
    if (page.kind !== 'ok') return page
    if (page.value.keys.length > (options.limit ?? 1000)) throw new Error('The page is too long.')
    keys.push(...page.value.keys)
    cursor = page.value.cursor
    if (cursor === undefined) return { ...page, value: keys }
  }
}

/** One key that holds a text. `update` appends to it, so a lost or doubled update is visible. */
export const model: Model<string | null> = {
  name: 'quorumKv',
  initial: null,
  isRead: ({ name }) => name === 'get' || name === 'list',
  step(text, { name, input, output, outcome }) {
    if (name === 'list') return outcome !== 'ok' || output === (text !== null) ? text : illegal
    const steps: Record<string, string | null> = { get: text, put: `${input}`, update: `${text ?? ''}${input}` }
    const next = steps[name] ?? null
    return outcome !== 'ok' || output === (name === 'delete' ? text !== null : next) ? next : illegal
  },
}

export interface Workload {
  /** The number of calls by outcome. `resumed` counts those that were `unknown` first and then `ok`. */
  readonly counts: Record<Outcome<unknown>['kind'] | 'resumed', number>
  /** Makes random calls one after another, and resumes most `unknown` ones. */
  readonly run: (kv: QuorumKv<string>, name: string, isOver: (calls: number) => boolean) => Promise<void>
  /** Lists all keys, which counts as a read of each key's presence. Resolves to true if that succeeded. */
  readonly list: (kv: ListableQuorumKv<string>, name: string) => Promise<boolean>
  readonly history: () => History
  readonly verdict: () => Verdict
}

export function workload(random: () => number, keys: readonly string[], sleep = wait): Workload {
  const recorder = historyRecorder()
  const counts = { ok: 0, failed: 0, unknown: 0, resumed: 0 }
  const pick = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)] as Item
  return {
    counts,
    history: recorder.history,
    verdict: () => checkLinearizable(model, recorder.history()),
    async list(kv, who) {
      const calls = keys.map(key => ({ key, call: recorder.invoke(`${who}.${key}`, { name: 'list', key }) }))
      const outcome = await allKeys(kv, { limit: 2, deadline: 600 })
      for (const { key, call } of calls) {
        if (outcome.kind === 'ok') recorder.ok(call, { output: outcome.value.includes(key) })
        else recorder.failed(call)
      }
      return outcome.kind === 'ok'
    },
    async run(kv, who, isOver) {
      for (let calls = 0; !isOver(calls); calls++) {
        const name = pick(['get', 'get', 'put', 'delete', 'update', 'update', 'update'] as const)
        const [key, input] = [pick(keys), `${who}.${calls};`]
        const make = (options = {}): Promise<Outcome<unknown>> => {
          if (name === 'put') return kv.put(key, input, options)
          return name === 'update' ? kv.update(key, (text = '') => text + input, options) : kv[name](key, options)
        }
        const call = recorder.invoke(who, { name, key, input })
        let outcome = await make(random() < 0.2 ? { deadline: 1 + Math.floor(random() * 40) } : {})
        while (outcome.kind === 'unknown' && random() < 0.8) {
          await sleep(random() * 50)
          outcome = await make({ operation: outcome.operation })
          if (outcome.kind === 'ok') counts.resumed++
        }
        if (outcome.kind === 'ok') recorder.ok(call, { output: outcome.value ?? null })
        else recorder[outcome.kind](call)
        counts[outcome.kind]++
      }
    },
  }
}

/** Increments a counter, and retries as the guide describes until that is `ok`. */
export async function increment(kv: QuorumKv<number>, key: string): Promise<number> {
  const add = (count = 0) => count + 1
  let outcome = await kv.update(key, add)
  while (outcome.kind !== 'ok')
    outcome = await kv.update(key, add, outcome.kind === 'unknown' ? { operation: outcome.operation } : {})
  return outcome.value
}

export const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1)
