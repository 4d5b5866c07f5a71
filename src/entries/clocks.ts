/**
 * Logical clocks: dots, version vectors, causal contexts, and Lamport, hybrid, vector, matrix and interval tree clocks.
 *
 * @packageDocumentation
 */

export type { Runs } from '../core/clock/causal-context'
export {
  addRange,
  type CausalContext,
  contextLeq,
  contextOf,
  contextsDisjoint,
  countDots,
  emptyContext,
  hasSeen,
  highestOf,
  joinContexts,
  prefixOf,
  rangeContext,
  subtractContexts,
} from '../core/clock/causal-context'
export { compareDots, counterMax, type Dot, dot, dotText } from '../core/clock/dot'
export { hlcAhead, hlcParts, hlcReceive, hlcTick, type Stamp, stamp, stampMax } from '../core/clock/hlc'
export type { IntervalEvent, IntervalId } from '../core/clock/interval-tree'
export {
  type ItcStamp,
  itcCompare,
  itcEvent,
  itcFork,
  itcJoin,
  itcLeq,
  itcPeek,
  itcReceive,
  itcSeed,
  itcSend,
} from '../core/clock/interval-tree-clock'
export { itcText, parseItc } from '../core/clock/interval-tree-text'
export { type LamportTime, lamportReceive, lamportTick, lamportTime } from '../core/clock/lamport'
export {
  isStable,
  joinMatrices,
  type MatrixClock,
  type Membership,
  matrixClock,
  matrixUpdate,
  stableVector,
} from '../core/clock/matrix-clock'
export { replicaIdParts } from '../core/clock/replica-id'
export {
  emptyReplicaMap,
  getOf,
  joinReplicaMaps,
  mapReplicas,
  type ReplicaMap,
  replicaMapOf,
  setOf,
} from '../core/clock/replica-map'
export {
  compareVectorClocks,
  type VectorClock,
  vectorClock,
  vectorClockReceive,
  vectorClockTick,
} from '../core/clock/vector-clock'
export {
  compareVersions,
  counterOf,
  joinVersions,
  type Order,
  versionLeq,
  versionVector,
} from '../core/clock/version-vector'
