/**
 * Shares the last values of strong and quorum fields between the tabs of one storage (docs/internals/store.md#tabs).
 *
 * Each tab lists its values, and fetches those with a later stamp. So every tab has what is on disk, and the tab with
 * the lock saves what any tab has read.
 */

import { invariant } from '../../core/base/error'
import { isHidden } from '../../protocol/base/field-set'
import { send } from '../../protocol/kernel/effects'
import type { StepContext } from '../../protocol/kernel/part'
import { awaitsTab } from '../../protocol/outbox/client/queries'
import type { NodeState } from '../../protocol/state/node-state'
import type { Sibling, WithTabs } from '../../protocol/state/tab-state'
import { isOvergrown, LogTail, logOf, type RowLog, recentIds } from '../row-log/row-log'
import { entryIn, isBytesOrLog, mapOf, type RegisterEntry, type RegisterValue } from '../strong/register/register-value'
import { changedData, completed, type Entries, entriesFrom, shortened } from '../strong/register/state-diff'
import { dropLastValue, erase, keepLastValue, lastValueOf, stampOf, type WithLastValues } from './last-values'
import type { Listed, TabMessage } from './tab-messages'

/** The exchange with one tab. */
interface Exchange {
  /** Its latest list. */
  readonly list?: TabMessage<'list'>
  /** The stamps that were last asked for, by field. It is `Infinity` while the answer is due. */
  readonly asked: ReadonlyMap<string, number>
  /** The list that it was sent last, as JSON, and the handshake that preceded it. */
  readonly sent?: { readonly text: string; readonly sibling: Sibling }
}

export interface WithTabValues extends WithLastValues {
  exchanges: ReadonlyMap<string, Exchange>
  /** The user who has read the values. Undefined while that is unknown. */
  valuesUser: string | undefined
  /** True if another tab or an earlier node has supplied some of them. */
  hasBorrowed: boolean
}

/** Passes the values to the node that replaces this one. */
export interface InheritRequest {
  readonly kind: 'inherit'
  readonly from: WithTabValues
}

interface WithWatches {
  readonly live: ReadonlyMap<string, { readonly fields: readonly string[]; readonly sources: readonly string[] }>
}

type Context = StepContext & WithTabValues & WithWatches & Partial<WithTabs>

/** A tab takes no further values from its siblings once it has this many. */
const valuesMax = 4096

/** Values pass only to their user, or to a store that does not know its user yet. */
const mayPass = (from: string | undefined, to: string | undefined): boolean => to === undefined || to === (from ?? '')

const exchangeWith = ({ exchanges }: Context, name: string): Exchange => exchanges.get(name) ?? { asked: new Map() }

function setExchange(context: Context, name: string, changes: Partial<Exchange>): void {
  context.exchanges = new Map(context.exchanges).set(name, { ...exchangeWith(context, name), ...changes })
}

function setAsked(context: Context, name: string, field: string, stamp: number): void {
  setExchange(context, name, { asked: new Map(exchangeWith(context, name).asked).set(field, stamp) })
}

export function forgetTab(context: Context, name: string): void {
  if (context.exchanges.has(name)) context.exchanges = new Map([...context.exchanges].filter(([each]) => each !== name))
}

/** Records the store's user. Borrowed values are deleted if it turns out to be someone else. */
export function followUser(context: Context): void {
  const user = context.traffic.local?.().user
  if (user === undefined || user === context.valuesUser) return
  if (context.hasBorrowed && context.valuesUser) for (const field of context.lastValues.keys()) erase(context, field)
  context.valuesUser = user
}

/** Returns the values that a tab of this storage and user has listed. */
function listedBy(context: Context, name: string): readonly Listed[] {
  const list = context.exchanges.get(name)?.list
  return list && context.tabs?.siblings.has(name) && mayPass(list.user, context.valuesUser) ? list.values : []
}

const watchedHere = ({ live }: Context): readonly string[] => [...live.values()].flatMap(({ fields }) => fields)

