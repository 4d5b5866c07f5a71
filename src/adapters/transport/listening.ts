/** Waits until a server listens, for all stores that are served on it: with one listener, however many there are. */
import type { EventEmitter } from 'node:events'

const waiting = new WeakMap<EventEmitter, Set<() => void>>()

/** Runs it once. Returns a function that ends the waiting; after the last nothing is left on the server. */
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
