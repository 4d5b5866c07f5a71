/**
 * Debugging: a panel that shows what a store holds and does, and the functions behind it.
 *
 * @packageDocumentation
 */

export type { InspectOptions, Inspector } from './inspect'
export { inspect } from './inspect'
export { subscribeLog } from './log'
export { isOffline, setOffline } from './offline'
export { snapshotOf } from './snapshot'
export type {
  FullSnapshot,
  InspectedField,
  InspectedFilter,
  InspectedRejection,
  InspectedStore,
  LogEntry,
  PendingWork,
  StoreSnapshot,
} from './types'
