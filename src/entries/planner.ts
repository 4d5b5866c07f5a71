/**
 * Helps you choose a guarantee: recommends one for a field, and predicts its latency and availability.
 *
 * @packageDocumentation
 */

export { exp, ln } from '../core/base/math'
export { guarantees } from '../guarantees/catalog'
export type { GuaranteeFacts } from '../guarantees/facts'
export { type ExplainOptions, explain } from '../planner/explain'
export { type Compared, compare, compareText, explainText } from '../planner/explain-text'
export type {
  CrashLosses,
  Explained,
  InSplit,
  Loss,
  OperationCost,
  Split,
  SplitSide,
  Staleness,
} from '../planner/explained'
export { type DatumAnswers, type FieldAnswers, type Question, type QuestionName, questions } from '../planner/questions'
export { type Advice, type Alternative, type Contradiction, type Recommendation, recommend } from '../planner/recommend'
export type { Topology, TopologyLink } from '../planner/topology'
export type { QuantilesMs } from '../planner/trials'
