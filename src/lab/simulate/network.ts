/**
 * The simulated network. A directed path between two nodes can be cut (it drops messages) or clogged (it delays them).
 * Each message also has its own `Fate`: loss, delay, duplication or corruption.
 */

import { transmit } from './bandwidth'
import type { FaultKind } from './fault'
import { between, randomBits } from './keyed-random'
import { type Entry, enqueue, entryKind, insert } from './queue'
import type { Fate, Rates } from './schedule'
import { traceText } from './trace-text'
import { beginFault, countFault, countNote, countOnce, fail, type SimNode, type World } from './world'

/** The latency of messages that `schedule.fates` does not list. */
const plainDelayUs = 1000
/** The longest delay, as a multiple of the normal latency. */
const tailMax = 1024

export function send(world: World, from: SimNode, to: string, message: unknown): void {
  const number = ++world.messages
  const target = world.byName.get(to)
  world.log?.({ node: from.id, kind: 'send', to, message: number, text: traceText(message) })
  if (target === undefined) {
    drop(world, from.id, number, `no node is named ${to}`)
    return
  }
  const path = from.index * world.size + target.index
  // A message to the node itself bypasses the network.
  if (target === from) {
    arrive(world, path, number, message, 1, -1)
    return
  }
  const index = world.sentOn[path]!++
  if (isCut(world, path)) {
    drop(world, from.id, number, 'the path is cut')
    return
  }
  const waitUs = transmit(world, from, path, message)
  if (waitUs === undefined) {
    countNote(world, 'buffer full')
    drop(world, from.id, number, 'the buffer is full')
    return
  }
  if (waitUs > 0 && (world.clogUntil[path] as number) > world.now) effectOn(world, path, 'clog')
  const { fates, rates } = world.schedule
  if (fates !== undefined || world.drawnFates !== undefined) {
    const name = `${from.id}>${to}#${index}`
    const fate = fates === undefined ? drawnFate(world, path, index) : (fates[name] ?? normalFate)
    if (world.drawnFates) world.drawnFates[name] = fate
    applyFate(world, path, number, message, fate, waitUs)
    return
  }
  const first = randomBits(world.salt, path, index)
  const usual = usualUs(rates, first)
  if (world.isCalm || (first >>> 16 >= rates.loss && !hasMessageFaults(world))) {
    arrive(world, path, number, message, waitUs + usual, -1)
    return
  }
  applyFate(world, path, number, message, drawnFate(world, path, index), waitUs)
}

const normalFate: Fate = { delaysUs: [plainDelayUs] }

function hasMessageFaults({ schedule: { rates } }: World): boolean {
  return rates.duplication + rates.reordering + rates.delay + rates.corruption + rates.replay > 0
}

/** Derives the normal latency from the low 16 bits. */
function usualUs({ networkUs: [least, most] }: Rates, bits: number): number {
  return least + (((bits & 0xffff) * (most - least)) >>> 16)
}

/** The fate that follows from the seed, the path and the number of the message on it. */
function drawnFate(world: World, path: number, index: number): Fate {
  const { salt, isCalm } = world
  const { rates } = world.schedule
  const first = randomBits(salt, path, index)
  const usual = usualUs(rates, first)
  if (isCalm) return { delaysUs: [usual] }
  if (first >>> 16 < rates.loss) return { delaysUs: [] }
  const second = randomBits(salt, path + 0x10000, index)
  const third = randomBits(salt, path + 0x20000, index)
  const delays = [usual]
  if ((third & 0xffff) < rates.delay) {
    countFault(world, 'delay')
    const tail = Math.floor(65536 / ((randomBits(salt, path + 0x30000, index) & 0xffff) + 1))
    delays[0] = usual * (2 + Math.min(tailMax, tail))
  } else if (second >>> 16 < rates.reordering) {
    // Long enough for later messages to overtake this one.
    countFault(world, 'reordering')
    delays[0] = usual + rates.networkUs[1] * (1 + (third >>> 28))
  }
  if ((second & 0xffff) < rates.duplication) delays.push(usual + (randomBits(salt, path + 0x40000, index) % 20_000))
  if (rates.corruption + rates.replay === 0) return { delaysUs: delays }
  const fourth = randomBits(salt, path + 0x50000, index)
  return {
    delaysUs: delays,
    ...((fourth & 0xffff) < rates.corruption ? { flip: third >>> 8 } : {}),
    ...(fourth >>> 16 < rates.replay ? { replay: true as const } : {}),
  }
}

function applyFate(world: World, path: number, number: number, message: unknown, fate: Fate, waitUs: number): void {
  const { delaysUs, flip = -1, replay } = fate
  if (delaysUs.length === 0) {
    countFault(world, 'loss')
    drop(world, world.nodes[Math.floor(path / world.size)]!.id, number, 'lost')
    return
  }
  if (delaysUs.length > 1) countFault(world, 'duplication')
  // Only the first copy is corrupted.
  delaysUs.forEach((delay, copy) => arrive(world, path, number, message, waitUs + delay, copy === 0 ? flip : -1))
  if (replay === true) world.replays.push([path, number, message])
}

