/**
 * A key-value store over your own servers, quorum systems, their protocols, and building blocks for new protocols.
 *
 * @packageDocumentation
 */

export { type Machine, runMachine, type Step } from '../core/base/machine'
export type { Moment, Protocol, ProtocolEffect, ProtocolEvent, Self } from '../core/base/protocol'
export {
  type Draw,
  type Random,
  randomBits,
  randomFraction,
  randomFrom,
  randomInt,
  randomPick,
  randomShuffle,
  randomSplit,
} from '../core/base/random'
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
export { type AbdOperation, type AbdWriteOptions, abdRead, abdWrite } from '../quorum/abd'
export type { AbdOptions, AbdState } from '../quorum/abd-operation'
export {
  type AbdAnswer,
  type AbdAsk,
  type AbdReplicaOptions,
  type AbdReplicaState,
  abdReplica,
} from '../quorum/abd-replica'
export { type AcceptorAnswer, type AcceptorAsk, type AcceptorState, acceptor } from '../quorum/acceptor'
export {
  type AcceptorFloor,
  type AcceptorsOptions,
  type AcceptorsState,
  acceptors,
  type EraseAsk,
  type RegisterAnswer,
  type RegisterAsk,
} from '../quorum/acceptors'
export { availability, failThreshold, failuresTolerated } from '../quorum/availability'
export type { Ballot } from '../quorum/ballot'
export { casDelete, casIfVersion, casInit, casPut } from '../quorum/cas-changes'
export type { CasAnswer, CasHint, CasOperation, CasOperationState, CasOptions } from '../quorum/cas-operation'
export { casChange, casRead } from '../quorum/cas-paxos'
export { type CasRemoval, casRemove } from '../quorum/cas-removal'
export type { CasChange, CasRow, CasState, Changed } from '../quorum/cas-state'
export {
  type Configuration,
  canSettle,
  configuration,
  jointConfiguration,
  newerConfiguration,
  replacedConfiguration,
  type Standing,
  settledConfiguration,
  standingOf,
} from '../quorum/configuration'
export { counts, type MajorityOptions, majorities, majorityOf, type ReadWrite } from '../quorum/counts'
export { type FencedAnswer, type FencedAsk, type FencedState, fencedOperation, fencedReplica } from '../quorum/fenced'
export { grid } from '../quorum/grid'
export {
  countAnswer,
  countRead,
  type Hedge,
  type HedgePolicy,
  type Hedging,
  hedge,
  hedgePolicy,
  startHedging,
  type WaitingRead,
} from '../quorum/hedge'
export { type Hierarchy, hierarchy } from '../quorum/hierarchy'
export {
  dropHint,
  expireHints,
  forgetTarget,
  type Hint,
  type Hints,
  hintOf,
  hintsFor,
  keepHint,
  noHints,
  replayOf,
} from '../quorum/hints'
export { disjointQuorums, flexible, intersects } from '../quorum/intersection'
export { joint } from '../quorum/joint'
export { type KeyedAsk, keyedOperation, keyedReplica } from '../quorum/keyed'
export { type KvBackend, memoryBackend } from '../quorum/kv/backend'
export type { KvCallOptions, QuorumKv, QuorumKvOptions } from '../quorum/kv/client'
export {
  type PlannedQuorum,
  type PlanQuorumOptions,
  type PlanQuorumResult,
  planQuorum,
  type ServerLatency,
} from '../quorum/kv/plan-quorum'
export { type PostgresBackendClient, postgresBackend } from '../quorum/kv/shell/postgres-backend'
export { quorumKv } from '../quorum/kv/shell/quorum-kv'
export { type RedisBackendClient, redisBackend } from '../quorum/kv/shell/redis-backend'
export { checkLatency, drawLatency, type Latency } from '../quorum/latency'
export {
  emptyHistogram,
  halveHistogram,
  type LatencyHistogram,
  latencyQuantile,
  mergeHistograms,
  recordLatency,
} from '../quorum/latency-histogram'
export type { LatencyWindow } from '../quorum/latency-window'
export { latticeRead, latticeUpdate } from '../quorum/lattice-read'
export { type JoinOf, type LatticeAnswer, type LatticeAsk, latticeReplica } from '../quorum/lattice-replica'
export type { LatticeOperation, LatticeOperationState, LatticeOptions } from '../quorum/lattice-rounds'
export { type Level, type LevelOptions, levelOf, type QuorumLevel } from '../quorum/level'
export { minimalQuorums } from '../quorum/minimal'
export type { Operation, OperationEffect, OperationEvent, ReplicaFunction, Replied } from '../quorum/operation'
export {
  movedFraction,
  type PlacedMember,
  type Placement,
  type PlacementMember,
  placement,
  preferenceList,
  replicasOf,
} from '../quorum/placement'
export type { Durability, QuorumAnswer, QuorumAsk } from '../quorum/quorum-ask'
export { type QuorumPlan, type QuorumPolicy, quorumPlan, type Repair } from '../quorum/quorum-plan'
export { type QuorumReadOptions, quorumRead } from '../quorum/quorum-read'
export { type QuorumReplicaOptions, type QuorumReplicaState, quorumReplica } from '../quorum/quorum-replica'
export type { QuorumOperation, QuorumState } from '../quorum/quorum-state'
export { type QuorumWriteOptions, quorumWrite } from '../quorum/quorum-write'
export {
  type MemberSet,
  type QuorumRule,
  type QuorumSystem,
  type Quorums,
  type QuorumThreshold,
  quorumMembersMax,
  quorumsOf,
} from '../quorum/quorums'
export type { Round } from '../quorum/round'
export { type AbortSignalLike, type RunOptions, type RunOutcome, runOperation } from '../quorum/run-operation'
export {
  fitScalability,
  predictThroughput,
  type ScalabilityFit,
  type ScalabilityModel,
  type ScalabilityPoint,
  throughputOf,
} from '../quorum/scalability'
export { type Coordinator, type ServeOptions, type ServeState, serve } from '../quorum/serve'
export type { AnyOperation, RunningOperation, ServeEffect, ServeMessage } from '../quorum/serve-operations'
export type { HeldAnswer, ServedReplica } from '../quorum/serve-replica'
export type { Slot } from '../quorum/slots'
export { nonMonotonicReadProbability, type ReplicaCounts, staleReadProbability } from '../quorum/staleness'
export {
  firstTag,
  isLargerTag,
  isSameTag,
  largerTag,
  type Tag,
  type Versioned,
  type Versioning,
} from '../quorum/versioning'
export { freshProbability, quantileOf, type StalenessEstimate, staleness, type WarsLatencies } from '../quorum/wars'
export { weights } from '../quorum/weights'