/** Returns the fields that have subscribers in any tab. */
export function watchedInTabs(context: Context): ReadonlySet<string> {
  const listed = [...context.exchanges.keys()].flatMap(name => listedBy(context, name))
  return new Set([...watchedHere(context), ...listed.filter(each => each.isWatched).map(each => each.field)])
}

/** Returns true while another tab may be about to supply the first value of a field. */
export function expectsValue(node: NodeState & Partial<WithTabValues>, field: string): boolean {
  if (node.exchanges === undefined || node.lastValues?.has(field)) return false
  return awaitsTab(node) || [...node.exchanges.values()].some(({ asked }) => asked.get(field) === Infinity)
}

/** Returns true if another tab's value would replace this one's. A deletion ends only values without subscribers. */
function isNews(context: Context, field: string, stamp: number, isWatched: boolean): boolean {
  const { lastValues, deletedValues, partial } = context
  if (isHidden(partial.denied, mapOf(field))) return false
  if (lastValues.has(field)) return stamp > stampOf(context, field)
  return lastValues.size < valuesMax && (isWatched || stamp > (deletedValues.get(field) ?? 0))
}

function borrow(context: Context, user: string | undefined, field: string, data: RegisterValue, stamp: number): void {
  invariant(mayPass(user, context.valuesUser), 'permission', () => 'Node: a saved value belongs to another user.')
  context.valuesUser ??= user
  context.hasBorrowed = true
  keepLastValue(context, { kind: 'keep', field, data, stamp })
}

export function inheritValues(context: Context, { from }: InheritRequest): void {
  if (!mayPass(from.valuesUser, context.valuesUser)) return
  for (const [field, stamp] of from.deletedValues)
    if (stamp >= stampOf(context, field)) dropLastValue(context, field, stamp)
  for (const field of from.lastValues.keys()) {
    const data = lastValueOf(from, field)
    const stamp = stampOf(from, field)
    if (data === undefined || !isNews(context, field, stamp, true)) continue
    eraseUnlessEqual(context, field, data)
    borrow(context, from.valuesUser, field, data, stamp)
  }
}

/** A value is written as a difference, which would leave rows on disk that a read rule has hidden since. */
function eraseUnlessEqual(context: Context, field: string, data: RegisterValue): void {
  if (changedData(lastValueOf(context, field), data).length > 0) erase(context, field)
}

export function receiveFromTab(context: Context, from: string, message: TabMessage): void {
  if (message.kind === 'list') {
    // A list can overtake the handshake of siblings, which travels in another lane.
    if (context.tabs === undefined || context.outbox.contacts.get(from)?.event.role !== undefined) return
    const fields = new Set(message.values.flatMap(each => (each.isDeleted ? [] : each.field)))
    const asked = new Map([...exchangeWith(context, from).asked].filter(([field]) => fields.has(field)))
    setExchange(context, from, { list: message, asked })
  } else if (!context.tabs?.siblings.has(from)) return
  else if (message.kind === 'want') sendValue(context, from, message.field, message.ids)
  else receiveValue(context, from, message)
}

/** A map travels whole if it was compacted after the receiver's version, because that may have erased hidden rows. */
function formFor(entry: RegisterEntry, ids: readonly number[]): Entries[string] {
  const short = shortened(entry, ids)
  return short instanceof LogTail && short.patches.length > (entry as RowLog).count ? entry : short
}

function sendValue(context: Context, to: string, field: string, ids: readonly number[]): void {
  const user = context.valuesUser
  const { list } = exchangeWith(context, to)
  const data = list && mayPass(user, list.user) ? lastValueOf(context, field) : undefined
  const entries = data && entriesFrom(new Map(Object.entries(data).map(([name, each]) => [name, formFor(each, ids)])))
  send<TabMessage>(context, to, { to: 'live', kind: 'value', user, field, stamp: stampOf(context, field), entries })
}

