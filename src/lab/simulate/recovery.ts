/**
 * Checks liveness after the faults stop. First a random quorum, the core, must answer all requests alone. Then all
 * nodes are healed and must settle.
 */

import { limitTimeouts } from './client'
import { randomBits, shuffledBy } from './keyed-random'
import { addCuts, pathsWhere } from './network'
import { startNode } from './node'
import { fail, type SimNode, type World } from './world'

/** Stops all faults, and cuts the core off from the other nodes. */
export function beginRecovery(world: World): void {
  world.isCalm = true
  world.calmSteps = world.steps
  for (const end of world.active.values()) end()
  world.active.clear()
  world.clogUntil.fill(0)
  world.core = coreOf(world)
  world.log?.({ kind: 'calm' })
  isolateCore(world, 1)
  limitTimeouts(world)
  startCore(world)
}

function coreOf(world: World): readonly string[] {
  const { members } = world
  const count = Math.min(members.length, world.scenario.coreNodes ?? Math.floor(members.length / 2) + 1)
  return shuffledBy(members, i => randomBits(world.salt, 0xc000, i))
    .slice(0, count)
    .sort()
}

function isolateCore(world: World, by: 1 | -1): void {
  const isInCore = world.nodes.map(({ id }) => world.core.includes(id))
  const paths = pathsWhere(world, (from, to) => isInCore[from] !== isInCore[to])
  addCuts(world, paths, by)
}

function startCore(world: World): void {
  for (const id of world.core) startNode(world, world.byName.get(id) as SimNode)
}

/** Advances the recovery after each event. Returns true when the run is over. */
export function isSettled(world: World, isIdle: boolean): boolean {
  const { settled, settleSteps = 20_000 } = world.scenario
  const isSpent = isIdle || world.steps - world.calmSteps > settleSteps || world.handled > world.handledMax
  const why = () => (isIdle ? 'no events are left' : `${settleSteps} steps were not enough`)
  if (world.openOperations > 0) {
    if (!isSpent) return false
    const who = world.isHealed ? 'the nodes' : `the core of ${world.core.join(', ')}`
    fail(
      world,
      'settle',
      `After all faults had stopped, ${who} left ${world.openOperations} operations unanswered: ${why()}.`,
    )
    return true
  }
  if (!world.isHealed) {
    if (settled === undefined) return true
    world.isHealed = true
    isolateCore(world, -1)
    world.core = world.members
    startCore(world)
    return false
  }
  // `settled` costs more than a step, so it does not run after each one.
  if (!isSpent && world.handled % 16 !== 0) return false
  const lacking = settled?.(world.cluster, world.history)
  if (lacking === undefined) return true
  if (!isSpent) return false
  fail(world, 'settle', `The nodes did not settle: ${lacking} (${why()}).`)
  return true
}
