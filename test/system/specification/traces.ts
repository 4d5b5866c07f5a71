// Runs real nodes on a random schedule, and checks each of their steps against `spec.ts`.

import { ok } from 'node:assert'
import { type Dice, diceFrom } from '../../lab/check/support/dice'
import { server } from '../stories/world'
import { CheckedWorld, names } from './checked-world'
import * as spec from './spec'

export const noCounts = {
  repairs: 0,
  drops: 0,
  restores: 0,
  finishedResets: 0,
  resetsWithPendingChanges: 0,
  resetsThatLoseChanges: 0,
  resetsThatRegainChanges: 0,
  resetsThatOverturnChanges: 0,
  resetsCutByBreaks: 0,
  resetsCutByCrashes: 0,
}

/** How often a schedule has reached the rare cases. */
export type Counts = typeof noCounts

/** Counts what one action of the specification has done to a client that stays connected. */
function countAction(counts: Counts, was: spec.Node, is: spec.Node): void {
  if (!was.connection || !is.connection) return
  if (was.connection.follow?.repair === 'sent' && is.connection.follow?.repair === 'received') counts.repairs++
  if (was.connection.messages[0]?.kind === 'drop' && was.memory.outbox & ~is.memory.outbox) counts.drops++
  if (!was.reset || is.reset) return
  counts.finishedResets++
  if (is.memory.outbox & ~is.memory.confirmed) counts.resetsWithPendingChanges++
  if (spec.accepted(was.memory) & is.memory.missing) counts.resetsThatLoseChanges++
  if (was.memory.missing & spec.accepted(is.memory)) counts.resetsThatRegainChanges++
  if (spec.accepted(was.memory) & is.memory.rejected) counts.resetsThatOverturnChanges++
}

type Move = readonly [weight: number, run: () => unknown]

function runOneOf(moves: readonly Move[], dice: Dice): void {
  let left = dice(moves.reduce((sum, [weight]) => sum + weight, 0))
  for (const [weight, run] of moves) {
    if (left < weight) return void run()
    left -= weight
  }
}

const movesPerSchedule = 250
const clients = names.slice(1)

/** Throws if a node leaves the specification, or if the nodes do not settle in the end. */
export function followSchedule(seed: number): Counts {
  const dice = diceFrom(seed)
  const counts = { ...noCounts }
  const checked = new CheckedWorld((was, is) => {
    for (const [at, node] of is.nodes.entries()) countAction(counts, was.nodes[at]!, node)
  })
  const { world } = checked
  const isConnected = (client: string) => world.lines.has(`${client} ${server}`)
  const isResetting = (client: string) => checked.state.nodes[names.indexOf(client)]!.reset !== undefined

  for (const name of names) world.start(name)
  checked.setLocked(dice(3) === 0)
  let backup = checked.backUp()
  /** This client is slow to reconnect, so that the server may decide again before its repair. */
  let late: string | undefined

  function disconnect(client: string): void {
    if (isResetting(client)) counts.resetsCutByBreaks++
    world.disconnect(client)
  }

  function crash(client: string): void {
    if (isResetting(client)) counts.resetsCutByCrashes++
    world.start(client)
  }

  /** A real server does not check a change again while it waits for a write. So only a start makes it stricter. */
  function restartServer(isFromBackup: boolean): void {
    counts.resetsCutByCrashes += clients.filter(isResetting).length
    counts.restores += Number(isFromBackup)
    if (isFromBackup) checked.restore(backup)
    else world.start(server)
    late = clients[dice(3)]
    if (dice(3) > 0) checked.setLocked(!world.rules.isLocked)
  }

  function takeBackup(): void {
    backup = checked.backUp()
  }

  /** A crash matters if it loses a change that can become forbidden, most of all before its author's confirmation. */
  function crashWeight(): number {
    const [{ disk }, ...others] = checked.state.nodes as [spec.Node, ...spec.Node[]]
    const returnable = others.reduce((all, { memory }) => all | spec.accepted(memory), 0)
    const atRisk = returnable & ~disk.confirmed & checked.inLockedField()
    if (!atRisk || world.rules.isLocked) return 1
    return others.some(({ memory }) => atRisk & memory.outbox & ~memory.confirmed) ? 60 : 8
  }

  const restoreWeight = dice(2) * 2
  const serverDiskWeight = [4, 20][dice(2)]!
  const movesWhileConnected = (client: string): Move[] => [
    [60, () => world.deliver(client, server)],
    [60, () => world.deliver(server, client)],
    [3, () => world.setCongested(server, client, dice(3) === 0)],
    // A reset is short, so it needs more faults to be hit by one.
    [isResetting(client) ? 6 : 1, () => disconnect(client)],
  ]
  const reconnect = (client: string): Move => [client === late ? 4 : 80, () => world.connect(client)]
  const movesOf = (client: string): Move[] => [
    ...(isConnected(client) ? movesWhileConnected(client) : [reconnect(client)]),
    [12, () => checked.write(client, dice(2) === 0 ? 'locked' : 'cells')],
    [25, () => world.fireTimer([client], 500)],
    [15, () => world.finishWrite(client)],
    [isResetting(client) ? 4 : 1, () => crash(client)],
    [20, () => world.fireTimer([server], 500)],
    [serverDiskWeight, () => world.finishWrite(server)],
    [crashWeight(), () => restartServer(false)],
    [restoreWeight, () => restartServer(true)],
    [restoreWeight, takeBackup],
    [1, () => checked.setLocked(false)],
  ]
  for (let count = 0; count < movesPerSchedule; count++) runOneOf(movesOf(clients[dice(2)]!), dice)

  for (const client of clients)
    if (isConnected(client)) world.setCongested(server, client, false)
    else world.connect(client)
  world.settle()
  ok(spec.isSettled(checked.state), `The nodes are quiet, but not settled: ${JSON.stringify(checked.state)}`)
  return counts
}
