/** The parts that all engines share: outcomes, deadlines and subscriptions. */

import { getOrAdd } from '../../core/base/objects'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type {
  EngineDeadline,
  EngineEntry,
  EngineOutcome,
  EngineSwap,
  EngineUnknown,
  EngineWrite,
  RelayListener,
} from '../../runtime/engine-adapter'

// Outcomes

export const closedReason = 'The engine is closed.'
export const interruptedReason = 'The engine was closed.'
export const lateReason = 'The deadline passed before the request was sent.'
export const brokenReason = 'The connection broke.'

/** The revision of a key that was never written. */
export const absent = '0'

/** Returns the outcome of a request that may or may not have taken effect. */
export const uncertain = (reason: string): EngineUnknown => ({ kind: 'unknown', reason })

/** A read has no effect, so one without a response has simply failed. */
export const asRead = <T>(outcome: EngineOutcome<T>): Ok<T> | Failed =>
  outcome.kind === 'unknown' ? failed(outcome.reason) : outcome

export const swapped = (entries: readonly EngineEntry[]): EngineSwap => ({ kind: 'swapped', entries })
export const conflict = (): EngineSwap => ({ kind: 'changed' })

/** Converts the value of a successful outcome, and passes any other outcome on. */
export function mapOk<T, Next, Other extends Failed | EngineUnknown>(
  outcome: Ok<T> | Other,
  convert: (value: T) => Next,
): Ok<Next> | Other {
  return outcome.kind === 'ok' ? ok(convert(outcome.value)) : outcome
}

/** Returns the value of a successful outcome, and undefined for any other. */
export const valueIfOk = <T>(outcome: EngineOutcome<T>): T | undefined =>
  outcome.kind === 'ok' ? outcome.value : undefined

/** Waits for all reads. Resolves to their values, or to the first failure. */
export async function allOk<T>(reads: readonly Promise<Ok<T> | Failed>[]): Promise<Ok<T[]> | Failed> {
  const outcomes = await Promise.all(reads)
  return outcomes.find(outcome => outcome.kind !== 'ok') ?? ok(outcomes.map(valueIfOk) as T[])
}

/** Returns a failure if a value exceeds the limit. */
export function oversizedValue(writes: readonly EngineWrite[], bytesMax: number): Failed | undefined {
  const large = writes.find(({ value }) => value && value.length > bytesMax)
  return large && failed(`A value has at most ${bytesMax} bytes, got ${large.value?.length} for ${large.key}.`)
}

/** Returns a failure if a message exceeds the limit. */
export const oversizedMessage = ({ length }: Uint8Array, bytesMax: number): Failed | undefined =>
  length > bytesMax ? failed(`A message has at most ${bytesMax} bytes, got ${length}.`) : undefined

// Deadlines

/** Returns a function that returns how many of these milliseconds are left. */
export function countdown(ms: number): () => number {
  const endMs = performance.now() + ms
  return () => endMs - performance.now()
}

/** Returns a function that returns the rest of a deadline, for calls that take several requests. */
export function timeLeft({ deadlineMs }: EngineDeadline): () => EngineDeadline {
  const leftMs = countdown(deadlineMs)
  return () => ({ deadlineMs: leftMs() })
}

/** The deadline of requests that no caller waits for, such as the polls of a watch. */
export const backgroundDeadline: EngineDeadline = { deadlineMs: 3000 }

export const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))

/** Ends the requests of one engine at their deadline or on close. Drivers do not apply their timeouts everywhere. */
export interface PendingRequests {
  /**
   * Settles like `call`, unless that times out or is interrupted. It then resolves to the result of `giveUp`, or
   * rejects if there is none. The call itself is not cancelled.
   */
  readonly within: <T>(ms: number, call: () => Promise<T>, giveUp?: (reason: string) => T) => Promise<T>
  /** Sleeps, but only until the engine closes. */
  readonly pause: (ms: number) => Promise<void>
  /** Ends all pending requests. */
  readonly interrupt: (reason: string) => void
  readonly isClosed: () => boolean
  /** Ends all pending requests and runs `onClose`. Later calls do nothing. */
  readonly close: () => Promise<void>
}

