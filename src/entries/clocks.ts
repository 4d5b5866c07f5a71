/**
 * Logical clocks: vector, Lamport, hybrid, matrix and interval tree clocks, version vectors, dots, causal contexts and
 * dotted version vectors. Each converts to and from JSON.
 *
 * @packageDocumentation
 */

export { type CausalContext, emptyContext, type Runs } from '../clocks/causal-context'
export {
  addRange,
  compareDots,
  contextLeq,
  contextOf,
  contextsDisjoint,
  countDots,
  dotText,
  hasSeen,
  highestOf,
  joinContexts,
  prefixOf,
  rangeContext,
  subtractContexts,
} from '../clocks/checked/causal-context'
export {
  compareVersions,
  counterOf,
  hlcAhead,
  hlcParts,
  hlcReceive,
  hlcTick,
  isStable,
  joinMatrices,
  joinVersions,
  matrixUpdate,
  stableVector,
  versionLeq,
} from '../clocks/checked/clocks'
export { getOf, joinReplicaMaps, mapReplicas, replicaIdParts, replicaMapOf, setOf } from '../clocks/checked/replica-map'
export { counterMax, type Dot, dot } from '../clocks/dot'
export {
  currentValues,
  type DottedRow,
  type DottedValues,
  discardSeen,
  dottedContext,
  emptyDottedValues,
  joinDottedValues,
  writeDotted,
} from '../clocks/dotted-values'
export { type Stamp, stamp, stampMax } from '../clocks/hlc'
export type { VectorLike } from '../clocks/input/maps'
export type { IntervalEvent, IntervalId } from '../clocks/interval-tree'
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
  itcText,
  parseItc,
} from '../clocks/interval-tree-clock'
export {
  causalContextFromJson,
  causalContextToJson,
  dotFromJson,
  dotToJson,
  dottedValuesFromJson,
  dottedValuesToJson,
  itcStampFromJson,
  itcStampToJson,
  lamportTimeFromJson,
  lamportTimeToJson,
  matrixClockFromJson,
  matrixClockToJson,
  stampFromJson,
  stampToJson,
  vectorClockFromJson,
  vectorClockToJson,
  versionVectorFromJson,
  versionVectorToJson,
} from '../clocks/json'
export { type LamportTime, lamportReceive, lamportTick, lamportTime } from '../clocks/lamport'
export { type MatrixClock, type Membership, matrixClock } from '../clocks/matrix-clock'
export { emptyReplicaMap, type ReplicaMap } from '../clocks/replica-map'
export {
  compareVectorClocks,
  type VectorClock,
  vectorClock,
  vectorClockReceive,
  vectorClockTick,
} from '../clocks/vector-clock'
export { type Order, versionVector } from '../clocks/version-vector'
