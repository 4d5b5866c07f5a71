/** A simulated key-value disk with sequential writes, and the effects of crashes on it. */
import { between, randomBits } from './keyed-random'
import { enqueue, entryKind } from './queue'
import { traceText } from './trace-text'
import { countFault, type NodeCell, type World, type Write } from './world'

/** Starts a write; `persisted` comes when it is done. Writes end in the order in which they began. */
export function write(world: World, node: NodeCell, token: number, key: string, value: unknown): void {
  const bits = randomBits(world.salt, 0x8000 + node.index, node.writeCount++)
  const at = Math.max(world.now + between(bits, world.schedule.rates.diskUs), node.lastWriteUs)
  node.lastWriteUs = at
  node.writes.push({ token, key, value })
  const { armed } = node
  if (armed !== undefined && armed.untilUs >= world.now) {
    node.armed = undefined
    // Crash before the write completes.
    enqueue(
      world.queue,
      world.now + 1 + (bits % Math.max(1, at - world.now)),
      entryKind.strike,
      node.index,
      -1,
      node.life,
      armed,
    )
  }
  enqueue(world.queue, at, entryKind.persisted, node.index, -1, node.life, undefined)
  if (world.trace === undefined) return
  const text = `${key} = ${traceText(value)}`
  world.trace.push({ step: world.steps, atUs: world.now, node: node.id, kind: 'persist', token, text })
}

/** Completes the oldest write. */
export function finishWrite(world: World, node: NodeCell): Write | undefined {
  const done = node.writes.shift()
  if (done !== undefined) store(world, node, done)
  return done
}

function store(world: World, node: NodeCell, { key, value }: Write): void {
  put(node, { key, value })
  node.journal?.push({ atUs: world.now, key, value })
}

/** Undefined deletes the record. */
function put(node: NodeCell, { key, value }: Pick<Write, 'key' | 'value'>): void {
  if (value === undefined) node.records.delete(key)
  else node.records.set(key, value)
}

/** Decides which pending writes survive a crash. */
export function settleWrites(world: World, node: NodeCell, kind: 'all' | 'prefix' | 'torn'): void {
  const writes = node.writes.splice(0)
  if (kind === 'all' || writes.length === 0) {
    writes.forEach(each => store(world, node, each))
    return
  }
  const bits = randomBits(world.salt, 0x9000 + node.index, node.writeCount++)
  if (kind === 'prefix') {
    const kept = bits % writes.length
    writes.slice(0, kept).forEach(each => store(world, node, each))
    countFault(world, 'lost-write')
    return
  }
  // A disk may reorder writes: one is torn, and a random subset of the rest completes.
  const torn = bits % writes.length
  writes.forEach((each, i) => {
    if (i !== torn && ((bits >>> (8 + (i % 24))) & 1) === 1) store(world, node, each)
  })
  node.damaged.push((writes[torn] as Write).key)
  countFault(world, 'torn-write')
}

/** Restores the records of an earlier time. Returns false if nothing was written since. */
export function rollBack(node: NodeCell, atUs: number): boolean {
  const journal = node.journal ?? []
  const kept = journal.filter(each => each.atUs <= atUs)
  if (kept.length === journal.length) return false
  restore(node, kept)
  return true
}

/** Rebuilds the records from a journal. */
export function restore(node: NodeCell, writes: Journal): void {
  node.records = new Map()
  for (const each of writes) put(node, each)
  // A later rollback must not restore the undone writes.
  node.journal?.splice(0, node.journal.length, ...writes)
}

export type Journal = Readonly<NonNullable<NodeCell['journal']>>
