/**
 * Peers with which some fields are not shared: the node synchronizes a copy without these fields with them, by a machine of its own.
 *
 * What is new in the whole goes into each copy, and what peers change in a copy goes into the whole. A peer that lacks a field cannot
 * pass on what others changed there. So a change that may concern hidden fields is only taken from who has all of it.
 * Left out: who lacks what (`partial-peers.ts`).
 */

import { subtractContexts } from '../../core/clock/causal-context'
import { DecodeError } from '../../core/codec/decode-error'
import { ForkedReplicaError } from '../../replica/chain'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { note, send } from '../effects'
import { type FieldSet, minus, parseList, sameFields } from '../field-set'
import type { NodeEffect } from '../node-event'
import type { DataClass, NodeMessage } from '../node-message'
import { classes, type WithheldMessage } from '../node-message'
import type { StepContext } from '../part'
import type { Classes } from '../replicated/class-data'
import { carryOut, keepOwn, type Told, tell } from '../replicated/class-data'
import type { ClassSettings } from '../replicated/class-settings'
import type { Groups } from '../replicated/partial-state'
import {
  copyFor,
  fieldsOf,
  hiddenFor,
  holdsHidden,
  lacksOf,
  type PartialCopy,
  type PartialPeer,
  partialWith,
  syncWith,
} from '../replicated/partial-state'
import { heldOf, joinPart, partialReplica, partialType, partOf } from '../replicated/partial-type'
import type { SyncEvent, SyncView } from '../sync/sync'
import { isOutside, mayChange } from './whole-changes'

/** A connection that has opened, for a sync machine. */
export type Way = Extract<Told, { kind: 'connected' }>

/** Synchronizes with a connected peer everything but the hidden fields. */
export function share(context: StepContext, settings: Classes, way: Way, hidden: readonly string[]): void {
  const { peer } = way
  for (const of of classes) {
    const { retake } = context[of]
    if (retake?.peer === peer) continue
    const part = settings[of]
    if (retake?.fewer !== undefined) {
      // What is here will be gone: nobody is to get it before.
      unshareClass(context, settings, of, peer)
      continue
    }
    const fields = fieldsOf(context, part, hidden)
    if (fields.isInverse && parseList(hidden).read && way.role !== 'server')
      send<WithheldMessage>(context, peer, { to: 'withheld', of })
    // What this node lacks is in no copy: it has nothing of it.
    const apart = minus(fields, lacksOf(context, part))
    const before = copyFor(context, of, peer)
    if (before !== undefined && !sameFields(before.type.hidden, apart)) leave(context, settings, before, peer)
    if (isOutside(context, part, apart)) tell(context, part, { ...way })
    else {
      tell(context, part, { kind: 'disconnected', peer })
      const copy = copyWithout(context, part, apart)
      const joined = { ...copy, peers: new Set([...copy.peers, peer]) }
      tellCopy(context, settings, put(context, joined), { ...way })
    }
  }
}

/** Synchronizes nothing with a peer any more. */
export function unshare(context: StepContext, settings: Classes, peer: string): void {
  for (const of of classes) unshareClass(context, settings, of, peer)
}

function unshareClass(context: StepContext, settings: Classes, of: DataClass, peer: string): void {
  tell(context, settings[of], { kind: 'disconnected', peer })
  const copy = copyFor(context, of, peer)
  if (copy !== undefined) leave(context, settings, copy, peer)
}

/** A copy without peers is of no use. */
function leave(context: StepContext, settings: Classes, copy: PartialCopy, peer: string): void {
  const peers = new Set(copy.peers)
  peers.delete(peer)
  if (peers.size > 0) {
    tellCopy(context, settings, { ...copy, peers }, { kind: 'disconnected', peer })
    return
  }
  const copies = new Map(context.partial.copies)
  copies.delete(copy.number)
  context.partial = partialWith(context.partial, { copies })
}

/** The copy of a class without some fields: there is one for all peers that share the same. */
function copyWithout(context: StepContext, part: ClassSettings, hidden: FieldSet): PartialCopy {
  const { of } = part
  const { copies, count } = context.partial
  for (const copy of copies.values()) if (copy.of === of && sameFields(copy.type.hidden, hidden)) return copy
  const type = partialType(part.type, hidden)
  const { sync, disk } = context[of]
  const machine = part.machineOf(type.part)
  const replica = partialReplica(type, sync.replica)
  // It tells nobody anything by itself: members that get everything belong to the whole.
  const start = { kind: 'start', replica, members: [], epoch: context.members.epoch, saved: disk.saved } as const
  const { state } = machine.step(machine.initial, { ...start, ...context.moment })
  context.partial = partialWith(context.partial, { count: count + 1 })
  return put(context, { number: count + 1, of, type, machine, sync: state, peers: new Set() })
}

/** Lets the machine of a copy hear something, and does what it asks for. */
export function tellCopy(context: StepContext, settings: Classes, copy: PartialCopy, told: Told): void {
  const { of, number } = copy
  const machine = told.kind === 'message' ? hearing(context, settings[of], copy) : copy.machine
  const step = machine.step(copy.sync, { ...told, ...context.moment } as SyncEvent<AnyCrdt>)
  put(context, { ...copy, sync: step.state as SyncView<AnyCrdt> })
  for (const effect of step.effects) {
    if (effect.kind === 'joined') absorb(context, settings, copy, effect.delta, effect.from)
    // Who has all fields does not give way to who lacks some.
    else if (effect.kind === 'rejected') note(context, 'rejected change kept')
    else carryOut(context, of, number, effect)
  }
}

