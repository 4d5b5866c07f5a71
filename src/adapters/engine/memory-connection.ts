/**
 * The simulated connection between a client and the in-memory server.
 *
 * It reproduces the faults of a real network: latency, an unreachable server, a break before or after the request
 * arrives, and a lost response.
 */
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome } from '../../store/engine-adapter'
import { asRead, brokenReason, callAll, closedReason, lateReason, pendingRequests, sleep, uncertain } from './requests'

/** While the network is `stalled`, requests arrive but responses do not. */
export type WayState = 'whole' | 'cut' | 'stalled'

/** The network that all clients share. */
export interface Net {
  state: WayState
  delayMs: number
  /** Listeners for changes of `state`. */
  readonly changed: Set<() => void>
}

/** One client's connection to the server. */
export interface Way {
  /** Runs a request without side effects, so the outcome is never `unknown`. */
  readonly read: <T>(run: () => T, deadline: EngineDeadline) => Promise<Ok<T> | Failed>
  /** Runs a request with side effects. */
  readonly write: <T>(run: () => T, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
  /** Calls `listener` half a round trip after each event of the sources, until it ends or the connection closes. */
  readonly subscribe: <Args extends unknown[]>(
    sources: readonly Set<(...args: Args) => void>[],
    listener: (...args: Args) => void,
  ) => Subscription<Args>
  readonly close: () => Promise<void>
}

interface Subscription<Args extends unknown[]> {
  /** Schedules a call of the listener, as an event does. */
  readonly wake: (...args: Args) => void
  /** Returns true while the subscription lasts and the network is up. */
  readonly isUp: () => boolean
  readonly end: () => void
}

export const unreachableReason = 'The engine cannot be reached.'

export function wayOver(net: Net): Way {
  const onChange = () => net.state === 'cut' && interrupt(brokenReason)
  const ends = new Set<() => void>([() => net.changed.delete(onChange)])
  const { within, interrupt, isClosed, close } = pendingRequests(
    () => callAll(ends),
    ms => `No answer within ${ms} ms.`,
  )
  net.changed.add(onChange)

  /** Waits half a round trip. Resolves to false if the connection broke meanwhile. */
  async function travel(): Promise<boolean> {
    await (net.delayMs === 0 ? undefined : sleep(net.delayMs / 2))
    return net.state !== 'cut' && !isClosed()
  }

  async function roundTrip<T>(run: () => T): Promise<EngineOutcome<T>> {
    if (!(await travel())) return uncertain(brokenReason)
    const response = run()
    if (!(await travel())) return uncertain(brokenReason)
    return net.state === 'stalled' ? new Promise(() => {}) : ok(response)
  }

  async function write<T>(run: () => T, { deadlineMs }: EngineDeadline): Promise<EngineOutcome<T>> {
    if (isClosed()) return failed(closedReason)
    if (net.state === 'cut') return failed(unreachableReason)
    if (deadlineMs <= 0) return failed(lateReason)
    return within(deadlineMs, () => roundTrip(run), uncertain)
  }

  return {
    write,
    read: (run, deadline) => write(run, deadline).then(asRead),
    subscribe(sources, listener) {
      const wake: typeof listener = (...args) => setTimeout(() => ends.has(end) && listener(...args), net.delayMs / 2)
      const end = () => {
        ends.delete(end)
        for (const source of sources) source.delete(wake)
      }
      if (!isClosed()) ends.add(end)
      for (const source of sources) source.add(wake)
      return { wake, end, isUp: () => ends.has(end) && net.state === 'whole' }
    },
    close,
  }
}
