/** The state that all keys of one `quorumKv` client share: its backends with their queues, the gate and the clocks. */

import type { AdmissionObserver } from '../../core/base/admission'
import type { RunOptions } from '../protocols/run-operation'
import { checkedBackend, checkedScan, deferred, type KvBackend, type ScanKeys } from './backend'
import { type BackendQueue, backendQueue } from './backend-queue'
import { type Gate, gateOf } from './gate'

interface ClusterOptions extends Pick<RunOptions<never, never, never>, 'now' | 'random' | 'sleep'> {
  /** The number of servers that must accept a proposal. */
  readonly write: number
  /** The number of servers that an operation needs: the larger of the two quorums. */
  readonly needed: number
  readonly formerNames: readonly string[]
  readonly writer: string
  /** The number of clients whose last proposal a key remembers. Default: `writersMax`. */
  readonly rowsMax?: number | undefined
  readonly observer: AdmissionObserver | undefined
}

export interface Cluster extends ClusterOptions {
  readonly backends: ReadonlyMap<string, BackendQueue>
  /** The backends that can list keys. Scans bypass the queues, whose limits follow the times of single keys. */
  readonly scanners: ReadonlyMap<string, ScanKeys>
  readonly gate: Gate
  /** Returns a time that never goes back. Pass a time that a timer has reached, in case the wall clock stands still. */
  readonly monotonicMs: (reachedMs?: number) => number
  /** Returns a number that this client has not used before. */
  readonly nextNumber: () => number
}

export function newCluster(given: readonly (readonly [string, KvBackend])[], options: ClusterOptions): Cluster {
  const monotonicMs = monotonicClock(options.now)
  const backends = new Map<string, BackendQueue>()
  const gate = gateOf(backends, options.needed, monotonicMs)
  for (const [name, backend] of given)
    backends.set(name, backendQueue(checkedBackend(backend), monotonicMs, gate.advance))
  const scannable = given.filter(([, backend]) => typeof backend.scanKeys === 'function')
  const scanners = new Map(scannable.map(([name, backend]) => [name, checkedScan(backend)]))
  let number = 0
  return { ...options, backends, scanners, gate, monotonicMs, nextNumber: () => ++number }
}

export function monotonicClock(now: () => number): Cluster['monotonicMs'] {
  let lastWallMs = Infinity
  let timeMs = 0
  return (reachedMs = 0) => {
    try {
      const wallMs = now()
      if (wallMs > lastWallMs) timeMs += wallMs - lastWallMs
      lastWallMs = wallMs
    } catch {
      // The queues must keep moving. Each call reads the wall clock too, and reports the error.
    }
    timeMs = Math.max(timeMs, reachedMs)
    return timeMs
  }
}

export function notify({ observer }: Pick<Cluster, 'observer'>, report: (observer: AdmissionObserver) => void): void {
  try {
    if (observer !== undefined) report(observer)
  } catch {
    // Metrics must not change the outcome of a call.
  }
}

/** Resolves after `ms`, or earlier when one of the promises does. */
export async function pause(
  { sleep }: Pick<Cluster, 'sleep'>,
  ms: number,
  ...until: readonly Promise<unknown>[]
): Promise<void> {
  const [over, end] = deferred()
  await Promise.race([sleep(ms, over), ...until]).finally(end)
}

/** Calls share a task for this long. After that it may be stuck on a lost request, and another one starts. */
const sharedMs = 500

/** Lets concurrent calls for one server share a run of the task. */
export function shared(now: () => number, task: (server: string) => Promise<unknown>): typeof task {
  const runs = new Map<string, { readonly sinceMs: number; readonly result: Promise<unknown> }>()
  return server => {
    const run = runs.get(server)
    if (run !== undefined && now() - run.sinceMs < sharedMs) return run.result
    const result: Promise<unknown> = task(server).finally(
      () => runs.get(server)?.result === result && runs.delete(server),
    )
    runs.set(server, { sinceMs: now(), result })
    return result
  }
}
