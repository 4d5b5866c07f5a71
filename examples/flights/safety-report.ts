// Checks that every acknowledged change survives each crash, and is on every disk at the end.

import type { Section } from './judged'
import { number } from './number'
import { regions } from './regions'
import type { Run } from './run'

/** Reports on the crashes and on the receipts. */
export function safetyReport(run: Run, isOnEngines = false): Readonly<Record<'crashes' | 'receipts', Section>> {
  return { crashes: crashes(run, isOnEngines), receipts: receipts(run, isOnEngines) }
}

function crashes({ deaths }: Run, isOnEngines: boolean): Section {
  const lines = deaths.map(({ region, isCutOff, acknowledged, found }) => {
    const when = isCutOff ? ' while offline' : ''
    const has = isOnEngines ? 'after its restart it had' : 'its disk held'
    const verdict = found < acknowledged ? ' WRONG.' : ''
    return (
      `${region} was killed${when}; ${has} ${number(found)} of ` +
      `${number(acknowledged)} acknowledged batches.${verdict}`
    )
  })
  return {
    lines: lines.length === 0 ? ['No process was killed: there are too few records.'] : lines,
    isRight: deaths.every(({ found, acknowledged }) => found >= acknowledged),
  }
}

function receipts(run: Run, isOnEngines: boolean): Section {
  const { duringCut, atEnd, batches } = run
  const missing = [run.beforeHealing, run.afterHealing, run.end].flatMap(moment => moment.missing)
  const late = regions.filter(region => atEnd[region].all < atEnd[region].changes)
  const changes = regions.reduce((sum, region) => sum + atEnd[region].changes, 0)
  const everywhere = isOnEngines ? 'in the stream' : 'on all three disks'
  const safe = regions.map(region => {
    const { changes: made, majority } = duringCut[region]
    return `${number(majority)} of ${number(made)} by ${region}`
  })
  return {
    lines: [
      'Changes made while east was offline and already ' +
        `${isOnEngines ? 'in the stream' : 'on a majority of disks'} then:`,
      `  ${safe.join(', ')}.`,
      `At the end: ${number(changes)} changes in ${number(batches)} batches, ` +
        (late.length === 0
          ? `all of them ${everywhere}`
          : `WRONG: not all of ${late.join(', ')} are known to be ${everywhere}`) +
        '.',
      ...(missing.length === 0
        ? []
        : [`WRONG: ${number(missing.length)} acknowledged batches are missing: ${missing[0]}.`]),
    ],
    isRight: missing.length === 0 && late.length === 0,
  }
}
