// What each guarantee promises to clients of data that are at hand, as a verdict on what they saw and on what is there
// in the end.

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

/** What a node holds when everything is over. */
export interface End {
  readonly replica: string
  readonly seen: Seen
  readonly bytes: string | Uint8Array
}

export interface Judge {
  readonly check?: (history: History) => Verdict
  /** What is still lacking; undefined when all is well. */
  readonly end?: (ends: readonly End[], history: History) => string | undefined
}

const wrongIn = (verdict: Verdict) => (verdict.kind === 'violation' ? verdict.explanation : undefined)

/** Equal bytes wherever the same was seen, and in the end that is everywhere. */
function apart(ends: readonly End[]): string | undefined {
  const wrong = wrongIn(checkConvergence(ends.map(end => ({ ...end, at: 0 }))))
  const [first, ...others] = ends.map(({ replica, seen }) => ({ replica, text: textOf(seen) }))
  const other = others.find(({ text }) => text !== first?.text)
  return wrong ?? (other && `${first?.replica} has seen ${first?.text}, ${other.replica} ${other.text}`)
}

const textOf = (seen: Seen) => JSON.stringify(Object.entries(seen).sort(([a], [b]) => (a < b ? -1 : 1)))

/** Each for itself: no promise is made to who goes from node to node. */
const alone = (history: History): History =>
  history.map((operation, at) => ({ ...operation, process: `${operation.process} ${at}` }))

/** The slowest clock counts 4 where 5 ms pass, and two whole milliseconds may be nearly one more. */
const staleUsMax = ((boundMs + 1) * 1000 * 5) / 4

/**
 * What was seen of each writer, as a register that it alone writes: the number of its last change. So bounds and
 * regularity, which speak of registers, can be checked on data of any type. Members are `n1` to `n3`: what others write
 * counts when one of these has it.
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

/** Those of weak and of strong data are beside their clients. */
export const judges = {
  eventual: {
    end: (ends, history) => apart(ends) ?? wrongIn(checkAcknowledged(history, ends)),
  },
  causal: { check: history => checkCausalDots(alone(history)) },
  session: { check: history => checkSessions(history) },
  bounded: { check: history => checkTimeStaleness(writersOf(history), staleUsMax) },
  quorum: { check: history => checkRegular(writersOf(history), 'weak') },
} satisfies { readonly [guarantee: string]: Judge }

/** How old what is read may be, and how old it was. */
export interface AgeBound {
  /** By the clock of who reads. */
  readonly boundMs: number
  /** By the true time, whatever clocks do. */
  readonly allowedMs: number
  /** The oldest that was read, in milliseconds. */
  readonly oldestIn: (history: History) => number
}

export const boundedAge: AgeBound = {
  boundMs,
  allowedMs: Math.ceil(staleUsMax / 1000),
  oldestIn: history => timeStaleness(writersOf(history)).lag / 1000,
}

/** Of data whose disks are lost: what nobody else had is gone. */
export const convergence: Judge = { end: apart }
