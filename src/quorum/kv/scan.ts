/**
 * Finds the keys that have a record, including deleted ones, in sorted windows of a bounded size.
 *
 * An acknowledged write is on a write quorum, and only records without a value are removed. So any read quorum of
 * servers that have kept their data has its key. Servers return keys in any order, so each window takes a full scan.
 */

import { overloaded } from '../../core/base/admission'
import { invariant, show } from '../../core/base/error'
import { ok } from '../../core/base/outcome'
import { type RunOutcome, withErrors } from '../protocols/run-operation'
import { deferred } from './backend'
import type { Cluster } from './cluster'
import type { Markers } from './markers'
import { markerKey, recordKey, userKey } from './record'
import { type StepLimits, type Steps, stepsOf } from './steps'

export interface KeyWindow {
  readonly keys: readonly string[]
  readonly hasMore: boolean
}

/** Returns the user's key that a backend key stands for, if any. */
type KeyOf = (stored: string) => string | undefined

/** Resolves to the first keys that start with `prefix` and sort after `after`. By default, only records count. */
export type Scan = (
  prefix: string,
  after: string | undefined,
  limits: StepLimits,
  keyOf?: KeyOf,
) => Promise<RunOutcome<KeyWindow>>

const windowMax = 50_000
/** The number of scans that a client runs at a time. Deadlines bound the queue of waiting scans. */
const scansMax = 8

/** Throws unless a quorum of the backends can list keys. */
export function checkScannable({ backends, scanners, needed }: Cluster, what: string, remedy: string): void {
  invariant(scanners.size >= needed, 'argument', () => {
    const lacking = [...backends.keys()].filter(server => !scanners.has(server)).map(server => show(server))
    return `quorumKv: ${what} needs the backend function scanKeys, which is missing in ${lacking.join(', ')}. ${remedy}`
  })
}

/** Keeps the smallest of the keys that it receives. */
export function smallestKeys(after: string | undefined): { add: (key: string) => void; window: () => KeyWindow } {
  let kept = new Set<string>()
  let firstDropped: string | undefined
  function window(): KeyWindow {
    const keys = [...kept].sort()
    firstDropped = keys.splice(windowMax)[0] ?? firstDropped
    return { keys, hasMore: firstDropped !== undefined }
  }
  function add(key: string): void {
    if ((after !== undefined && key <= after) || (firstDropped !== undefined && key >= firstDropped)) return
    if (kept.add(key).size === 2 * windowMax) kept = new Set(window().keys)
  }
  return { add, window }
}

export function scanOf(cluster: Cluster, markers: Markers): Scan {
  const { backends, scanners, needed } = cluster
  /** The function that starts each scan, oldest first. The first `scansMax` are running. */
  const turns = new Set<() => void>()

  function advance(): void {
    let count = 0
    for (const start of turns) {
      start()
      if (++count === scansMax) return
    }
  }

  /** Resolves to true if the server has kept its data. */
  async function scanServer(server: string, prefix: string, keyOf: KeyOf, add: (key: string) => void, { ask }: Steps) {
    const scanKeys = scanners.get(server)
    if (scanKeys === undefined) throw new Error('The backend has no scanKeys.')
    const before = await ask(() => markers.check(server))
    let lacksMarker = prefix === ''
    let cursor: string | undefined
    do {
      const page = await ask(() => scanKeys(recordKey(prefix), cursor))
      lacksMarker &&= !page.keys.includes(markerKey)
      for (const key of page.keys.map(keyOf)) if (key?.startsWith(prefix)) add(key)
      cursor = page.cursor
    } while (cursor !== undefined)
    const { id } = await ask(() => markers.check(server))
    if (id !== before.id) throw new Error('The backend lost its data while its keys were listed.')
    if (lacksMarker) throw new Error(`The backend's scanKeys must return all keys, but omitted ${show(markerKey)}.`)
    return before.state !== 'emptied'
  }

  async function scanQuorum(
    prefix: string,
    after: string | undefined,
    keyOf: KeyOf,
    steps: Steps,
  ): Promise<RunOutcome<KeyWindow>> {
    const { add, window } = smallestKeys(after)
    const [decided, decide] = deferred<boolean>()
    const errors = new Map<string, unknown>()
    let scanned = 0
    let intact = 0
    let hasFailure = false
    async function count(server: string): Promise<void> {
      try {
        if (await scanServer(server, prefix, keyOf, add, steps)) intact++
        else errors.set(server, new Error('The backend has lost its data. Start all backends, and call repair.'))
        scanned++
      } catch (error) {
        hasFailure = true
        errors.set(server, error)
      }
      if (intact >= needed || scanned === backends.size) decide(true)
      else if (hasFailure && backends.size - errors.size < needed) decide(false)
    }
    for (const server of backends.keys()) void count(server)
    if (await decided) return withErrors(ok(window()), errors)
    return steps.failure(`Fewer than ${needed} of ${backends.size} backends listed their keys.`, errors)
  }

  return async (prefix, after, limits, keyOf = userKey) => {
    const steps = stepsOf(cluster, markers.members, limits)
    const [started, start] = deferred()
    turns.add(start)
    advance()
    try {
      const [turn] = await Promise.allSettled([steps.ask(() => started)])
      return turn.status === 'rejected'
        ? steps.failure(overloaded('quorumKv'))
        : await scanQuorum(prefix, after, keyOf, steps)
    } finally {
      steps.end()
      turns.delete(start)
      advance()
    }
  }
}
