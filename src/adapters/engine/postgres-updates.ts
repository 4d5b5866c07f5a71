/**
 * Batches the updates of the same keys into one transaction, across all engines on a pool.
 *
 * Otherwise each update would hold a connection while it waits for the same row lock, and then hold the lock for its
 * own round trips. The statements are in `postgres-strong.ts`.
 */
import { failed } from '../../core/base/outcome'
import type { EngineDeadline, EngineEntry, EngineOutcome, EngineWrite } from '../../store/engine-adapter'
import type { Asking, Session } from './postgres-session'

/** Computes an update's writes from the current entries. Returns undefined to write nothing. */
type Make = (found: readonly EngineEntry[]) => readonly EngineWrite[] | undefined
type Answer = EngineOutcome<readonly EngineEntry[]>

/** One update in a transaction. */
export interface SharedUpdate {
  readonly make: Make
  /** The outcome to report once the transaction commits. */
  answer: Answer
  /** True if it has writes that may be committed. */
  isSent: boolean
  /** True once the caller has its outcome. A retry of the transaction must then skip it. */
  isOver: boolean
}

interface Waiting extends SharedUpdate {
  readonly endMs: number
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

/** @param kind tells apart engines that use a pool in different ways. */
export function updatesOn(pool: object, kind: unknown, make: () => Asking, work: Work): Updates {
  const kinds = pools.get(pool) ?? new Map<unknown, Shared>()
  pools.set(pool, kinds)
  const shared = kinds.get(kind) ?? { asking: make(), lines: new Map(), users: 0 }
  kinds.set(kind, shared)
  shared.users++
  const { asking, lines } = shared
  const own = new Set<(reason: string) => void>()
  let isClosed = false

  async function run(keys: readonly string[], name: string, line: Waiting[]): Promise<void> {
    while (line.length > 0) {
      const all = line.splice(0, togetherMax).filter(({ isOver }) => !isOver)
      if (all.length === 0) continue
      const deadlineMs = Math.max(1, Math.max(...all.map(({ endMs }) => endMs)) - performance.now())
      const outcome = await asking.write(session => work(session, keys, all), { deadlineMs })
      for (const each of all) each.finish(outcome.kind === 'ok' ? each.answer : outcome)
    }
    lines.delete(name)
  }

  return {
    update(keys, make, { deadlineMs }) {
      if (isClosed) return Promise.resolve(failed('The engine is closed.'))
      return new Promise(resolve => {
        const finish = (answer: Answer) => {
          clearTimeout(timer)
          own.delete(giveUp)
          each.isOver = true
          resolve(answer)
        }
        const giveUp = (reason: string) => finish(each.isSent ? { kind: 'unknown', reason } : failed(reason))
        const timer = setTimeout(() => giveUp(`PostgreSQL did not answer within ${deadlineMs} ms.`), deadlineMs)
        const endMs = performance.now() + deadlineMs
        const each: Waiting = {
          make,
          answer: failed('The update was not attempted.'),
          isSent: false,
          isOver: false,
          endMs,
          finish,
        }
        own.add(giveUp)
        const name = JSON.stringify(keys)
        const line = lines.get(name)
        if (line !== undefined) line.push(each)
        else {
          const next = [each]
          lines.set(name, next)
          void run(keys, name, next)
        }
      })
    },
    close() {
      if (isClosed) return
      isClosed = true
      for (const giveUp of [...own]) giveUp('The engine was closed.')
      if (--shared.users > 0) return
      kinds.delete(kind)
      asking.close()
    },
  }
}
