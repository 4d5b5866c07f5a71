// The scenarios of all protocols of quorum/, their mutants, and the rare states that runs must reach.

import { abdReplica, counts, grid } from 'meldkit'
import type { AnyScenario, Schedule } from 'meldkit/simulate'
import { abdMutants } from '../mutants/abd'
import { casMutants } from '../mutants/cas-paxos'
import { removalMutants } from '../mutants/cas-removal'
import { latticeMutants } from '../mutants/lattice-read'
import { plainMutants } from '../mutants/plain-quorums'
import { abdScenario, operateOn, persistent, type Value } from './abd'
import { casCluster } from './cas-cluster'
import { checkOnly, latticeCluster } from './lattice-cluster'
import { movingCluster } from './moving-cluster'
import { hinting } from './moving-plain'
import { losing, movingRegister } from './moving-register'
import { isLinearizable, isMonotonic } from './plain-checks'
import { plainScenario } from './plain-register'
import { removalCluster } from './removal-cluster'

export interface Correct {
  readonly name: string
  readonly scenario: AnyScenario
  /** Its share of all schedules. */
  readonly share: number
  /** Adds targeted faults to a random schedule. */
  readonly aim?: (schedule: Schedule) => Schedule
}

export interface Mistake {
  readonly protocol: string
  readonly name: string
  readonly scenario: AnyScenario
  /** The number of schedules within which it must first be caught. */
  readonly within: number
  /** The mean number of schedules that an independent simulation needed. */
  readonly known?: number
  readonly isRare?: boolean
}

const standIns = { guesses: true, standIns: 2 }
const awaited = { policy: { repair: 'awaited' }, check: isLinearizable } as const

/** Those that are quick to run have larger shares. */
export const correct: readonly Correct[] = [
  { name: 'register, N = 3', scenario: abdScenario(), share: 24 },
  { name: 'register, N = 5', scenario: abdScenario({ nodes: 5 }), share: 12 },
  {
    name: 'register, no memory of overwritten writes',
    scenario: abdScenario({ replica: abdReplica<Value>(null, { pastMax: 0 }) }),
    share: 6,
  },
  {
    name: 'register, R = 2, W = 3 of 4',
    scenario: abdScenario({ nodes: 4, operate: operateOn(ids => counts(ids, { read: 2, write: 3 })) }),
    share: 6,
  },
  {
    name: 'register, grid of 4',
    scenario: abdScenario({ nodes: 4, coreNodes: 4, operate: operateOn(ids => grid([ids.slice(0, 2), ids.slice(2)])) }),
    share: 4,
  },
  {
    name: 'register, busy replicas',
    scenario: abdScenario({ answersMax: 1, clients: 5, operations: 14, operate: persistent }),
    share: 2,
  },
  { name: 'register, members change', scenario: movingRegister(), share: 4 },
  { name: 'register, a member is lost', scenario: movingRegister({ isLost: true }), share: 4, aim: losing },
  { name: 'plain, regular', scenario: plainScenario({ policy: { repair: 'background' } }), share: 8 },
  { name: 'plain, regular, hints', scenario: plainScenario(standIns), share: 6 },
  { name: 'plain, R = 1, W = 3', scenario: plainScenario({ r: 1, w: 3 }), share: 4 },
  { name: 'plain, linearizable', scenario: plainScenario(awaited), share: 6 },
  {
    name: 'plain, linearizable, hints, two at once',
    scenario: plainScenario({ ...standIns, check: isLinearizable, policy: { repair: 'awaited', atOnce: 2 } }),
    share: 4,
  },
  {
    name: 'plain, stamps, monotonic',
    scenario: plainScenario({ stamps: true, policy: { repair: 'awaited' }, check: isMonotonic }),
    share: 4,
  },
  { name: 'plain, members change', scenario: plainScenario({ moves: true }), share: 2 },
  {
    name: 'plain, members change, hints',
    scenario: plainScenario({ moves: true, guesses: true, standIns: 1 }),
    share: 4,
    aim: hinting,
  },
  {
    name: 'plain, members change, linearizable',
    scenario: plainScenario({ moves: true, ...awaited }),
    share: 4,
  },
  { name: 'CASPaxos, N = 3', scenario: casCluster('CASPaxos, N = 3'), share: 4 },
  { name: 'CASPaxos, N = 5', scenario: casCluster('CASPaxos, N = 5', { nodes: 5 }), share: 2 },
  { name: 'CASPaxos, counter', scenario: casCluster('CASPaxos, counter', { isCounter: true }), share: 2 },
  {
    name: 'CASPaxos, phases of 2 and 4 of 5',
    scenario: casCluster('CASPaxos, 2 and 4 of 5', { nodes: 5, sizes: [2, 4] }),
    share: 1,
  },
  // With one row, retries find theirs dropped. These clients have no position to pass as `since`.
  {
    name: 'CASPaxos, one row',
    scenario: {
      ...casCluster('CASPaxos, one row', { rowsMax: 1, clients: 5, operations: 12 }),
      mayBeUnknown: true,
    },
    share: 1,
  },
  { name: 'CASPaxos, members change', scenario: movingCluster(), share: 1 },
  { name: 'CASPaxos, removal, N = 3', scenario: removalCluster('CASPaxos, removal, N = 3'), share: 3 },
  { name: 'CASPaxos, removal, N = 5', scenario: removalCluster('CASPaxos, removal, N = 5', { nodes: 5 }), share: 1 },
  { name: 'lattice, N = 3', scenario: latticeCluster('lattice, N = 3'), share: 3 },
  { name: 'lattice, N = 5', scenario: latticeCluster('lattice, N = 5', { nodes: 5 }), share: 2 },
  {
    name: 'lattice, two rounds',
    scenario: latticeCluster('lattice, two rounds', { options: options => ({ ...options, roundsMax: 2 }) }),
    share: 1,
  },
]

