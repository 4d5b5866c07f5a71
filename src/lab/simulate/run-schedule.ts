/** The event loop of the simulator. */

import { show } from '../../core/base/error'
import { refuse } from '../check/history'
import type { Violation } from '../check/verdict'
import { begin } from './action'
import { capacityProblem } from './capacity'
import { closeOpen } from './client'
import { finishWrite } from './disk'
import { addToInbox, finishService, needsService } from './inbox'
import { loadProblem } from './load'
import { deliverCorrupted, dropOnArrival, passes, senderOf } from './network'
import { isReady, momentOf, stepNode, type TimerEffect } from './node'
import { type Period, type Progress, progressProblem, stallIn, windowsOf } from './progress'
import { dequeue, type Entry, entryKind } from './queue'
import { isSettled } from './recovery'
import type { Run, TraceEntry } from './run'
import type { AnyScenario } from './scenario'
import type { Fate, Schedule } from './schedule'
import { traceHash, traceText } from './trace-text'
import { countNote, emptyWorld, fail, faultsOf, type PendingRequest, type SimNode, type World } from './world'

/** Options of {@link runSchedule}. */
export interface RunOptions {
  /** Records every step and a hash of the trace, without affecting the run. Default: false. */
  readonly trace?: boolean
}

// O(s log q) for s steps and q queued events, plus the steps themselves and the scenario's checks.
/**
 * Runs one schedule of a scenario. The same schedule produces the same run on every JavaScript engine.
 *
 * @throws InvariantError `argument` if an option of `capacity`, `workload.load` or `progress` is invalid.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { gossipScenario, runSchedule, scheduleOf } from 'meldkit/simulate'
 *
 * const likes = gossipScenario({
 *   name: 'likes',
 *   type: pnCounter(),
 *   edits: [1, 2],
 *   apply: (edit, by) => edit.increment(by),
 * })
 * runSchedule(likes, scheduleOf(likes, 7)).problem // => undefined
 * ```
 *
 * @see docs/simulate.md
 */
export function runSchedule(scenario: AnyScenario, schedule: Schedule, { trace: isTraced }: RunOptions = {}): Run {
  const load = scenario.workload?.load
  const invalid =
    capacityProblem(schedule.capacity) ?? loadProblem(load, schedule.nodes) ?? progressProblem(scenario.progress, load)
  if (invalid !== undefined) refuse(`Scenario ${show(scenario.name)}: ${invalid}`)
  const world = emptyWorld(scenario, schedule)
  const trace: TraceEntry[] = []
  if (isTraced) world.log = entry => trace.push({ step: world.steps, atUs: world.now, ...entry })
  play(world)
  const { history, steps, messages, notes, problem } = world
  return {
    scenario: scenario.name,
    schedule,
    history,
    steps,
    messages,
    endUs: world.now,
    faults: faultsOf(world),
    notes,
    ...(problem && { problem }),
    trace,
    hash: trace.length === 0 ? 0 : traceHash(trace),
  }
}

/** Runs a schedule and returns what happened to each message: its delays, loss or corruption. */
export function fatesOf(scenario: AnyScenario, schedule: Schedule): Readonly<Record<string, Fate>> {
  const world = emptyWorld(scenario, schedule)
  const fates: Record<string, Fate> = Object.create(null)
  world.drawnFates = fates
  play(world)
  return fates
}

function play(world: World): void {
  const { progress, workload } = world.scenario
  const windows = progress && workload?.load ? windowsOf(progress, workload.load, world.schedule) : []
  let stall: Violation | undefined
  begin(world)
  for (;;) {
    const entry = dequeue(world.queue)
    if (entry === undefined) {
      if (isSettled(world, true)) break
      continue
    }
    if (!entry.live) continue
    // Every event gets a distinct time.
    world.now = entry.at > world.now ? entry.at : world.now + 1
    stall = progress && closeWindows(world, windows, progress)
    if (stall !== undefined) break
    world.handled++
    if (entry.kind === entryKind.task) (entry.body as () => void)()
    else if (entry.kind === entryKind.deliver) deliver(world, entry)
    else dispatch(world, entry)
    if (world.problem !== undefined || (world.isCalm && isSettled(world, false))) break
    if (world.handled > world.handledMax) {
      fail(
        world,
        'settle',
        `The run reached the limit of ${world.handledMax} events before the faults stopped. ` +
          'Look for a loop of messages or timers.',
      )
      break
    }
  }
  closeOpen(world)
  checkHistory(world, stall)
}

