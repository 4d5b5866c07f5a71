// Offers calls at a rate that ignores their outcomes, retries the unknown ones, and records everything.

import type { OperationId } from 'meldkit'
import type { AskOptions } from 'meldkit/store'
import { sharedCallOf } from '../../../src/runtime/calls/shared-ids'
import { type Cluster, sleep } from './cluster'
import type { Shop, Subject } from './subjects'

/** The end of one attempt. A function that threw counts as `failed`. */
export interface Ending {
  readonly kind: 'ok' | 'failed' | 'unknown'
  readonly value?: readonly number[]
  readonly reason?: string
  readonly operation?: OperationId
  readonly store: string
  readonly tick: number
  readonly atMs: number
}

export interface Call {
  /** The tick at which it began. Ticks order the events within a millisecond too. */
  readonly id: number
  readonly shop: Shop
  readonly isRead: boolean
  readonly cells: readonly string[]
  /** The first attempt, and then its retries. */
  readonly endings: Ending[]
}

/** A written value names its call and the value that it replaced. So the last value reveals all that took effect. */
export interface Link {
  readonly call: Call
  readonly before: number
}

const soldOut = new Error('Sold out.')

export class Load {
  readonly calls: Call[] = []
  readonly links = new Map<number, Link>()
  readonly problems: string[] = []
  readonly running = new Set<Promise<unknown>>()
  readonly reached = new Set<string>()
  readonly #values = new Map<string, number>()
  /** Each starts the timer of a signal when the function of its call runs. Such calls are often unknown. */
  readonly #onRun = new Map<AskOptions['signal'], () => void>()
  #tick = 0

  constructor(
    readonly cluster: Cluster,
    readonly subject: Subject,
  ) {}

  /** Starts bursts of calls on random stores, about 170 calls per second. */
  async rush(forMs: number, names: readonly string[]): Promise<void> {
    const { below, pick, shops } = this.cluster
    for (const endMs = performance.now() + forMs; performance.now() < endMs; await sleep(below(80))) {
      const name = pick(names)
      for (let left = pick([1, 2, 4, 20]); left > 0 && shops.has(name); left--) {
        const cells = new Set(Array.from({ length: this.subject.width }, () => pick(this.subject.cells)))
        const isRead = below(4) === 0
        const done = this.call(name, isRead, [...cells].slice(0, isRead ? 1 : 2), this.#limits(), below(6) === 0)
        this.running.add(done)
        void done.then(() => this.running.delete(done))
      }
    }
  }

  /** Resolves once a call and its retries have ended. A risky one may throw, or break a rule. */
  async call(name: string, isRead: boolean, cells: readonly string[], limits: AskOptions, isRisky = false) {
    const { below, pick, shops } = this.cluster
    const call: Call = { id: ++this.#tick, shop: shops.get(name)!, isRead, cells, endings: [] }
    this.calls.push(call)
    const next = (before: number): number => {
      if (isRisky && (before + call.id) % 2 === 0) throw soldOut
      const key = `${before} ${call.id}`
      const value = this.#values.get(key) ?? this.#values.size + 1
      this.#values.set(key, value)
      this.links.set(value, { call, before })
      if (isRisky && this.subject.isPlain && call.id % 3 === 0) this.cluster.forbidden.add(value)
      return value
    }
    const first = await this.#attempt(call, name, next, limits)
    const { operation } = first
    if (first.kind !== 'unknown' || operation === undefined) return first

    const retry = async (options: AskOptions) => {
      const store = below(2) === 0 && shops.has(name) ? name : pick([...shops.keys()])
      const { kind } = await this.#attempt(call, store, next, { ...options, operation })
      if (kind === 'ok' && sharedCallOf(operation))
        this.reached.add(`shared call resumed on ${store === name ? 'its' : 'another'} store`)
    }
    if (sharedCallOf(operation)) this.reached.add('shared round')
    for (let left = below(3); left > 0; left--) {
      await sleep(pick([0, 50, 500, 4000]))
      await Promise.all(Array.from({ length: pick([1, 1, 2]) }, () => retry(below(2) === 0 ? {} : this.#limits())))
    }
    return first
  }

  #limits(): AskOptions {
    const { below, pick } = this.cluster
    const ms = 20 + below(pick([200, 600, 2000]))
    const kind = below(8)
    if (kind === 0) return {}
    if (kind === 1) return { signal: AbortSignal.timeout(ms) }
    if (kind > 3) return { deadline: ms }
    const control = new AbortController()
    // A quorum register takes a value, so its timer starts with the call.
    const abortMs = ms % (this.subject.kind === 'register' ? 250 : 40)
    this.#onRun.set(control.signal, () => setTimeout(() => control.abort(), abortMs))
    return { deadline: 2 * ms, signal: control.signal }
  }

  async #attempt(call: Call, store: string, next: (value: number) => number, options: AskOptions): Promise<Ending> {
    const { read, write } = this.subject
    const shop = this.cluster.shops.get(store)!
    const startMs = performance.now()
    const watched = (value: number) => {
      this.#onRun.get(options.signal)?.()
      return next(value)
    }
    const answer = call.isRead ? read(shop, call.cells[0]!, options) : write(shop, call.cells, watched, options)
    const outcome = await answer.catch(error => {
      if (error === soldOut) this.reached.add('function threw')
      else if (error.code !== 'closed') this.problems.push(`Call ${call.id} threw ${error.stack}`)
      // A closed store knows nothing about earlier attempts.
      return { kind: error !== soldOut && options.operation ? 'unknown' : 'failed', reason: String(error) } as const
    })
    const ending: Ending = { ...outcome, store, tick: ++this.#tick, atMs: performance.now() }
    if (ending.atMs > startMs + Number(options.deadline ?? Infinity) + 1)
      this.problems.push(`Call ${call.id} outlasted its deadline.`)
    call.endings.push(ending)
    return ending
  }
}
