/** The event loop of the simulator. */
import type { Moment } from '../../core/base/protocol'
import type { Verdict } from '../check/verdict'
import { act, begin, endClone, strike } from './action'
import { closeOpen, losePatience, takeReply } from './client'
import { finishWrite, type Journal } from './disk'
import { beginPathFault, drop, passes, refusesDamage } from './network'
import type { TimerEffect } from './node'
import { isReady, momentOf, startNode, take } from './node'
import { dequeue, type Entry, entryKind } from './queue'
import { beginRecovery, endFault, isSettled } from './recovery'
import type { Run } from './run'
import type { AnyScenario } from './scenario'
import type { Fate, Schedule } from './schedule'
import { traceHash, traceText } from './trace-text'
import {
  type ArmedCrash,
  type Asked,
  emptyWorld,
  fail,
  faultsOf,
  type NodeCell,
  type PathFault,
  type World,
} from './world'

/** Options of {@link runSchedule}. */
export interface RunOptions {
  /** Records every step and a hash of the trace, without affecting the run. Default: false. */
  readonly trace?: boolean
}

// O(s log q) for s steps and q queued events, plus the steps themselves and the scenario's checks.
/**
 * Runs one schedule of a scenario. The same schedule produces the same run on every JavaScript engine.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { gossipScenario, runSchedule, scheduleOf } from 'meldkit/simulate'
 *
 * const likes = gossipScenario({ name: 'likes', type: pnCounter(), edits: [1, 2], apply: (edit, by) => edit.increment(by) })
 * runSchedule(likes, scheduleOf(likes, 7)).problem // => undefined
 * ```
 *
 * @see docs/simulate.md
 */
export function runSchedule(scenario: AnyScenario, schedule: Schedule, { trace = false }: RunOptions = {}): Run {
  return runOf(played(emptyWorld(scenario, schedule, trace, false)))
}

/** Runs a schedule and returns the fate of every message. */
export function runWithFates(
  scenario: AnyScenario,
  schedule: Schedule,
): readonly [Run, Readonly<Record<string, Fate>>] {
  const world = played(emptyWorld(scenario, schedule, false, true))
  return [runOf(world), world.drawnFates ?? {}]
}

function played(world: World): World {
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
    world.turns++
    happen(world, entry)
    if (world.problem !== undefined || (world.isCalm && isSettled(world, false))) break
    if (world.turns > world.turnsMax) {
      fail(world, {
        kind: 'settle',
        text: `The run reached the limit of ${world.turnsMax} events before the faults stopped. Look for a loop of messages or timers.`,
      })
      break
    }
  }
  closeOpen(world)
  judge(world)
  return world
}

function happen(world: World, entry: Entry): void {
  switch (entry.kind) {
    case entryKind.deliver:
      deliver(world, entry)
      return
    case entryKind.timer:
    case entryKind.persisted:
    case entryKind.request:
    case entryKind.members:
      tell(world, world.nodes[entry.node] as NodeCell, entry)
      return
    case entryKind.reply:
      takeReply(world, entry)
      return
    case entryKind.patience:
      losePatience(world, entry)
      return
    case entryKind.action:
      act(world, entry.number)
      return
    case entryKind.begin:
      beginLater(world, entry.body as PathFault)
      return
    case entryKind.strike:
      strike(world, world.nodes[entry.node] as NodeCell, entry.body as ArmedCrash)
      return
    case entryKind.original:
      endClone(world, world.nodes[entry.node] as NodeCell, entry.body as Journal)
      return
    case entryKind.end:
      endFault(world, entry.body as PathFault)
      return
    case entryKind.calm:
      beginRecovery(world)
      return
    default: {
      const node = world.nodes[entry.node] as NodeCell
      // During recovery, nodes outside the chosen quorum stay down until it has answered.
      if (!world.isCalm || world.core.includes(node.id)) startNode(world, node)
    }
  }
}

function deliver(world: World, entry: Entry): void {
  const from = world.nodes[entry.other] as NodeCell
  const node = world.nodes[entry.node] as NodeCell
  if (!passes(world, entry)) return
  if (entry.flip >= 0) {
    refusesDamage(world, entry)
    return
  }
  if (!node.isUp) {
    drop(world, from.id, entry.number, 'the node is down', node.id)
    return
  }
  tell(world, node, entry)
}

