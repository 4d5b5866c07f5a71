/** The test fixture of the engine laws: clients, unique names, faults, time and assertions. */

import { byteReader } from '../../codec/byte-reader'
import { byteWriter } from '../../codec/byte-writer'
import { InvariantError } from '../../core/base/error'
import type { Outcome } from '../../core/base/outcome'
import type { CacheEngine, EngineDeadline, EngineOutcome, RelayEngine, StrongEngine } from '../../store/engine-adapter'
import { systemClock, systemRandom } from '../../store/platform'

/** Controls network faults between the clients and the server, typically through a proxy. */
export interface EngineFaults {
  /** Closes all connections and blocks new ones until `heal`. */
  readonly cut: () => void | Promise<void>
  /** Delivers requests but drops responses until `heal`. */
  readonly stall: () => void | Promise<void>
  readonly heal: () => void | Promise<void>
}

/** An engine under test. Each capability is a function that creates a new client of the same server. */
export interface EngineSubject {
  /** Creates a strong engine to test. */
  readonly strong?: () => StrongEngine
  /** Creates a relay engine to test. */
  readonly relay?: () => RelayEngine
  /** Creates a cache engine to test. */
  readonly cache?: () => CacheEngine
  /** The fault controls. Without them, the tests of network failures are skipped. */
  readonly faults?: EngineFaults
  /** The time limit for any operation, including a reconnect, in milliseconds. Default: 10,000. */
  readonly patienceMs?: number
}

export interface EngineLaw<Engine> {
  readonly name: string
  /** The description of the law. */
  readonly says: string
  readonly needsFaults?: true
  /** Rejects with InvariantError `law` if the engine breaks the law. */
  readonly run: (world: EngineWorld<Engine>) => Promise<void>
}

export interface EngineWorld<Engine> {
  /** A new client; it is closed after the law. */
  readonly client: () => Engine
  readonly faults: EngineFaults
  /** A name for a key or a stream that no run has used before. */
  readonly name: (what: string) => string
  /** A generous deadline, for calls that must succeed. */
  readonly inTime: EngineDeadline
  readonly nowMs: () => number
  readonly sleep: (ms: number) => Promise<void>
  /** Polls until the result is truthy, and returns it. Fails the law after `patienceMs`. */
  readonly until: <T>(what: string, ask: () => T | undefined | Promise<T | undefined>) => Promise<T>
  /** Returns a random integer in [0, n). */
  readonly below: (n: number) => number
}

/** Creates the fixture for one law. `end` heals the network and closes all clients. */
export function engineWorld<Engine extends { readonly close: () => Promise<void> }>(
  make: () => Engine,
  { faults = noFaults, patienceMs = 10_000 }: EngineSubject,
): { readonly world: EngineWorld<Engine>; readonly end: () => Promise<void> } {
  const random = systemRandom()
  const run = `${random().toString(36)}${random().toString(36)}`
  const clients: Engine[] = []
  const { monotonicMs } = systemClock
  const sleep = (ms: number) => new Promise<void>(resolve => void systemClock.after(ms, resolve, true))

  async function until<T>(what: string, ask: () => T | undefined | Promise<T | undefined>): Promise<T> {
    const endMs = monotonicMs() + patienceMs
    for (let waitMs = 1; ; waitMs = Math.min(2 * waitMs, 100)) {
      const answer = await ask()
      if (answer !== undefined) return answer
      if (monotonicMs() > endMs) complain(`${what}: not within ${patienceMs} ms`)
      await sleep(waitMs)
    }
  }

  const world: EngineWorld<Engine> = {
    client() {
      const client = make()
      clients.push(client)
      return client
    },
    faults,
    name: what => `laws/${run}/${what}`,
    inTime: { deadlineMs: patienceMs },
    nowMs: monotonicMs,
    sleep,
    until,
    below: n => random() % n,
  }
  return {
    world,
    async end() {
      await faults.heal()
      await Promise.all(clients.map(client => client.close()))
    },
  }
}

/** Starts the faults in the background. A workload must continue while `isRunning()`, so that it meets them all. */
export function whileIt(happen: () => Promise<void>): { readonly ended: Promise<void>; readonly isSo: () => boolean } {
  let isSo = true
  const ended = happen().finally(() => {
    isSo = false
  })
  return { ended, isSo: () => isSo }
}

const noFaults: EngineFaults = { cut() {}, stall() {}, heal() {} }

/** Fails the current law. */
export function complain(detail: string): never {
  throw new InvariantError('law', detail)
}

export function demand(isSo: boolean, detail: () => string): asserts isSo {
  if (!isSo) complain(detail())
}

/** The value of an outcome that must be `ok`. */
export function answerOf<T>(outcome: EngineOutcome<T> | Outcome<T>, what: string): T {
  if (outcome.kind !== 'ok') complain(`${what}: expected ok, got ${outcome.kind}: ${outcome.reason}`)
  return outcome.value
}

export function bytesOf(value: number | string): Uint8Array {
  const writer = byteWriter()
  writer.value(value)
  return writer.copy()
}

/** The inverse of `bytesOf`. */
export function meaningOf(bytes: Uint8Array): unknown {
  return byteReader(bytes, 0, bytes.length).value()
}

export function sameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return a.length === b.length && a.every((byte, at) => byte === b[at])
}

/** Returns a pattern that cycles through all byte values. */
export function manyBytes(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => (at + (at >> 8)) & 255)
}

/** Names that servers tend to confuse: separators, wildcards, case and Unicode normalization. */
export const oddNames: readonly string[] = [
  ...[
    'a',
    'A',
    'a ',
    ' a',
    'a.b',
    'a.*',
    'a.>',
    'a/b',
    'a//b',
    'a/',
    'a%2Fb',
    'a:b',
    'a=b',
    'a\\b',
    'a_b',
    'a-b',
    "a'b",
  ],
  ...['a\nb', 'a\tb', 'a\0b', '*', '>', '.', '..', '$a', '{a}', 'ä', 'a\u0308', '水', '🙂', 'é'.repeat(20)],
]
