/**
 * Property tests for application invariants, replicated data types and engines. Requires the package fast-check.
 *
 * @packageDocumentation
 */

export { plainOf } from '../../codec/plain'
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
export { assertReplicas, type ReplicaCommand, type ReplicaOptions, replicaCommands } from './commands'
export { type EngineCheck, engineLaws } from './engine-laws'
export type { EngineFaults, EngineSubject } from './engine-world'
export { type ExhaustiveOptions, type ExhaustiveReport, exhaustive } from './exhaustive'
export type { History, Step } from './history'
export { replicaNames } from './history'
export { type Change, type Happening, type InterpretOptions, interpret, type Version, type World } from './interpret'
export { assertInvariant, checkInvariant, type InvariantReport } from './invariant'
export type {
  InvariantContext,
  InvariantEdits,
  InvariantOperation,
  InvariantOptions,
  InvariantValues,
} from './invariant-rule'
export type { Law } from './law'
export { type Broken, brokenLaws, laws } from './laws'
export { rejections } from './rejection-law'
export { healReplicas, type ReplicaModel, type ReplicaReal, type ReplicaSetup, replicaSetup } from './replica-model'
export type { AnySubject, Subject, Write } from './subject'
export { timeline } from './timeline'
export { type Point, type Trial, trialOf } from './trial'
export { type AnyDelta, type AnyReplica, standardVerbs, type Verbs } from './verbs'
export { twoVersions } from './version-law'
