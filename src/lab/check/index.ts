/**
 * History checkers: verify recorded operations against a consistency guarantee, for simulated and real systems.
 *
 * @packageDocumentation
 */

export { type AcknowledgedOptions, checkAcknowledged, type FinalSeen } from './acknowledged'
export {
  casRegisterModel,
  keyValueModel,
  listAppendModel,
  queueModel,
  registerModel,
  setModel,
} from './built-in-models'
export {
  type CausalLevel,
  type CausalOptions,
  type CausalPattern,
  type CausalReport,
  causalReport,
  checkCausal,
} from './causal'
export { checkCausalDots, type ValueOf } from './causal-dots'
export { checkConvergence, type Observation } from './convergence'
export { endOf, type History, type Operation, operationText } from './history'
export { historyHtml } from './history-html'
export { historyText, type ParseHistoryOptions, parseHistory } from './history-text'
export { splitKeys } from './independent-keys'
export { checkLinearizable, type LinearizableOptions } from './linearizable'
export { illegal, type Model } from './model'
export { type Answered, type Asked, type HistoryRecorder, historyRecorder, type PendingCall } from './recorder'
export type { RegisterOptions } from './register-history'
export { checkRegister, checkRegular, checkWeak, type RegularCondition, type WeakOptions } from './registers'
export { checkSequential, type SequentialOptions } from './sequential'
export { checkSessionVersions } from './session-versions'
export { checkSessions, type SessionGuarantee, sessionGuarantees } from './sessions'
export {
  checkTimeStaleness,
  type KeyStaleness,
  type TimeStaleness,
  timeStaleness,
  type VersionStaleness,
  type VersionStalenessOptions,
  versionStaleness,
} from './staleness'
export {
  checkTransactions,
  type IsolationLevel,
  type IsolationReport,
  isolationLevels,
  isolationReport,
  type TransactionOptions,
} from './transactions'
export type { KeptOrder } from './transactions-graph'
export type { TransactionStep } from './transactions-history'
export { type Satisfied, type Undecided, type Verdict, type Violation, verdictText } from './verdict'