export function pendingRequests(
  onClose: () => unknown,
  timeoutReason = (ms: number) => `No answer within ${Math.round(ms)} ms.`,
): PendingRequests {
  const pending = new Set<(reason: string) => void>()
  let isClosed = false

  const within: PendingRequests['within'] = (ms, call, giveUp) =>
    new Promise((resolve, reject) => {
      const settling =
        <T>(settle: (result: T) => void) =>
        (result: T) => {
          clearTimeout(timer)
          if (pending.delete(abort)) settle(result)
        }
      const abort = settling((reason: string) => (giveUp ? resolve(giveUp(reason)) : reject(new Error(reason))))
      const timer = setTimeout(() => abort(timeoutReason(ms)), ms)
      pending.add(abort)
      call().then(settling(resolve), settling(reject))
    })

  return {
    within,
    interrupt: reason => callAll(pending, reason),
    pause: ms =>
      within<void>(
        isClosed ? 0 : ms,
        () => new Promise(() => {}),
        () => {},
      ),
    isClosed: () => isClosed,
    async close() {
      if (isClosed) return
      isClosed = true
      callAll(pending, interruptedReason)
      await onClose()
    },
  }
}

// Subscriptions

/** Iterates over a copy, since a listener may subscribe or unsubscribe. */
export function callAll<Args extends unknown[]>(
  listeners: Iterable<(...args: Args) => unknown> | undefined,
  ...args: Args
): void {
  for (const listener of [...(listeners ?? [])]) listener(...args)
}

export function addTo<Item>(sets: Map<string, Set<Item>>, key: string, item: Item): void {
  getOrAdd(sets, key, () => new Set<Item>()).add(item)
}

/** Removes an item from the set of a key. If it was the last one, removes the key too and returns true. */
export function removeFrom<Item>(sets: Map<string, Set<Item>>, key: string, item: Item): boolean {
  const set = sets.get(key)
  return !!set?.delete(item) && set.size === 0 && sets.delete(key)
}

/** Returns a function that passes on entries with a new revision. Keys that `initial` lacks start as absent. */
export function changeReporter(
  initial: readonly EngineEntry[] | undefined,
  changed: (entry: EngineEntry) => void,
): (entry: EngineEntry) => void {
  const revisions = new Map(initial?.map(entry => [entry.key, entry.revision]))
  return entry => {
    if ((revisions.get(entry.key) ?? absent) === entry.revision) return
    revisions.set(entry.key, entry.revision)
    changed(entry)
  }
}

/** Returns a function that takes the outcome of each poll, and reports when polls start to fail or to succeed. */
export function connectionReporter(listener: RelayListener): (poll: { kind: string; reason?: string }) => void {
  let last: string | undefined
  return ({ kind, reason }) => {
    if (kind === last) return
    last = kind
    listener.connected(kind === 'ok', reason)
  }
}

export interface Poller {
  /** Polls now, or right after the poll that is running. */
  readonly wake: () => void
  readonly end: () => void
  readonly isOver: () => boolean
}

/**
 * Runs one poll at a time, starting with the first `wake`. `poll` must not reject. If it resolves to a number, the next
 * poll follows after that many milliseconds. `onEnd` runs once.
 */
export function poller(poll: () => Promise<unknown>, onEnd: () => void): Poller {
  let isOver = false
  let isPolling = false
  let isDue = false
  let timer: ReturnType<typeof setTimeout> | undefined

  async function wake(): Promise<void> {
    isDue = true
    if (isPolling) return
    isPolling = true
    clearTimeout(timer)
    let afterMs: unknown
    while (isDue && !isOver) {
      isDue = false
      afterMs = await poll()
    }
    isPolling = false
    if (!isOver && typeof afterMs === 'number') timer = setTimeout(wake, afterMs)
  }

  return {
    wake,
    isOver: () => isOver,
    end() {
      if (isOver) return
      isOver = true
      clearTimeout(timer)
      onEnd()
    },
  }
}
