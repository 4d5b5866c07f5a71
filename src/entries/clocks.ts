/**
 * Logical clocks: vector, Lamport, hybrid, matrix and interval tree clocks, version vectors, dots, causal contexts and
 * dotted version vectors. Each converts to and from JSON.
 *
 * @packageDocumentation
 */

export { type CausalContext, emptyContext, type Runs } from '../core/clock/causal-context'
export {
  addRange,
  contextLeq,
  contextOf,
  contextsDisjoint,
  countDots,
  hasSeen,
  highestOf,
  joinContexts,
  prefixOf,
  rangeContext,
  subtractContexts,
} from '../core/clock/checked/causal-context'
export { compareDots, dotText } from '../core/clock/checked/dot'
export { hlcAhead, hlcParts, hlcReceive, hlcTick } from '../core/clock/checked/hlc'
export { isStable, joinMatrices, matrixUpdate, stableVector } from '../core/clock/checked/matrix-clock'
export { replicaIdParts } from '../core/clock/checked/replica-id'
export { getOf, joinReplicaMaps, mapReplicas, replicaMapOf, setOf } from '../core/clock/checked/replica-map'
export { compareVersions, counterOf, joinVersions, versionLeq } from '../core/clock/checked/version-vector'
export { counterMax, type Dot, dot } from '../core/clock/dot'
export {
  currentValues,
  type DottedRow,
  type DottedValues,
  discardSeen,
  dottedContext,
  emptyDottedValues,
  joinDottedValues,
  writeDotted,
} from '../core/clock/dotted-values'
export { type Stamp, stamp, stampMax } from '../core/clock/hlc'
export type { VectorLike } from '../core/clock/input/vectors'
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
} from '../core/clock/json'
export { type LamportTime, lamportReceive, lamportTick, lamportTime } from '../core/clock/lamport'
export { type MatrixClock, type Membership, matrixClock } from '../core/clock/matrix-clock'
export { emptyReplicaMap, type ReplicaMap } from '../core/clock/replica-map'
export {
  compareVectorClocks,
  type VectorClock,
  vectorClock,
  vectorClockReceive,
  vectorClockTick,
} from '../core/clock/vector-clock'
export { type Order, versionVector } from '../core/clock/version-vector'
