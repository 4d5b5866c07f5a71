// A check that cannot fail proves nothing. So each guarantee runs against the faults and the checker of the next
// stronger one, which must find a violation.

import type { Guarantee } from 'meldkit'
import { casRegisterModel, checkLinearizable } from 'meldkit/check'
import { type AnyScenario, usualFaults } from 'meldkit/simulate'
import { clientCluster } from './support/client-cluster'
import type { Policy } from './support/client-data'
import { guaranteeCheckers } from './support/guarantee-checkers'
import { quorumCluster } from './support/quorum-cluster'

export interface Weaker {
  readonly name: string
  readonly data: Guarantee
  readonly as: Guarantee
  readonly checker: string
  /** The expected violation. */
  readonly finds: string
  readonly scenario: AnyScenario
  /** Within how many schedules it must be found. */
  readonly within: number
  /** True if operations may stall, so that only the results that clients saw count. */
  readonly mayStall: boolean
}

const clients = (
  of: Policy,
  as: Guarantee & keyof typeof guaranteeCheckers,
  checker: string,
  finds: string,
): Weaker => {
  const name = `${of} data judged as ${as}`
  const stronger = guaranteeCheckers[as]
  const scenario = clientCluster(name, { of, judge: stronger, faults: [...usualFaults, 'join'] })
  return { name, data: of, as, checker, finds, scenario, within: 1500, mayStall: !('end' in stronger) }
}

/** While a write spreads, one read may see it although a later read of another replica does not. */
const asStrong: AnyScenario = quorumCluster('quorum data judged as strong', {
  kinds: ['register'],
  declared: { read: 1, write: 'all' },
  check: history => checkLinearizable(casRegisterModel(), history),
  coreNodes: 3,
  operations: 30,
})

export const weaker: readonly Weaker[] = [
  clients('weak', 'eventual', 'checkAcknowledged', 'a write is lost with its writer'),
  clients('eventual', 'causal', 'checkCausalDots', 'an effect is seen before its cause'),
  clients('causal', 'session', 'checkSessions', 'a client sees less after switching nodes'),
  clients('session', 'bounded', 'checkTimeStaleness', 'a read exceeds the staleness limit'),
  clients('bounded', 'quorum', 'checkRegular', 'a read misses an acknowledged write'),
  {
    name: asStrong.name,
    data: 'quorum',
    as: 'strong',
    checker: 'checkLinearizable',
    finds: 'a later read is older than an earlier one',
    scenario: asStrong,
    within: 1500,
    mayStall: true,
  },
]
