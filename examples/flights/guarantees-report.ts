// Reports on weak, session, bounded and quorum data, checking the reads against the writes.

import { checkRegular, verdictText } from 'meldkit/check'
import type { Section } from './judged'
import { counted, number } from './number'
import type { ReadsRun } from './reads'
import type { Run } from './run'
import type { StaffRun } from './staff'

/** `isOnEngines` is true if engines stored the data instead of the replicas. */
export function guaranteesReport(
  { reads, figures, staff }: Pick<Run, 'reads' | 'figures' | 'staff'>,
  isOnEngines = false,
): Readonly<Record<'weak' | 'session' | 'bounded' | 'quorum', Section>> {
  return {
    weak: positions(reads),
    session: dispatcher(staff),
    bounded: delays(reads, figures.missing, isOnEngines ? 'in the stream' : 'saved'),
    quorum: briefings(staff, isOnEngines ? 'on three Redis servers' : 'on the replicas'),
  }
}

/** Weak data promises nothing, so it is reported but not checked. */
function positions(reads: ReadsRun): Section {
  const lines = [
    'Aircraft positions expire after 4 s. Positions from all three replicas were visible in',
    `${shares(reads, 'allPositions')}.`,
  ]
  return { lines, isRight: true }
}

function dispatcher({ shifts, refused, vanished }: StaffRun): Section {
  const isRight = vanished.length === 0
  return {
    lines: [
      `Watch list: read and extended ${counted(shifts, 'time')}, each time on a different replica.`,
      `${isRight ? 'No earlier flight was missing' : `WRONG: missing ${vanished[0]}`}. ` +
        `Reads that failed because the replica was behind: ${number(refused)}.`,
    ],
    isRight,
  }
}

function delays(reads: ReadsRun, missing: readonly string[], where: string): Section {
  const isRight = missing.length === 0
  const verdict = isRight
    ? `No fresh read missed a change that was ${where} more than 2 s earlier.`
    : `WRONG: ${number(missing.length)} fresh reads missed an older change: ${missing[0]}.`
  return {
    lines: ['Delay figures, stale after 2 s: marked fresh in', `${shares(reads, 'freshFigures')}.`, verdict],
    isRight,
  }
}

function briefings({ briefings: history }: StaffRun, where: string): Section {
  const answered = (name: string): string =>
    counted(history.filter(each => each.name === name && each.outcome === 'ok').length, name)
  const unanswered = history.filter(({ outcome }) => outcome !== 'ok').length
  const verdict = checkRegular(history, 'weak', { initial: '' })
  const isRight = verdict.kind !== 'violation'
  return {
    lines: [
      `Briefing, ${where}: ${answered('write')}, ${answered('read')}; ` +
        `${counted(unanswered, 'attempt')} found no majority.`,
      verdict.kind === 'ok'
        ? 'Every read returned the last version written, or a newer one.'
        : `${isRight ? '' : 'WRONG: '}${verdictText(verdict)}`,
    ],
    isRight,
  }
}

/** Formats the share of reads with a property. */
function shares(reads: ReadsRun, what: 'allPositions' | 'freshFigures'): string {
  const share = (state: keyof ReadsRun): string => {
    const { count, [what]: shown } = reads[state]
    return count === 0 ? 'none' : `${Math.round((100 * shown) / count)} %`
  }
  return `${share('connected')} of reads while all were connected, and ${share('offline')} while east was offline`
}
