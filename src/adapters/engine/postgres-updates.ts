/**
 * Batches the updates of the same keys into one transaction, across all engines on a pool.
 *
 * Otherwise each update would hold a connection while it waits for the same row lock, and then hold the lock for its
 * own round trips. The statements are in `postgres-strong.ts`.
 */
import { failed } from '../../core/base/outcome'
import type { EngineDeadline, EngineEntry, EngineOutcome, EngineWrite } from '../../store/engine-adapter'
import type { Asking, Session } from './postgres-session'
import { timeoutReason } from './postgres-session'
import { closedReason, countdown, getOrAdd, pendingRequests, uncertain } from './requests'

/** Computes an update's writes from the current entries. Returns undefined to write nothing. */
type Make = (found: readonly EngineEntry[]) => readonly EngineWrite[] | undefined
type Answer = EngineOutcome<readonly EngineEntry[]>

/** One update in a transaction. */
export interface SharedUpdate {
  readonly make: Make
  /** The outcome to report once the transaction commits. */
  answer: Answer
  /** True if it has writes that may be committed. */
  isSent?: boolean
  /** True once the caller has its outcome. A retry of the transaction must then skip it. */
  isOver?: boolean
}

interface Waiting extends SharedUpdate {
  readonly leftMs: () => number
  readonly finish: (answer: Answer) => void
}

/** Applies updates of these keys in order, in one transaction. */
type Work = (session: Session, keys: readonly string[], updates: readonly SharedUpdate[]) => Promise<void>

/** Updates of one engine. */
export interface Updates {
  readonly update: (keys: readonly string[], make: Make, deadline: EngineDeadline) => Promise<Answer>
  readonly close: () => void
}

/** The largest batch. It stays below the 128 operations that a strong field remembers for deduplication. */
const togetherMax = 64

interface Shared {
  readonly asking: Asking
  readonly lines: Map<string, Waiting[]>
  users: number
}

const pools = new WeakMap<object, Map<unknown, Shared>>()

/** @param kind separates engines with different commit settings, which cannot share a transaction. */
export function updatesOn(pool: object, kind: unknown, make: () => Asking, work: Work): Updates {
  const kinds = getOrAdd(pools, pool, () => new Map())
  const shared = getOrAdd(kinds, kind, () => ({ asking: make(), lines: new Map(), users: 0 }))
  shared.users++
  const { asking, lines } = shared
  const { within, isClosed, close } = pendingRequests(() => {
    if (--shared.users > 0) return
    kinds.delete(kind)
    asking.close()
  }, timeoutReason)

  /** The first update of some keys starts their queue, and works it off. */
  async function enqueue(keys: readonly string[], update: Waiting): Promise<void> {
    const name = JSON.stringify(keys)
    const isRunning = lines.has(name)
    const line = getOrAdd(lines, name, () => [])
    line.push(update)
    if (isRunning) return
    while (line.length > 0) {
      const all = line.splice(0, togetherMax).filter(({ isOver }) => !isOver)
      if (all.length === 0) continue
      const deadlineMs = Math.max(1, ...all.map(each => each.leftMs()))
      const outcome = await asking.write(session => work(session, keys, all), { deadlineMs })
      for (const each of all) {
        each.isOver = true
        each.finish(outcome.kind === 'ok' ? each.answer : outcome)
      }
    }
    lines.delete(name)
  }

  return {
    async update(keys, make, { deadlineMs }) {
      if (isClosed()) return failed(closedReason)
      let update: Waiting
      const start = () =>
        new Promise<Answer>(finish => {
          update = { make, answer: failed('The update was not attempted.'), leftMs: countdown(deadlineMs), finish }
          void enqueue(keys, update)
        })
      return within(deadlineMs, start, reason => {
        update.isOver = true
        return update.isSent ? uncertain(reason) : failed(reason)
      })
    },
    close,
  }
}
