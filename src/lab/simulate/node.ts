/** A simulated node: feeds events to its state machine, executes the effects, and keeps its clocks. */

import type { Moment, ProtocolEffect, ProtocolEvent } from '../../core/base/protocol'
import { isError } from '../../core/base/realms'
import { capacityOf } from './capacity'
import { answer } from './client'
import { write } from './disk'
import { randomBits } from './keyed-random'
import { send } from './network'
import { type Entry, enqueue, entryKind, insert } from './queue'
import { countFault, countNote, countOnce, fail, type SimNode, type World } from './world'

type Event = ProtocolEvent<unknown, unknown, unknown>
type Effect = ProtocolEffect<unknown, unknown, unknown>

/** Adds a node that has not started yet. */
export function addNode(world: World, journaled: boolean): SimNode {
  const index = world.nodes.length
  const id = `n${index + 1}`
  const machine = world.scenario.protocol({ id })
  const node: SimNode = {
    id,
    index,
    machine,
    state: machine.initial,
    isUp: false,
    hasLeft: false,
    isPaused: false,
    waiting: [],
    capacity: world.schedule.capacity && capacityOf(world.schedule.capacity, id),
    inbox: [],
    instance: 0,
    events: 0,
    timers: new Map(),
    records: new Map(),
    damaged: [],
    writes: [],
    journal: journaled ? [] : undefined,
    writeCount: 0,
    lastWriteUs: 0,
    diskBusyUs: 0,
    armed: undefined,
    ppm: 0,
    // Nodes booted at different times.
    localUs: 1_000_000 * (1 + index),
    sinceUs: 0,
    wallMs: -1000 * (1 + index),
    frozenMs: undefined,
    pending: [],
    slowBy: undefined,
  }
  world.nodes.push(node)
  world.byName.set(id, node)
  return node
}

/** Starts a node, for the first time or again. */
export function startNode(world: World, node: SimNode): void {
  if (node.isUp || node.hasLeft) return
  node.isUp = true
  node.instance++
  node.state = node.machine.initial
  const damaged = node.damaged.splice(0)
  world.log?.({
    step: world.steps + 1,
    node: node.id,
    kind: 'start',
    text: damaged.length > 0 ? `damaged: ${damaged.join(', ')}` : `${node.records.size} records`,
  })
  const { wallMs, monotonicMs, random } = momentOf(world, node)
  const records = new Map(node.records)
  stepNode(world, node, {
    kind: 'start',
    members: world.members,
    epoch: world.epoch,
    records,
    damaged,
    wallMs,
    monotonicMs,
    random,
  })
}

/** Discards the node's memory, timers and queued events. */
export function stopNode(world: World, node: SimNode, text: string): void {
  if (!node.isUp) return
  node.isUp = false
  node.isPaused = false
  node.instance++
  node.waiting.length = 0
  node.inbox.length = 0
  for (const timer of node.timers.values()) timer.live = false
  node.timers.clear()
  world.cluster.delete(node.id)
  world.log?.({ node: node.id, kind: 'stop', text })
}

/** Returns what a node gets with each event: its wall clock, its monotonic clock and a random number. */
export function momentOf(world: World, node: SimNode): Moment {
  const local = localUsOf(world, node)
  const random = randomBits(world.salt, 0x6000 + node.index, node.events++)
  return { wallMs: wallMsOf(node, local), monotonicMs: Math.floor(local / 1000), random }
}

/** Runs one step and its effects, then checks the scenario's invariant. */
export function stepNode(world: World, node: SimNode, event: Event): void {
  world.steps++
  if (node.pending.length > 0) for (const kind of node.pending.splice(0)) countFault(world, kind)
  let effects: readonly Effect[]
  try {
    const next = node.machine.step(node.state, event)
    node.state = next.state
    effects = next.effects
  } catch (error) {
    const why = isError(error) ? `${error.name}: ${error.message}` : String(error)
    fail(world, 'throw', `The machine of ${node.id} threw on an event of kind ${event.kind}: ${why}`)
    return
  }
  for (let i = 0; i < effects.length; i++) runEffect(world, node, effects[i] as Effect)
  const { always, settled } = world.scenario
  if (always === undefined && settled === undefined) return
  world.cluster.set(node.id, node.state)
  const wrong = always?.(world.cluster, node.id, world.now + world.daysUs)
  if (wrong !== undefined) fail(world, 'always', wrong)
}

function runEffect(world: World, node: SimNode, effect: Effect): void {
  switch (effect.kind) {
    case 'send':
      send(world, node, effect.to, effect.message)
      return
    case 'timer':
      setTimer(world, node, effect)
      return
    case 'cancel':
      cancelTimer(node, effect.timer)
      return
    case 'persist':
      write(world, node, effect.token, effect.key, effect.value)
      return
    case 'reply':
      answer(world, node, effect.operation, effect.outcome)
      return
    case 'note':
      countNote(world, effect.note)
      world.log?.({ node: node.id, kind: 'note', note: effect.note })
  }
}

/** The body of a timer's entry in the queue. */
export type TimerEffect = Extract<ProtocolEffect<never, never, never>, { readonly kind: 'timer' }>

function setTimer(world: World, node: SimNode, effect: TimerEffect): void {
  const { timer, afterMs } = effect
  cancelTimer(node, timer)
  const at = world.now + virtualUs(node, Math.max(0, Math.floor(afterMs * 1000)))
  node.timers.set(timer, enqueue(world.queue, at, entryKind.timer, node.index, -1, node.instance, effect))
}

function cancelTimer(node: SimNode, timer: string): void {
  const entry = node.timers.get(timer)
  if (entry === undefined) return
  entry.live = false
  node.timers.delete(timer)
}

/** The longest delay of a slow node: enough to cause timeouts, while it still makes progress. */
const slowUsMax = 100_000

/** Returns false if the node is down (the entry is lost), paused (it is queued) or slow (it is postponed). */
export function isReady(world: World, node: SimNode, entry: Entry): boolean {
  if (!node.isUp) return false
  if (node.isPaused) {
    node.waiting.push(entry)
    return false
  }
  if (node.slowBy === undefined || entry.held) return true
  countOnce(world, node.slowBy)
  entry.held = true
  entry.at = world.now + (randomBits(world.salt, 0x7000 + node.index, world.steps) % slowUsMax)
  insert(world.queue, entry)
  return false
}

// A node's clocks follow virtual time with a drift and an offset. The wall clock can also freeze.

/** The wall clock when virtual time begins. */
const epochMs = 1_750_000_000_000

/** Reads the node's monotonic clock. */
export function localUsOf(world: World, node: SimNode): number {
  const passed = world.now + world.daysUs - node.sinceUs
  return node.localUs + passed + (node.ppm === 0 ? 0 : Math.floor((passed * node.ppm) / 1_000_000))
}

export function wallMsOf(node: SimNode, localUs: number): number {
  return node.frozenMs ?? epochMs + Math.floor(localUs / 1000) + node.wallMs
}

/** Converts a duration on the node's clock to virtual time. */
function virtualUs(node: SimNode, localUs: number): number {
  return node.ppm === 0 ? localUs : Math.max(1, Math.floor((localUs * 1_000_000) / (1_000_000 + node.ppm)))
}

/** Sets the drift from now on, in parts per million. */
export function setRate(world: World, node: SimNode, ppm: number): void {
  node.localUs = localUsOf(world, node)
  node.sinceUs = world.now + world.daysUs
  node.ppm = ppm
}
