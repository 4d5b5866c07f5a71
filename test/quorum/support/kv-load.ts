// Servers of finite capacity for `quorumKv` and `buckets`, and callers that do not wait for their outcomes.

import type { Outcome } from 'meldkit'
import { type BucketBackend, memoryBackend, type QuorumKvOptions, quorumKv } from 'meldkit/quorum'
import { never, seeded } from './kv'

export interface PoolOptions {
  readonly roundTripMs?: number
  /** The number of requests that a server works on at a time. */
  readonly lanes?: number
  /** The share by which a round trip varies in either direction. */
  readonly jitter?: number
}

export type Ended = Outcome<unknown> & { readonly endedMs: number }

/** Runs all timers of one millisecond together. `inVirtualTime` is too slow for thousands of them. */
function bulkTime() {
  const due = new Map<number, (() => void)[]>()
  let nowMs = 0
  return {
    now: () => nowMs,
    stopwatch() {
      const fromMs = nowMs
      return () => nowMs - fromMs
    },
    sleep: (ms: number) =>
      new Promise<void>(wake => {
        const atMs = nowMs + Math.max(1, Math.ceil(ms))
        if (!due.has(atMs)) due.set(atMs, [])
        due.get(atMs)!.push(wake)
      }),
    async run<Result>(promise: Promise<Result>): Promise<Result> {
      let isSettled = false
      void Promise.allSettled([promise]).then(() => (isSettled = true))
      for (;;) {
        await new Promise(setImmediate)
        if (isSettled) return promise
        if (due.size === 0) throw new Error('The promise waits for no timer.')
        while (!due.has(nowMs)) nowMs++
        for (const wake of due.get(nowMs)!) wake()
        due.delete(nowMs)
      }
    },
  }
}

/** By default a server answers 100 requests a second. A write of a new key needs six, and a read of one needs two. */
export function finiteServers({ roundTripMs = 40, lanes = 4, jitter = 0 }: PoolOptions = {}, seed = 1) {
  const { now, stopwatch, sleep, run } = bulkTime()
  const random = seeded(seed)

  function pool() {
    const freeAtMs: number[] = []
    const state = {
      data: memoryBackend<BucketBackend>(),
      roundTripMs,
      pausedUntilMs: 0,
      isDown: false,
      loses: (_key: string, _isWrite: boolean): boolean => false,
      unanswered: 0,
      writes: 0,
    }
    async function serve(key: string, isWrite: boolean): Promise<BucketBackend> {
      if (state.isDown) throw new Error('The server is down.')
      state.unanswered++
      if (isWrite) state.writes++
      if (state.loses(key, isWrite)) return never()
      const freeMs = freeAtMs.length < lanes ? 0 : freeAtMs.shift()!
      const endMs = Math.max(freeMs, now(), state.pausedUntilMs) + state.roundTripMs * (1 + jitter * (2 * random() - 1))
      freeAtMs.push(endMs)
      await sleep(endMs - now())
      state.unanswered--
      return state.data
    }
    const backend: BucketBackend = {
      inspect: async (key, other) => (await serve(key, false)).inspect(key, other),
      replace: async (key, ...rest) => (await serve(key, true)).replace(key, ...rest),
      scanKeys: async (...range) => (await serve('', false)).scanKeys(...range),
      get: async key => (await serve(key, false)).get(key),
      compareAndSet: async (key, expected, next) => (await serve(key, true)).compareAndSet(key, expected, next),
    }
    return Object.assign(state, backend)
  }

  const servers = { a: pool(), b: pool(), c: pool() }
  return {
    ...servers,
    all: Object.values(servers),
    now,
    sleep,
    run,
    random,
    client: <Value = number>(options: QuorumKvOptions = {}) =>
      quorumKv<Value>(servers, { now, sleep, random, newId: () => `${random()}`, ...options }),
    /** Starts calls at a steady rate. `endedMs` counts from the first. */
    async offer(perSecond: number, seconds: number, call: (at: number) => Promise<Outcome<unknown>>): Promise<Ended[]> {
      const virtualMs = stopwatch()
      const calls: Promise<Ended>[] = []
      for (let ms = 0; ms < 1000 * seconds; ms += 20) {
        while (calls.length < (perSecond * ms) / 1000)
          calls.push(call(calls.length).then(outcome => ({ ...outcome, endedMs: virtualMs() })))
        await sleep(20)
      }
      return Promise.all(calls)
    },
  }
}

/** Returns the successful calls per second between two times in seconds. */
export const goodput = (calls: readonly Ended[], from: number, to: number): number =>
  calls.filter(({ kind, endedMs }) => kind === 'ok' && endedMs > 1000 * from && endedMs <= 1000 * to).length /
  (to - from)

export const isOverloaded = (outcome: Outcome<unknown>): boolean =>
  outcome.kind === 'failed' && outcome.reason.includes('overloaded')
