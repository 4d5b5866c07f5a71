// The simulator scenarios for whole nodes, and the rare branches that they must reach.

import type { Guarantee } from 'meldkit'
import type * as checkers from 'meldkit/check'
import { checkRegister } from 'meldkit/check'
import {
  type AnyScenario,
  allFaults,
  type Capacity,
  dataLossFaults,
  type FaultKind,
  usualFaults,
} from 'meldkit/simulate'
import type { NodeMachine, NodeState } from '../../../protocol/support/full-node'
import { type AgingOptions, agingCluster } from './age-cluster'
import { node } from './checked-node'
import { type ClientOptions, clientCluster } from './client-cluster'
import { type DatagramOptions, datagramCluster } from './datagram-cluster'
import { type AgeBound, boundedAge, convergence, guaranteeCheckers } from './guarantee-checkers'
import { attacking, earlier, forbiddenIn, guard, guardedMembers } from './guarded'
import { handing } from './handing'
import { type ClusterMachine, type ClusterOptions, nodeCluster } from './node-cluster'
import {
  type OverloadOptions,
  overloadClients,
  overloadCluster,
  overloadedFields,
  overloadMembers,
} from './overload-cluster'
import { type PermissionOptions, permissionCluster } from './permission-cluster'
import { type QuorumClusterOptions, quorumCluster, quorumMembers } from './quorum-cluster'
import { strict, type WeakClusterOptions, weakAge, weakCluster } from './weak-cluster'

/** Members are added and removed by request, among five nodes. */
export const memberScenario: ClusterOptions = {
  nodes: 5,
  members: ['n1', 'n2', 'n3'],
  kinds: ['strong', 'strong', 'members', 'eventual'],
  operations: 10,
}

/** The same for nodes that report the age of their data. */
export const agingMembers: ClusterOptions = { ...memberScenario, kinds: ['members', 'eventual', 'causal'] }

/** The faults after which a node has forgotten its promises, so that its votes are unreliable. */
const forgetful: readonly FaultKind[] = ['rollback', 'amnesia-same-id']
const rememberingFaults = allFaults.filter(kind => !forgetful.includes(kind))
/** The faults that keep all initial nodes and their disks. */
const stayingFaults: readonly FaultKind[] = [...usualFaults, 'join']

/** A fixed member list. Joining nodes are not members, and a member that leaves counts as unreachable. */
const fixed = { members: ['n1', 'n2', 'n3'], coreNodes: 16 } as const
/** Clients with a short timeout, which may give up even after the faults have ended. */
const impatient = { ...fixed, timeoutMs: 500, mayStall: true, faults: stayingFaults } as const
const abandoned = { ...fixed, faults: rememberingFaults, mayBeUnknown: true, mayStall: true } as const

/** One member loses data. It needs all other members to catch up, and an operation may time out meanwhile. */
const losing = { forgetfulNodes: 1, coreNodes: 16, mayBeUnknown: true, durationMs: 3000, operations: 12 } as const
/** The storage reports the loss, so the promise holds under all other faults. */
export const truncatedLog = { ...losing, faults: [...usualFaults, 'truncated-log'] } as const
/** Only the other members can detect the loss, so they must be reachable when the member starts. */
export const silentLoss = {
  ...losing,
  faults: [...dataLossFaults, 'duplication', 'reordering', 'retry', 'abandon', 'drift'],
} as const
const falseAlarm = ({ voting }: NodeState) => (voting.lost.size > 0 ? 'a crash was taken for a loss' : undefined)

/** Four clients without a vote, and three members, all of which change one register. */
export const contendedStrong: ClusterOptions = {
  nodes: 7,
  members: guardedMembers,
  coreNodes: 16,
  kinds: ['strong'],
  isContended: true,
  operations: 16,
  timeoutMs: 3000,
  faults: stayingFaults,
}

/** Some clients may only read, and one of them tries to write anyway. Its retries are `unknown`. */
const guardedFaults = {
  nodes: 7,
  members: guardedMembers,
  coreNodes: 16,
  mayBeUnknown: true,
  timeoutMs: 3000,
  faults: stayingFaults,
} as const
export const guardedStrong: ClusterOptions = {
  ...guardedFaults,
  kinds: ['strong'],
  operations: 12,
  wrong: forbiddenIn,
  parts: {
    node: options => node({ ...options, changeFilter: guard }),
    machine: (machine, id) => attacking(machine as unknown as NodeMachine, id, 'strong') as unknown as ClusterMachine,
  },
}
/** Clients of a release without proxies, for which a rejection looks like a timeout. */
const guardedEarlier: ClusterOptions = {
  ...guardedStrong,
  parts: {
    ...guardedStrong.parts,
    machine: (machine, id) => earlier(machine as unknown as NodeMachine, id) as unknown as ClusterMachine,
  },
}
export const guardedMemberChanges: ClusterOptions = {
  ...memberScenario,
  nodes: 7,
  mayBeUnknown: true,
  wrong: forbiddenIn,
  ...(guardedStrong.parts && { parts: guardedStrong.parts }),
}
export const guardedQuorum: QuorumClusterOptions = {
  ...guardedFaults,
  declared: { repair: 'awaited' },
  check: checkRegister,
  changeFilter: guard,
  wrong: forbiddenIn,
  machine: (machine, id) => attacking(machine, id, 'quorum'),
}

