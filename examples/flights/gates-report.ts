// Checks from the history alone that no gate was double-booked, and reports the result.

import { casRegisterModel, checkLinearizable, type History, type Verdict, verdictText } from 'meldkit/check'
import type { Booked, Booking, GatesRun, Phase } from './gates'
import type { Section } from './judged'
import { number } from './number'

/** Two flights that certainly held one gate at the same time. */
export interface DoubleBooking {
  readonly gate: string
  readonly flights: readonly [number, number]
}

/** The time in which a flight certainly holds a gate: from the confirmation until it requests the release. */
interface Interval {
  readonly flight: number
  readonly from: number
  to: number
}

/** The oracle: compares when flights held each gate. It knows nothing of quorums. */
export function doubleBookings(history: History): readonly DoubleBooking[] {
  const holds = new Map<string, Interval[]>()
  for (const { key, input, output, call, return: end = call } of history) {
    const [from, to] = input as readonly [number | null, number | null]
    const atGate = holds.get(key) ?? []
    holds.set(key, atGate)
    if (from === null && output === true) atGate.push({ flight: to as number, from: end, to: Number.POSITIVE_INFINITY })
    const left = atGate.find(({ flight }) => flight === from)
    // A release may be tried again; from the first try on the gate may be free.
    if (left !== undefined) left.to = Math.min(left.to, call)
  }
  // A booking that was confirmed only after its release was requested proves nothing.
  const isCertain = ({ from, to }: Interval): boolean => from < to
  return [...holds].flatMap(([gate, intervals]) => overlapsAt(gate, intervals.filter(isCertain)))
}

function overlapsAt(gate: string, intervals: readonly Interval[]): readonly DoubleBooking[] {
  const found: DoubleBooking[] = []
  let last: Interval | undefined
  for (const next of [...intervals].sort((a, b) => a.from - b.from)) {
    if (last !== undefined && next.from < last.to) found.push({ gate, flights: [last.flight, next.flight] })
    if (last === undefined || next.to > last.to) last = next
  }
  return found
}

/** Runs the linearizability checker. */
export function gatesVerdict({ history }: Pick<GatesRun, 'history'>): Verdict {
  return checkLinearizable(casRegisterModel(null), history)
}

/** Returns the report on the gates. `where` describes where the registers are stored. */
export function gatesReport(run: GatesRun, where = 'on the three replicas'): Section {
  const { bookings, gates, foundHeld, history } = run
  const twice = doubleBookings(history)
  const verdict = gatesVerdict(run)
  const [first] = twice
  const lines = [
    `Gates: ${number(gates)} registers ${where}, requested by ${number(bookings.length)} flights.`,
    ...(['during the cut', 'after the cut'] as const).flatMap(phase => phaseLines(bookings, phase)),
    `Retries resolved ${number(foundHeld)} unknown outcomes as assigned.`,
    `Double bookings: ${number(twice.length)}` +
      `${first === undefined ? '' : `; WRONG: ${first.gate} by flights ${first.flights.join(' and ')}`}.`,
    verdict.kind === 'ok'
      ? `${number(history.length)} compare-and-sets are linearizable.`
      : `${verdict.kind === 'violation' ? 'WRONG: ' : ''}${verdictText(verdict)}`,
  ]
  return { lines, isRight: twice.length === 0 && verdict.kind !== 'violation' }
}

const answers = ['assigned', 'refused', 'failed', 'unknown', 'busy'] as const satisfies readonly Booked[]

/** Summarizes the outcomes of one phase, for east and for the other replicas. */
function phaseLines(bookings: readonly Booking[], wanted: Phase): readonly string[] {
  const these = bookings.filter(({ phase }) => phase === wanted)
  if (these.length === 0) return []
  const countsOf = (isEast: boolean): string => {
    const own = these.filter(({ region }) => (region === 'east') === isEast)
    return answers
      .map(answer => [answer, own.filter(({ came }) => came === answer).length] as const)
      .filter(([, count]) => count > 0)
      .map(([answer, count]) => `${number(count)} ${answer === 'busy' ? 'not sent, too many waiting' : answer}`)
      .join(', ')
  }
  const when = wanted === 'during the cut' ? 'While east was offline' : 'After it reconnected'
  return [`${when}: east ${countsOf(true) || 'none'};`, `  west and central ${countsOf(false) || 'none'}.`]
}
