/**
 * Runs an operation with promises: for programs that have a way to ask a replica, and want to await the outcome.
 *
 * Everything that is not pure comes as a function, so that this file knows no clock, no timer and no network. Left out: many
 * operations on one connection, and replicas; a node runs those.
 */

import type { Outcome } from '../core/base/outcome'
import type { Moment } from '../core/base/protocol'
import type { Operation, OperationEvent, OperationHost } from './operation'
import { runEffects } from './operation'

/** What `AbortSignal` has of it that is needed here. */
export interface AbortSignalLike {
  readonly aborted: boolean
  addEventListener(type: 'abort', listener: () => void): void
  removeEventListener(type: 'abort', listener: () => void): void
}

/** What an operation needs from outside. */
export interface RunOptions<State, Ask, Answer> {
  /**
   * Asks a replica. When it rejects, the ask may have had an effect; reject with an object that has `isCertain: true` when it had
   * none and never will, as when it was refused before it was sent. `over` settles when the answer is not wanted any more; what was
   * asked still is, since a write or a repair is done before all replicas have it. So do not take the ask back then.
   */
  readonly ask: (to: string, ask: Ask, over: Promise<void>) => Promise<Answer>
  /** The wall clock in milliseconds, as `Date.now`. */
  readonly now: () => number
  /** At least 0 and less than 1, as `Math.random`. */
  readonly random: () => number
  /** Settles after some milliseconds; it may end its timer early when `over` settles. */
  readonly sleep: (ms: number, over: Promise<void>) => Promise<unknown>
  /** Ends the operation: `failed`, or `unknown` when it may have happened. */
  readonly signal?: AbortSignalLike
  /** Is called with each new state, and awaited before its effects, so that a write's version can be kept to resume it. */
  readonly keep?: (state: State) => unknown
  /** Is called with each note. */
  readonly note?: (note: string) => void
}

/**
 * Runs an operation to its outcome. Rejects only when `keep` does; the other functions must not throw, but for `ask`.
 *
 * Events are taken one at a time, in the order in which they came. Without a deadline in the operation and with an `ask` that never
 * settles, the promise does not either.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { configuration, majorities, quorumPlan, quorumRead, quorumWrite, runOperation } from 'meldkit/quorum'
 *
 * type Note = { readonly version: number; readonly value: string }
 * const newer = (held: Note, offered: Note) => (offered.version > held.version ? offered : held)
 *
 * // Five replicas, each of them a Map.
 * const members = ['a', 'b', 'c', 'd', 'e']
 * const maps = new Map(members.map(name => [name, new Map<string, Note>()]))
 * const plan = quorumPlan({ configuration: configuration(majorities(members)), deadlineMs: 1000 })
 * const outside = {
 *   now: Date.now,
 *   random: Math.random,
 *   sleep: (ms: number, over: Promise<void>) =>
 *     new Promise(resolve => {
 *       const timer = setTimeout(resolve, ms)
 *       over.then(() => clearTimeout(timer))
 *     }),
 * }
 *
 * let count = 0
 * const common = (key: string) => ({ id: operationId('app', ++count), key, plan, join: newer })
 * const read = (key: string) =>
 *   runOperation(quorumRead(common(key)), {
 *     ...outside,
 *     ask: async (to, { epoch }) => ({ kind: 'found', epoch, found: maps.get(to)!.get(key) }),
 *   })
 * const write = (key: string, note: Note) =>
 *   runOperation(quorumWrite({ ...common(key), write: note }), {
 *     ...outside,
 *     ask: async (to, { epoch }) => {
 *       const map = maps.get(to)!
 *       const held = map.get(key)
 *       map.set(key, held === undefined ? note : newer(held, note))
 *       return { kind: 'stored', epoch, durability: 'durable' }
 *     },
 *   })
 *
 * maps.delete('e')
 * const written = await write('door', { version: 1, value: 'open' })
 * written.by // => ['a', 'b', 'c']
 * const found = await read('door')
 * found.kind === 'ok' && found.value?.value // => 'open'
 * ```
 */
export async function runOperation<State, Ask, Answer, Value>(
  operation: Operation<State, Ask, Answer, Value>,
  options: RunOptions<State, Ask, Answer>,
): Promise<Outcome<Value>> {
  const { now, random, signal, keep } = options
  const events = mailbox<OperationEvent<Answer>>()
  const over = mailbox<void>()
  const hear: Hear<Answer> = event => {
    const wallMs = Math.floor(now())
    events.put({ ...event, wallMs, monotonicMs: wallMs, random: Math.floor(random() * 4294967296) })
  }
  const abort = () => hear({ kind: 'abort' })
  let outcome: Outcome<Value> | undefined
  const host = hostOf(hear, options, over.take(), (last: Outcome<Value>) => {
    outcome ??= last
  })
  signal?.addEventListener('abort', abort)
  try {
    if (signal?.aborted) abort()
    hear({ kind: 'begin' })
    let state = operation.initial
    while (outcome === undefined) {
      const step = operation.step(state, await events.take())
      if (keep !== undefined && step.state !== state) await keep(step.state)
      state = step.state
      runEffects(step.effects, host)
    }
    return outcome
  } finally {
    signal?.removeEventListener('abort', abort)
    over.put()
  }
}

/** An event without its moment. */
type Bare<Event> = Event extends unknown ? Omit<Event, keyof Moment> : never
type Hear<Answer> = (event: Bare<OperationEvent<Answer>>) => void

/** Turns asks and timers into promises, and their results into events. Of two timers under one name the later counts. */
function hostOf<State, Ask, Answer, Value>(
  hear: Hear<Answer>,
  { ask, sleep, note }: RunOptions<State, Ask, Answer>,
  over: Promise<void>,
  done: (outcome: Outcome<Value>) => void,
): OperationHost<Ask, Value> {
  const timers = new Map<string, () => void>()
  return {
    async ask(from, call, what) {
      try {
        hear({ kind: 'answer', from, call, answer: await ask(from, what, over) })
      } catch (error) {
        const isCertain = (error as { readonly isCertain?: unknown } | null | undefined)?.isCertain === true
        hear({ kind: 'failure', from, call, isCertain })
      }
    },
    setTimer(timer, afterMs) {
      const ring = () => {
        if (timers.get(timer) === ring) hear({ kind: 'timer', timer })
      }
      timers.set(timer, ring)
      sleep(afterMs, over).then(ring, ring)
    },
    cancelTimer: timer => timers.delete(timer),
    note: text => note?.(text),
    done,
  }
}

/** Things put in and taken out in their order; at most one waits for the next. */
function mailbox<Item>() {
  const items: Item[] = []
  let waiting: ((item: Item) => void) | undefined
  return {
    put(item: Item): void {
      if (waiting === undefined) items.push(item)
      else waiting(item)
      waiting = undefined
    },
    take(): Promise<Item> {
      return items.length > 0 ? Promise.resolve(items.shift() as Item) : new Promise(resolve => (waiting = resolve))
    },
  }
}
