// Servers and a network in virtual time, for the simulation of `buckets`. Everything follows from the seed.

import type { BucketsOptions } from 'meldkit/buckets'
import type { BucketBackend } from 'meldkit/quorum'

/** How often each event has happened. */
export type Tally = Map<string, number>

/** At `atMs`, a server lost what it had stored since `sinceMs`. */
export interface Loss {
  readonly server: string
  readonly sinceMs: number
  readonly atMs: number
}

export interface Request {
  readonly to: Server
  readonly kind: 'read' | 'scan' | 'write' | 'remove'
  readonly key: string
}

/** The faults of one request. A muted one takes effect, but its answer is lost. A driver may resend it. */
export interface Fate {
  readonly fault?: 'lost' | 'muted' | 'resent' | undefined
  readonly lateMs?: number | undefined
}

/** A resent request arrives again within this time. */
export const resentMs = 200
const startMs = 1_000_000
const names = ['eu', 'us', 'ap', 'af', 'sa']

export class Server {
  /** All servers count from 1, so an incarnation does not identify a server. */
  incarnation = 1
  skewMs = 0
  /** Every state that it has had, so that any moment can serve as a backup. */
  private readonly states = [{ atMs: 0, texts: new Map<string, string>() }]

  constructor(
    readonly name: string,
    private readonly world: World,
  ) {}

  get texts(): ReadonlyMap<string, string> {
    return this.states.at(-1)!.texts
  }

  swap(key: string, expected: string | undefined, next: string | undefined): boolean {
    if (this.texts.get(key) !== expected) return false
    const texts = new Map(this.texts)
    if (next === undefined) texts.delete(key)
    else texts.set(key, next)
    this.states.push({ atMs: this.world.nowMs, texts })
    return true
  }

  restart(): void {
    this.incarnation++
  }

  /** Restores the data of an earlier moment. An unnoticed rollback breaks a condition of `buckets`. */
  rollBack(sinceMs: number, { isUnnoticed = false } = {}): void {
    const { texts } = this.states.findLast(({ atMs }) => atMs <= sinceMs)!
    this.states.push({ atMs: this.world.nowMs, texts })
    this.world.losses.push({ server: this.name, sinceMs, atMs: this.world.nowMs })
    if (!isUnnoticed) this.restart()
  }

  empty(): void {
    this.rollBack(0)
  }
}

export class World {
  nowMs = startMs
  readonly servers: readonly Server[]
  readonly losses: Loss[] = []
  /** The regions on one side of a partition. Each region has one server, with the same name. */
  apart: readonly string[] = []
  fateOf: (request: Request) => Fate | undefined = () => undefined
  private bits: number
  /** The latest timer comes first. */
  private readonly timers: { readonly atMs: number; run: (() => void) | undefined }[] = []

  constructor(
    seed: number,
    size: number,
    private readonly tally: Tally = new Map(),
  ) {
    this.bits = Math.imul(seed, 0x9e3779b1)
    this.servers = names.slice(0, size).map(name => new Server(name, this))
  }

