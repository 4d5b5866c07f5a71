/** Checks durability: acknowledged writes survive and, optionally, are visible to every later read. */
import { isReadName, refuseNoDots, requireDots, satisfied, vacuous } from './completeness'
import { endOf, type History, type Operation, operationText } from './history'
import type { Verdict } from './verdict'
import { byCall, wellFormed } from './well-formed'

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
  wellFormed(history)
  if (options.inReads) requireDots(history)
  const write = history.find(({ name, outcome, seen }) => outcome === 'ok' && !isReadName(name) && seen === undefined)
  if (write !== undefined && history.every(({ dot }) => dot === undefined)) refuseNoDots(write)
  const operations = byCall(history)
  const acknowledged = operations.filter(({ dot, outcome }) => dot !== undefined && outcome === 'ok')
  const fault =
    lostUpdate(acknowledged, seenAtEnd) ?? (options.inReads ? unreadUpdate(operations, acknowledged) : undefined)
  const verdict = { guarantee: 'acknowledged updates last', steps: history.length }
  if (seenAtEnd.length === 0 && !options.inReads) return vacuous(verdict, 'seenAtEnd lists no replica')
  return fault === undefined ? satisfied(history, verdict) : { kind: 'violation', ...verdict, ...fault }
}

function lostUpdate(acknowledged: readonly Operation[], seenAtEnd: readonly FinalSeen[]) {
  for (const operation of acknowledged) {
    const lacking = seenAtEnd.find(({ seen }) => !has(seen, operation))
    if (lacking === undefined) continue
    return {
      anomaly: 'acknowledged update lost',
      operations: [operation],
      explanation: `At the end, ${lacking.replica} has not seen ${dotOf(operation)}, the dot of "${operationText(operation)}", which was acknowledged.`,
    }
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
      note(newest, byEnd[taken] as Operation)
    }
    for (const update of newest.get(read.key)?.values() ?? []) {
      if (!has(read.seen, update)) return unreadFault(update, read)
    }
  }
  return undefined
}

function note(newest: Map<string, Map<string, Operation>>, update: Operation): void {
  const ofKey = newest.get(update.key) ?? new Map<string, Operation>()
  newest.set(update.key, ofKey)
  const [id, counter] = update.dot as NonNullable<Operation['dot']>
  if (counter > (ofKey.get(id)?.dot?.[1] ?? 0)) ofKey.set(id, update)
}

function unreadFault(update: Operation, read: Operation) {
  return {
    anomaly: 'acknowledged update not read',
    operations: [update, read],
    explanation: `"${operationText(read)}" had not seen ${dotOf(update)}, although "${operationText(update)}" had been acknowledged before it was called.`,
  }
}

function has(seen: Readonly<Record<string, number>>, { dot }: Operation): boolean {
  const [id, counter] = dot as NonNullable<Operation['dot']>
  return Object.hasOwn(seen, id) && (seen[id] as number) >= counter
}

function dotOf({ dot }: Operation): string {
  return `${dot?.[1]}@${dot?.[0]}`
}
