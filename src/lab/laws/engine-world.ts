/**
 * What a law of engines works with: clients of the engine that is tried, names that nobody has used, faults, and time.
 *
 * Left out: the laws (`engine-strong-laws.ts` and its neighbours), and who runs them (`engine-laws.ts`).
 */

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

/** One law of engines. */
export interface EngineLaw<Engine> {
  readonly name: string
  /** The description of the law. */
  readonly says: string
  /** Whether it needs faults. */
  readonly needsFaults?: true
  /** Throws what {@link complain} throws when the engine breaks it. */
  readonly run: (world: EngineWorld<Engine>) => Promise<void>
}

/** What a law works with. */
export interface EngineWorld<Engine> {
  /** A new client; it is closed after the law. */
  readonly client: () => Engine
  readonly faults: EngineFaults
  /** A name for a key or a stream that no run has used before. */
  readonly name: (what: string) => string
  /** As long as anything may take. */
  readonly inTime: EngineDeadline
  readonly nowMs: () => number
  readonly sleep: (ms: number) => Promise<void>
  /** Asks again and again, until there is an answer that is not undefined; complains when there is none in time. */
  readonly until: <T>(what: string, ask: () => T | undefined | Promise<T | undefined>) => Promise<T>
  /** A whole number from 0 to below `n`. */
  readonly below: (n: number) => number
}

/** Makes the world of one law, and what ends it. */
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

/** Lets something happen, and says whether it goes on: what is tried meanwhile must not be over before it. */
export function whileIt(happen: () => Promise<void>): { readonly ended: Promise<void>; readonly isSo: () => boolean } {
  let isSo = true
  const ended = happen().finally(() => {
    isSo = false
  })
  return { ended, isSo: () => isSo }
}

const noFaults: EngineFaults = { cut() {}, stall() {}, heal() {} }

/** Says what is wrong, and ends the law. */
export function complain(detail: string): never {
  throw new InvariantError('law', detail)
}

/** Complains unless something is so. */
export function demand(isSo: boolean, detail: () => string): asserts isSo {
  if (!isSo) complain(detail())
}

/** The value of an outcome that must be `ok`. */
export function answerOf<T>(outcome: EngineOutcome<T> | Outcome<T>, what: string): T {
  if (outcome.kind !== 'ok') complain(`${what}: expected ok, got ${outcome.kind}: ${outcome.reason}`)
  return outcome.value
}

/** Bytes that stand for a number or a text. */
export function bytesOf(value: number | string): Uint8Array {
  const writer = byteWriter()
  writer.value(value)
  return writer.copy()
}

/** What such bytes stand for. */
export function meaningOf(bytes: Uint8Array): unknown {
  return byteReader(bytes, 0, bytes.length).value()
}

/** Whether two values are the same bytes, or both nothing. */
export function sameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return a.length === b.length && a.every((byte, at) => byte === b[at])
}

/** Every byte, again and again. */
export function manyBytes(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => (at + (at >> 8)) & 255)
}

/** Names that are hard to keep apart: what systems use as separators, wildcards, or treat as equal. */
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
