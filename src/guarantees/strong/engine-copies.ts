/**
 * Reads from an engine's read replicas, with session guarantees: a store never reads less than it has already seen.
 *
 * All read replicas apply changes in one order, so a position describes what was seen on any of them.
 */

import { duration } from '../../core/base/duration'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import type { EngineCopies, EnginePosition } from '../../store/engine-adapter'
import type { ReachedOptions } from '../../store/receipt'
import type { Waiters } from '../../store/waiters'
import { dataOf, registerOf } from './engine-registers'
import type { RegisterValue } from './register-value'

/** Reads the register of a key. */
export type CopyReader = (key: string, options: CopyOptions) => Promise<Outcome<CopyRead<RegisterValue>>>

/** What it needs. */
export interface CopyParts {
  readonly copies: EngineCopies
  readonly waiters: Waiters
  readonly nameOf: (key: string) => string
}

/** How long a copy is awaited without a deadline. */
const awaitedMs = 10_000

/** Reads copies. `moved` says that this store has seen more than any copy is known to have. */
export function copyReader({ copies, waiters, nameOf }: CopyParts): {
  readonly read: CopyReader
  readonly moved: () => void
} {
  /** How often this store has seen more, and which of these times is in `seen`. */
  let [moves, placed] = [0, 0]
  /** Together all that was seen. Only the engine can say which is later. */
  let seen: readonly EnginePosition[] = []

  async function find(
    key: string,
    token: string | undefined,
    deadlineMs: number,
  ): Promise<Outcome<CopyRead<RegisterValue>>> {
    if (placed < moves) {
      const [move, before] = [moves, seen]
      const position = await copies.position({ deadlineMs })
      if (position.kind === 'failed') return position
      placed = Math.max(placed, move)
      // Others may have read something newer meanwhile.
      seen = [...seen.filter(each => !before.includes(each)), position.value]
    }
    const since = token === undefined ? seen : [...seen, token]
    const outcome = await copies.read([nameOf(key)], since, { deadlineMs })
    if (outcome.kind === 'failed') return outcome
    const { entries, position } = outcome.value
    seen = [...seen.filter(each => !since.includes(each)), position]
    return ok({ value: dataOf(entries.map(registerOf)), token: position })
  }

  return {
    moved() {
      moves++
    },
    async read(key, { token, deadline = awaitedMs, signal }) {
      let outcome: Outcome<CopyRead<RegisterValue>> | undefined
      const found = find(key, token, duration(deadline)).catch((error: unknown) => failed(String(error)))
      void found.then(answer => {
        outcome = answer
        waiters.settle()
      })
      return waiters.wait({ check: () => outcome, over: failed, deadline, signal })
    },
  }
}

/** Options of `readCopy`. */
export interface CopyOptions extends ReachedOptions {
  /** The token of an earlier `readCopy`, from any store. This store's own reads and writes are always covered. */
  readonly token?: string
}

/** A value from a read replica, and the token for the next `readCopy`. */
export interface CopyRead<V> {
  readonly value: V
  readonly token: string
}
