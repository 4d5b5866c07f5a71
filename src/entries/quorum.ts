/**
 * A key-value store over your own servers, quorum systems, their protocols, and building blocks for new protocols.
 *
 * @packageDocumentation
 */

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
export type { AdmissionObserver, CallKind } from '../core/base/admission'
export type { Moment, Protocol, ProtocolEffect, ProtocolEvent, Self } from '../core/base/protocol'
export { type Machine, runMachine, type Step } from '../core/base/protocol'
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
export { availability, failThreshold, failuresTolerated } from '../quorum/estimates/availability'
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
} from '../quorum/estimates/hedge'
export { checkLatency, drawLatency, type Latency } from '../quorum/estimates/latency'
export type { LatencyWindow } from '../quorum/estimates/latency-histogram'
export {
  emptyHistogram,
  halveHistogram,
  type LatencyHistogram,
  latencyQuantile,
  mergeHistograms,
  recordLatency,
} from '../quorum/estimates/latency-histogram'
export {
  fitScalability,
  predictThroughput,
  type ScalabilityFit,
  type ScalabilityModel,
  type ScalabilityPoint,
  throughputOf,
} from '../quorum/estimates/scalability'
export {
  freshProbability,
  nonMonotonicReadProbability,
  quantileOf,
  type ReplicaCounts,
  type StalenessEstimate,
  staleness,
  staleReadProbability,
  type WarsLatencies,
} from '../quorum/estimates/staleness'
export type { BucketBackend, BuiltInBackend, Inspection, KvBackend, KvPage } from '../quorum/kv/backend'
export type {
  KvCallOptions,
  KvListOptions,
  KvPurgeOptions,
  ListableQuorumKv,
  PurgeableQuorumKv,
  QuorumKv,
  QuorumKvOptions,
} from '../quorum/kv/client'
export {
  type PlannedQuorum,
  type PlanQuorumOptions,
  type PlanQuorumResult,
  planQuorum,
  type ServerLatency,
} from '../quorum/kv/plan-quorum'
export type { KvPurged } from '../quorum/kv/purge'
export { memoryBackend } from '../quorum/kv/shell/memory-backend'
export { postgresBackend } from '../quorum/kv/shell/postgres-backend'
export type { PostgresBackendClient } from '../quorum/kv/shell/postgres-driver'
export { quorumKv } from '../quorum/kv/shell/quorum-kv'
export { redisBackend } from '../quorum/kv/shell/redis-backend'
export type { RedisBackendClient, RedisBackendCluster } from '../quorum/kv/shell/redis-driver'
export type { AbdOptions, AbdState } from '../quorum/protocols/abd'
export { type AbdOperation, type AbdWriteOptions, abdRead, abdWrite } from '../quorum/protocols/abd'
export {
  type AbdAnswer,
  type AbdAsk,
  type AbdReplicaOptions,
  type AbdReplicaState,
  abdReplica,
} from '../quorum/protocols/abd-replica'
export type { Ballot } from '../quorum/protocols/acceptor'
export { type AcceptorAnswer, type AcceptorAsk, type AcceptorState, acceptor } from '../quorum/protocols/acceptor'
export {
  type AcceptorFloor,
  type AcceptorsOptions,
  type AcceptorsState,
  acceptors,
  type EraseAsk,
  type RegisterAnswer,
  type RegisterAsk,
} from '../quorum/protocols/acceptors'
export type { CasAnswer, CasHint, CasOperation, CasOperationState, CasOptions } from '../quorum/protocols/cas-operation'
export { casChange, casDelete, casIfVersion, casInit, casPut, casRead } from '../quorum/protocols/cas-paxos'
export { type CasRemoval, casRemove } from '../quorum/protocols/cas-removal'
export type { CasChange, CasRow, CasState, Changed } from '../quorum/protocols/cas-state'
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
} from '../quorum/protocols/hints'
export type { LatticeOperation, LatticeOperationState, LatticeOptions } from '../quorum/protocols/lattice'
export {
  type JoinOf,
  type LatticeAnswer,
  type LatticeAsk,
  latticeRead,
  latticeReplica,
  latticeUpdate,
} from '../quorum/protocols/lattice'
export type {
  Operation,
  OperationEffect,
  OperationEvent,
  ReplicaFunction,
  Replied,
} from '../quorum/protocols/operation'
export type { Durability, QuorumAnswer, QuorumAsk } from '../quorum/protocols/quorum-ask'
export { type QuorumPlan, type QuorumPolicy, quorumPlan, type Repair } from '../quorum/protocols/quorum-plan'
export { type QuorumReadOptions, quorumRead } from '../quorum/protocols/quorum-read'
export { type QuorumReplicaOptions, type QuorumReplicaState, quorumReplica } from '../quorum/protocols/quorum-replica'
export type { QuorumOperation, QuorumState, Slot } from '../quorum/protocols/quorum-state'
export { type QuorumWriteOptions, quorumWrite } from '../quorum/protocols/quorum-write'
export type { Round } from '../quorum/protocols/rounds'
export { type AbortSignalLike, type RunOptions, type RunOutcome, runOperation } from '../quorum/protocols/run-operation'
export type {
  AnyOperation,
  HeldAnswer,
  RunningOperation,
  ServedReplica,
  ServeEffect,
  ServeMessage,
} from '../quorum/protocols/serve'
export { type Coordinator, type ServeOptions, type ServeState, serve } from '../quorum/protocols/serve'
export {
  firstTag,
  isLargerTag,
  isSameTag,
  largerTag,
  type Tag,
  type Versioned,
  type Versioning,
} from '../quorum/protocols/versioning'
export {
  type FencedAnswer,
  type FencedAsk,
  type FencedState,
  fencedOperation,
  fencedReplica,
  type KeyedAsk,
  keyedOperation,
  keyedReplica,
} from '../quorum/protocols/wrappers'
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
} from '../quorum/systems/configuration'
export { disjointQuorums, flexible, intersects, minimalQuorums } from '../quorum/systems/intersection'
export { type Level, type LevelOptions, levelOf, type QuorumLevel } from '../quorum/systems/level'
export {
  movedFraction,
  type PlacedMember,
  type Placement,
  type PlacementMember,
  placement,
  preferenceList,
  replicasOf,
} from '../quorum/systems/placement'
export {
  type MemberSet,
  type QuorumRule,
  type QuorumSystem,
  type Quorums,
  type QuorumThreshold,
  quorumMembersMax,
  quorumsOf,
} from '../quorum/systems/quorums'
export {
  counts,
  grid,
  type Hierarchy,
  hierarchy,
  joint,
  type MajorityOptions,
  majorities,
  majorityOf,
  type ReadWrite,
  weights,
} from '../quorum/systems/standard'
