/** The test fixture of the engine laws: clients, unique names, faults, time and assertions. */

import { byteReader } from '../../codec/byte-reader'
import { sameBytes } from '../../codec/byte-values'
import { byteWriter } from '../../codec/byte-writer'
import { InvariantError } from '../../core/base/error'
import type { Outcome } from '../../core/base/outcome'
import type {
  CacheEngine,
  EngineDeadline,
  EngineOutcome,
  RelayEngine,
  StrongEngine,
} from '../../runtime/engine-adapter'
import { systemClock } from '../../runtime/platform'

/** Controls network faults between the clients and the server, typically through a proxy. */
export interface EngineFaults {
  /** Closes all connections and blocks new ones until `heal`. */
  readonly cut: () => void | Promise<void>
  /** Delivers requests but drops responses until `heal`. */
  readonly stall: () => void | Promise<void>
  readonly heal: () => void | Promise<void>
}

/**
 * An engine (a database or broker adapter) under test. Each capability is a function that creates a new client of the
 * same server.
 */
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
  readonly says: string
  readonly needsFaults?: true
  /** Rejects with InvariantError `law` if the engine breaks the law. */
  readonly run: (world: EngineWorld<Engine>) => Promise<void>
}

export function engineLaw<Engine>(name: string, description: string, run: EngineLaw<Engine>['run']): EngineLaw<Engine> {
  return { name, says: description, run }
}

/** Defines a law that is skipped if the subject has no `faults`. */
export const faultLaw: typeof engineLaw = (...definition) => ({ ...engineLaw(...definition), needsFaults: true })

export interface EngineWorld<Engine = unknown> {
  /** Creates a client, which is closed after the law. */
  readonly client: () => Engine
  readonly faults: EngineFaults
  /** Returns a name for a key or a stream that no other run uses. */
  readonly name: (what: string) => string
  /** A generous deadline, for calls that must succeed. */
  readonly inTime: EngineDeadline
  /** Returns a random integer in [0, n). */
  readonly below: (n: number) => number
}

export const sleep = (ms: number): Promise<void> => new Promise(resolve => void systemClock.after(ms, resolve, true))

/** Polls until the result is truthy, and returns it. Fails the law after the deadline of `inTime`. */
export async function until<T>(
  { inTime: { deadlineMs } }: EngineWorld,
  what: string,
  poll: () => T | false | undefined | Promise<T | false | undefined>,
): Promise<T> {
  const endMs = systemClock.monotonicMs() + deadlineMs
  for (let waitMs = 1; ; waitMs = Math.min(2 * waitMs, 100)) {
    const result = await poll()
    if (result) return result
    if (systemClock.monotonicMs() > endMs) failLaw(`${what}: not within ${deadlineMs} ms`)
    await sleep(waitMs)
  }
}

/**
 * Makes a call with a short deadline, and fails the law if it takes much longer. The margin allows for slow machines.
 */
export async function withDeadline<T>(
  world: EngineWorld,
  what: string,
  call: (deadline: EngineDeadline) => Promise<T>,
): Promise<T> {
  const deadlineMs = 200
  const startMs = systemClock.monotonicMs()
  const result = await call({ deadlineMs })
  const tookMs = systemClock.monotonicMs() - startMs
  demand(
    tookMs <= deadlineMs + world.inTime.deadlineMs / 4,
    `${what} had a deadline of ${deadlineMs} ms and took ${tookMs} ms`,
  )
  return result
}

export const outages = ['stall', 'cut'] as const

/** Alternating cuts and stalls. The durations are drawn from the ranges `[from, to)`. */
export interface FaultPlan {
  readonly count: number
  readonly upMs: readonly [from: number, to: number]
  readonly downMs: readonly [from: number, to: number]
}

/** Runs workloads while faults occur. A workload must continue while `isFaulty()`, so that it meets them all. */
export async function underFaults(
  { faults, below }: EngineWorld,
  plan: FaultPlan | undefined,
  start: (isFaulty: () => boolean) => readonly Promise<void>[],
): Promise<void> {
  let isFaulty = plan !== undefined
  const wait = ([from, to]: FaultPlan['upMs']) => sleep(from + below(to - from))
  const inject = async ({ count, upMs, downMs }: FaultPlan) => {
    try {
      for (let i = 0; i < count; i++) {
        await wait(upMs)
        await (i % 2 === 0 ? faults.cut() : faults.stall())
        await wait(downMs)
        await faults.heal()
      }
    } finally {
      isFaulty = false
    }
  }
  await Promise.all([plan && inject(plan), ...start(() => isFaulty)])
}

export const closeAll = (all: readonly { close(): Promise<unknown> }[]): Promise<unknown> =>
  Promise.all(all.map(each => each.close()))

/** Fails the current law. */
export function failLaw(detail: string): never {
  throw new InvariantError('law', detail)
}

export function demand(fact: boolean, problem: string): asserts fact {
  if (!fact) failLaw(problem)
}

export function demandFailed({ kind }: EngineOutcome<unknown>, what: string): void {
  demand(kind === 'failed', `${what} was ${kind}, expected failed`)
}

/** The value of an outcome that must be `ok`. */
export function answerOf<T>(outcome: EngineOutcome<T> | Outcome<T>, what: string): T {
  if (outcome.kind !== 'ok') failLaw(`${what}: expected ok, got ${outcome.kind}: ${outcome.reason}`)
  return outcome.value
}

export function bytesOf(value: number | string): Uint8Array {
  const writer = byteWriter()
  writer.value(value)
  return writer.copy()
}

/** The inverse of `bytesOf`. */
export function fromBytes(bytes: Uint8Array): unknown {
  return byteReader(bytes, 0, bytes.length).value()
}

/** Compares values that may be absent. */
export function sameContent(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : sameBytes(a, b)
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
