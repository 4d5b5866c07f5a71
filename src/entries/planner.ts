/**
 * Helps to choose a guarantee: what each one promises, what it costs on a network, and which one fits a field.
 *
 * @packageDocumentation
 */

export { exp, ln } from '../base/math'
export { type ExplainOptions, explain } from '../policy/explain'
export { type Compared, compare, compareText, explainText } from '../policy/explain-text'
export type {
  CrashLosses,
  Explained,
  InSplit,
  Loss,
  OperationCost,
  Split,
  SplitSide,
  Staleness,
} from '../policy/explained'
export type { GuaranteeFacts } from '../policy/guarantee'
export { guarantees } from '../policy/guarantees'
export { type DatumAnswers, type Question, type QuestionName, questions } from '../policy/questions'
export { type Advice, type Alternative, type Contradiction, type Recommendation, recommend } from '../policy/recommend'
export type { Topology, TopologyLink } from '../policy/topology'
export type { QuantilesMs } from '../policy/trials'
