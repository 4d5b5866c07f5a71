/**
 * Reads from an engine's read replicas, with session guarantees: a store never reads less than it has already seen.
 *
 * All read replicas apply changes in one order, so a position describes what was seen on any of them.
 */

import { duration } from '../../../core/base/duration'
import { failed, type Outcome, ok } from '../../../core/base/outcome'
import type { EngineCopies, EnginePosition } from '../../../runtime/engine-adapter'
import type { ReachedOptions } from '../../../runtime/receipt'
import type { Waiters } from '../../../runtime/waiters'
import type { RegisterValue } from '../register/register-value'
import { dataOf, registerOf } from './operation'

/** Reads the register of a key. */
export type CopyReader = (key: string, options: CopyOptions) => Promise<Outcome<CopyRead<RegisterValue>>>

export interface CopyInputs {
  readonly copies: EngineCopies
  readonly waiters: Waiters
  readonly nameOf: (key: string) => string
}

/** The time to wait for a read replica if the caller sets no deadline. */
const awaitedMs = 10_000

/** Call `moved` after each operation on the primary, which may have shown data that the read replicas lack. */
export function copyReader({ copies, waiters, nameOf }: CopyInputs): {
  readonly read: CopyReader
  readonly moved: () => void
} {
  /** The number of calls of `moved`, and how many of them `seen` covers. */
  let moves = 0
  let placed = 0
  /** These positions cover all that this store has seen. Only the engine can compare them. */
  let seen: readonly EnginePosition[] = []

  async function find(
    key: string,
    token: string | undefined,
    deadlineMs: number,
  ): Promise<Outcome<CopyRead<RegisterValue>>> {
    if (placed < moves) {
      const move = moves
      const before = seen
      const position = await copies.position({ deadlineMs })
      if (position.kind === 'failed') return position
      placed = Math.max(placed, move)
      // Concurrent reads may have added later positions.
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