/** Eventual, causal and strong data with receipts and transactions. */
const nodeScenarios: readonly Row<ClusterOptions>[] = [
  { name: 'strong data', share: 2.2, judged: ['strong', 'checkLinearizable'], kinds: ['strong'], ...impatient },
  {
    name: 'strong data whose members leave without notice',
    share: 4.1,
    judged: ['strong', 'checkLinearizable'],
    kinds: ['strong'],
    ...abandoned,
  },
  {
    name: 'strong data that many clients change',
    share: 0.3,
    judged: ['strong', 'checkLinearizable'],
    ...contendedStrong,
  },
  {
    name: 'strong data of a member that loses data',
    share: 1.4,
    judged: ['strong', 'checkLinearizable'],
    kinds: ['strong'],
    ...silentLoss,
  },
  {
    name: 'strong data of a member whose log is truncated',
    share: 0.6,
    judged: ['strong', 'checkLinearizable'],
    kinds: ['strong'],
    ...truncatedLog,
  },
  {
    name: 'a strong map that members and clients change',
    share: 0.3,
    ...contendedStrong,
    isContended: false,
    hasMap: true,
  },
  {
    name: 'a strong map whose members change',
    share: 0.3,
    ...memberScenario,
    operations: 14,
    mayBeUnknown: true,
    hasMap: true,
  },
  { name: 'a strong map of a member that loses data', share: 0.2, kinds: ['strong'], ...silentLoss, hasMap: true },
  {
    name: 'a strong map of a member whose log is truncated',
    share: 0.2,
    kinds: ['strong'],
    ...truncatedLog,
    hasMap: true,
  },
  { name: 'two members of which one loses data', share: 0.2, kinds: ['strong'], ...silentLoss, nodes: 2 },
  {
    name: 'five members of which two have truncated logs',
    share: 0.2,
    kinds: ['strong'],
    ...truncatedLog,
    nodes: 5,
    forgetfulNodes: 2,
    faults: ['truncated-log', 'partition', 'delay', 'loss', 'retry', 'abandon'],
  },
  { name: 'members that crash and lose nothing', share: 0.2, kinds: ['strong'], forgetfulNodes: 3, wrong: falseAlarm },
  { name: 'all data', share: 2 },
  {
    name: 'data of nodes that leave, join and forget',
    share: 2,
    kinds: ['eventual', 'causal'],
    faults: allFaults,
    isRisky: true,
  },
  { name: 'data whose writers are handed over', share: 1, kinds: ['eventual', 'causal'], parts: { machine: handing } },
  { name: 'members that change', share: 1, mayStall: true, ...memberScenario },
  { name: 'strong data that some may only read', share: 0.6, ...guardedStrong },
  { name: 'strong data of clients of an earlier release', share: 0.4, ...guardedEarlier },
  { name: 'members that some may not change', share: 0.3, ...guardedMemberChanges },
]

/** Weak data has its own clients and checks. */
const weakScenarios: readonly Row<WeakClusterOptions>[] = [
  { name: 'weak data', share: 5, judged: ['weak', 'checkWeak'], faults: allFaults },
  // Excludes the faults that permanently remove the hub.
  {
    name: 'weak data that are passed on',
    share: 1,
    judged: ['weak', 'checkWeak'],
    isStar: true,
    faults: [...usualFaults, 'join', 'amnesia-same-id'],
  },
  { name: 'weak values that expire', share: 0.5, judged: ['weak', 'checkWeak'], age: weakAge, ...strict },
  {
    name: 'weak values that are forwarded and expire',
    share: 0.5,
    judged: ['weak', 'checkWeak'],
    age: weakAge,
    isStar: true,
    ...strict,
  },
]

const datagramScenarios: readonly Row<DatagramOptions>[] = [
  { name: 'datagrams', share: 0.2 },
  { name: 'datagrams between equals', share: 0.1, isMesh: true },
  { name: 'datagrams without heartbeats', share: 0.2, isLasting: true },
  { name: 'datagrams under a read rule', share: 0.2, hasRule: true },
  { name: 'datagrams under a read rule, without heartbeats', share: 0.2, hasRule: true, isLasting: true },
]

