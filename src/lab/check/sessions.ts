/**
 * Checks the four session guarantees from the dots (replica and counter) of writes and the version vectors of reads.
 * For systems without vectors, see `session-versions.ts`.
 */

import { show } from '../../core/base/error'
import { firstOf, unique } from './collections'
import { byCall, byProcess, type History, type Operation, operationText, refuse } from './history'
import { covers, type Dependent, dotText, gapFinder, hasDots, hasSeen, raiseTo, type Seen, type SeenDot } from './seen'
import { smallestPart } from './shrink-history'
import { requireDots, wellFormed } from './validation'
import { satisfied, type Verdict, type Violation } from './verdict'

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
  return satisfied(history, guarantees.join(', '), steps)
}

export function checkGuarantees(guarantees: readonly SessionGuarantee[]): void {
  for (const guarantee of guarantees)
    if (!sessionGuarantees.includes(guarantee))
      refuse(`Session check: a guarantee must be one of ${show(sessionGuarantees)}, got ${show(guarantee)}.`)
}

type Found = Pick<Violation, 'kind' | 'operations' | 'explanation'>
type Session = readonly Operation[]

function brokenBy(history: History, guarantee: SessionGuarantee): Found | undefined {
  const sessions = byProcess(byCall(history)).map(session => session.filter(hasDots))
  const isAtReads = guarantee === 'read your writes' || guarantee === 'monotonic reads'
  return isAtReads ? brokenAtReads(sessions, guarantee) : brokenAnywhere(sessions, guarantee)
}

/** Returns the writes that the operation had seen, including itself. */
function presentAt({ seen = {}, dot }: Operation): Seen {
  return dot === undefined || hasSeen(seen, dot) ? seen : { ...seen, [dot[0]]: dot[1] }
}

/** Returns the dependencies that an operation adds to its session: a write's dot, or a read's vector. */
function relevant({ dot, seen = {} }: Operation, guarantee: SessionGuarantee): readonly SeenDot[] {
  if (guarantee === 'read your writes' || guarantee === 'monotonic writes') return dot ? [dot] : []
  return dot ? [] : Object.entries(seen)
}

function brokenAtReads(sessions: readonly Session[], guarantee: SessionGuarantee): Found | undefined {
  for (const session of sessions) {
    const needed = new Map<string, number>()
    for (const read of session) {
      const seen = read.seen ?? {}
      if (read.dot === undefined && !covers(seen, needed)) return lostAt(session, read, read, guarantee)
      raiseTo(needed, relevant(read, guarantee))
    }
  }
  return
}

function brokenAnywhere(sessions: readonly Session[], guarantee: SessionGuarantee): Found | undefined {
  const writes: (Dependent & { readonly session: Session })[] = []
  for (const session of sessions) {
    const needed = new Map<string, number>()
    for (const write of session) {
      if (write.dot) writes.push({ write, dot: write.dot, session, needed: new Map(needed) })
      raiseTo(needed, relevant(write, guarantee))
    }
  }
  const findGap = gapFinder(writes)
  return firstOf(sessions.flat(), observer => {
    const gap = findGap(presentAt(observer))
    return gap && lostAt(gap.session, gap.write, observer, guarantee)
  })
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
    const missing = relevant(earlier, guarantee).find(dot => !hasSeen(present, dot))
    if (missing === undefined) continue
    const operations = unique([earlier, after, observer]).sort((a, b) => a.call - b.call)
    const lost = `${dotText(missing)} is missing`
    const why = `${operationText(earlier)} ${earlier.dot === undefined ? 'had seen it' : 'wrote it'}`
    const where =
      after === observer ? operationText(after) : `${operationText(observer)}, which had seen ${operationText(after)}`
    return { kind: 'violation', operations, explanation: `${lost} at ${where}, although ${why} before.` }
  }
  return
}
