/**
 * The parts of a node, made once from its options.
 */
import { invariant, show } from '../base/error'
import { isWellFormed } from '../clock/replica-id'
import type { AnyCrdt } from '../crdt/contract'
import { sync } from '../sync/full-sync'
import type { SyncOptions } from '../sync/sync'
import type { ClassParts } from './class-data'
import { incomingOf, onlyOf } from './incoming'
import { type HeldLimits, heldLimits } from './limits'
import { membersKey } from './members'
import type { DataClass } from './node-message'
import type { Bounds, NodeOptions } from './node-state'
import type { Groups } from './partial-gate'
import { type QuorumParts, quorumParts } from './quorum-data-replica'
import { sizeProblem } from './size'
import type { StrongParts } from './strong-state'
import type { WeakParts } from './weak-hear'

/** What each guarantee of a node is made of. */
export interface NodeParts {
  readonly eventual: ClassParts
  readonly causal: ClassParts
  readonly strong: StrongParts
  readonly groups: Groups
  readonly weak: WeakParts
  readonly bounds: Bounds
  readonly quorum: QuorumParts
  readonly compactMs: number
  readonly compactDots: number
  readonly retireMs: number
  readonly retireMin: number
  /** See `SyncOptions`. */
  readonly isReliable: boolean
  readonly messageBytes: number | undefined
  readonly limits: HeldLimits
  /** The same for changes that are made here: this node may always be one more writer. */
  readonly ownLimits: HeldLimits
}

/**
 * @throws InvariantError `argument` when the key of a strong datum is too long, ill-formed, or that of the members.
 */
export function partsOf(options: NodeOptions): NodeParts {
  const {
    eventual,
    causal,
    strong,
    groupMs = 0,
    isVolatile = false,
    operationsMax = 1000,
    compactMs = 60_000,
    compactDots = 1000,
    retireMs = 60_000,
    retireMin = options.sync?.isReliable === true ? 200 : Number.POSITIVE_INFINITY,
    bounds = {},
  } = options
  const { sync: how = {}, judge } = options
  const limits = heldLimits(options.limits)
  const wrong = strong.find(key => key === membersKey || key.length > 256 || !isWellFormed(key))
  invariant(
    wrong === undefined,
    'argument',
    () => `Node: a strong key has at most 256 well-formed units and is not "${membersKey}", got ${show(wrong)}.`,
  )
  const classOf = (of: DataClass, type: AnyCrdt, delivery: 'arrival' | 'causal'): ClassParts => {
    const machineOf: ClassParts['machineOf'] = (type, canApply) => {
      const rule: SyncOptions<AnyCrdt>['judge'] = (from, { before, after }, delta) => {
        const change = incomingOf(of, from, type, before, after, delta)
        const reason = judge?.(change)
        if (reason === undefined) return undefined
        // Changes of several writers that the sender could have made itself: no field is at fault.
        const { writers } = change
        if (writers.length > 1 && judge?.({ ...change, writers: [from] }) === undefined) return { reason, data: [] }
        // Of several fields mostly one is the reason: the others are kept.
        const rejected = change.data.filter(name => judge?.(onlyOf(change, name)) !== undefined)
        return { reason, data: rejected.length === 0 ? change.data : rejected }
      }
      const fits: SyncOptions<AnyCrdt>['fits'] = (delta, { before, after }, elsewhere) =>
        sizeProblem(limits, { type, before, after, delta, elsewhere })
      return sync({ ...how, ...(canApply && { canApply }), ...(judge && { judge: rule }), fits, type, delivery })
    }
    const isLasting = options.lasting?.includes(of) === true
    const isReliable = how.isReliable === true
    return { of, type, machine: machineOf(type), machineOf, isJudging: judge !== undefined, groupMs, isVolatile, isReliable, isLasting } // biome-ignore format: one line
  }
  return {
    eventual: classOf('eventual', eventual, 'arrival'),
    causal: classOf('causal', causal, 'causal'),
    strong: { keys: strong, operationsMax, judge },
    groups: options.groups ?? {},
    weak: { data: options.weak ?? [], judge: judge ?? (() => undefined) },
    bounds,
    quorum: quorumParts(options, operationsMax),
    compactMs,
    compactDots,
    retireMs,
    retireMin,
    isReliable: how.isReliable === true,
    messageBytes: how.messageBytes,
    limits,
    ownLimits: { ...limits, writersMax: Number.POSITIVE_INFINITY },
  }
}
