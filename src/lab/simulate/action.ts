/** Applies the actions of a schedule: client requests and faults. */

import { lostWrites } from '../../core/base/protocol'
import { addClients, submit } from './client'
import { restore, rollBack, settleWrites } from './disk'
import type { FaultKind } from './fault'
import { randomBits } from './keyed-random'
import { beginPathFault, type PathFilter, replayOld } from './network'
import { addNode, localUsOf, setRate, startNode, stopNode, wallMsOf } from './node'
import { enqueue, entryKind, insert } from './queue'
import { beginRecovery } from './recovery'
import type { Action } from './schedule'
import { beginFault, countFault, runAt, type SimNode, type World } from './world'

type ActionOf<Kind extends Action['kind']> = Action & { readonly kind: Kind }
type NodeAction = Extract<Action, { readonly node: string }>

/** Creates the initial nodes and clients, and queues all actions. */
export function begin(world: World): void {
  const { actions, nodes } = world.schedule
  const journaled = actions.some(action => 'backUs' in action)
  for (let i = 0; i < nodes; i++) startAfter(world, addNode(world, journaled), i + 1)
  world.members = world.nodes.map(({ id }) => id)
  addClients(world)
  actions.forEach((action, index) => runAt(world, action.atUs, () => act(world, action, index)))
  runAt(world, world.calmUs, () => beginRecovery(world))
}

function act(world: World, action: Action, index: number): void {
  if (action.kind === 'request') {
    submit(world, index)
    return
  }
  if (world.isCalm) return
  if (world.log) traceFault(world, action)
  if (action.kind === 'join') changeMembers(world, undefined, 'join')
  else if (action.kind === 'replay') {
    world.daysUs += action.days * 86_400_000_000
    replayOld(world)
  } else if (action.kind === 'swizzle-clog') swizzle(world, action)
  else if ('node' in action) actOnNode(world, action)
  else beginPathFault(world, action.kind, world.now + action.forUs, pathsOf(world, action))
}

function traceFault(world: World, action: Exclude<Action, { readonly kind: 'request' }>): void {
  const { atUs, kind, ...rest } = action
  const nodes =
    'node' in action ? [action.node] : 'side' in action ? action.side : 'from' in action ? [action.from, action.to] : []
  const until = 'forUs' in action && { untilUs: world.now + action.forUs }
  world.log?.({ kind: 'fault', fault: kind, text: JSON.stringify(rest), nodes, ...until })
}

/** An action on a missing node does nothing. */
function actOnNode(world: World, action: NodeAction): void {
  const node = world.byName.get(action.node)
  if (node === undefined || node.hasLeft) return
  const { kind } = action
  const lasting = (forUs: number, end: () => void) => beginFault(world, kind, world.now + forUs, [], end)
  switch (kind) {
    case 'isolation':
      beginPathFault(world, kind, world.now + action.forUs, pathsAround(node))
      return
    case 'pause':
      node.isPaused = node.isUp
      lasting(action.forUs, () => resume(world, node))
      return
    case 'slow': {
      const fault = lasting(action.forUs, () => {
        if (node.slowBy === fault) node.slowBy = undefined
      })
      node.slowBy = fault
      return
    }
    case 'freeze':
      node.frozenMs = wallMsOf(node, localUsOf(world, node))
      lasting(action.forUs, () => {
        node.frozenMs = undefined
      })
      break
    case 'skew':
    case 'jump':
      node.wallMs += action.byMs
      break
    case 'drift':
      setRate(world, node, action.ppm)
      break
    case 'leave':
    case 'replace':
      changeMembers(world, node, kind)
      return
    default:
      if (node.isUp) crash(world, node, action)
      return
  }
  // A clock fault takes effect when the node next reads its clock.
  node.pending.push(kind)
}

function resume(world: World, node: SimNode): void {
  if (!node.isPaused) return
  node.isPaused = false
  if (node.waiting.length > 0) countFault(world, 'pause')
  for (const entry of node.waiting.splice(0)) {
    entry.at = world.now
    insert(world.queue, entry)
  }
}

