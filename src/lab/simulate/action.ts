/** Applies the actions of a schedule: client requests and faults. */

import { lostWrites } from '../../core/base/protocol'
import { addClients, takeTurn } from './client'
import { type Journal, restore, rollBack, settleWrites } from './disk'
import { randomBits } from './keyed-random'
import { beginPathFault, replayOld } from './network'
import { addNode, localUsOf, setRate, startNode, stopNode, wallMsOf } from './node'
import { enqueue, entryKind } from './queue'
import type { Action } from './schedule'
import { type ArmedCrash, countFault, type NodeCell, type PathFault, type World } from './world'

type ActionOf<Kind extends Action['kind']> = Extract<Action, { readonly kind: Kind }>

/** An action on a missing node does nothing. */
export function act(world: World, index: number): void {
  const action = world.schedule.actions[index] as Action
  if (action.kind === 'request') {
    takeTurn(world, index)
    return
  }
  if (world.isCalm) return
  traceFault(world, action)
  if (action.kind === 'join') {
    changeMembers(world, undefined, 1, 'join')
    return
  }
  if (action.kind === 'replay') {
    passDays(world, action.days)
    return
  }
  if ('node' in action) {
    actOnNode(world, action)
    return
  }
  const { cuts, clogs } = cutsOf(world, action)
  if (action.kind !== 'swizzle-clog') {
    beginPathFault(world, action.kind, cuts, clogs, world.now + action.forUs)
    return
  }
  swizzle(world, action)
}

type NodeAction = Extract<Action, { readonly node: string }>

function actOnNode(world: World, action: NodeAction): void {
  const node = world.byName.get(action.node)
  if (node === undefined || node.isGone) return
  switch (action.kind) {
    case 'isolation':
      beginPathFault(world, action.kind, cutsOf(world, action).cuts, [], world.now + action.forUs)
      return
    case 'pause':
    case 'slow':
    case 'freeze':
      hinder(world, node, action)
      return
    case 'skew':
    case 'jump':
      node.wallMs += action.byMs
      node.pending.push(action.kind)
      return
    case 'drift':
      setRate(world, node, action.ppm)
      node.pending.push(action.kind)
      return
    case 'leave':
    case 'replace':
      changeMembers(world, node, action.kind === 'leave' ? 0 : 1, action.kind)
      return
    default:
      crash(world, node, action)
      return
  }
}

function hinder(world: World, node: NodeCell, action: ActionOf<'isolation' | 'pause' | 'slow' | 'freeze'>): void {
  const fault: PathFault = {
    kind: action.kind,
    cuts: [],
    clogs: [],
    untilUs: world.now + action.forUs,
    node: node.index,
    tookEffect: false,
    isOver: false,
  }
  if (action.kind === 'pause') node.isPaused = node.isUp
  else if (action.kind === 'freeze') {
    node.frozenMs = wallMsOf(node, localUsOf(world, node))
    node.pending.push('freeze')
  } else {
    // Slow enough to cause timeouts, but the node still makes progress.
    node.slowUs = 100_000
    node.slowBy = fault
  }
  world.active.push(fault)
  enqueue(world.queue, fault.untilUs, entryKind.end, node.index, -1, 0, fault)
}

type CrashAction = Exclude<
  NodeAction,
  { readonly kind: 'isolation' | 'pause' | 'slow' | 'freeze' | 'skew' | 'jump' | 'drift' | 'leave' | 'replace' }
>

function crash(world: World, node: NodeCell, action: CrashAction): void {
  if (!node.isUp) return
  const { kind } = action
  if (kind === 'lost-write' || kind === 'torn-write') {
    node.armed = { kind, untilUs: world.now + action.forUs, forUs: action.forUs }
    return
  }
  stopNode(world, node, action.kind)
  settleWrites(world, node, 'all')
  if (kind === 'crash') countFault(world, 'crash')
  const original = kind === 'clone' ? [...(node.journal ?? [])] : undefined
  if ('backUs' in action && rollBack(node, world.now - action.backUs)) {
    countFault(world, kind)
    if (kind === 'truncated-log') node.damaged.push(lostWrites)
  }
  if (original !== undefined) {
    startNode(world, node)
    enqueue(world.queue, world.now + action.forUs, entryKind.original, node.index, -1, 0, original)
    return
  }
  if (kind === 'amnesia-new-id') {
    changeMembers(world, node, 1, kind, action.forUs)
    return
  }
  if (kind === 'amnesia-same-id') {
    if (node.records.size > 0) countFault(world, kind)
    node.records.clear()
    if (node.journal) node.journal.length = 0
  }
  enqueue(world.queue, world.now + action.forUs, entryKind.start, node.index, -1, node.life, undefined)
}

/** A clone ends, and the original starts again with its own records. */
export function endClone(world: World, node: NodeCell, original: Journal): void {
  if (world.isCalm || node.isGone) return
  stopNode(world, node, 'clone')
  settleWrites(world, node, 'all')
  restore(node, original)
  startNode(world, node)
}

/** Triggers a crash that was waiting for a disk write. */
export function strike(world: World, node: NodeCell, { kind, forUs }: ArmedCrash): void {
  if (world.isCalm || !node.isUp) return
  stopNode(world, node, kind)
  settleWrites(world, node, kind === 'lost-write' ? 'prefix' : 'torn')
  enqueue(world.queue, world.now + forUs, entryKind.start, node.index, -1, node.life, undefined)
}