/** Locally read data, with clients that switch nodes. */
const clientScenarios: readonly Row<ClientOptions>[] = [
  {
    name: 'eventual data',
    share: 6.2,
    judged: ['eventual', 'checkConvergence', 'checkAcknowledged'],
    of: 'eventual',
    judge: guaranteeCheckers.eventual,
    faults: stayingFaults,
  },
  {
    name: 'eventual data whose disks are lost',
    share: 4.5,
    judged: ['eventual', 'checkConvergence'],
    of: 'eventual',
    judge: convergence,
    faults: allFaults,
  },
  {
    name: 'causal data',
    share: 6,
    judged: ['causal', 'checkCausalDots'],
    of: 'causal',
    judge: guaranteeCheckers.causal,
    mayStall: true,
    faults: allFaults,
  },
  // Session tokens must hold even if disks lose data.
  {
    name: 'session data',
    share: 6,
    judged: ['session', 'checkSessions'],
    of: 'session',
    judge: guaranteeCheckers.session,
    mayStall: true,
    faults: allFaults,
  },
  {
    name: 'bounded data',
    share: 5.2,
    judged: ['bounded', 'checkTimeStaleness'],
    age: boundedAge,
    of: 'bounded',
    judge: guaranteeCheckers.bounded,
    mayStall: true,
    faults: rememberingFaults,
  },
]

const keyed = { kinds: ['keyed'], operations: 14 } as const

const quorumScenarios: readonly Row<QuorumClusterOptions>[] = [
  { name: 'quorum data', share: 2, judged: ['quorum', 'checkRegular'], ...impatient },
  {
    name: 'quorum data whose members leave without notice',
    share: 3.8,
    judged: ['quorum', 'checkRegular'],
    ...abandoned,
  },
  {
    name: 'quorum data of one and all',
    share: 1,
    judged: ['quorum', 'checkRegular'],
    declared: { read: 1, write: 'all' },
    coreNodes: 3,
  },
  {
    name: 'quorum data that are asked until they answer',
    share: 1,
    judged: ['quorum', 'checkRegular'],
    declared: { otherwise: 'queue' },
  },
  {
    name: 'quorum registers, linearizable by awaited repair',
    share: 1,
    kinds: ['register'],
    declared: { repair: 'awaited' },
    check: checkRegister,
  },
  { name: 'quorum data of a member that loses data', share: 1.4, judged: ['quorum', 'checkRegular'], ...silentLoss },
  {
    name: 'quorum data of a member whose log is truncated',
    share: 0.4,
    judged: ['quorum', 'checkRegular'],
    ...truncatedLog,
  },
  {
    name: 'quorum data of one and all, of a member that loses data',
    share: 0.2,
    declared: { read: 1, write: 'all' },
    ...silentLoss,
  },
  { name: 'quorum data of members that change', share: 0.8, ...quorumMembers },
  { name: 'quorum data that some may only read', share: 0.6, ...guardedQuorum },
  { name: 'quorum maps', share: 0.2, ...impatient, ...keyed },
  { name: 'quorum maps with awaited repair, which some may only read', share: 0.1, ...guardedQuorum, ...keyed },
  {
    name: 'quorum maps of a member that loses data',
    share: 0.1,
    declared: { repair: 'awaited' },
    ...silentLoss,
    ...keyed,
  },
  { name: 'quorum maps of members that change', share: 0.1, ...quorumMembers, kinds: ['keyed', 'keyed', 'members'] },
]

/** Servers with rules, and clients that try every kind of write. */
const permissionScenarios: readonly Row<PermissionOptions>[] = [
  { name: 'permissions', share: 1.2, judged: ['permissions', 'forbiddenAt', 'lackingIn'], faults: stayingFaults },
  // A node that leaves permanently may or may not have passed on its changes.
  {
    name: 'permissions of nodes that leave, join and forget',
    share: 1.2,
    judged: ['permissions', 'forbiddenAt'],
    faults: allFaults,
    isRisky: true,
    mayStall: true,
  },
]

/** The reported ages of data, checked against each node's true history. */
const ageScenarios: readonly Row<AgingOptions>[] = [
  { name: 'ages', share: 0.2 },
  { name: 'ages while members change', share: 0.2, ...agingMembers },
  { name: 'ages of nodes that leave, join and forget', share: 0.2, faults: allFaults, isRisky: true },
]

