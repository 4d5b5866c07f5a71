// The settings of one run of the simulation, and the times that keep its faults within the conditions of `buckets`.

import { type AnyCrdt, eventual, type QuorumOptions, quorum, strong } from 'meldkit'
import type { BucketSchema } from 'meldkit/buckets'
import type { Subject } from './subjects'
import { resentMs } from './world'

export interface Scenario {
  readonly guarantee: 'eventual' | 'quorum' | 'strong'
  readonly size: 1 | 3 | 5
  readonly quorum?: Pick<QuorumOptions, 'repair'> & { readonly read?: number; readonly write?: number }
  readonly subject: Subject
  /** Servers lose data: they are emptied, and outside strong buckets also rolled back. */
  readonly losesData?: boolean
  readonly expires?: boolean
  /** One server's clock is wrong by much more than the lifetime of a key. */
  readonly hasWildClock?: boolean
  /** The number of busy periods. Default: 3. */
  readonly rounds?: number
}

export const deadlineMs = 400
export const lateMs = 900
/** The longest time from the start of a call to the arrival of its last request, which may be a background copy. */
export const callMs = 2 * deadlineMs + lateMs + resentMs + 100
/** A write is resumed only within this time. */
export const resumeMs = 1500
/** No backup and no resumed call is older than this. */
export const graceMs = resumeMs + callMs + 100
export const expireMs = 5000
export const skewMs = 300
export const wildMs = 60_000

export const keys = ['key-1', 'key-2']

export function fieldOf(scenario: Pick<Scenario, 'guarantee' | 'quorum'>, type: AnyCrdt): BucketSchema[string] {
  const { guarantee } = scenario
  if (guarantee === 'strong') return strong(type)
  return (guarantee === 'quorum' ? quorum(type, scenario.quorum) : eventual(type)) as BucketSchema[string]
}

/** Returns the numbers of servers that a read and a change need by default. */
export function sizesOf({ guarantee, size, quorum }: Scenario): { reads: number; writes: number } {
  const usual = guarantee === 'eventual' ? 1 : (size + 1) / 2
  return { reads: quorum?.read ?? usual, writes: quorum?.write ?? usual }
}
