/**
 * A deterministic simulator that runs protocols under faults. Every run is reproducible from its seed, and failures are
 * shrunk.
 *
 * @packageDocumentation
 */

export type { Capacity, NodeCapacity } from './capacity'
export { scheduleOf } from './draw-schedule'
export { allFaults, dataLossFaults, type FaultKind, faultKinds, usualFaults } from './fault'
export type {
  GossipAnswer,
  GossipMessage,
  GossipRecord,
  GossipRequest,
  GossipState,
  GossipWriting,
} from './gossip'
export { type GossipOptions, type GossipProtocol, gossip } from './gossip'
export { type GossipScenario, type GossipScenarioOptions, type GossipSubject, gossipScenario } from './gossip-scenario'
export type { LoadPhase } from './load'
export type { Progress } from './progress'
export type { Problem, Run, TraceEntry } from './run'
export { type RunOptions, runSchedule } from './run-schedule'
export { runText } from './run-text'
export type { AnyScenario, Cluster, Scenario, Wire, Workload } from './scenario'
export type { Action, ActionKind, Fate, Rates, Schedule } from './schedule'
export { type ShrinkOptions, shrinkSchedule } from './shrink'
export {
  addReports,
  assertScenario,
  faultsText,
  type SimulateOptions,
  type SimulationFailure,
  type SimulationReport,
  simulate,
} from './simulate'
export { timelineHtml } from './timeline-html'
