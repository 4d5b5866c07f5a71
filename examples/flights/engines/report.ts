// Reports the killed servers, and checks the ledger.

import { type Section, titled } from '../judged'
import { counted, number } from '../number'
import { regions } from '../regions'
import type { Balances, LedgerRun } from './ledger'
import type { Outage } from './trouble'

/** Which servers were killed, and what went on without them. */
export function outagesReport(outages: readonly Outage[]): readonly string[] {
  return titled('servers', [
    'Servers killed and restarted from disk:',
    ...outages.map(
      ({ server, deadMs, batches, gates }) =>
        `  ${server.padEnd(9)} down for ${(deadMs / 1000).toFixed(1)} s, ` +
        `while replicas saved ${number(batches)} batches and got ${counted(gates, 'answer')} about gates`,
    ),
  ])
}

/** Each balance must be right at the end, and every audit must sum to zero. */
export function ledgerReport({ expected, found, payments, resumed, audits, unbalanced }: LedgerRun): Section {
  const wrong = regions.filter(region => found[region] !== expected[region])
  const [first] = unbalanced
  return {
    lines: titled('ledger', [
      `Gate fees in PostgreSQL: ${number(payments)} payments between regions in ${number(audits)} transactions.`,
      `Unknown outcomes that were resumed: ${number(resumed)}.`,
      `The accounts hold ${textOf(found)}: ` +
        `${wrong.length === 0 ? 'each payment applied once' : `WRONG, expected ${textOf(expected)}`}.`,
      first === undefined
        ? 'Their sum was 0 in every read.'
        : `WRONG: in ${number(unbalanced.length)} reads their sum was not 0: ${textOf(first)}.`,
    ]),
    isRight: wrong.length === 0 && first === undefined,
  }
}

function textOf(balances: Balances): string {
  return regions.map(region => `${region} ${number(balances[region])}`).join(', ')
}
