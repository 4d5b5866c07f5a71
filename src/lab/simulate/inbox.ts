/** The inbox of a node with finite capacity. The node handles messages and requests one at a time, in order. */

import { dropOnArrival } from './network'
import { type Entry, enqueue, entryKind } from './queue'
import { countNote, type SimNode, type World } from './world'

/** Timers, finished writes and a node's messages to itself take no time and are never dropped. */
export function needsService({ capacity }: SimNode, { kind, node, other }: Entry): boolean {
  if (capacity === undefined) return false
  if ((capacity.messageMs ?? capacity.requestMs ?? capacity.inboxMax) === undefined) return false
  return kind === entryKind.request || (kind === entryKind.deliver && other !== node)
}

/** Queues a message or a request, or drops it if the inbox is full. */
export function addToInbox(world: World, node: SimNode, entry: Entry): void {
  if (node.inbox.length < (node.capacity?.inboxMax ?? Infinity)) {
    node.inbox.push(entry)
    if (node.inbox.length === 1) startService(world, node)
    return
  }
  countNote(world, 'inbox full')
  if (entry.kind === entryKind.deliver) dropOnArrival(world, entry, 'the inbox is full')
  else world.log?.({ node: node.id, kind: 'note', note: 'drops a request: the inbox is full' })
}

/** Removes the entry whose service time has passed, and starts the next. */
export function finishService(world: World, node: SimNode): Entry {
  const entry = node.inbox.shift() as Entry
  if (node.inbox.length > 0) startService(world, node)
  return entry
}

function startService(world: World, { inbox, capacity, index, instance }: SimNode): void {
  const ms = inbox[0]?.kind === entryKind.request ? capacity?.requestMs : capacity?.messageMs
  const atUs = world.now + Math.round((ms ?? 0) * 1000)
  // A `slow` fault has already delayed the entry on its arrival.
  enqueue(world.queue, atUs, entryKind.served, index, -1, instance, undefined).held = true
}