/** A rush of calls with deadlines. A schedule has 625 calls, so few of them run. */
const overloadScenarios = overloadedFields.flatMap((of): readonly Row<OverloadOptions>[] => [
  { name: `a ${of} overloaded by members`, share: 0.01, of, to: overloadMembers, faults: [] },
  { name: `a ${of} overloaded by clients`, share: 0.01, of, to: overloadClients, faults: [] },
  {
    name: `a ${of} overloaded during faults`,
    share: 0.03,
    of,
    faults: ['crash', 'lost-write', 'pause', 'partition', 'isolation', 'duplication'],
  },
])

/** The checkers of `permission-cluster.ts`: no forbidden change anywhere, no allowed change lost, and convergence. */
export type PermissionChecker = 'forbiddenAt' | 'lackingIn'

/** The metadata of a scenario. */
interface About {
  readonly name: string
  /** A full run has a thousand times as many of its schedules. */
  readonly share: number
  /** The guarantee under test, and its checkers from `meldkit/check`. */
  readonly judged?:
    | readonly [guarantee: Guarantee, ...checkers: (keyof typeof checkers)[]]
    | readonly ['permissions', ...checkers: PermissionChecker[]]
  readonly age?: AgeBound
  /** True if an operation may stay unanswered, as on a removed node. */
  readonly mayStall?: boolean
}

type Row<Options> = Options & About

/** A scenario as the simulator runs it. */
export interface TriedScenario extends About {
  readonly scenario: AnyScenario
  /** The file with its clients. */
  readonly file: string
}

const triedBy = <Options>(
  file: string,
  cluster: (name: string, about: Options) => AnyScenario,
  rows: readonly Row<Options>[],
) =>
  rows.map((about): TriedScenario => {
    const { name, share, judged, age, mayStall } = about
    const scenario = cluster(name, about)
    return {
      name,
      share,
      scenario,
      file,
      ...(judged && { judged }),
      ...(age && { age }),
      ...(mayStall && { mayStall }),
    }
  })

const unlimitedScenarios: readonly TriedScenario[] = [
  ...triedBy('weak-cluster.ts', weakCluster, weakScenarios),
  ...triedBy('client-cluster.ts', clientCluster, clientScenarios),
  ...triedBy('quorum-cluster.ts', quorumCluster, quorumScenarios),
  ...triedBy('node-cluster.ts', nodeCluster, nodeScenarios),
  ...triedBy('permission-cluster.ts', permissionCluster, permissionScenarios),
  ...triedBy('age-cluster.ts', agingCluster, ageScenarios),
]

/** Small enough for bursts to overflow buffers. The third node is slower. */
const capacity: Capacity = {
  bytesPerSecond: 50_000,
  bufferBytes: 1000,
  messageMs: 1,
  requestMs: 1,
  writeMs: 3,
  nodes: { n3: { messageMs: 4, writeMs: 12 } },
}

/** Copies of some scenarios with finite capacity. They do not count toward the matrix. */
const finiteScenarios = [
  'all data',
  'causal data',
  'session data',
  'strong data that many clients change',
  'a strong map that members and clients change',
  'members that change',
  'quorum registers, linearizable by awaited repair',
  'quorum maps',
].map((original): TriedScenario => {
  const { judged: _, scenario, ...about } = unlimitedScenarios.find(({ name }) => name === original)!
  const name = `${original}, with finite capacity`
  // A full inbox drops requests too, so only a scenario that allows unanswered ones can have a limit.
  const limits = about.mayStall ? { ...capacity, inboxMax: 24 } : capacity
  return { ...about, name, share: 0.1, scenario: { ...scenario, name, capacity: limits } }
})

/** All scenarios of whole nodes. */
export const allScenarios: readonly TriedScenario[] = [
  ...unlimitedScenarios,
  ...finiteScenarios,
  ...triedBy('overload-cluster.ts', overloadCluster, overloadScenarios),
  ...triedBy('datagram-cluster.ts', datagramCluster, datagramScenarios),
]

/** Rare states that a long run must have reached. */
export const rareNodeStates: readonly string[] = [
  'answer to an earlier instance dropped',
  'ask of a later epoch',
  'ask of an earlier epoch',
  'ballot conflict',
  'buffer full',
  'call refused as overloaded',
  'causal record damaged',
  'change of another instance',
  'eventual record damaged',
  'full-state fallback',
  'gap in delta interval',
  'inbox full',
  'joint epoch',
  'late answer dropped',
  'late datagram ignored',
  'member caught up',
  'member lost data',
  'members not believed',
  'peer restarted',
  'no answer',
  'no quorum, retried',
  'old session dropped',
  'one round trip',
  'operation goes on in a new epoch',
  'progress checked',
  'promise dropped',
  'quorum change rejected',
  'removed',
  'removed member refused',
  'repair sent',
  'resume recognised',
  'retried change',
  'sent again',
  'settled epoch',
  'strong change rejected',
  'weak message dropped',
  'writer taken over',
]