/** Checks and removes the windows that have ended. It queues no events, so the check never affects a run. */
function closeWindows(world: World, windows: Period[], progress: Progress): Violation | undefined {
  while (windows.length > 0 && windows[0]!.toUs <= world.now) {
    countNote(world, 'progress checked')
    const stall = stallIn(world.history, windows.shift()!, progress)
    if (stall !== undefined) return stall
  }
  return undefined
}

function deliver(world: World, entry: Entry): void {
  if (!passes(world, entry)) return
  if (entry.flip >= 0) deliverCorrupted(world, entry)
  else if (world.nodes[entry.node]!.isUp) dispatch(world, entry)
  else dropOnArrival(world, entry, 'the node is down')
}

/** Passes a queue entry to its node, or to the node's inbox. */
function dispatch(world: World, entry: Entry): void {
  const { kind, number } = entry
  const node = world.nodes[entry.node] as SimNode
  // Timers, disk writes and the inbox do not survive a restart.
  const isLocal = kind === entryKind.timer || kind === entryKind.persisted || kind === entryKind.served
  if (isLocal && number !== node.instance) return
  if (needsService(node, entry)) {
    // The inbox of a paused node keeps filling.
    if (node.isPaused || isReady(world, node, entry)) addToInbox(world, node, entry)
  } else if (isReady(world, node, entry))
    handle(world, node, kind === entryKind.served ? finishService(world, node) : entry)
}

/** Converts a queue entry to a protocol event, and runs the node's step. */
function handle(world: World, node: SimNode, entry: Entry): void {
  const { kind, number, body } = entry
  // Each event lists these three properties by name, because a spread would slow down every step.
  const { wallMs, monotonicMs, random } = momentOf(world, node)
  const step = world.steps + 1
  if (kind === entryKind.deliver) {
    const from = senderOf(world, entry)
    world.log?.({ step, node: node.id, kind: 'deliver', from, message: number, text: traceText(body) })
    stepNode(world, node, { kind: 'message', from, message: body, wallMs, monotonicMs, random })
  } else if (kind === entryKind.timer) {
    const { timer, detail } = body as TimerEffect
    world.log?.({ step, node: node.id, kind: 'timer', timer })
    node.timers.delete(timer)
    if (detail === undefined) stepNode(world, node, { kind: 'timer', timer, wallMs, monotonicMs, random })
    else stepNode(world, node, { kind: 'timer', timer, detail, wallMs, monotonicMs, random })
  } else if (kind === entryKind.persisted) {
    const { token, key } = finishWrite(world, node)
    world.log?.({ step, node: node.id, kind: 'persisted', token, text: key })
    stepNode(world, node, { kind: 'persisted', token, wallMs, monotonicMs, random })
  } else if (kind === entryKind.request) {
    const { operation, request, attempt } = body as PendingRequest
    world.log?.({ step, node: node.id, kind: 'asked', operation })
    // Once the client has retried, a delayed first attempt counts as a retry too, so at most one is the first.
    stepNode(world, node, { kind: 'request', operation, request, isRetry: attempt > 1, wallMs, monotonicMs, random })
  } else
    stepNode(world, node, {
      kind: 'members',
      ...(body as Pick<World, 'members' | 'epoch'>),
      wallMs,
      monotonicMs,
      random,
    })
}

/** Checks the clients' history, unless the run has already failed. A violation of safety outranks a stall. */
function checkHistory(world: World, stall: Violation | undefined): void {
  if (world.problem !== undefined) return
  const safety = world.scenario.check?.(world.history)
  const verdict = safety?.kind === 'violation' ? safety : (stall ?? safety)
  if (verdict === undefined || verdict.kind === 'ok') return
  if (verdict.kind !== 'unknown') fail(world, 'check', verdict.explanation ?? '', verdict)
  // Nothing to check is no problem here, because faults may keep every operation from succeeding.
  else if (!verdict.isVacuous) fail(world, 'unknown', verdict.reason, verdict)
}