function crash(world: World, node: SimNode, action: Extract<NodeAction, { readonly forUs: number }>): void {
  const { kind, forUs } = action
  const untilUs = world.now + forUs
  const stop = () => {
    stopNode(world, node, kind)
    settleWrites(world, node, kind)
  }
  if (kind === 'lost-write' || kind === 'torn-write') {
    node.armed = {
      untilUs,
      crash() {
        if (world.isCalm || !node.isUp) return
        stop()
        startAfter(world, node, forUs)
      },
    }
    return
  }
  stop()
  if (kind === 'crash') countFault(world, kind)
  const original = kind === 'clone' && [...(node.journal ?? [])]
  if ('backUs' in action && rollBack(node, world.now - action.backUs)) {
    countFault(world, kind)
    if (kind === 'truncated-log') node.damaged.push(lostWrites)
  }
  if (kind === 'amnesia-same-id') {
    if (node.records.size > 0) countFault(world, kind)
    restore(node, [])
  }
  if (original) {
    // The clone runs at once. Later the original replaces it, with its own records.
    startNode(world, node)
    runAt(world, untilUs, () => {
      if (world.isCalm || node.hasLeft) return
      stop()
      restore(node, original)
      startNode(world, node)
    })
  } else if (kind === 'amnesia-new-id') changeMembers(world, node, kind, forUs)
  else startAfter(world, node, forUs)
}

function startAfter(world: World, node: SimNode, afterUs: number): void {
  runAt(world, world.now + afterUs, () => {
    // During recovery, nodes outside the chosen quorum stay down until it has answered.
    if (!world.isCalm || world.core.includes(node.id)) startNode(world, node)
  })
}

/** Removes a member, adds one, or both. Each remaining member is notified after its own delay. */
function changeMembers(world: World, leaving: SimNode | undefined, kind: FaultKind, afterUs = 0): void {
  const staying = world.members.filter(id => id !== leaving?.id)
  if (kind === 'leave' && staying.length === 0) return
  if (leaving) {
    stopNode(world, leaving, kind)
    leaving.hasLeft = true
  }
  countFault(world, kind)
  const joining = kind !== 'leave' && addNode(world, leaving?.journal !== undefined)
  const members = joining ? [...staying, joining.id] : staying
  const epoch = ++world.epoch
  world.members = members
  world.log?.({ kind: 'members', members })
  if (joining) startAfter(world, joining, afterUs)
  for (const id of staying) {
    const { index } = world.byName.get(id) as SimNode
    const wait = randomBits(world.salt, 0xb000 + index, epoch) % 20_000
    enqueue(world.queue, world.now + wait, entryKind.members, index, -1, 0, { members, epoch })
  }
}

/** Clogs the nodes one by one, and unclogs them in another order. */
function swizzle(world: World, { kind, clog, unclog, forUs }: ActionOf<'swizzle-clog'>): void {
  const pace = Math.max(1, Math.floor(forUs / 2 / Math.max(1, clog.length)))
  clog.forEach((id, turn) => {
    const node = world.byName.get(id)
    if (node === undefined) return
    const untilUs = world.now + Math.floor(forUs / 2 + unclog.indexOf(id) * pace)
    runAt(world, world.now + turn * pace, () => {
      if (!world.isCalm) beginPathFault(world, kind, untilUs, pathsAround(node))
    })
  })
}

/** Selects the paths between a node and all other nodes. */
function pathsAround({ index }: SimNode): PathFilter {
  return (from, to) => (from === index) !== (to === index)
}

function pathsOf(world: World, action: Action): PathFilter {
  const indexOf = (id: string) => world.byName.get(id)?.index ?? -1
  const side = 'side' in action ? action.side.map(indexOf) : []
  const crosses: PathFilter = (from, to) => side.includes(from) !== side.includes(to)
  switch (action.kind) {
    case 'clog':
      return (from, to) => from === indexOf(action.from) && to === indexOf(action.to)
    case 'partition':
      return crosses
    case 'one-way':
      return (from, to) => crosses(from, to) && side.includes(from)
    case 'bridge':
      return (from, to) => crosses(from, to) && ![from, to].includes(indexOf(action.over))
    case 'ring': {
      const ring = action.order.map(indexOf)
      return (from, to) => !reaches(ring.indexOf(from), ring.indexOf(to), ring.length)
    }
    default:
      return () => false
  }
}

/** On a ring, a node reaches just enough neighbors on both sides to form a majority. */
function reaches(from: number, to: number, count: number): boolean {
  if (from < 0 || to < 0) return true
  const ahead = (to - from + count) % count
  const needed = Math.floor(count / 2)
  // Three nodes are all neighbors, so their links work in one direction only.
  if (count <= 3) return ahead <= needed
  return Math.min(ahead, count - ahead) <= Math.ceil(needed / 2)
}
