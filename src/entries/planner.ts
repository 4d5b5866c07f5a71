/**
 * Helps you choose a guarantee: recommends one for a field, and predicts its latency and availability.
 *
 * @packageDocumentation
 */

export { exp, ln } from '../core/base/math'
export { type ExplainOptions, explain } from '../guarantees/planner/explain'
export { type Compared, compare, compareText, explainText } from '../guarantees/planner/explain-text'
export type {
  CrashLosses,
  Explained,
  InSplit,
  Loss,
  OperationCost,
  Split,
  SplitSide,
  Staleness,
} from '../guarantees/planner/explained'
export {
  type DatumAnswers,
  type FieldAnswers,
  type Question,
  type QuestionName,
  questions,
} from '../guarantees/planner/questions'
export {
  type Advice,
  type Alternative,
  type Contradiction,
  type Recommendation,
  recommend,
} from '../guarantees/planner/recommend'
export type { Topology, TopologyLink } from '../guarantees/planner/topology'
export type { QuantilesMs } from '../guarantees/planner/trials'
export { guarantees } from '../schema/catalog'
export type { GuaranteeFacts } from '../schema/facts'
