/**
 * Sends confirmed state to peers with a `read` list. Each list has a copy without the hidden fields, with a sync machine of its own.
 *
 * A copy only sends. The changes of its peers arrive whole, as entries.
 */

import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import { emptyDeltaLog, logDelta, loggedDeltas, makeDelta, replicaOf } from '../../replica/replica'
import { carriedIn, withCarried } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import type { StructState } from '../../types/struct'
import { declaredField, openStruct } from '../../types/struct'
import type { FieldSet } from '../field-set'
import { hasField, sameFields } from '../field-set'
import type { StepContext } from '../part'
import type { SyncEvent, SyncView } from '../sync/sync'
import type { Told } from './class-data'
import { carryOut } from './class-data'
import type { ClassSettings } from './class-settings'
import { reportRejection } from './judge'
import type { PartialCopy } from './partial-state'
import { partialWith } from './partial-state'

/** Connects a peer to the copy without some fields. */
export function joinCopy(
  context: StepContext,
  settings: ClassSettings,
  hidden: FieldSet,
  told: Extract<Told, { kind: 'connected' }>,
): void {
  const { copies } = context.partial
  const known = [...copies.values()].find(copy => copy.of === settings.of && sameFields(copy.hidden, hidden))
  const copy = known ?? newCopy(context, settings, hidden)
  tellCopy(context, { ...copy, peers: new Set(copy.peers).add(told.peer) }, told)
}

function newCopy(context: StepContext, { of, type: whole, machineOf }: ClassSettings, hidden: FieldSet): PartialCopy {
  // Of a type that is no open record nothing is left, because its bytes would be of another type.
  const type = openStruct(
    Object.fromEntries(whole.children.filter(([name]) => whole.isOpen && !hasField(hidden, name))),
  )
  const { sync, disk } = context[of]
  const part = (version: Delta<AnyCrdt>): Delta<AnyCrdt> => partOf(whole, { type, hidden }, version)
  const log = [...loggedDeltas(sync.replica.log)].reduceRight(
    (all, delta) => logDelta(all, part(delta)),
    emptyDeltaLog<Delta<AnyCrdt>>(),
  )
  const replica = replicaOf(sync.replica.id, part(sync.replica), log)
  const machine = machineOf(type, () => 'A store with a read list cannot send confirmed state.')
  // Members read all fields, so they sync with the main machine.
  const start = { kind: 'start', replica, members: [], epoch: context.members.epoch, saved: disk.saved } as const
  const number = context.partial.count + 1
  context.partial = partialWith(context.partial, { count: number })
  const { state } = machine.step(machine.initial, { ...start, ...context.moment })
  return { number, of, hidden, type, machine, sync: state, peers: new Set() }
}

function partOf(
  whole: AnyCrdt,
  { type, hidden }: Pick<PartialCopy, 'type' | 'hidden'>,
  version: Delta<AnyCrdt>,
): Delta<AnyCrdt> {
  const { names, seen, ahead, chains, stamp } = version
  const all = version.state as StructState
  const declared = type.children.map(([name]) => all[declaredField(whole, name)?.at as number])
  const carried = carriedIn(whole, all).filter(({ name }) => !hasField(hidden, name))
  return makeDelta<AnyCrdt>(names, seen, ahead, chains, stamp, withCarried(type, declared, carried))
}

/** Passes an event to the machine of a copy. The copy ends with its last peer. */
export function tellCopy(context: StepContext, copy: PartialCopy, told: Told): void {
  const { of, number, machine } = copy
  const step = machine.step(copy.sync, { ...told, ...context.moment } as SyncEvent<AnyCrdt>)
  const peers = told.kind === 'disconnected' ? new Set([...copy.peers].filter(name => name !== told.peer)) : copy.peers
  const copies = new Map(context.partial.copies).set(number, { ...copy, peers, sync: step.state as SyncView<AnyCrdt> })
  if (peers.size === 0) copies.delete(number)
  context.partial = partialWith(context.partial, { copies })
  for (const effect of step.effects)
    if (effect.kind === 'rejected') reportRejection(context, of, effect)
    else if (effect.kind !== 'joined') carryOut(context, of, number, effect)
}

/** Adds what confirmed state has gained to its copies. */
export function growCopies(context: StepContext, { of, type }: ClassSettings, gained: Delta<AnyCrdt>): void {
  for (const copy of context.partial.copies.values()) {
    if (copy.of !== of) continue
    const delta = partOf(type, copy, gained)
    const replica = merge(copy.type, copy.sync.replica, delta)
    if (replica !== copy.sync.replica) tellCopy(context, copy, { kind: 'made', replica, delta })
  }
}