/** Removes and adds members. Each remaining member is notified after its own delay. */
function changeMembers(
  world: World,
  leaves: NodeCell | undefined,
  joining: number,
  kind: 'join' | 'leave' | 'replace' | 'amnesia-new-id',
  afterUs = 0,
): void {
  const stay = world.members.filter(id => id !== leaves?.id)
  if (stay.length + joining === 0) return
  if (leaves !== undefined) {
    stopNode(world, leaves, kind)
    leaves.isGone = true
  }
  countFault(world, kind)
  const joined = Array.from({ length: joining }, () => addNode(world, leaves?.journal !== undefined))
  world.members = [...stay, ...joined.map(({ id }) => id)]
  world.epoch++
  world.trace?.push({ step: world.steps, atUs: world.now, kind: 'members', members: world.members })
  for (const { index } of joined) enqueue(world.queue, world.now + afterUs, entryKind.start, index, -1, 0, undefined)
  const told = { members: world.members, epoch: world.epoch }
  for (const id of stay) {
    const { index } = world.byName.get(id) as NodeCell
    const wait = randomBits(world.salt, 0xb000 + index, world.epoch) % 20_000
    enqueue(world.queue, world.now + wait, entryKind.members, index, -1, 0, told)
  }
}

function passDays(world: World, days: number): void {
  world.daysUs += days * 86_400_000_000
  replayOld(world)
}

/** Clogs the nodes one by one, and unclogs them in another order. */
function swizzle(world: World, { clog, unclog, forUs }: ActionOf<'swizzle-clog'>): void {
  const pace = Math.max(1, Math.floor(forUs / 2 / Math.max(1, clog.length)))
  clog.forEach((id, turn) => {
    const node = world.byName.get(id)
    if (node === undefined) return
    const from = turn * pace
    const to = forUs / 2 + unclog.indexOf(id) * pace
    const paths: number[] = []
    for (let i = 0; i < world.size; i++) {
      if (i !== node.index) paths.push(node.index * world.size + i, i * world.size + node.index)
    }
    const fault = {
      kind: 'swizzle-clog',
      cuts: [],
      clogs: paths,
      untilUs: world.now + Math.floor(to),
      node: -1,
      tookEffect: false,
      isOver: false,
    }
    enqueue(world.queue, world.now + from, entryKind.begin, -1, -1, 0, fault)
  })
}

function traceFault(world: World, action: Action): void {
  if (world.trace === undefined || action.kind === 'request') return
  const { atUs, kind, ...rest } = action
  const nodes =
    'node' in action ? [action.node] : 'side' in action ? action.side : 'from' in action ? [action.from, action.to] : []
  const text = JSON.stringify(rest)
  const until = 'forUs' in action ? { untilUs: world.now + action.forUs } : {}
  world.trace.push({ step: world.steps, atUs: world.now, kind: 'fault', fault: kind, text, nodes, ...until })
}

/** Creates the initial nodes and clients, and queues all actions. */
export function begin(world: World): void {
  const { actions, nodes } = world.schedule
  const journaled = actions.some(action => 'backUs' in action)
  for (let i = 0; i < nodes; i++) addNode(world, journaled)
  world.members = world.nodes.map(({ id }) => id)
  for (const { index } of world.nodes) enqueue(world.queue, index + 1, entryKind.start, index, -1, 0, undefined)
  addClients(world)
  actions.forEach(({ atUs }, index) => enqueue(world.queue, atUs, entryKind.action, -1, -1, index, undefined))
  enqueue(world.queue, world.calmUs, entryKind.calm, -1, -1, 0, undefined)
}


/** Returns the network paths that an action cuts. */
function cutsOf(world: World, action: Action): { readonly cuts: readonly number[]; readonly clogs: readonly number[] } {
  const { size, byName } = world
  const indexOf = (id: string) => byName.get(id)?.index ?? -1
  const cut = (isCut: (from: number, to: number) => boolean) => ({ cuts: pathsWhere(size, isCut), clogs: [] })
  switch (action.kind) {
    case 'clog': {
      const [from, to] = [indexOf(action.from), indexOf(action.to)]
      return { cuts: [], clogs: from < 0 || to < 0 ? [] : [from * size + to] }
    }
    case 'partition': {
      const side = action.side.map(indexOf)
      return cut((from, to) => side.includes(from) !== side.includes(to))
    }
    case 'one-way': {
      const side = action.side.map(indexOf)
      return cut((from, to) => side.includes(from) && !side.includes(to))
    }
    case 'bridge': {
      const side = action.side.map(indexOf)
      const over = indexOf(action.over)
      return cut((from, to) => from !== over && to !== over && side.includes(from) !== side.includes(to))
    }
    case 'isolation': {
      const node = indexOf(action.node)
      return cut((from, to) => from !== to && (from === node || to === node))
    }
    case 'ring': {
      const places = action.order.map(indexOf)
      return cut((from, to) => !reaches(places.indexOf(from), places.indexOf(to), places.length))
    }
    default:
      return { cuts: [], clogs: [] }
  }
}

/** On a ring, a node reaches just enough neighbors on both sides to form a majority. */
function reaches(from: number, to: number, count: number): boolean {
  if (from < 0 || to < 0 || from === to) return true
  const ahead = (to - from + count) % count
  const majority = Math.floor(count / 2) + 1
  // Three nodes are all neighbors, so their links work in one direction only.
  if (count <= 3) return ahead < majority
  const far = Math.ceil((majority - 1) / 2)
  return ahead <= far || count - ahead <= far
}

function pathsWhere(size: number, holds: (from: number, to: number) => boolean): readonly number[] {
  const paths: number[] = []
  for (let from = 0; from < size; from++) {
    for (let to = 0; to < size; to++) if (holds(from, to)) paths.push(from * size + to)
  }
  return paths
}
