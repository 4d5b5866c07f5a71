/**
 * Checks liveness after the faults stop. First a random quorum, the core, must answer all requests alone. Then all
 * nodes are healed and must settle.
 */
import { limitPatience } from './client'
import { randomBits } from './keyed-random'
import { startNode } from './node'
import { insert } from './queue'
import { countFault, fail, type NodeCell, type PathFault, type World } from './world'

export function endFault(world: World, fault: PathFault): void {
  if (fault.isOver) return
  fault.isOver = true
  for (const path of fault.cuts) world.cutCount[path] = (world.cutCount[path] as number) - 1
  const node = world.nodes[fault.node]
  if (node === undefined) return
  if (fault.kind === 'pause') resume(world, node, fault)
  else if (fault.kind === 'freeze') node.frozenMs = undefined
  else if (node.slowBy === fault) {
    node.slowUs = 0
    node.slowBy = undefined
  }
}

function resume(world: World, node: NodeCell, fault: PathFault): void {
  if (!node.isPaused) return
  node.isPaused = false
  if (node.waiting.length > 0) countFault(world, 'pause')
  fault.tookEffect = true
  for (const entry of node.waiting.splice(0)) {
    entry.at = world.now
    insert(world.queue, entry)
  }
}

/** Stops all faults, and cuts the core off from the other nodes. */
export function beginRecovery(world: World): void {
  world.isCalm = true
  world.calmSteps = world.steps
  for (const fault of world.active) endFault(world, fault)
  world.clogUntil.fill(0)
  world.core = coreOf(world)
  world.trace?.push({ step: world.steps, atUs: world.now, kind: 'calm' })
  isolateCore(world, 1)
  limitPatience(world)
  for (const id of world.core) startNode(world, world.byName.get(id) as NodeCell)
}

function coreOf(world: World): readonly string[] {
  const { members } = world
  const count = Math.min(members.length, world.scenario.coreNodes ?? Math.floor(members.length / 2) + 1)
  const order = members.map((id, i) => [randomBits(world.salt, 0xc000, i), id] as const)
  return order
    .sort(([a], [b]) => a - b)
    .slice(0, count)
    .map(([, id]) => id)
    .sort()
}

function isolateCore(world: World, by: 1 | -1): void {
  for (const from of world.nodes) {
    for (const to of world.nodes) {
      if (world.core.includes(from.id) === world.core.includes(to.id)) continue
      world.cutCount[from.index * world.size + to.index] =
        (world.cutCount[from.index * world.size + to.index] as number) + by
    }
  }
}

/** Advances the recovery after each event. Returns true when the run is over. */
export function isSettled(world: World, isIdle: boolean): boolean {
  const { settled, settleSteps = 20_000 } = world.scenario
  const isSpent = isIdle || world.steps - world.calmSteps > settleSteps || world.turns > world.turnsMax
  const why = () => (isIdle ? 'no events are left' : `${settleSteps} steps were not enough`)
  if (world.openOperations > 0) {
    if (!isSpent) return false
    const who = world.isWhole ? 'the nodes' : `the core of ${world.core.join(', ')}`
    fail(world, {
      kind: 'settle',
      text: `After all faults had stopped, ${who} left ${world.openOperations} operations unanswered: ${why()}.`,
    })
    return true
  }
  if (!world.isWhole) {
    if (settled === undefined) return true
    world.isWhole = true
    isolateCore(world, -1)
    world.core = world.members
    for (const id of world.members) startNode(world, world.byName.get(id) as NodeCell)
    return false
  }
  // `settled` costs more than a step, so it does not run after each one.
  if (!isSpent && world.turns % 16 !== 0) return false
  const lacking = settled?.(world.cluster, world.history)
  if (lacking === undefined) return true
  if (!isSpent) return false
  fail(world, { kind: 'settle', text: `The nodes did not settle: ${lacking} (${why()}).` })
  return true
}
