// Virtual time and seeded randomness for real stores, on the simulator's event queue and keyed random numbers.

import type { Clock } from 'meldkit/store'
import { randomBits, saltOf } from '../../../src/lab/simulate/keyed-random'
import { dequeue, emptyQueue, enqueue, entryKind } from '../../../src/lab/simulate/queue'

/** A program that runs a store or a room server. After a crash, none of its timers fires and none of its I/O works. */
export interface Process {
  readonly name: string
  readonly clock: Clock
  readonly random: () => number
  readonly isAlive: () => boolean
  /** Registers what a crash releases, such as a lock or a connection. */
  readonly onCrash: (release: () => void) => void
  readonly crash: () => void
  /** Delivers an event from outside. While the process is suspended, its events wait in order. */
  readonly deliver: (run: () => void) => void
  /** Resolves after I/O that takes `ms`, which no throttling delays. */
  readonly io: (ms: number) => Promise<void>
  /** Stops the process between two events. It keeps its locks and connections. */
  readonly suspend: () => void
  readonly wake: () => void
  readonly isSuspended: () => boolean
  /** Timers fire only at multiples of this time, as in a hidden tab. */
  timerGridMs: number
}

export interface Time {
  readonly now: () => number
  readonly events: () => number
  /** Returns a cancel function. */
  readonly after: (ms: number, run: () => void) => () => void
  /** Returns a generator of 32-bit numbers that depend only on the seed and the key. */
  readonly randomFor: (key: string) => () => number
  readonly process: (name: string, aheadMs?: number) => Process
  readonly pass: (ms: number) => Promise<void>
  /** Passes time until the condition holds, or for `ms` at most. Resolves to the condition. */
  readonly until: (holds: () => boolean, ms?: number) => Promise<boolean>
  /** Passes time until the promise settles. Throws after two virtual minutes. */
  readonly wait: <T>(promise: Promise<T>) => Promise<T>
  /** Makes `setTimeout` virtual too, for the backoff of ports and channels. */
  readonly takeTimeouts: () => void
  /** Restores `setImmediate` and `setTimeout`. */
  readonly stop: () => void
}

const epochMs = 1_800_000_000_000
/** Work that needs more turns of the event loop without a timer is an endless loop. */
const turnsMax = 10_000

const hashOf = (key: string): number => [...key].reduce((hash, char) => Math.imul(hash, 31) + char.charCodeAt(0), 7)

/**
 * @param eventsMax bounds the timers and frames of a run, since stores that answer each other endlessly never stop it.
 */
export function virtualTime(seed: number, eventsMax: number): Time {
  const queue = emptyQueue()
  const salt = saltOf(seed)
  const starts = new Map<string, number>()
  const { setImmediate: realImmediate, setTimeout, clearTimeout } = globalThis
  let [nowMs, immediates, fired] = [0, 0, 0]

  // Stores yield with `setImmediate`. Time stands still until none is left.
  Object.assign(globalThis, {
    setImmediate(run: () => void, ...rest: []) {
      immediates++
      return realImmediate(run, ...rest)
    },
  })

  function after(ms: number, run: () => void): () => void {
    const entry = enqueue(queue, nowMs + Math.max(1, Math.ceil(ms)), entryKind.timer, 0, 0, 0, run)
    return () => {
      entry.live = false
    }
  }

  function randomFor(key: string): () => number {
    const stream = hashOf(key)
    let drawn = 0
    return () => randomBits(salt, stream, drawn++)
  }

  async function drain(): Promise<void> {
    for (let turns = 0; turns === 0 || immediates > 0; turns++) {
      if (turns === turnsMax) throw new Error(`The stores were still busy after ${turnsMax} turns at ${nowMs} ms.`)
      immediates = 0
      await new Promise(resolve => realImmediate(resolve))
    }
  }

  async function until(holds: () => boolean, ms = 10_000): Promise<boolean> {
    const endMs = nowMs + ms
    for (await drain(); !holds(); await drain()) {
      while (queue.heap[0]?.live === false) dequeue(queue)
      const next = queue.heap[0]
      if (next === undefined || next.at > endMs) {
        nowMs = endMs
        return false
      }
      dequeue(queue)
      if (++fired > eventsMax) throw new Error(`The stores do not come to rest within ${eventsMax} events.`)
      nowMs = next.at
      ;(next.body as () => void)()
    }
    return true
  }

  function process(name: string, aheadMs = 0): Process {
    const start = (starts.get(name) ?? 0) + 1
    starts.set(name, start)
    const releases: (() => void)[] = []
    const events: (() => void)[] = []
    let [isAlive, isSuspended] = [true, false]
    function runEvents(): void {
      const run = isSuspended || !isAlive ? undefined : events.shift()
      run?.()
      if (run) setImmediate(runEvents)
    }
    const self: Process = {
      name,
      timerGridMs: 0,
      deliver(run) {
        if (isSuspended || events.length > 0) events.push(run)
        else if (isAlive) run()
      },
      io: ms => new Promise(resolve => after(ms, () => self.deliver(resolve))),
      isSuspended: () => isSuspended,
      suspend() {
        isSuspended = true
      },
      wake() {
        if (!isSuspended) return
        isSuspended = false
        runEvents()
      },
      clock: {
        wallMs: () => epochMs + nowMs + aheadMs,
        monotonicMs: () => nowMs,
        after(ms, run) {
          let isDue = true
          const fire = () => self.deliver(() => isDue && run())
          // A tab that becomes visible does not wait for the rest of the minute.
          const wait = (): void => {
            if (self.timerGridMs === 0 || nowMs % self.timerGridMs === 0) fire()
            else if (isAlive) cancel = after(1000 - (nowMs % 1000), wait)
          }
          let cancel = after(ms, wait)
          return () => {
            isDue = false
            cancel()
          }
        },
      },
      random: randomFor(`process ${name} ${start}`),
      isAlive: () => isAlive,
      onCrash: release => void releases.push(release),
      crash() {
        isAlive = false
        for (const release of releases.splice(0)) release()
      },
    }
    return self
  }

  return {
    now: () => nowMs,
    events: () => fired,
    after,
    randomFor,
    process,
    until,
    pass: async ms => void (await until(() => false, ms)),
    async wait(promise) {
      let isSettled = false
      void Promise.allSettled([promise]).then(() => {
        isSettled = true
      })
      if (!(await until(() => isSettled, 120_000))) throw new Error('A promise is pending after two virtual minutes.')
      return promise
    },
    takeTimeouts: () =>
      void Object.assign(globalThis, {
        setTimeout: (run: () => void, ms: number) => Object.assign(after(ms, run), { unref() {} }),
        clearTimeout: (timer?: never) => (typeof timer === 'function' ? (timer as () => void)() : clearTimeout(timer)),
      }),
    stop: () => void Object.assign(globalThis, { setImmediate: realImmediate, setTimeout, clearTimeout }),
  }
}
