/**
 * Applies the read rules of weak fields to everything that a node sends.
 *
 * A slot that a rule has allowed is *private*: its receiver passes it only to the stores that sync through it. When it
 * stops being readable, the receiver gets a private tombstone of the same version.
 */

import { memoByIdentity } from '../../core/base/memo'
import { getOrAdd } from '../../core/base/objects'
import { champEach, champGet, champSet } from '../../core/collections/champ'
import type { WeakReadRule } from '../../protocol/base/peer-event'
import type { NodeState } from '../../protocol/state/node-state'
import { connectionOf } from '../membership/operations'
import { hasPrivate, type WeakNews, type WireSlot } from './codec'
import {
  type FieldState,
  fieldAt,
  hasLanes,
  indexOf,
  overtaking,
  type ReaderView,
  slotOf,
  type Update,
  updateOf,
  updateWeak,
  type WeakContext,
  type WeakSlot,
} from './state'

/** A rule runs for each of a reader's values, so a hostile one must not have many. */
const ownValuesMax = 16

const emptyView: ReaderView = { own: [undefined], shown: /* @__PURE__ */ new Set() }

const viewOf = ({ weak }: WeakContext, peer: string, field: string): ReaderView =>
  champGet(weak.views, peer)?.get(field) ?? emptyView

function setView(context: WeakContext, peer: string, field: string, view: ReaderView): void {
  const { views } = context.weak
  updateWeak(context, { views: champSet(views, peer, new Map(champGet(views, peer)).set(field, view)) })
}

/**
 * Returns true for a client, and for a store on this device that syncs through this node. Another device, as in a call,
 * may have another user.
 */
export function isDownstream({ outbox }: WeakContext, peer: string): boolean {
  const { event, isSink = false } = outbox.contacts.get(peer) ?? {}
  if (event?.isTab || event?.isPort) return isSink && (outbox.upstream ?? peer) !== peer
  return event?.role === 'client'
}

const bySender = /* @__PURE__ */ memoByIdentity((slots: FieldState['slots']) => {
  const groups = new Map<string, WeakSlot[]>()
  champEach(slots, slot => {
    if (slot.content !== undefined) getOrAdd(groups, slot.from, () => []).push(slot)
  })
  return groups
})

/**
 * Stores the values that a peer has sent as its current user, for itself and the stores behind it. Returns true if they
 * have changed.
 */
function refreshOwn(context: WeakContext, peer: string, field: string, at: number): boolean {
  const access = connectionOf(context, peer)?.view
  const slots = bySender(fieldAt(context, at).slots).get(peer) ?? []
  const accepted = slots.filter(({ origin }) => origin?.access === access).slice(0, ownValuesMax)
  const own = accepted.length === 0 ? emptyView.own : accepted.map(({ content }) => content)
  const before = viewOf(context, peer, field)
  if (own.length === before.own.length && own.every((value, i) => value === before.own[i])) return false
  setView(context, peer, field, { own, shown: before.shown })
  return true
}

/** Forgets what a peer was sent. Returns the fields in which it may show entries that it can no longer read. */
export function resetReader(context: WeakContext, peer: string): readonly string[] {
  const ruled = [...(connectionOf(context, peer)?.weakRules?.keys() ?? [])]
  for (const field of ruled) {
    const at = indexOf(context, field)
    setView(context, peer, field, emptyView)
    if (at >= 0) refreshOwn(context, peer, field, at)
  }
  return hasLanes(context, peer) ? ruled : []
}

function canRead(
  context: WeakContext,
  rule: WeakReadRule,
  { own }: ReaderView,
  { writer, content }: Pick<WireSlot, 'writer' | 'content'>,
): boolean {
  if (content !== undefined) for (const value of own) if (rule(value, content, writer, context)) return true
  return false
}

/** Returns the writers whose entries a peer shows and may not read, or may read and does not show. O(writers). */
function flippedWriters(context: WeakContext, peer: string, field: string, rule: WeakReadRule): Set<string> {
  const view = viewOf(context, peer, field)
  const flipped = new Set<string>()
  champEach(fieldAt(context, indexOf(context, field)).slots, ({ content }, writer) => {
    if (canRead(context, rule, view, { writer, content }) !== view.shown.has(writer) && writer !== peer)
      flipped.add(writer)
  })
  return flipped
}

