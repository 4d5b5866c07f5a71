/**
 * Checks durability: acknowledged writes survive and, optionally, are visible to every later read.
 *
 * A *dot* is the id of a write: its replica and a counter.
 */

import { getOrAdd } from '../../core/base/objects'
import { endOf, type History, type Operation, operationText } from './history'
import { dotText, hasSeen } from './seen'
import { isReadName, refuseNoDots, requireDots, wellFormed } from './validation'
import { type Anomaly, anomaly, type Verdict, vacuous, verdictOf } from './verdict'

/** The version vector of a replica at the end of a run. */
export interface FinalSeen {
  readonly replica: string
  readonly seen: Readonly<Record<string, number>>
}

/** Options of {@link checkAcknowledged}. */
export interface AcknowledgedOptions {
  /**
   * Also require each read (an operation with `seen` and no `dot`) to include every write to its key that was
   * acknowledged before its call. Default: false.
   */
  readonly inReads?: boolean
}

// O(n·r + n log n) for n operations and r replicas. Failed and unknown operations may be lost.
/**
 * Checks that every replica has seen every acknowledged write (an `ok` operation with a `dot`) at the end of a run.
 *
 * Do not list permanently removed replicas in `seenAtEnd`. The anomalies are `acknowledged update lost` and
 * `acknowledged update not read`.
 *
 * @throws InvariantError `argument` if the history is malformed or has no dots.
 *
 * @example
 * ```ts
 * import { checkAcknowledged, type Operation } from 'meldkit/check'
 *
 * const add: Operation = { process: 'a', key: 'x', name: 'add', dot: ['n1', 2], outcome: 'ok', call: 1, return: 2 }
 * checkAcknowledged([add], [{ replica: 'n2', seen: { n1: 2 } }]).kind // => 'ok'
 * checkAcknowledged([add], [{ replica: 'n2', seen: { n1: 1 } }]).kind // => 'violation'
 * ```
 *
 * @see docs/check.md
 */
export function checkAcknowledged(
  history: History,
  seenAtEnd: readonly FinalSeen[],
  options: AcknowledgedOptions = {},
): Verdict {
  const operations = wellFormed(history)
  if (options.inReads) requireDots(history)
  const write = history.find(({ name, outcome, seen }) => outcome === 'ok' && !isReadName(name) && seen === undefined)
  if (write !== undefined && history.every(({ dot }) => dot === undefined)) refuseNoDots(write)
  const acknowledged = operations.filter(({ dot, outcome }) => dot !== undefined && outcome === 'ok')
  const fault =
    lostUpdate(acknowledged, seenAtEnd) ?? (options.inReads ? unreadUpdate(operations, acknowledged) : undefined)
  const guarantee = 'acknowledged updates last'
  if (seenAtEnd.length === 0 && !options.inReads)
    return vacuous(guarantee, history.length, 'seenAtEnd lists no replica')
  return verdictOf(history, guarantee, fault)
}

function lostUpdate(acknowledged: History, seenAtEnd: readonly FinalSeen[]): Anomaly | undefined {
  for (const update of acknowledged) {
    const lacking = seenAtEnd.find(({ seen }) => !Object.hasOwn(seen, update.dot![0]) || !hasSeen(seen, update.dot!))
    if (lacking === undefined) continue
    const why =
      `At the end, ${lacking.replica} has not seen ${dotText(update.dot!)}, ` +
      `the dot of "${operationText(update)}", which was acknowledged.`
    return anomaly('acknowledged update lost', [update], why)
  }
  return undefined
}

/** Only the newest write of each replica and key is checked, because a version vector includes all earlier ones. */
function unreadUpdate(operations: readonly Operation[], acknowledged: readonly Operation[]) {
  const byEnd = acknowledged.slice().sort((a, b) => endOf(a) - endOf(b))
  const newest = new Map<string, Map<string, Operation>>()
  let taken = 0
  for (const read of operations) {
    if (read.outcome !== 'ok' || read.seen === undefined || read.dot !== undefined) continue
    for (; taken < byEnd.length && endOf(byEnd[taken] as Operation) < read.call; taken++) {
      const update = byEnd[taken] as Operation
      const [id, counter] = update.dot!
      const ofKey = getOrAdd(newest, update.key, () => new Map())
      if (counter > (ofKey.get(id)?.dot?.[1] ?? 0)) ofKey.set(id, update)
    }
    for (const update of newest.get(read.key)?.values() ?? []) {
      if (hasSeen(read.seen, update.dot!)) continue
      const why =
        `"${operationText(read)}" had not seen ${dotText(update.dot!)}, ` +
        `although "${operationText(update)}" had been acknowledged before it was called.`
      return anomaly('acknowledged update not read', [update, read], why)
    }
  }
  return undefined
}
