/** Calls the application's hooks without overlaps, and knows which calls are still running. */

import type { Clock } from '../store/platform'
import { setTail, sleep } from './waiting'

/** Queues of calls by name. They outlast a room, so its calls do not overlap those of its next opening. */
export interface Lanes {
  /** Calls `work` after the earlier calls of a lane, or at once if there are none. */
  readonly run: <T>(lane: string, work: () => T | Promise<T>) => Promise<T>
  /** Resolves once a lane has no more calls. Default: all lanes. */
  readonly idle: (lane?: string) => Promise<void>
  /** Set when the server has closed. Nothing is retried after that. */
  isOver: boolean
}

export function lanes(): Lanes {
  const ends = new Map<string, Promise<void>>()
  return {
    isOver: false,
    run: (lane, work) => setTail(ends, lane, ends.get(lane)?.then(work) ?? (async () => work())()),
    async idle(lane) {
      while (lane === undefined ? ends.size > 0 : ends.has(lane))
        await (lane === undefined ? Promise.all(ends.values()) : ends.get(lane))
    },
  }
}

/** The pauses before each retry of `onChange`. */
const retriesMs = [250, 500, 1000, 2000, 4000]

/**
 * Returns a function that reports changed fields. Those that change during a call, or before its retry, join the next
 * call.
 */
export function changeReporter(
  { lanes, clock }: { readonly lanes: Lanes; readonly clock: Clock },
  room: string,
  call: (fields: readonly string[]) => unknown,
  onError: (error: unknown) => void,
): (fields: readonly string[]) => void {
  let waiting: readonly string[] = []
  let isQueued = false

  async function report(): Promise<void> {
    let fields: readonly string[] = []
    isQueued = false
    for (const pauseMs of [...retriesMs, undefined]) {
      fields = [...new Set([...fields, ...waiting])]
      waiting = []
      try {
        if (fields.length > 0 && !lanes.isOver) await call(fields)
        return
      } catch (error) {
        onError(error)
      }
      if (pauseMs !== undefined) await sleep(clock, pauseMs)
    }
  }

  return fields => {
    waiting = [...new Set([...waiting, ...fields])]
    if (isQueued) return
    isQueued = true
    void lanes.run(room, report)
  }
}
