/**
 * Checks the four session guarantees from the dots (replica and counter) of writes and the version vectors of reads.
 * For systems without vectors, see `session-versions.ts`.
 */

import { invariant, show } from '../../core/base/error'
import { requireDots, satisfied } from './completeness'
import { type History, type Operation, operationText } from './history'
import { covers, dotText, firstMissing, hasSeen, lastUpTo, type Seen } from './seen'
import { smallestPart } from './shrink-history'
import type { Verdict, Violation } from './verdict'
import { byProcess, wellFormed } from './well-formed'

/**
 * A guarantee for one session, whichever replicas it uses.
 *
 * - `read your writes`: a read sees all earlier writes of its session.
 * - `monotonic reads`: a read sees everything that earlier reads of its session saw.
 * - `monotonic writes`: a write is visible only with the earlier writes of its session.
 * - `writes follow reads`: a write is visible only with everything that its session had read.
 */
export type SessionGuarantee = 'read your writes' | 'monotonic reads' | 'monotonic writes' | 'writes follow reads'

/**
 * The four session guarantees. Together, for all sessions, they amount to causal consistency.
 *
 * @example
 * ```ts
 * import { sessionGuarantees } from 'meldkit/check'
 *
 * sessionGuarantees.includes('read your writes') // => true
 * ```
 */
export const sessionGuarantees: readonly SessionGuarantee[] = [
  'read your writes',
  'monotonic reads',
  'monotonic writes',
  'writes follow reads',
]

// Terry, Demers, Petersen, Spreitzer, Theimer, Welch, "Session Guarantees for Weakly Consistent Replicated Data", PDIS
// 1994. Every write that a read has seen counts as relevant. O(n · r · (r + log n)) for r replicas. The order of
// visible writes is not checked: a type whose value depends only on its dots needs none.
/**
 * Checks session guarantees from version vectors. Each process is a session.
 *
 * An operation with a `dot` is a write, and any other with `seen` is a read. Failed operations and unanswered reads are
 * ignored.
 *
 * @param guarantees The guarantees to check, in order. Default: all four.
 * @throws InvariantError `argument` if the history is malformed or lacks `dot` and `seen`, or a guarantee is unknown.
 *
 * @example
 * ```ts
 * import { checkSessions, type Operation } from 'meldkit/check'
 *
 * const alice = { process: 'alice', key: 'x', outcome: 'ok' } as const
 * const history: Operation[] = [
 *   { ...alice, name: 'write', input: 1, dot: ['n1', 1], seen: {}, call: 0, return: 1 },
 *   { ...alice, name: 'read', output: null, seen: { n2: 4 }, call: 2, return: 3 },
 * ]
 * checkSessions(history, ['monotonic reads']).kind // => 'ok'
 * const verdict = checkSessions(history)
 * verdict.kind === 'violation' && verdict.anomaly // => 'read your writes'
 * ```
 *
 * @see docs/check.md
 */
export function checkSessions(history: History, guarantees: readonly SessionGuarantee[] = sessionGuarantees): Verdict {
  checkGuarantees(guarantees)
  wellFormed(history)
  requireDots(history)
  const steps = history.length
  for (const guarantee of guarantees) {
    const whole = brokenBy(history, guarantee)
    if (whole === undefined) continue
    const part = smallestPart(whole.operations, rest => brokenBy(rest, guarantee) !== undefined)
    return { ...(brokenBy(part, guarantee) ?? whole), guarantee, anomaly: guarantee, steps }
  }
  return satisfied(history, { guarantee: guarantees.join(', '), steps })
}

export function checkGuarantees(guarantees: readonly SessionGuarantee[]): void {
  for (const guarantee of guarantees) {
    invariant(sessionGuarantees.includes(guarantee), 'argument', () => {
      return `Session check: a guarantee must be one of ${show(sessionGuarantees)}, got ${show(guarantee)}.`
    })
  }
}

type Found = Pick<Violation, 'kind' | 'operations' | 'explanation'>
type Session = readonly Operation[]

function brokenBy(history: History, guarantee: SessionGuarantee): Found | undefined {
  const sessions = [...byProcess(history).values()].map(session => session.filter(isTold))
  const isAtReads = guarantee === 'read your writes' || guarantee === 'monotonic reads'
  return isAtReads ? brokenAtReads(sessions, guarantee) : brokenAnywhere(sessions, guarantee)
}

