// Mutants of plain quorum reads and writes, and guarantees that plain quorums lack.

import { byDepth } from '../../support/depth'
import { isLinearizable, isMonotonic } from '../support/plain-checks'
import type { PlainOptions } from '../support/plain-register'

export interface PlainMutant {
  readonly name: string
  /** The mean number of schedules until detection, according to protocols.md. */
  readonly known?: number
  /** The number of schedules within which it must be caught. */
  readonly within: number
  /** True if only `npm run simulate -- protocols` and long runs search for it. */
  readonly isRare?: boolean
  readonly options: PlainOptions
}

const awaited = { repair: 'awaited' } as const
const withStandIns: PlainOptions = { guesses: true, standIns: 2 }

export const plainMutants: readonly PlainMutant[] = [
  {
    name: 'a repair overwrites',
    known: 11,
    within: 1000,
    options: { bug: 'a repair overwrites', policy: { repair: 'background' } },
  },
  { name: 'R + W is N', known: 13, within: 200, options: { r: 1, w: 2 } },
  {
    name: 'a hint counts under a strict level',
    within: 200,
    options: { bug: 'a hint counts under a strict level', ...withStandIns },
  },
  {
    name: 'N counts only reachable members',
    within: 200,
    options: { bug: 'N counts only reachable members', guesses: true },
  },
  { name: 'a writer counts by itself', known: 24, within: 200, options: { bug: 'a writer counts by itself' } },
  {
    name: 'answers of all epochs add up',
    within: 3000,
    isRare: true,
    options: { bug: 'answers of all epochs add up', moves: true },
  },
  {
    name: 'new members count before they have anything',
    within: 200,
    options: { bug: 'new members count before they have anything', moves: true },
  },
  { name: 'there is no joint epoch', within: 200, options: { bug: 'there is no joint epoch', moves: true } },
  {
    name: 'a retry takes a fresh version',
    known: 4800,
    within: 2000,
    options: { bug: 'a retry takes a fresh version', policy: awaited, check: isLinearizable },
  },
  {
    name: 'hints are replayed in order of arrival',
    within: 4000,
    isRare: byDepth(true, false, false),
    options: { bug: 'hints are replayed in order of arrival', ...withStandIns },
  },
  {
    name: 'linearizable is promised without repair',
    known: 1500,
    within: 30_000,
    isRare: true,
    options: { check: isLinearizable },
  },
  {
    name: 'linearizable is promised and repair not awaited',
    known: 4600,
    within: 90_000,
    isRare: true,
    options: { check: isLinearizable, policy: { repair: 'background' } },
  },
  {
    name: 'one replica is counted twice',
    known: 334,
    within: 30_000,
    isRare: true,
    options: { bug: 'one replica is counted twice', policy: awaited, check: isLinearizable },
  },
  {
    name: 'monotonic reads are promised for client timestamps without repair',
    within: 20_000,
    isRare: true,
    options: { stamps: true, check: isMonotonic },
  },
]