function arrive(world: World, path: number, number: number, message: unknown, delay: number, flip: number): void {
  const at = Math.max(world.now + delay, world.clogUntil[path] as number)
  if (at > world.now + delay) effectOn(world, path, 'clog')
  deliverAt(world, at, path, number, message, flip)
}

function deliverAt(
  { queue, size }: World,
  at: number,
  path: number,
  number: number,
  message: unknown,
  flip = -1,
): void {
  const to = path % size
  enqueue(queue, at, entryKind.deliver, to, (path - to) / size, number, message, flip)
}

/** Returns false if the path drops or postpones the message on arrival. */
export function passes(world: World, entry: Entry): boolean {
  const path = entry.other * world.size + entry.node
  if (isCut(world, path)) {
    dropOnArrival(world, entry, 'the path was cut in transit')
    return false
  }
  const until = world.clogUntil[path] as number
  if (until > world.now) {
    effectOn(world, path, 'clog')
    entry.at = until
    insert(world.queue, entry)
    return false
  }
  return true
}

/** Flips one bit of a message. The run fails unless the decoder rejects it. */
export function deliverCorrupted(world: World, entry: Entry): void {
  const { wire } = world.scenario
  if (wire === undefined) return
  const bytes = wire.encode(entry.body).slice()
  const bit = entry.flip % Math.max(1, bytes.length * 8)
  if (bytes.length > 0) bytes[bit >>> 3]! ^= 1 << (bit & 7)
  countFault(world, 'corruption')
  const from = senderOf(world, entry)
  try {
    wire.decode(bytes)
  } catch {
    dropOnArrival(world, entry, 'damaged, and refused')
    return
  }
  const text =
    `Bit ${bit} of message ${entry.number} from ${from} flipped, ` + `but decode accepted the ${bytes.length} bytes.`
  fail(world, 'corruption', `${text} Add a checksum to messages.`)
}

function isCut(world: World, path: number): boolean {
  if (world.cutCount[path] === 0) return false
  effectOn(world, path, 'cut')
  return true
}

/** Counts each fault that cuts or clogs this path, the first time that it affects a message. */
function effectOn(world: World, path: number, effect: 'cut' | 'clog'): void {
  for (const fault of world.active.keys())
    if (!fault.tookEffect && effectOf(fault.kind) === effect && fault.paths.includes(path)) countOnce(world, fault)
}

const effectOf = (kind: FaultKind) => (kind === 'clog' || kind === 'swizzle-clog' ? 'clog' : 'cut')

export const senderOf = (world: World, entry: Entry): string => world.nodes[entry.other]!.id

function drop(world: World, from: string, message: number, why: string, node?: string): void {
  world.log?.({ kind: 'drop', from, message, why, ...(node && { node }) })
}

export function dropOnArrival(world: World, entry: Entry, why: string): void {
  drop(world, senderOf(world, entry), entry.number, why, world.nodes[entry.node]!.id)
}

/** Delivers the messages that were kept for replay. */
export function replayOld(world: World): void {
  for (const [path, number, message] of world.replays.splice(0)) {
    countFault(world, 'replay')
    deliverAt(world, arrivalTime(world, 0x4e91a, number), path, number, message)
  }
}

/** Returns the time after one normal network latency. `stream` and `index` select the random bits. */
export function arrivalTime(world: World, stream: number, index: number): number {
  return world.now + between(randomBits(world.salt, stream, index), world.schedule.rates.networkUs)
}

/** Cuts or clogs the paths that `affects` accepts, depending on the kind of fault. */
export function beginPathFault(world: World, kind: FaultKind, untilUs: number, affects: PathFilter): void {
  const paths = pathsWhere(world, affects)
  if (effectOf(kind) === 'cut') {
    addCuts(world, paths, 1)
    beginFault(world, kind, untilUs, paths, () => addCuts(world, paths, -1))
  } else {
    for (const path of paths) world.clogUntil[path] = Math.max(world.clogUntil[path] as number, untilUs)
    beginFault(world, kind, untilUs, paths, () => {})
  }
}

/** Cuts are counted, so a path stays cut until the last of its faults ends. */
export function addCuts(world: World, paths: readonly number[], by: 1 | -1): void {
  for (const path of paths) world.cutCount[path]! += by
}

/** Selects paths by the indexes of their nodes. */
export type PathFilter = (from: number, to: number) => boolean

export function pathsWhere({ size }: World, accepts: PathFilter): readonly number[] {
  const paths: number[] = []
  for (let from = 0; from < size; from++) {
    for (let to = 0; to < size; to++) if (accepts(from, to)) paths.push(from * size + to)
  }
  return paths
}
