// The faults that are out of scope for a checker, each with the reason. The matrix covers all other faults.

import { dataLossFaults, type FaultKind } from 'meldkit/simulate'

export interface Outside {
  readonly guarantee: string
  readonly checker: string
  readonly faults: readonly FaultKind[]
  readonly why: string
}

export const outside: readonly Outside[] = [
  {
    guarantee: 'weak',
    checker: 'checkWeak',
    faults: ['lost-write', 'torn-write', ...dataLossFaults],
    why: 'Weak data is never stored, so these equal `crash`.',
  },
  {
    guarantee: 'eventual',
    checker: 'checkAcknowledged',
    faults: [...dataLossFaults, 'amnesia-new-id', 'leave', 'replace'],
    why: "A change saved on one disk is lost with it, unless you await `reached('majority')`. The rest converges.",
  },
  {
    guarantee: 'bounded',
    checker: 'checkTimeStaleness',
    faults: dataLossFaults,
    why: 'A member cannot report writes that it lost. After losing a disk, rejoin under a new name.',
  },
  {
    guarantee: 'permissions',
    checker: 'lackingIn',
    faults: [...dataLossFaults, 'amnesia-new-id', 'leave', 'replace'],
    why: 'Data on only one node is lost with it. Forbidden changes still stay out.',
  },
  ...[
    ['eventual', 'checkConvergence'],
    ['causal', 'checkCausalDots'],
    ['session', 'checkSessions'],
    ['permissions', 'forbiddenAt'],
  ].map(([guarantee = '', checker = '']) => ({
    guarantee,
    checker,
    faults: ['truncated-log', 'clone'] as const,
    why: 'Covered by `rollback`: each start is a new writer, on any storage.',
  })),
]
