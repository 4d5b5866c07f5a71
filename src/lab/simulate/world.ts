/** The mutable state of one run. It never escapes from `runSchedule`. */

import type { OperationId } from '../../core/base/outcome'
import type { Machine, ProtocolEffect, ProtocolEvent } from '../../core/base/protocol'
import type { Operation } from '../check/history'
import type { Verdict } from '../check/verdict'
import type { NodeCapacity } from './capacity'
import { type FaultKind, faultNames } from './fault'
import { randomBits, saltOf } from './keyed-random'
import { isLoad } from './load'
import { type Entry, emptyQueue, enqueue, entryKind, type Queue } from './queue'
import type { Problem, TraceEntry } from './run'
import type { AnyScenario } from './scenario'
import type { Fate, Schedule } from './schedule'

export interface SimNode {
  readonly id: string
  readonly index: number
  readonly machine: Machine<
    unknown,
    ProtocolEvent<unknown, unknown, unknown>,
    ProtocolEffect<unknown, unknown, unknown>
  >
  state: unknown
  isUp: boolean
  /** True once it has left the cluster permanently. */
  hasLeft: boolean
  isPaused: boolean
  /** The events that arrived during a pause. */
  readonly waiting: Entry[]
  readonly capacity: NodeCapacity | undefined
  /** The messages and requests that wait for their service time. The first one is being handled. */
  readonly inbox: Entry[]
  /** Changes at each start and stop, which invalidates earlier timers and disk writes. */
  instance: number
  /** Counts events, for the random numbers. */
  events: number
  readonly timers: Map<string, Entry>
  // Disk
  records: Map<string, unknown>
  damaged: string[]
  readonly writes: Write[]
  /** All completed writes. Kept only if the schedule has a fault that rolls a disk back. */
  readonly journal: Persisted[] | undefined
  writeCount: number
  lastWriteUs: number
  /** The time until which earlier writes occupy a disk with `writeMs`. */
  diskBusyUs: number
  armed: ArmedCrash | undefined
  // Clocks
  ppm: number
  /** Local time was `localUs` when virtual time was `sinceUs`. */
  localUs: number
  sinceUs: number
  wallMs: number
  frozenMs: number | undefined
  // Faults that have begun and not yet taken effect.
  readonly pending: FaultKind[]
  /** The fault that currently slows it down. */
  slowBy: ActiveFault | undefined
}

/** A write that the disk has not finished. */
export interface Write {
  readonly token: number
  readonly key: string
  readonly value: unknown
}

/** A crash that happens during the next disk write, if one starts by `untilUs`. */
export interface ArmedCrash {
  readonly untilUs: number
  readonly crash: () => void
}

export interface Persisted {
  readonly atUs: number
  readonly key: string
  readonly value: unknown
}

/** A fault with a duration, and the network paths that it affects. */
export interface ActiveFault {
  readonly kind: FaultKind
  readonly paths: readonly number[]
  tookEffect: boolean
}

/** The messages on a link with finite bandwidth, each with the time at which its last byte leaves. */
export interface LinkBuffer {
  bytes: number
  readonly messages: { readonly bytes: number; readonly sentUs: number }[]
}

export interface SimClient {
  readonly index: number
  /** Its first name in the history. */
  readonly name: string
  /** True if it sends calls of `workload.load`. */
  readonly isLoad: boolean
  /** Its name in the history, which changes after each unknown outcome. */
  process: string
  generation: number
  operations: number
  pending: PendingRequest | undefined
  /** The action indexes of its queued requests. */
  readonly queued: number[]
}

export interface PendingRequest {
  readonly operation: OperationId
  readonly action: number
  readonly request: unknown
  to: string
  readonly call: number
  retriesLeft: number
  attempt: number
  readonly patienceUs: number
}

/** `step` defaults to the last step, and the time is always the current one. */
type Untimed<Entry> = Entry extends unknown ? Omit<Entry, 'step' | 'atUs'> & { readonly step?: number } : never