/**
 * Returns the updates that concern a peer. If its own value has changed, they include all entries that appear or
 * disappear for it.
 */
export function updatesFor(context: WeakContext, peer: string, updates: readonly Update[]): readonly Update[] {
  const rules = connectionOf(context, peer)?.weakRules
  if (rules === undefined) return updates
  const found = updates.filter(({ datum }) => !rules.has(datum))
  for (const [field, rule] of rules) {
    const at = indexOf(context, field)
    if (at < 0) continue
    const hasMoved = refreshOwn(context, peer, field, at)
    const view = viewOf(context, peer, field)
    const flipped = hasMoved ? flippedWriters(context, peer, field, rule) : new Set<string>()
    for (const update of updates) {
      const { writer } = update.slot
      if (update.datum !== field || writer === peer) continue
      if (!hasMoved && canRead(context, rule, view, update.slot) !== view.shown.has(writer)) flipped.add(writer)
      if (view.shown.has(writer) && !flipped.has(writer)) found.push(update)
    }
    for (const writer of flipped) found.push(...updateOf(context, at, writer, context.moment.monotonicMs))
  }
  return found
}

/** Returns the entries that appear or disappear for a peer, because this step has changed a field that a rule reads. */
export function updatesAfter(context: WeakContext, peer: string, before: NodeState): readonly Update[] {
  return [...(connectionOf(context, peer)?.weakRules ?? [])].flatMap(([field, rule]) =>
    rule.isAffected?.(before, context)
      ? [...flippedWriters(context, peer, field, rule)].flatMap(writer =>
          updateOf(context, indexOf(context, field), writer, context.moment.monotonicMs),
        )
      : [],
  )
}

/** Returns the slots as a peer may see them, and records which entries it then shows. Every message passes here. */
export function disclose(context: WeakContext, peer: string, news: readonly WeakNews[]): readonly WeakNews[] {
  const rules = connectionOf(context, peer)?.weakRules
  if (rules === undefined && !hasPrivate(news)) return news
  return news.flatMap(({ datum, slots }) => {
    const rule = rules?.get(datum)
    const passed = isDownstream(context, peer) ? slots : slots.filter(({ isPrivate }) => !isPrivate)
    const allowed = rule ? applyRule(context, peer, datum, rule, passed) : passed
    if (allowed.length === 0) return []
    return { datum, slots: hasLanes(context, peer) ? allowed : allowed.map(slot => forEarlier(slot, peer)) }
  })
}

function applyRule(
  context: WeakContext,
  peer: string,
  field: string,
  rule: WeakReadRule,
  slots: readonly WireSlot[],
): readonly WireSlot[] {
  const view = viewOf(context, peer, field)
  const allowed: WireSlot[] = []
  let shown: Set<string> | undefined
  for (const slot of slots) {
    const { writer, stamp, beat, ageMs, content } = slot
    const isReadable = canRead(context, rule, view, slot)
    const isShown = (shown ?? view.shown).has(writer)
    // A writer must learn the last version under its name, but the value may be that of another user.
    if (isReadable || isShown || writer === peer)
      allowed.push({ writer, stamp, beat, ageMs, content: isReadable ? content : undefined, isPrivate: true })
    if (isReadable === isShown) continue
    // Writers come and go, so the names of dropped slots must not pile up.
    shown ??= new Set([...view.shown].filter(name => slotOf(context, indexOf(context, field), name)))
    if (isReadable) shown.add(writer)
    else shown.delete(writer)
  }
  if (shown !== undefined) setView(context, peer, field, { own: view.own, shown })
  return allowed
}

/**
 * An earlier release hides an entry only for a later version. It returns that tombstone when the entry is readable
 * again, and the writer then republishes.
 */
function forEarlier({ isPrivate, ...slot }: WireSlot, peer: string): WireSlot {
  return isPrivate && slot.content === undefined && slot.writer !== peer ? { ...slot, beat: overtaking(slot) } : slot
}
