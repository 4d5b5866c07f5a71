/**
 * Property tests for application invariants, replicated data types, engines and backends. Requires fast-check.
 *
 * @packageDocumentation
 */

export { plainOf } from '../../codec/plain'
export { type BackendSubject, backendLaws } from './backend-laws'
export {
  assertLaws,
  type CheckOptions,
  checkLaws,
  type HistoryOptions,
  histories,
  type Issue,
  issueText,
  type LawTest,
  lawTests,
  type Report,
} from './check'
export {
  assertReplicas,
  healReplicas,
  type ReplicaCommand,
  type ReplicaModel,
  type ReplicaOptions,
  type ReplicaReal,
  type ReplicaSetup,
  replicaCommands,
  replicaSetup,
} from './commands'
export { rejections } from './edit-laws'
export { type EngineCheck, engineLaws } from './engine-laws'
export type { EngineFaults, EngineSubject } from './engine-world'
export { type ExhaustiveOptions, type ExhaustiveReport, exhaustive } from './exhaustive'
export type { History, Step } from './history'
export { replicaNames } from './history'
export { immutability } from './immutability-laws'
export {
  type Change,
  type Happening,
  type InterpretOptions,
  interpret,
  timeline,
  type Version,
  type World,
} from './interpret'
export { assertInvariant, checkInvariant, type InvariantReport, type InvariantResult } from './invariants/check'
export type { InvariantCounts } from './invariants/coverage'
export type {
  InvariantContext,
  InvariantEdits,
  InvariantOperation,
  InvariantOptions,
  InvariantValues,
} from './invariants/model'
export type { Law } from './law'
export { type Broken, brokenLaws, laws } from './laws'
export type { AnySubject, Subject, Write } from './subject'
export { type AnyDelta, type AnyReplica, standardVerbs, type Verbs } from './subject'
export { type Point, type Trial, trialOf } from './trial'
export { twoVersions } from './version-law'
