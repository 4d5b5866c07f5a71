/**
 * The fields that this node lacks, and the writers that never change some fields.
 *
 * Local changes and imports need this at once. Left out: syncing with peers that have other fields (`partial-rights.ts`).
 */

import type { AnyCrdt } from '../crdt/contract'
import type { Delta } from '../replica/replica'
import { emptyDelta } from '../replica/replica'
import type { Classes, ClassParts } from './class-data'
import { tell } from './class-data'
import type { ReplicatedRequest } from './node-event'
import type { DataClass, PartialMessage } from './node-message'
import { classes } from './node-message'
import type { Turn } from './part'
import { encodePartial, partialRecord, readRecord } from './partial-codec'
import { emptyPartial, isSame, partialWith } from './partial-state'
import { withoutFields } from './partial-type'
import { persist, send } from './turn'

/** Of how many writers it is remembered which fields they never change. Of others, changes wait until somebody brings all of them. */
const writersMax = 1000

/** Reads what this node lacks. Storages of earlier releases say nothing: they lack nothing. */
export function startPartial(turn: Turn, records: ReadonlyMap<string, Uint8Array>): void {
  turn.partial = { ...emptyPartial(), ...readRecord(records.get(partialRecord)) }
}

/** After each step: a new life writes under new names, and its changes never concern what it lacks. */
export function followWriters(turn: Turn, parts: Classes): void {
  if (turn.partial.lacks.length === 0) return
  const own = classes.map(of => ({ writer: turn[of].sync.replica.id, without: lacksOf(turn, parts, of) }))
  if (!learn(turn, own)) return
  for (const [name, { isSilent }] of turn.partial.peers) if (!isSilent) tellLacks(turn, parts, name, true)
}

export function tellLacks(turn: Turn, parts: Classes, to: string, isAnswer: boolean): void {
  const lacks = lacksFor(turn, parts, to)
  const { writers } = turn.partial
  const told = Array.from(writers, ([writer, without]) => ({ writer, without }))
  send(turn, to, { to: 'partial', isAnswer, lacks, writers: told })
}

/** Remembers which fields writers never change, and returns whether that is news. It stays true: who gets more fields takes a new name. */
export function learn(turn: Turn, told: PartialMessage['writers']): boolean {
  const writers = new Map(turn.partial.writers)
  const news = told.filter(({ writer, without }) => !without.every(name => writers.get(writer)?.includes(name)))
  if (news.length === 0) return false
  for (const { writer, without } of news) writers.set(writer, union(writers.get(writer) ?? [], without))
  turn.partial = partialWith(turn.partial, { writers: new Map([...writers].slice(-writersMax)) })
  if (turn.partial.lacks.length > 0) persist(turn, partialRecord, encodePartial(turn.partial))
  return true
}

/** The fields of a class that this node lacks. */
export function lacksOf({ partial }: Turn, parts: Classes, of: DataClass): readonly string[] {
  return partial.lacks.filter(name => isIn(parts, of, name))
}

export const isIn = (parts: Classes, of: DataClass, name: string): boolean =>
  parts[of].type.children.some(([field]) => field === name)

/**
 * The fields that this node lacks as far as a peer is concerned: not those whose copy it fetches there, but those that it may not read
 * any more.
 */
export function lacksFor(turn: Turn, parts: Classes, peer: string): readonly string[] {
  return classes.flatMap(of => {
    const { retake } = turn[of]
    return retake?.peer === peer ? [] : union(lacksOf(turn, parts, of), retake?.fewer?.fields ?? [])
  })
}

export function setLacks(turn: Turn, parts: Classes, of: DataClass, denied: readonly string[]): void {
  const others = turn.partial.lacks.filter(name => !isIn(parts, of, name))
  const lacks = union(
    others,
    denied.filter(name => isIn(parts, of, name)),
  )
  if (isSame(lacks, turn.partial.lacks)) return
  turn.partial = partialWith(turn.partial, { lacks })
  persist(turn, partialRecord, lacks.length === 0 ? undefined : encodePartial(turn.partial))
}

/**
 * What comes from elsewhere without what is lacking here. The last life of a store may have lacked more than is known here: then this one
 * does, too.
 */
export function joinable(
  turn: Turn,
  parts: Classes,
  asked: Extract<ReplicatedRequest, { kind: 'join' }>,
): Delta<AnyCrdt> {
  const { of, delta, without = [] } = asked
  const { type } = parts[of]
  const more = without.filter(name => !turn.partial.lacks.includes(name))
  if (more.some(name => isIn(parts, of, name))) {
    setLacks(turn, parts, of, union(turn.partial.lacks, more))
    const replica = withoutFields(type, turn[of].sync.replica, turn.partial.lacks)
    tell(turn, parts[of], { kind: 'made', replica, delta: emptyDelta(type) })
  }
  return withoutFields(type, delta, turn.partial.lacks)
}

/** Why a local change is not made: others would not get it. */
export function lackingProblem({ partial }: Turn, { type }: ClassParts, delta: Delta<AnyCrdt>): string | undefined {
  const name = partial.lacks.find((_, i) => withoutFields(type, delta, partial.lacks.slice(i, i + 1)) !== delta)
  return (
    name && `${name}: it cannot be changed here, since this store cannot read it. Ask its server for the permission.`
  )
}

/** All names of some lists, ascending. */
export function union(...lists: readonly (readonly string[])[]): readonly string[] {
  return [...new Set(lists.flat())].sort()
}