export const mistakes: readonly Mistake[] = [
  ...abdMutants.map(({ name, options, within, known, isLong = false }) => {
    return { protocol: 'register', name, scenario: abdScenario(options), within, known, isRare: isLong }
  }),
  ...plainMutants.map(({ options, ...mutant }) => {
    return { protocol: 'plain', scenario: plainScenario(options), ...mutant }
  }),
  ...casMutants.map(mutant => {
    const { name, within, known, isRare = false } = mutant
    const figure = known === undefined ? {} : { known }
    return { protocol: 'CASPaxos', name, scenario: casCluster(name, mutant), within, isRare, ...figure }
  }),
  ...(['settles without a pass', 'has no fence', 'has no joint epoch'] as const).map(bug => {
    return { protocol: 'CASPaxos', name: `a change of members ${bug}`, scenario: movingCluster(bug), within: 1000 }
  }),
  ...removalMutants.map(mutant => {
    return { protocol: 'CASPaxos', scenario: removalCluster(mutant.name, mutant), ...mutant }
  }),
  ...latticeMutants.map(mutant => {
    const { name, anomaly, within, known } = mutant
    const figure = known === undefined ? {} : { known }
    const scenario = latticeCluster(name, { ...mutant, check: checkOnly(anomaly) })
    return { protocol: 'lattice', name: `${name}: ${anomaly}`, scenario, within, ...figure }
  }),
]

/** The minimum number of times that each rare state must be reached. */
export const reachedMin = 20

/**
 * The notes of the protocols, and the states that `watched.ts` observes. Tests with manual delivery cover those that
 * these scenarios cannot reach:
 *
 * - 'other epoch' and 'replica in a later epoch': operations here restart in the later epoch.
 * - 'not durable yet': all replicas are durable.
 * - 'stand-in asked': only sloppy reads do that, and they guarantee nothing.
 * - 'impossible early': only refusals cause it.
 * - The notes of hedging, which is not a protocol.
 */
export const rareStates: readonly string[] = [
  'answer arrived twice',
  'answer of an earlier epoch dropped',
  'answer of the other phase dropped',
  'answer waits for another write',
  'ask arrived twice',
  'ask of an old epoch refused',
  'ask refused',
  'asked in the joint epoch',
  'ballot conflict',
  'conflict while accepting',
  'conflict while preparing',
  'deadline in the first phase',
  'deadline in the second phase',
  'done at another node',
  'duel',
  'epoch changed in the first phase',
  'epoch changed in the second phase',
  'epoch entered with operations under way',
  'erase again',
  'fast path taken',
  'hint expired',
  'hint of a replaced member dropped',
  'hint replayed',
  'hint sent',
  'hint stored',
  'joint epoch ended without one member',
  'late answer',
  'late answer dropped',
  'lost member came back as another',
  'no answer',
  'one more asked',
  'one round trip',
  'operation forgotten',
  'promise dropped',
  'quorum impossible',
  'quorum refused',
  'read at once',
  'read contended',
  'read looks again',
  'removal met a newer value',
  'removal met a value',
  'repair acknowledged after its read',
  'repair met a newer write',
  'repair sent',
  'resume found its own tag',
  'resume found its tag overwritten',
  'resume recognised',
  'resumed at another node',
  'retry came before its first attempt',
  'retry met its first run',
  'started again with hints',
  'stopped with answers that waited',
  'stopped with operations under way',
  'tag tie broken by writer',
  'tombstone erased',
  'torn record at start',
  'transfer met a newer write',
  'unknown asked once more',
  'unknown write came to light',
  'unknown, then done',
  'write met a newer write',
  'written back',
]
