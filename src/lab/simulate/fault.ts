/** The kinds of faults that the simulator injects. */

/**
 * Every kind of fault, with a short description.
 *
 * @example
 * ```ts
 * import { faultKinds } from 'meldkit/simulate'
 *
 * faultKinds.loss // => 'a message is lost'
 * ```
 *
 * @see docs/simulate.md#faults
 */
export const faultKinds = {
  // Single messages
  loss: 'a message is lost',
  duplication: 'a message arrives twice or more often',
  reordering: 'a message is overtaken by later ones',
  delay: 'a message has a long, heavy-tailed delay',
  corruption: 'a bit of a message flips, which the receiver must detect',
  replay: 'a message arrives again days later',
  // Paths
  clog: 'one path delays its messages for a while',
  'swizzle-clog': 'nodes are clogged one after another and unclogged in another order',
  partition: 'two groups cannot reach each other',
  'one-way': 'messages between two groups pass in one direction only',
  ring: 'each node reaches a different majority',
  bridge: 'two groups reach each other only through one node',
  isolation: 'one node is cut off from all other nodes',
  // Nodes
  crash: 'a node stops and restarts with its records',
  pause: 'a node pauses, then resumes with its old timers',
  slow: 'a node handles every event late',
  // Disks
  'lost-write': 'a crash loses writes that were not yet persisted',
  'torn-write': 'a crash damages the record that was being written',
  rollback: 'a node restarts with older records, under its old id',
  'truncated-log': 'a node restarts without its last writes, and its storage reports that some are lost',
  clone: 'an earlier copy of a node runs instead of it for a while, then the original restarts',
  'amnesia-new-id': 'a node loses its records and is replaced by one with a new id',
  'amnesia-same-id': 'a node loses its records and restarts under its old id',
  // Clocks
  skew: 'the wall clock of a node has an offset',
  jump: 'the wall clock of a node jumps forward or back',
  freeze: 'the wall clock of a node stops for a while',
  drift: 'the clocks of a node run fast or slow',
  // Members
  join: 'a node joins',
  leave: 'a node leaves',
  replace: 'a node is replaced by another',
  // Clients
  retry: 'a client retries with the same operation id',
  abandon: 'a client abandons an operation, which may still take effect',
} as const

/** The name of a kind of fault. */
export type FaultKind = keyof typeof faultKinds

/**
 * The faults after which a node keeps its id but lacks data that it had acknowledged.
 *
 * @example
 * ```ts
 * import { dataLossFaults } from 'meldkit/simulate'
 *
 * dataLossFaults // => ['rollback', 'truncated-log', 'clone', 'amnesia-same-id']
 * ```
 */
export const dataLossFaults: readonly FaultKind[] = ['rollback', 'truncated-log', 'clone', 'amnesia-same-id']

/** The keys of `faultKinds`. */
export const faultNames: readonly FaultKind[] = /* @__PURE__ */ Object.keys(faultKinds) as FaultKind[]

// Do not extend this list: stored seeds would generate different schedules.
/**
 * Every kind of fault except `truncated-log` and `clone`.
 *
 * @example
 * ```ts
 * import { allFaults } from 'meldkit/simulate'
 *
 * allFaults.includes('rollback') // => true
 * ```
 */
export const allFaults: readonly FaultKind[] = /* @__PURE__ */ faultNames.filter(
  kind => kind !== 'truncated-log' && kind !== 'clone',
)

/** Membership changes and data loss, which a protocol must support explicitly. */
const risky: readonly FaultKind[] = ['rollback', 'amnesia-new-id', 'amnesia-same-id', 'join', 'leave', 'replace']

/**
 * The default faults of a scenario: all except membership changes and the loss of persisted data, which no fixed quorum
 * survives.
 *
 * @example
 * ```ts
 * import { usualFaults } from 'meldkit/simulate'
 *
 * const faults = usualFaults.filter(kind => kind !== 'crash')
 * faults.includes('partition') // => true
 * ```
 */
export const usualFaults: readonly FaultKind[] = /* @__PURE__ */ allFaults.filter(kind => !risky.includes(kind))
