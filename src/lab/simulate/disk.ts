/** A simulated key-value disk with sequential writes, and the effects of crashes on it. */

import type { FaultKind } from './fault'
import { between, randomBits } from './keyed-random'
import { enqueue, entryKind } from './queue'
import { traceText } from './trace-text'
import { countFault, runAt, type SimNode, type World, type Write } from './world'

/** Starts a write; `persisted` comes when it is done. Writes end in the order in which they began. */
export function write(world: World, node: SimNode, token: number, key: string, value: unknown): void {
  const bits = randomBits(world.salt, 0x8000 + node.index, node.writeCount++)
  node.diskBusyUs = Math.max(world.now, node.diskBusyUs) + Math.round((node.capacity?.writeMs ?? 0) * 1000)
  const at = Math.max(node.diskBusyUs + between(bits, world.schedule.rates.diskUs), node.lastWriteUs)
  node.lastWriteUs = at
  node.writes.push({ token, key, value })
  const { armed } = node
  if (armed !== undefined && armed.untilUs >= world.now) {
    node.armed = undefined
    // Crash before the write completes.
    runAt(world, world.now + 1 + (bits % Math.max(1, at - world.now)), armed.crash)
  }
  enqueue(world.queue, at, entryKind.persisted, node.index, -1, node.instance, undefined)
  world.log?.({ node: node.id, kind: 'persist', token, text: `${key} = ${traceText(value)}` })
}

/** Completes the oldest pending write. Each `persisted` event queued since the node's last start has one. */
export function finishWrite(world: World, node: SimNode): Write {
  const done = node.writes.shift() as Write
  store(world, node, done)
  return done
}

function store(world: World, node: SimNode, { key, value }: Write): void {
  put(node, { key, value })
  node.journal?.push({ atUs: world.now, key, value })
}

/** Undefined deletes the record. */
function put(node: SimNode, { key, value }: Pick<Write, 'key' | 'value'>): void {
  if (value === undefined) node.records.delete(key)
  else node.records.set(key, value)
}

/** Decides which pending writes survive a crash. */
export function settleWrites(world: World, node: SimNode, kind: FaultKind): void {
  // The backlog of a busy disk ends with the crash.
  if (node.diskBusyUs > world.now) {
    node.diskBusyUs = world.now
    node.lastWriteUs = world.now
  }
  let writes = node.writes.splice(0)
  if (writes.length > 0 && (kind === 'lost-write' || kind === 'torn-write')) {
    countFault(world, kind)
    const bits = randomBits(world.salt, 0x9000 + node.index, node.writeCount++)
    const failing = bits % writes.length
    if (kind === 'lost-write') writes = writes.slice(0, failing)
    else {
      // A disk may reorder writes: one is torn, and a random subset of the rest completes.
      node.damaged.push((writes[failing] as Write).key)
      writes = writes.filter((_, i) => i !== failing && ((bits >>> (8 + (i % 24))) & 1) === 1)
    }
  }
  for (const each of writes) store(world, node, each)
}

/** Restores the records of an earlier time. Returns false if nothing was written since. */
export function rollBack(node: SimNode, atUs: number): boolean {
  const journal = node.journal ?? []
  const kept = journal.filter(each => each.atUs <= atUs)
  if (kept.length === journal.length) return false
  restore(node, kept)
  return true
}

/** Rebuilds the records from a journal. */
export function restore(node: SimNode, writes: Journal): void {
  node.records = new Map()
  for (const each of writes) put(node, each)
  // A later rollback must not restore the undone writes.
  node.journal?.splice(0, node.journal.length, ...writes)
}

export type Journal = Readonly<NonNullable<SimNode['journal']>>
