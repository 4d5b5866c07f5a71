// Runs real nodes on a random schedule, and checks each of their steps against `spec.ts`.

import { ok } from 'node:assert'
import { diceFrom } from '../../lab/check/support/dice'
import { server } from '../stories/world'
import { CheckedWorld, names } from './checked-world'
import * as spec from './spec'

/** What a schedule counts, by how an action of the specification changes a client. */
const milestones = {
  repairs: (was, is) => was.connection?.follow?.repair === 'sent' && is.connection?.follow?.repair === 'received',
  finishedResets: (was, is) => isFinish(was, is),
  resetsWithPendingChanges: (was, is) => isFinish(was, is) && (is.memory.outbox & ~is.memory.confirmed) !== 0,
  resetsThatLoseChanges: (was, is) => isFinish(was, is) && (spec.accepted(was.memory) & is.memory.missing) !== 0,
  resetsThatRegainChanges: (was, is) => isFinish(was, is) && (was.memory.missing & spec.accepted(is.memory)) !== 0,
  resetsThatRejectChanges: (was, is) => isFinish(was, is) && (spec.accepted(was.memory) & is.memory.rejected) !== 0,
  resetsCutByBreaks: (was, is) => !!was.reset && !is.connection,
  drops: (was, is) => was.connection?.messages[0]?.kind === 'drop' && is.memory.outbox !== was.memory.outbox,
} satisfies Record<string, (was: spec.Node, is: spec.Node) => boolean>

const isFinish = (was: spec.Node, is: spec.Node) => !!was.reset && !is.reset && !!is.connection

export type Counts = Record<keyof typeof milestones | 'resetsCutByCrashes' | 'restores', number>

const steps = 300
const clients = names.slice(1)

/** Returns how often the schedule has reached each case. Throws if a node leaves the specification, or gets stuck. */
export function followSchedule(seed: number): Counts {
  const dice = diceFrom(seed)
  const counted = [...Object.keys(milestones), 'resetsCutByCrashes', 'restores']
  const counts = Object.fromEntries(counted.map(name => [name, 0])) as Counts
  const checked = new CheckedWorld((before, after) => {
    for (const [at, is] of after.nodes.entries())
      for (const [name, isReached] of Object.entries(milestones))
        if (isReached(before.nodes[at]!, is)) counts[name as keyof Counts]++
  })
  const { world } = checked
  const isResetting = (name: string) => checked.state.nodes[names.indexOf(name)]!.reset !== undefined
  const isConnected = (client: string) => world.lines.has(`${client} ${server}`)

  for (const name of names) world.start(name)
  checked.setLocked(dice(2) === 0)
  let backup = checked.backUp()

  function crash(name: string): void {
    const cut = clients.filter(client => isResetting(client) && (name === client || name === server)).length
    world.start(name)
    counts.resetsCutByCrashes += cut
    counts.resetsCutByBreaks -= cut
    // A real server does not check a change again while it waits for a write. So its rules tighten only at a start.
    if (name === server && dice(2) === 0) checked.setLocked(!world.rules.isLocked)
  }

  function restore(): void {
    checked.restore(backup)
    counts.restores++
    if (dice(2) === 0) checked.setLocked(!world.rules.isLocked)
  }

  const movesOf = (client: string, node: string): [weight: number, move: () => unknown][] => [
    [isConnected(client) ? 0 : 40, () => world.connect(client)],
    [isConnected(client) ? 50 : 0, () => world.deliver(client, server)],
    [isConnected(client) ? 50 : 0, () => world.deliver(server, client)],
    [45, () => world.fireTimer([node], 500)],
    [25, () => world.finishWrite(node)],
    [14, () => checked.write(client, dice(3) === 0 ? 'locked' : 'cells')],
    // A reset is short, so faults are more frequent meanwhile.
    [isResetting(client) ? 5 : 1, () => world.disconnect(client)],
    [isResetting(client) ? 5 : 1, () => crash(client)],
    [3, () => crash(server)],
    [1, () => (backup = checked.backUp())],
    [seed % 2, restore],
    [0.5, () => checked.setLocked(false)],
  ]

  for (let step = 0; step < steps; step++) {
    const moves = movesOf(clients[dice(2)]!, names[dice(3)]!)
    let left = dice(2 * moves.reduce((sum, [weight]) => sum + weight, 0)) / 2
    moves.find(([weight]) => (left -= weight) < 0)![1]()
  }

  for (const client of clients) if (!isConnected(client)) world.connect(client)
  world.settle()
  ok(spec.isSettled(checked.state), `The nodes are quiet, but not settled: ${JSON.stringify(checked.state)}`)
  return counts
}
