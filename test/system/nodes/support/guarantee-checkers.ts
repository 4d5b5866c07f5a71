// The checkers for guarantees with local reads. Each checks the clients' history and the final states.

import {
  checkAcknowledged,
  checkCausalDots,
  checkConvergence,
  checkRegular,
  checkSessions,
  checkTimeStaleness,
  type History,
  type Operation,
  timeStaleness,
  type Verdict,
} from 'meldkit/check'
import { boundMs, type Seen } from './client-data'

/** The final state of a node. */
export interface End {
  readonly replica: string
  readonly seen: Seen
  readonly bytes: string | Uint8Array
}

export interface GuaranteeChecker {
  readonly check?: (history: History) => Verdict
  /** Returns the problem with the final states, if any. */
  readonly end?: (ends: readonly End[], history: History) => string | undefined
}

const wrongIn = (verdict: Verdict) => (verdict.kind === 'violation' ? verdict.explanation : undefined)

/** Checks that equal changes give equal bytes, and that all nodes have converged. */
function apart(ends: readonly End[]): string | undefined {
  const wrong = wrongIn(checkConvergence(ends.map(end => ({ ...end, at: 0 }))))
  const [first, ...others] = ends.map(({ replica, seen }) => ({ replica, text: textOf(seen) }))
  const other = others.find(({ text }) => text !== first?.text)
  return wrong ?? (other && `${first?.replica} has seen ${first?.text}, ${other.replica} ${other.text}`)
}

const textOf = (seen: Seen) => JSON.stringify(Object.entries(seen).sort(([a], [b]) => (a < b ? -1 : 1)))

/** Treats each node as its own session: nothing is promised to a client that switches nodes. */
const alone = (history: History): History =>
  history.map((operation, at) => ({ ...operation, process: `${operation.process} ${at}` }))

/** The slowest clock counts 4 ms for every 5, and rounding can hide nearly one more. */
const staleUsMax = ((boundMs + 1) * 1000 * 5) / 4

/**
 * Models each writer as a register that holds the number of its last change. So the register checkers for staleness and
 * regularity work on any type. A non-member's write counts once a member (`n1` to `n3`) has it.
 */
function writersOf(history: History): History {
  const written = new Map<string, number[]>()
  for (const { dot } of history) {
    if (dot === undefined || !/^n[123]\b/.test(dot[0])) continue
    written.set(dot[0], [...(written.get(dot[0]) ?? []), dot[1]])
  }
  const registers: Operation[] = []
  for (const operation of history) {
    const { dot, seen, outcome, call, return: end } = operation
    const about = { outcome, call, ...(end !== undefined && { return: end }) }
    const process = String(registers.length)
    if (dot !== undefined && written.has(dot[0]))
      registers.push({ ...about, process, key: dot[0], name: 'write', input: dot[1] })
    if (dot !== undefined || seen === undefined) continue
    for (const [key, counters] of written) {
      const last = Math.max(0, ...counters.filter(counter => counter <= (seen[key] ?? 0)))
      registers.push({ ...about, process: `${process} ${key}`, key, name: 'read', output: last || null })
    }
  }
  return registers
}

/** The checkers of weak and strong data sit in the files of their clients. */
export const guaranteeCheckers = {
  eventual: {
    end: (ends, history) => apart(ends) ?? wrongIn(checkAcknowledged(history, ends)),
  },
  causal: { check: history => checkCausalDots(alone(history)) },
  session: { check: history => checkSessions(history) },
  bounded: { check: history => checkTimeStaleness(writersOf(history), staleUsMax) },
  quorum: { check: history => checkRegular(writersOf(history), 'weak') },
} satisfies { readonly [guarantee: string]: GuaranteeChecker }

/** The allowed and the observed staleness of reads. */
export interface AgeBound {
  /** By the reader's clock. */
  readonly boundMs: number
  /** In true time, allowing for clock drift. */
  readonly allowedMs: number
  /** Returns the age of the stalest read, in milliseconds. */
  readonly oldestIn: (history: History) => number
}

export const boundedAge: AgeBound = {
  boundMs,
  allowedMs: Math.ceil(staleUsMax / 1000),
  oldestIn: history => timeStaleness(writersOf(history)).lag / 1000,
}

/** Checks only convergence, since a lost disk takes its unreplicated changes with it. */
export const convergence: GuaranteeChecker = { end: apart }