  /** Mulberry32. */
  readonly random = (): number => {
    this.bits = (this.bits + 0x6d2b79f5) | 0
    let mixed = Math.imul(this.bits ^ (this.bits >>> 15), 1 | this.bits)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
  readonly chance = (probability: number): boolean => this.random() < probability
  readonly pick = <Item>(items: readonly Item[]): Item => items[Math.floor(this.random() * items.length)]!
  /** Each order of magnitude is equally likely. */
  readonly between = (low: number, high: number): number => low * (high / low) ** this.random()
  readonly count = (event: string, by = 1): void => void this.tally.set(event, (this.tally.get(event) ?? 0) + by)

  readonly sleep = (ms: number, over?: Promise<void>): Promise<void> =>
    new Promise(resolve => {
      const cancel = this.after(ms, resolve)
      void over?.then(cancel)
    })

  after(ms: number, run: () => void): () => void {
    const timer: (typeof this.timers)[number] = { atMs: this.nowMs + ms, run }
    this.timers.splice(this.timers.findLastIndex(({ atMs }) => atMs > timer.atMs) + 1, 0, timer)
    return () => {
      timer.run = undefined
    }
  }

  /** Passes time until `main` ends. Throws if it waits for nothing, or for a virtual day. */
  async run<Result>(main: () => Promise<Result>): Promise<Result> {
    await new Promise(resolve => setImmediate(resolve))
    let isOver = false
    const result = main()
    void Promise.allSettled([result]).then(() => {
      isOver = true
    })
    for (;;) {
      // A tick runs only when no promise has a callback left.
      await new Promise(resolve => process.nextTick(resolve))
      if (isOver) return result
      let timer = this.timers.pop()
      while (timer !== undefined && timer.run === undefined) timer = this.timers.pop()
      if (timer === undefined || timer.atMs > startMs + 86_400_000) throw new Error('The simulation is stuck.')
      this.nowMs = timer.atMs
      timer.run?.()
    }
  }

  /** Returns the options that put an instance on this world's time. */
  platform(skewMs = 0): Required<Pick<BucketsOptions, 'now' | 'random' | 'sleep' | 'newId'>> {
    const { random, sleep } = this
    const digits = (): string => Math.floor(random() * 2 ** 32).toString(36)
    return { random, sleep, now: () => Math.floor(this.nowMs + skewMs), newId: () => digits() + digits() }
  }

  /** Returns the backends of a client, with its own region first. */
  backendsOf(region: string): Record<string, BucketBackend> {
    const at = this.servers.findIndex(({ name }) => name === region)
    const ordered = [...this.servers.slice(at), ...this.servers.slice(0, at)]
    return Object.fromEntries(ordered.map(to => [to.name, this.backend(region, to)]))
  }

  private backend(region: string, to: Server): BucketBackend {
    const send = <Answer>(kind: Request['kind'], key: string, work: () => Answer) =>
      this.send(region, { to, kind, key }, work)
    return {
      get: key => send('read', key, () => to.texts.get(key)),
      compareAndSet: (key, expected, next) => send('write', key, () => to.swap(key, expected, next)),
      inspect: (key, other) =>
        send('read', key, () => ({
          text: to.texts.get(key),
          other: other === undefined ? undefined : to.texts.get(other),
          generation: `${to.incarnation}`,
          now: Math.floor(this.nowMs + to.skewMs),
        })),
      replace: (key, expected, next, seen) =>
        send(
          next === undefined ? 'remove' : 'write',
          key,
          () => seen === `${to.incarnation}` && to.swap(key, expected, next),
        ),
      scanKeys: (prefix, cursor = '') =>
        send('scan', prefix, () => {
          const keys = [...to.texts.keys()].filter(key => key.startsWith(prefix) && key > cursor).sort()
          return { keys: keys.slice(0, 3).reverse(), cursor: keys.length > 3 ? keys[2] : undefined }
        }),
    }
  }

  private send<Answer>(region: string, request: Request, work: () => Answer): Promise<Answer> {
    const { name } = request.to
    const hopMs = (): number => (region === name ? 0.3 : 2) * (1 + 3 * this.random())
    return new Promise((resolve, reject) => {
      // A driver reports a failure at once, soon, or long after any deadline.
      const fail = () => this.after(this.pick([1, 50, 3000]), () => reject(new Error('The connection was lost.')))
      if (this.apart.includes(region) !== this.apart.includes(name)) {
        this.count('request across a partition')
        return void fail()
      }
      const { fault, lateMs = 0 } = this.fateOf(request) ?? {}
      if (fault !== undefined) this.count(`${fault} ${request.kind}`)
      if (lateMs > 0) this.count(`late ${request.kind}`)
      if (fault === 'lost') return void fail()
      // A muted request can fail before it arrives.
      if (fault === 'muted') fail()
      this.after(hopMs() + lateMs, () => {
        const answer = work()
        if (fault === 'resent') this.after(resentMs * this.random(), () => resolve(work()))
        else if (fault === undefined) this.after(hopMs(), () => resolve(answer))
      })
    })
  }
}
