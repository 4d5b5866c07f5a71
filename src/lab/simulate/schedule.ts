/**
 * Schedules as plain JSON. The fate of a message (such as loss or delay) follows from the seed, its path and its number
 * on that path, so removing an action does not affect unrelated messages. This makes schedules shrinkable.
 */
import type { Capacity } from './capacity'
import type { FaultKind } from './fault'

/** The faults and requests of one run, as plain JSON. Times are integer microseconds of virtual time. */
export interface Schedule {
  readonly seed: number
  readonly nodes: number
  /** The time at which all faults stop. Later requests must be answered. */
  readonly durationUs: number
  /** The actions, sorted by time. */
  readonly actions: readonly Action[]
  readonly rates: Rates
  /** The limits of this run, copied from the scenario. Without them, capacity is infinite. */
  readonly capacity?: Capacity
  /**
   * The fates of individual messages, by names such as `n1>n2#5`. If present, all other messages are delivered
   * normally.
   */
  readonly fates?: Readonly<Record<string, Fate>>
}

/** The probability of each message fault, out of 65,536, and the normal latencies. */
export interface Rates {
  readonly loss: number
  readonly duplication: number
  readonly reordering: number
  readonly delay: number
  readonly corruption: number
  readonly replay: number
  /** The minimum and maximum latency of a message. */
  readonly networkUs: readonly [number, number]
  /** The minimum and maximum duration of a disk write. */
  readonly diskUs: readonly [number, number]
}

/** The fate of one message: when its copies arrive, if at all. */
export interface Fate {
  /** The delay of each copy. Empty if the message is lost. */
  readonly delaysUs: readonly number[]
  /** The index of a bit to flip, modulo the number of bits in the message. Default: none. */
  readonly flip?: number
  /** True if a copy arrives again days later. */
  readonly replay?: true
}

/** A request or a fault in a schedule. `forUs` is its duration. */
export type Action = { readonly atUs: number } & (
  | {
      readonly kind: 'request'
      readonly client: number
      readonly to: string
      readonly request: unknown
      /** The number of retries before the client abandons the request. */
      readonly retries: number
      /** The timeout of each attempt. */
      readonly patienceUs: number
      /** True for a call of `workload.load`. An idle client sends it at once, and `client` is ignored. */
      readonly isLoad?: true
    }
  | { readonly kind: 'clog'; readonly from: string; readonly to: string; readonly forUs: number }
  | {
      readonly kind: 'swizzle-clog'
      readonly clog: readonly string[]
      readonly unclog: readonly string[]
      readonly forUs: number
    }
  | { readonly kind: 'partition' | 'one-way'; readonly side: readonly string[]; readonly forUs: number }
  | { readonly kind: 'ring'; readonly order: readonly string[]; readonly forUs: number }
  | { readonly kind: 'bridge'; readonly side: readonly string[]; readonly over: string; readonly forUs: number }
  | { readonly kind: 'isolation' | 'pause' | 'slow' | 'freeze'; readonly node: string; readonly forUs: number }
  | { readonly kind: 'crash' | 'lost-write' | 'torn-write'; readonly node: string; readonly forUs: number }
  | {
      readonly kind: 'rollback' | 'truncated-log' | 'clone'
      readonly node: string
      readonly forUs: number
      readonly backUs: number
    }
  | { readonly kind: 'amnesia-same-id' | 'amnesia-new-id'; readonly node: string; readonly forUs: number }
  | { readonly kind: 'skew' | 'jump'; readonly node: string; readonly byMs: number }
  | { readonly kind: 'drift'; readonly node: string; readonly ppm: number }
  | { readonly kind: 'join' }
  | { readonly kind: 'leave' | 'replace'; readonly node: string }
  /** Advances time by days, then delivers old messages again. */
  | { readonly kind: 'replay'; readonly days: number }
)

/** The kinds of faults that a schedule lists as actions. The remaining kinds are rates. */
export type ActionKind = Exclude<Action['kind'], 'request'> & FaultKind