/** The whole has become another one, so its copies are of no use. */
export function endCopies(context: StepContext, of: DataClass): void {
  const copies = new Map([...context.partial.copies].filter(([, copy]) => copy.of !== of))
  context.partial = partialWith(context.partial, { copies })
}

export function tellCopies(context: StepContext, settings: Classes, of: DataClass, told: Told): void {
  for (const { number } of [...context.partial.copies.values()].filter(copy => copy.of === of))
    tellCopy(context, settings, context.partial.copies.get(number) as PartialCopy, { ...told })
}

/** The whole has grown, so its copies do. */
export function followGain(context: StepContext, settings: Classes, of: DataClass, delta: Delta<AnyCrdt>): void {
  for (const copy of context.partial.copies.values()) {
    if (copy.of !== of) continue
    const { replica } = copy.sync
    const part = partOf(copy.type, delta)
    try {
      const next = merge(copy.type.part, replica, part)
      if (next !== replica) tellCopy(context, settings, copy, { kind: 'made', replica: next, delta: part })
    } catch (error) {
      endForked(context, copy, error)
    }
  }
}

/** Takes over into the whole what peers have changed in a copy. */
function absorb(context: StepContext, settings: Classes, copy: PartialCopy, delta: Delta<AnyCrdt>, from: string): void {
  try {
    const joined = joinPart(copy.type, context[copy.of].sync.replica, delta)
    if (joined !== undefined) keepOwn(context, settings[copy.of], ...joined, { from })
  } catch (error) {
    endForked(context, copy, error)
  }
}

/**
 * The machine of a copy for what peers send. A change that may concern hidden fields is not taken from who cannot have all of it: it stays
 * with its sender, like one of a newer schema, until somebody has brought it in full.
 */
function hearing(context: StepContext, settings: ClassSettings, { type }: PartialCopy): PartialCopy['machine'] {
  return settings.machineOf(type.part, (delta, _, { before }) => {
    const doubtful = mayChange(context, settings, subtractContexts(delta.seen, before.seen), type.hidden)
    // The copy would carry a hidden field like any unknown one.
    const holdsNone = heldOf(type.part, delta, type.hidden).length === 0
    if (holdsNone && doubtful.ids.length === 0) return true
    note(context, 'change waits for hidden fields')
    throw new DecodeError('upgrade', 0, 'changes with all their fields', 'a part of them')
  })
}

/** A peer has brought changes that others know otherwise: the copy begins anew with the whole when its peers come back. */
function endForked(context: StepContext, { number, peers }: PartialCopy, error: unknown): void {
  if (!(error instanceof ForkedReplicaError)) throw error
  const copies = new Map(context.partial.copies)
  copies.delete(number)
  const known = new Map(context.partial.peers)
  for (const name of peers) {
    known.set(name, { ...(known.get(name) as PartialPeer), isSilent: true })
    context.effects.push({ kind: 'disconnect', peer: name, reason: error.message })
  }
  context.partial = partialWith(context.partial, { copies, peers: known })
}

function put(context: StepContext, copy: PartialCopy): PartialCopy {
  context.partial = partialWith(context.partial, { copies: new Map(context.partial.copies).set(copy.number, copy) })
  return copy
}

/** The effects of a step without messages that their receiver must not get. */
export function permitted(context: StepContext, groups: Groups): readonly NodeEffect[] {
  const { peers } = context.partial
  const effects = context.effects
    .flatMap(effect =>
      effect.kind === 'broadcast' && effect.to.some(name => peers.has(name)) ? sendsOf(effect) : effect,
    )
    .filter(
      effect => effect.kind !== 'send' || !peers.has(effect.to) || mayGet(context, groups, effect.to, effect.message),
    )
  // What a copy lacks is known before anything of it comes.
  const isFirst = (effect: NodeEffect) => effect.kind === 'send' && effect.message.to === 'partial'
  return effects.some(isFirst) ? [...effects.filter(isFirst), ...effects.filter(effect => !isFirst(effect))] : effects
}

/** One message for each peer. */
export function sendsOf({ of, to, lives, message }: Extract<NodeEffect, { kind: 'broadcast' }>): readonly NodeEffect[] {
  return to.map((name, i) => ({
    kind: 'send',
    to: name,
    message: { to: of, sync: { ...message, to: lives[i] as number } },
  }))
}

function mayGet(context: StepContext, groups: Groups, to: string, message: NodeMessage): boolean {
  if ('key' in message) return !holdsHidden(groups, message.key, hiddenFor(context, to))
  if (!('sync' in message)) return true
  // Each machine has a session of its own.
  const { sync } = message
  const session = 'by' in sync ? sync.by : sync.session
  return !isUnheard(context, message.to, to) && session === syncWith(context, message.to, to).session
}

function isUnheard(context: StepContext, of: DataClass, to: string): boolean {
  return context.partial.peers.get(to)?.isSilent === true && copyFor(context, of, to) === undefined
}
