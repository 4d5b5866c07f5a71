// The kinds of faults that are outside of what a checker's promise is made for, each with the reason. All others are in the matrix.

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
    why: 'Nothing is on a disk. Every crash takes everything, so this is `crash`.',
  },
  {
    guarantee: 'eventual',
    checker: 'checkAcknowledged',
    faults: [...dataLossFaults, 'amnesia-new-id', 'leave', 'replace'],
    why: "A change was saved on one disk, and that disk is gone. Await `reached('majority')` where it must outlast one. What is left converges.",
  },
  {
    guarantee: 'bounded',
    checker: 'checkTimeStaleness',
    faults: dataLossFaults,
    why: 'A member that has forgotten what it had cannot tell of it, so nobody knows that it is missing. Who has lost a disk comes back under a new name.',
  },
  {
    guarantee: 'permissions',
    checker: 'lackingIn',
    faults: [...dataLossFaults, 'amnesia-new-id', 'leave', 'replace'],
    why: 'What only one node had is gone with it. What is forbidden stays out all the same.',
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
    why: 'Tried as `rollback`: each start is a new writer, whichever storage it finds.',
  })),
]
