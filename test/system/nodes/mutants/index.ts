// All injected bugs of whole nodes, each with a scenario that finds it.

import type { AnyScenario } from 'meldkit/simulate'
import { agingCluster } from '../support/age-cluster'
import { clientCluster } from '../support/client-cluster'
import { datagramCluster } from '../support/datagram-cluster'
import { nodeCluster } from '../support/node-cluster'
import { permissionCluster } from '../support/permission-cluster'
import { quorumCluster } from '../support/quorum-cluster'
import { weakCluster } from '../support/weak-cluster'
import { ageMutants } from './ages'
import { contendedMutants } from './contended'
import { datagramMutants } from './datagrams'
import { guardedMutants, guardedQuorumMutants } from './guarded'
import { mapMutants } from './maps'
import { nodeMutants } from './nodes'
import { permissionMutants } from './permissions'
import { quorumMutants } from './quorum-data'
import { quorumRecoveryMutants, recoveryMutants } from './recovery'
import { sessionMutants } from './sessions'
import { weakMutants } from './weak'

export interface Mistake {
  readonly name: string
  readonly scenario: AnyScenario
  /** The maximum number of schedules for finding it. */
  readonly within: number
  /** True if only `npm run simulate -- nodes` and long runs search for it. */
  readonly isRare?: boolean | undefined
  /** True if a stall does not count as finding it, because correct nodes may stall in this scenario too. */
  readonly mayStall?: boolean | undefined
}

export const allMistakes: readonly Mistake[] = [
  ...[...nodeMutants, ...guardedMutants, ...contendedMutants, ...mapMutants, ...recoveryMutants].map(about => ({
    ...about,
    scenario: nodeCluster(about.name, about),
  })),
  ...weakMutants.map(about => ({ ...about, scenario: weakCluster(about.name, about) })),
  ...datagramMutants.map(about => ({ ...about, scenario: datagramCluster(about.name, about) })),
  ...[...quorumMutants, ...guardedQuorumMutants, ...quorumRecoveryMutants].map(about => ({
    ...about,
    scenario: quorumCluster(about.name, about),
  })),
  ...permissionMutants.map(about => ({ ...about, scenario: permissionCluster(about.name, about) })),
  ...ageMutants.map(about => ({ ...about, scenario: agingCluster(about.name, about) })),
  ...sessionMutants.map(about => ({ ...about, scenario: clientCluster(about.name, about) })),
]