function isTold({ outcome, dot, seen }: Operation): boolean {
  return outcome === 'ok' ? dot !== undefined || seen !== undefined : outcome === 'unknown' && dot !== undefined
}

/** Returns the writes that the operation had seen, including itself. */
function presentAt({ seen = {}, dot }: Operation): Seen {
  return dot === undefined || hasSeen(seen, dot) ? seen : { ...seen, [dot[0]]: dot[1] }
}

/** Returns the dependencies that an operation adds to its session: a write's dot, or a read's vector. */
function relevant({ dot, seen = {} }: Operation, guarantee: SessionGuarantee): Seen | undefined {
  const ofWrites = guarantee === 'read your writes' || guarantee === 'monotonic writes'
  if (ofWrites) return dot && { [dot[0]]: dot[1] }
  return dot === undefined ? seen : undefined
}

function brokenAtReads(sessions: readonly Session[], guarantee: SessionGuarantee): Found | undefined {
  for (const session of sessions) {
    const needed = new Map<string, number>()
    for (const read of session) {
      const seen = read.seen ?? {}
      if (read.dot === undefined && !covers(seen, needed)) return lostAt(session, read, read, guarantee)
      raise(needed, relevant(read, guarantee))
    }
  }
  return
}

function brokenAnywhere(sessions: readonly Session[], guarantee: SessionGuarantee): Found | undefined {
  const neededBy = needsByReplica(sessions, guarantee)
  for (const observer of sessions.flat()) {
    const present = presentAt(observer)
    for (const [replica, counter] of Object.entries(present)) {
      const needs = neededBy.get(replica) ?? []
      const last = lastUpTo(needs, counter)
      if (last === undefined || covers(present, last.needed)) continue
      for (const { write, session } of needs) {
        const found = write.dot !== undefined && write.dot[1] <= counter && lostAt(session, write, observer, guarantee)
        if (found) return found
      }
    }
  }
  return
}

interface Need {
  readonly counter: number
  readonly write: Operation
  readonly session: Session
  readonly needed: ReadonlyMap<string, number>
}

function needsByReplica(
  sessions: readonly Session[],
  guarantee: SessionGuarantee,
): ReadonlyMap<string, readonly Need[]> {
  const needs = new Map<string, Need[]>()
  for (const session of sessions) {
    const needed = new Map<string, number>()
    for (const write of session) {
      if (write.dot !== undefined) {
        const [replica, counter] = write.dot
        const own = needs.get(replica) ?? []
        own.push({ counter, write, session, needed: new Map(needed) })
        needs.set(replica, own)
      }
      raise(needed, relevant(write, guarantee))
    }
  }
  for (const own of needs.values()) {
    own.sort((a, b) => a.counter - b.counter)
    for (let i = 1; i < own.length; i++)
      raise(own[i]!.needed as Map<string, number>, Object.fromEntries(own[i - 1]!.needed))
  }
  return needs
}

/** Finds an operation before `after` in its session whose dependencies `observer` had not seen. */
function lostAt(
  session: Session,
  after: Operation,
  observer: Operation,
  guarantee: SessionGuarantee,
): Found | undefined {
  const present = presentAt(observer)
  for (const earlier of session.slice(0, session.indexOf(after))) {
    const missing = firstMissing(present, relevant(earlier, guarantee) ?? {})
    if (missing === undefined) continue
    const operations = [...new Set([earlier, after, observer])].sort((a, b) => a.call - b.call)
    const lost = `${dotText(missing)} is missing`
    const why = `${operationText(earlier)} ${earlier.dot === undefined ? 'had seen it' : 'wrote it'}`
    const where =
      after === observer ? operationText(after) : `${operationText(observer)}, which had seen ${operationText(after)}`
    return { kind: 'violation', operations, explanation: `${lost} at ${where}, although ${why} before.` }
  }
  return
}

function raise(needed: Map<string, number>, by: Seen | undefined): void {
  for (const [replica, counter] of Object.entries(by ?? {})) {
    if (counter > (needed.get(replica) ?? 0)) needed.set(replica, counter)
  }
}
