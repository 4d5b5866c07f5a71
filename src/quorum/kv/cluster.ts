/** The servers, clock and name of one client, and two helpers for waiting. */
import type { RunOptions } from '../protocols/run-operation'
import type { KvBackend } from './backend'

export interface Cluster extends Pick<RunOptions<never, never, never>, 'now' | 'random' | 'sleep'> {
  readonly backends: ReadonlyMap<string, KvBackend>
  /** The number of servers that must accept a proposal. */
  readonly write: number
  /** The number of servers that an operation needs: the larger of the two quorums. */
  readonly needed: number
  readonly writer: string
  /** Returns a number that this client has not used before. */
  readonly nextNumber: () => number
}

/** Returns a promise and the function that resolves it. */
export function deferred<Value = void>(): readonly [Promise<Value>, (value: Value) => void] {
  let resolve!: (value: Value) => void
  return [new Promise<Value>(settle => (resolve = settle)), resolve]
}

/** Resolves after `ms`, or earlier when one of the promises does. */
export async function pause({ sleep }: Cluster, ms: number, ...until: readonly Promise<unknown>[]): Promise<void> {
  const [over, end] = deferred()
  await Promise.race([sleep(ms, over), ...until]).finally(end)
}

export const timeoutError = (): Error => new Error('The backend did not answer in time.')