function receiveValue(context: Context, from: string, { user, field, stamp, entries }: TabMessage<'value'>): void {
  if (exchangeWith(context, from).asked.has(field)) setAsked(context, from, field, entries ? stamp : 0)
  if (entries === undefined || !mayPass(user, context.valuesUser)) return
  if (!isNews(context, field, stamp, watchedInTabs(context).has(field))) return
  const own = lastValueOf(context, field) ?? {}
  const whole = new Map<string, RegisterEntry>()
  for (const [name, entry] of Object.entries(entries)) {
    const content = completed(entry, entryIn(own, name))
    if (content === undefined) {
      // This store's value has changed since it asked.
      askFor(context, from, field, [])
      return
    }
    whole.set(name, content)
  }
  const data = entriesFrom(whole) as RegisterValue
  if (!Object.values(entries).some(entry => entry instanceof LogTail)) eraseUnlessEqual(context, field, data)
  borrow(context, user, field, data, stamp)
}

function askFor(context: Context, name: string, field: string, ids: readonly number[]): void {
  setAsked(context, name, field, Infinity)
  send<TabMessage>(context, name, { to: 'live', kind: 'want', field, ids })
}

/** A closing tab cannot answer any more, so it sends the values that the holder of the storage still lacks. */
export function sendUnsaved(context: Context): void {
  for (const [name, { isHolder }] of context.tabs?.siblings ?? []) {
    if (!isHolder) continue
    const stamps = new Map(exchangeWith(context, name).list?.values.map(({ field, stamp }) => [field, stamp]))
    for (const field of context.lastValues.keys())
      if (stampOf(context, field) > (stamps.get(field) ?? 0)) sendValue(context, name, field, [])
  }
}

const inputs = ['lastValues', 'deletedValues', 'exchanges', 'valuesUser', 'live'] as const

/** Runs after each step: applies the deletions of other tabs, lists this tab's values, and asks for newer ones. */
export function shareValues(context: Context, before: Partial<Context>): void {
  const siblings = context.tabs?.siblings
  if (!siblings?.size) return
  if (siblings === before.tabs?.siblings && inputs.every(name => context[name] === before[name])) return
  const watched = watchedInTabs(context)
  for (const name of siblings.keys())
    for (const { field, stamp, isDeleted } of listedBy(context, name))
      if (isDeleted && !watched.has(field) && stamp >= stampOf(context, field)) dropLastValue(context, field, stamp)
  for (const [name, sibling] of siblings) {
    sendList(context, name, sibling)
    askForNews(context, name)
  }
}

function sendList(context: Context, name: string, sibling: Sibling): void {
  const { sent, list, asked } = exchangeWith(context, name)
  const user = context.valuesUser
  const values = list && mayPass(user, list.user) ? ownList(context) : []
  const text = JSON.stringify([user, values])
  if (sent?.sibling === sibling && sent.text === text) return
  setExchange(context, name, { sent: { text, sibling }, asked: sent?.sibling === sibling ? asked : new Map() })
  send<TabMessage>(context, name, { to: 'live', kind: 'list', user, values })
}

function ownList(context: Context): readonly Listed[] {
  const watched = new Set(watchedHere(context))
  return [...context.lastValues.keys(), ...context.deletedValues.keys()].map(field => ({
    field,
    stamp: stampOf(context, field),
    isDeleted: !context.lastValues.has(field),
    isWatched: watched.has(field),
  }))
}

function askForNews(context: Context, name: string): void {
  // A tab that follows a field at the server reads each change itself.
  const followed = new Set([...context.live.values()].flatMap(({ fields, sources }) => (sources.length ? fields : [])))
  for (const { field, stamp, isDeleted, isWatched } of listedBy(context, name)) {
    const own = lastValueOf(context, field)
    if (isDeleted || (own && followed.has(field)) || !isNews(context, field, stamp, isWatched)) continue
    if (stamp <= (exchangeWith(context, name).asked.get(field) ?? 0)) continue
    const logs = Object.values(own ?? {})
      .filter(isBytesOrLog)
      .map(logOf)
    // Nothing compacts a log here, so one that has grown long is replaced.
    askFor(context, name, field, logs.filter(log => !isOvergrown(log, 2)).flatMap(recentIds))
  }
}
