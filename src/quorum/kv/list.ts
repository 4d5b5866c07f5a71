/** The pages of `list`: a scan finds the keys that have a record, and a read of each leaves out the deleted ones. */

import { isWellFormed } from '../../clocks/replica-id'
import { ok } from '../../core/base/outcome'
import type { RunOutcome } from '../protocols/run-operation'
import { checkThat, checkWhole } from '../systems/checks'
import type { KvPage } from './backend'
import type { Cluster } from './cluster'
import type { KeyWindow } from './scan'
import { stringsAfter } from './server-records'
import { keysMax } from './steps'

/** Selects a page of keys. */
export interface KvRange {
  /** Lists only the keys that start with this text, taken literally. Default: all keys. */
  readonly prefix?: string | undefined
  /** The most keys in the page, up to 10,000. Default: 1,000. */
  readonly limit?: number | undefined
  /** The `cursor` of the previous page, from any client. Pass the same `prefix` with it. */
  readonly cursor?: string | undefined
}

/** The number of unfinished listings whose windows a client keeps, and how long it uses them. */
const keptMax = 8
const keptMs = 60_000

/** A cursor has a unique id, the prefix, and the last key that was read. */
function lastKeyOf(name: string, cursor: string, prefix: string): string {
  const parts = typeof cursor === 'string' ? stringsAfter('', cursor) : undefined
  const isValid = parts?.length === 3 && parts[1] === prefix
  checkThat(isValid, `${name}: the cursor must come from a page of list with the same prefix`, cursor)
  return parts[2] as string
}

/** The requests behind one page. */
export interface KeySource {
  /** Resolves to the first keys that have a record, start with `prefix` and sort after `after`. */
  readonly scan: (prefix: string, after: string | undefined) => Promise<RunOutcome<KeyWindow>>
  /** Resolves to true if a key has a value. */
  readonly has: (key: string) => Promise<RunOutcome<boolean>>
}

/** @param name Starts the messages about invalid arguments. */
export function listOf(
  name: string,
  cluster: Pick<Cluster, 'writer' | 'nextNumber' | 'monotonicMs'>,
): (range: KvRange, source: KeySource) => Promise<RunOutcome<KvPage>> {
  /** The rest of a window, by the cursor that continues with it. This saves a scan for most pages. */
  const kept = new Map<string | undefined, KeyWindow & { readonly untilMs: number }>()

  function take(cursor: string | undefined): KeyWindow | undefined {
    for (const [each, { untilMs }] of kept) if (untilMs < cluster.monotonicMs()) kept.delete(each)
    const window = kept.get(cursor)
    kept.delete(cursor)
    return window
  }

  function keep(cursor: string, window: KeyWindow): void {
    if (window.keys.length > 0) kept.set(cursor, { ...window, untilMs: cluster.monotonicMs() + keptMs })
    if (kept.size > keptMax) kept.delete(kept.keys().next().value)
  }

  return async ({ prefix = '', limit = 1000, cursor }, { scan, has }) => {
    const isText = typeof prefix === 'string' && isWellFormed(prefix)
    checkThat(isText, `${name}: the prefix must be a well-formed string`, prefix)
    checkWhole(`${name}: the limit`, limit, 1, 10_000)
    const after = cursor === undefined ? undefined : lastKeyOf(name, cursor, prefix)

    const rest = take(cursor)
    const scanned: RunOutcome<KeyWindow> = rest === undefined ? await scan(prefix, after) : ok(rest)
    if (scanned.kind !== 'ok') return scanned
    const { keys: found, hasMore } = scanned.value
    const keys: string[] = []
    let { errors } = scanned
    let done = 0
    while (done < found.length && keys.length < limit) {
      // The more keys were deleted, the further it pays to read ahead.
      const batch = found.slice(done, done + Math.min(keysMax, limit - keys.length + (done - keys.length)))
      for (const read of await Promise.all(batch.map(key => has(key)))) {
        if (keys.length === limit) break
        if (read.kind !== 'ok') return read
        if (read.errors !== undefined) errors = { ...errors, ...read.errors }
        if (read.value) keys.push(found[done] as string)
        done++
      }
    }

    const id = `${cluster.writer}/${cluster.nextNumber()}`
    const next = done < found.length || hasMore ? JSON.stringify([id, prefix, found[done - 1]]) : undefined
    if (next !== undefined) keep(next, { keys: found.slice(done), hasMore })
    return { ...ok(Object.freeze({ keys: Object.freeze(keys), cursor: next })), ...(errors && { errors }) }
  }
}