export interface World {
  readonly scenario: AnyScenario
  readonly schedule: Schedule
  readonly salt: number
  readonly queue: Queue
  readonly nodes: SimNode[]
  readonly byName: Map<string, SimNode>
  readonly clients: SimClient[]
  readonly history: Operation[]
  /** The number of nodes, including those that join later. A network path has the index `from * size + to`. */
  readonly size: number
  readonly cutCount: Uint8Array
  readonly clogUntil: Float64Array
  readonly sentOn: Uint32Array
  readonly buffers: Map<number, LinkBuffer>
  /** The faults in progress, each with the function that ends it. */
  readonly active: Map<ActiveFault, () => void>
  /** The messages that the next `replay` action delivers again. */
  readonly replays: (readonly [path: number, number: number, message: unknown])[]
  /** How often each kind of fault took effect, by its index in `faultNames`. */
  readonly faultCounts: Uint32Array
  readonly notes: Record<string, number>
  readonly cluster: Map<string, unknown>
  /** Records the fate of each message, for shrinking. */
  drawnFates: Record<string, Fate> | undefined
  /** Adds a trace entry. Undefined without tracing, so that `log?.(…)` does not even build its argument. */
  log: ((entry: Untimed<TraceEntry>) => void) | undefined
  members: readonly string[]
  epoch: number
  now: number
  /** The time that `replay` actions have skipped. */
  daysUs: number
  steps: number
  messages: number
  rolls: number
  /** The number of queue entries handled. */
  handled: number
  readonly handledMax: number
  /** The time at which all faults stop. The next property is the step count at that time. */
  readonly calmUs: number
  calmSteps: number
  isCalm: boolean
  /** The nodes that must be reachable after the faults stop: first a quorum, then all. */
  core: readonly string[]
  /** True once all nodes are healed. */
  isHealed: boolean
  /** The requests that are neither answered nor abandoned, including future ones. */
  openOperations: number
  problem: Problem | undefined
}

export function emptyWorld(scenario: AnyScenario, schedule: Schedule): World {
  const newcomers = schedule.actions.filter(
    ({ kind }) => kind === 'join' || kind === 'replace' || kind === 'amnesia-new-id',
  ).length
  const size = schedule.nodes + newcomers
  return {
    scenario,
    schedule,
    salt: saltOf(schedule.seed),
    queue: emptyQueue(),
    nodes: [],
    byName: new Map(),
    clients: [],
    history: [],
    size,
    cutCount: new Uint8Array(size * size),
    clogUntil: new Float64Array(size * size),
    sentOn: new Uint32Array(size * size),
    buffers: new Map(),
    active: new Map(),
    replays: [],
    faultCounts: new Uint32Array(faultNumber.size),
    notes: Object.create(null),
    cluster: new Map(),
    drawnFates: undefined,
    log: undefined,
    members: [],
    epoch: 0,
    now: 0,
    daysUs: 0,
    steps: 0,
    messages: 0,
    rolls: 0,
    handled: 0,
    handledMax: 200_000 + 20 * (scenario.settleSteps ?? 20_000) + 200 * schedule.actions.filter(isLoad).length,
    calmUs: schedule.durationUs,
    calmSteps: 0,
    isCalm: false,
    core: [],
    isHealed: false,
    openOperations: 0,
    problem: undefined,
  }
}

const faultNumber: ReadonlyMap<FaultKind, number> = /* @__PURE__ */ new Map(
  faultNames.map((kind, number) => [kind, number]),
)

/** The kinds of faults that took effect, and how often. */
export function faultsOf({ faultCounts }: World): Partial<Record<FaultKind, number>> {
  const faults: Partial<Record<FaultKind, number>> = {}
  for (let i = 0; i < faultCounts.length; i++) {
    if (faultCounts[i] !== 0) faults[faultNames[i] as FaultKind] = faultCounts[i] as number
  }
  return faults
}

export function countFault(world: World, kind: FaultKind): void {
  world.faultCounts[faultNumber.get(kind) as number]!++
}

export function countNote({ notes }: World, note: string): void {
  notes[note] = (notes[note] ?? 0) + 1
}

/** Only the first problem is kept. */
export function fail(world: World, kind: Problem['kind'], text: string, verdict?: Verdict): void {
  if (world.problem !== undefined) return
  world.problem = { kind, text, ...(verdict && { verdict }), step: world.steps }
  world.log?.({ kind: 'problem', text })
}

/**
 * Runs a task of the simulator itself. Events for nodes have their own kinds of entries, because nodes can delay them.
 */
export function runAt(world: World, atUs: number, task: () => void): void {
  enqueue(world.queue, atUs, entryKind.task, -1, -1, 0, task)
}

/** Registers a fault. `end` runs once: at `untilUs`, or earlier when all faults stop. */
export function beginFault(
  world: World,
  kind: FaultKind,
  untilUs: number,
  paths: readonly number[],
  end: () => void,
): ActiveFault {
  const fault = { kind, paths, tookEffect: false }
  world.active.set(fault, end)
  runAt(world, untilUs, () => world.active.delete(fault) && end())
  return fault
}

/** Counts a fault with a duration only the first time that it affects something. */
export function countOnce(world: World, fault: ActiveFault): void {
  if (!fault.tookEffect) countFault(world, fault.kind)
  fault.tookEffect = true
}

/** Returns the next 32 bits of a sequential stream, for choices such as the target of a retry. */
export function rollNext(world: World): number {
  return randomBits(world.salt, 0x7ead, world.rolls++)
}
