/** Waits until a server listens. */
import type { EventEmitter } from 'node:events'

const waiting = new WeakMap<EventEmitter, Set<() => void>>()

/** Calls `run` once the server listens. All stores share one listener on it. Returns an unsubscribe function. */
export function whenListening(server: EventEmitter, run: () => void): () => void {
  const runs = waiting.get(server) ?? new Set()
  if (runs.size === 0) server.once('listening', runAll)
  waiting.set(server, runs.add(run))
  return () => {
    if (runs.delete(run) && runs.size === 0) server.off('listening', runAll)
  }
}

function runAll(this: EventEmitter): void {
  const runs = [...(waiting.get(this) ?? [])]
  waiting.get(this)?.clear()
  for (const run of runs) run()
}