/** Converts a queue entry to a protocol event, and passes it to the node. */
function tell(world: World, node: NodeCell, entry: Entry): void {
  // Timers and disk writes do not survive a restart.
  const isBound = entry.kind === entryKind.timer || entry.kind === entryKind.persisted
  if ((isBound && entry.number !== node.life) || !isReady(world, node, entry)) return
  const { wallMs, monotonicMs, random } = momentOf(world, node)
  if (world.trace !== undefined) traceEvent(world, node, entry)
  switch (entry.kind) {
    case entryKind.deliver: {
      const from = (world.nodes[entry.other] as NodeCell).id
      take(world, node, { kind: 'message', from, message: entry.body, wallMs, monotonicMs, random })
      return
    }
    case entryKind.timer:
      fire(world, node, entry.body as TimerEffect, { wallMs, monotonicMs, random })
      return
    case entryKind.persisted: {
      const done = finishWrite(world, node)
      if (done === undefined) return
      take(world, node, { kind: 'persisted', token: done.token, wallMs, monotonicMs, random })
      return
    }
    case entryKind.request: {
      const { operation, request, attempt } = entry.body as Asked
      // Once the client has retried, a delayed first attempt counts as a retry too, so at most one is the first.
      take(world, node, { kind: 'request', operation, request, isRetry: attempt > 1, wallMs, monotonicMs, random })
      return
    }
    default: {
      const { members, epoch } = entry.body as { readonly members: readonly string[]; readonly epoch: number }
      take(world, node, { kind: 'members', members, epoch, wallMs, monotonicMs, random })
      return
    }
  }
}

function traceEvent(world: World, node: NodeCell, entry: Entry): void {
  const base = { step: world.steps + 1, atUs: world.now, node: node.id }
  if (entry.kind === entryKind.deliver) {
    const from = (world.nodes[entry.other] as NodeCell).id
    world.trace?.push({ ...base, kind: 'deliver', from, message: entry.number, text: traceText(entry.body) })
  } else if (entry.kind === entryKind.timer)
    world.trace?.push({ ...base, kind: 'timer', timer: (entry.body as TimerEffect).timer })
  else if (entry.kind === entryKind.persisted) {
    const { token, key } = node.writes[0] ?? { token: 0, key: '' }
    world.trace?.push({ ...base, kind: 'persisted', token, text: key })
  } else if (entry.kind === entryKind.request)
    world.trace?.push({ ...base, kind: 'asked', operation: (entry.body as Asked).operation })
}

function beginLater(world: World, fault: PathFault): void {
  if (!world.isCalm) beginPathFault(world, fault.kind, fault.cuts, fault.clogs, fault.untilUs)
}

/** Checks the clients' history, unless the run has already failed. */
function judge(world: World): void {
  if (world.problem !== undefined || world.scenario.check === undefined) return
  const verdict = world.scenario.check(world.history)
  // Faults may keep every operation of a run from succeeding.
  if (verdict.kind === 'ok' || (verdict.kind === 'unknown' && verdict.isVacuous)) return
  fail(world, { kind: verdict.kind === 'unknown' ? 'unknown' : 'check', text: textOf(verdict), verdict })
}

function textOf(verdict: Verdict): string {
  return verdict.kind === 'violation' ? verdict.explanation : verdict.kind === 'unknown' ? verdict.reason : ''
}

function runOf(world: World): Run {
  const { scenario, schedule, history, steps, messages, notes, problem, trace = [] } = world
  return {
    scenario: scenario.name,
    schedule,
    history,
    steps,
    messages,
    endUs: world.now,
    faults: faultsOf(world),
    notes,
    ...(problem === undefined ? {} : { problem }),
    trace,
    hash: trace.length === 0 ? 0 : traceHash(trace),
  }
}

function fire(
  world: World,
  node: NodeCell,
  { timer, detail }: TimerEffect,
  { wallMs, monotonicMs, random }: Moment,
): void {
  node.timers.delete(timer)
  if (detail === undefined) take(world, node, { kind: 'timer', timer, wallMs, monotonicMs, random })
  else take(world, node, { kind: 'timer', timer, detail, wallMs, monotonicMs, random })
}
