/**
 * Logical clocks: dots, version vectors, causal contexts, and Lamport, hybrid, vector, matrix and interval tree clocks.
 *
 * @packageDocumentation
 */

export type { Runs } from '../clock/causal-context'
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
} from '../clock/causal-context'
export { compareDots, counterMax, type Dot, dot, dotText } from '../clock/dot'
export { hlcAhead, hlcParts, hlcReceive, hlcTick, type Stamp, stamp, stampMax } from '../clock/hlc'
export type { IntervalEvent, IntervalId } from '../clock/interval-tree'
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
} from '../clock/interval-tree-clock'
export { itcText, parseItc } from '../clock/interval-tree-text'
export { type LamportTime, lamportReceive, lamportTick, lamportTime } from '../clock/lamport'
export {
  isStable,
  joinMatrices,
  type MatrixClock,
  type Membership,
  matrixClock,
  matrixUpdate,
  stableVector,
} from '../clock/matrix-clock'
export { replicaIdParts } from '../clock/replica-id'
export {
  emptyReplicaMap,
  getOf,
  joinReplicaMaps,
  mapReplicas,
  type ReplicaMap,
  replicaMapOf,
  setOf,
} from '../clock/replica-map'
export {
  compareVectorClocks,
  type VectorClock,
  vectorClock,
  vectorClockReceive,
  vectorClockTick,
} from '../clock/vector-clock'
export {
  compareVersions,
  counterOf,
  joinVersions,
  type Order,
  versionLeq,
  versionVector,
} from '../clock/version-vector'
