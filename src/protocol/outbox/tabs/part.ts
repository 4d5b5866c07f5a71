/**
 * Lets a store without the storage lock learn which changes are on disk (docs/internals/store.md#tabs). The changes
 * themselves reach the holder by the outbox protocol.
 */

import {
  type CausalContext,
  contextLeq,
  emptyContext,
  highestOf,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { readContext, writeContext } from '../../../codec/replica-map'
import { invariant } from '../../../core/base/error'
import { classes, type DataClass } from '../../base/data-class'
import { covers } from '../../base/field-set'
import { hasDots } from '../../base/ledger'
import { hasPartialMaps } from '../../base/pseudo-fields'
import { knowsTransfers } from '../../base/traffic'
import { partFor, send, setTimer } from '../../kernel/effects'
import { byClass, findContact, savedOf, shownOf } from '../../kernel/outbox-context'
import type { Part, StepContext } from '../../kernel/part'
import type { NodeOptions, NodeState } from '../../state/node-state'
import { lacksOf } from '../../state/partial-state'
import { type Dots, holderOf, type Sibling, type Tabs, type WithTabs } from '../../state/tab-state'
import { type Format, flag, number, recordOf, texts } from '../../wire/formats'
import type { MessageCodec } from '../../wire/node-message'
import { requestSavedReports } from '../client/follow'
import { unsentDots } from '../client/queries'
import { type UsedFilters, usedFiltersFormat, withReport } from './filters'
import { hashOf, viewHash } from './first-copy'

interface Bodies {
  readonly hello: Sibling & { readonly storage: number; readonly isAsking: boolean }
  /** Adds to the earlier reports, or with `isWhole` replaces them. */
  readonly saved: { readonly dots: Dots; readonly isWhole: boolean }
  /** Names changes that the holder's server would skip, because they touch none of its rows. */
  readonly fetch: { readonly dots: Dots }
  readonly filters: UsedFilters
}

type TabsMessage = { [Kind in keyof Bodies]: { readonly to: 'tabs'; readonly kind: Kind } & Bodies[Kind] }[keyof Bodies]
type Context = StepContext & WithTabs

/** `writers` passes them to the node that replaces this one. */
type TabsRequest =
  | { readonly kind: 'quit' }
  | { readonly to: 'tabs'; readonly kind: 'writers'; readonly writers: readonly string[] }

const askMs = 500
/** A holder may first have to fetch a change, and then delays its write. */
const dueMs = 2000
const writersMax = 256

function tabsCodec(): MessageCodec<TabsMessage> {
  const ofClass: Format<CausalContext> = {
    write: (to, value) => writeContext(to.head, value),
    read: from => readContext(from.head),
  }
  const dots = recordOf<Dots>({ eventual: ofClass, causal: ofClass })
  const formats: { readonly [Kind in keyof Bodies]: Format<Bodies[Kind]> } = {
    hello: recordOf({ storage: number, view: number, isHolder: flag, isAsking: flag, writers: texts }),
    saved: recordOf({ dots, isWhole: flag }),
    fetch: recordOf({ dots }),
    filters: usedFiltersFormat(),
  }
  const kinds = Object.keys(formats) as (keyof Bodies)[]
  return {
    write(to, message) {
      to.head.uint(kinds.indexOf(message.kind))
      formats[message.kind].write(to, message as never)
    },
    read(from) {
      const at = from.head.uint()
      const kind = kinds[at] ?? from.head.refuse('a kind of message', at, 'upgrade')
      return { to: 'tabs', kind, ...formats[kind].read(from) } as TabsMessage
    },
  }
}

/** A store that waits for the lock adds a suffix to its name. */
const withoutSuffix = (name: string): string => name.replace(/~[\da-z]{1,7}$/, '')

/** Other devices use the same label for their storages. So a sibling is a tab, or has this store's replica name. */
function mayBeSibling(context: StepContext, peer: string): boolean {
  const event = findContact(context, peer)?.event
  if (event === undefined || event.role !== undefined || !knowsTransfers(event)) return false
  if (context.traffic.local?.().storage === undefined || event.hidden?.length || event.readers?.size) return false
  return event.isTab === true || withoutSuffix(peer) === withoutSuffix(context.self)
}

/** Starts the handshake with a new peer that may share the storage. The first one adds the part to the node. */
export function meetTab(context: StepContext, peer: string, isHolder: boolean): void {
  if (mayBeSibling(context, peer) && partFor(context, 'tabs')) sendHello(context, peer, isHolder, true)
}

/** A label may be a long path, so only its hash travels. */
const storageHash = ({ traffic }: StepContext): number => hashOf(traffic.local?.().storage)

function sendHello(context: StepContext, peer: string, isHolder: boolean, isAsking: boolean): void {
  const storage = storageHash(context)
  const view = viewHash(context)
  const { writers } = (context as Context).tabs
  send<TabsMessage>(context, peer, { to: 'tabs', kind: 'hello', storage, view, writers, isHolder, isAsking })
}

export function tabsPart(options: NodeOptions): Part {
  const part: Part<WithTabs, TabsMessage, TabsRequest> = {
    name: 'tabs',
    requests: ['quit', 'writers'],
    initial: { tabs: { writers: [], siblings: new Map(), reported: new Map() } },
    codec: tabsCodec(),
    request(context, { request }) {
      if (request.kind === 'writers') setTabs(context, { writers: request.writers })
      else if (options.isVolatile) setTabs(context, { awaited: byClass(of => onlyHere(context, options, of)) })
    },
    message: (context, from, message) => receive(context, !options.isVolatile, from, message),
    timer: (context, [, name]) => (name === 'due' ? makeDue(context) : askForSkipped(context)),
    connected: (context, { peer }) => forget(context, peer),
    disconnected: forget,
    handOver: ({ tabs }) => [{ to: 'tabs', kind: 'writers', writers: tabs.writers }],
    afterEvent(context, before) {
      for (const of of classes) noteWriter(context, of)
      if (options.isVolatile) followHolder(context, before)
      else reportSaved(context, options, before)
    },
  }
  return part as Part
}

function setTabs(context: Context, changes: Partial<Tabs>): void {
  context.tabs = { ...context.tabs, ...changes }
}

function noteWriter(context: Context, of: DataClass): void {
  const { id, seen } = shownOf(context, of)
  const { writers } = context.tabs
  if (!writers.includes(id) && highestOf(seen, id) > 0)
    setTabs(context, { writers: [id, ...writers].slice(0, writersMax) })
}

function forget(context: Context, peer: string): void {
  const { siblings, reported, filters } = context.tabs
  if (!siblings.has(peer)) return
  const without = <Value>(map: ReadonlyMap<string, Value>) => new Map([...map].filter(([name]) => name !== peer))
  setTabs(context, { siblings: without(siblings), reported: without(reported), filters: filters && without(filters) })
}

function receive(context: Context, isHolder: boolean, from: string, message: TabsMessage): void {
  const sibling = context.tabs.siblings.get(from)
  switch (message.kind) {
    case 'hello':
      receiveHello(context, isHolder, from, message)
      break
    case 'fetch':
      if (sibling) for (const of of classes) requestSavedReports(context, of, message.dots[of])
      break
    case 'filters':
      if (sibling) setTabs(context, { filters: withReport(context.tabs, from, message) })
      break
    case 'saved':
      if (sibling?.isHolder) receiveSaved(context, message)
      break
    default:
      message satisfies never
  }
}

function receiveHello(context: Context, isHolder: boolean, from: string, hello: Bodies['hello']): void {
  const { siblings } = context.tabs
  if (!mayBeSibling(context, from) || hello.storage !== storageHash(context)) return
  // Two holders have two storages.
  if (isHolder && hello.isHolder) return
  // The peer has reconnected without this store noticing.
  if (hello.isAsking && siblings.has(from)) sendHello(context, from, isHolder, false)
  forget(context, from)
  const sibling = { isHolder: hello.isHolder, view: hello.view, writers: hello.writers.slice(0, writersMax) }
  setTabs(context, { siblings: new Map(siblings).set(from, sibling) })
}

function receiveSaved(context: Context, { dots, isWhole }: Bodies['saved']): void {
  const { saved } = context.tabs
  setTabs(context, { saved: isWhole || !saved ? dots : byClass(of => joinContexts(saved[of], dots[of])) })
}

/** Returns true if the holder keeps every field that a sibling has. Otherwise an id on disk may lack its content. */
function keepsFieldsOf(context: Context, options: NodeOptions, name: string, of: DataClass): boolean {
  const theirs = findContact(context, name)?.hello?.lacks[of]
  return theirs !== undefined && covers(theirs, lacksOf(context, { of, type: options[of] }))
}

function mayHaveNews(context: Context, before: NodeState & Partial<WithTabs>): boolean {
  const hasWritten = (of: DataClass): boolean =>
    context[of].disk.saved !== before[of].disk.saved || context.outbox[of].disk.saved !== before.outbox[of].disk.saved
  const hasNewHello = (name: string): boolean => findContact(context, name)?.hello !== findContact(before, name)?.hello
  if (context.tabs !== before.tabs || context.partial.lacks !== before.partial.lacks) return true
  return classes.some(hasWritten) || [...context.tabs.siblings.keys()].some(hasNewHello)
}

function reportSaved(context: Context, options: NodeOptions, before: NodeState): void {
  if (context.tabs.siblings.size === 0 || !mayHaveNews(context, before)) return
  const onDisk = byClass(of => savedOf(context, of))
  const reported = new Map(context.tabs.reported)
  for (const [name, { isHolder }] of context.tabs.siblings) {
    invariant(!isHolder && !options.isVolatile, 'argument', () => 'Node: only the holder of a storage reports writes.')
    const now = byClass(of => (keepsFieldsOf(context, options, name, of) ? onDisk[of] : emptyContext()))
    const last = reported.get(name)
    const isWhole = last === undefined || !isWithin(last, now)
    const dots = isWhole ? now : byClass(of => subtractContexts(now[of], last[of]))
    if (isWhole || hasAny(dots)) send<TabsMessage>(context, name, { to: 'tabs', kind: 'saved', dots, isWhole })
    reported.set(name, now)
  }
  setTabs(context, { reported })
}

const isWithin = (a: Dots, b: Dots): boolean => classes.every(of => contextLeq(a[of], b[of]))
const hasAny = (dots: Dots): boolean => classes.some(of => hasDots(dots[of]))

/** Returns the changes that no server has. */
function onlyHere(context: Context, options: NodeOptions, of: DataClass): CausalContext {
  return context.outbox[of].follower ? unsentDots(context as never, options, of) : shownOf(context, of).seen
}

function followHolder(context: Context, before: NodeState & Partial<WithTabs>): void {
  const { awaited, saved, siblings, isAskTimed } = context.tabs
  const hasHolder = holderOf(context) !== undefined
  if (awaited && (!hasHolder || isWithin(awaited, saved ?? byClass(emptyContext))))
    setTabs(context, { awaited: undefined })
  if (hasHolder) watchUnsaved(context)
  if (isAskTimed || !hasHolder || !hasPartialMaps(context.partial.lacks)) return
  const isSame = classes.every(of => context.outbox[of].follower === before.outbox[of].follower)
  if (isSame && siblings === before.tabs?.siblings) return
  setTabs(context, { isAskTimed: true })
  setTimer(context, ['tabs'], askMs)
}

/** Gives the holder a deadline for the changes that it has not reported. After it, the status shows them as unsaved. */
function watchUnsaved(context: Context): void {
  const { saved, due, dueNext } = context.tabs
  if (saved === undefined || dueNext !== undefined) return
  const shown = byClass(of => shownOf(context, of).seen)
  if (isWithin(shown, saved) || (due && isWithin(shown, due))) return
  setTabs(context, { dueNext: shown })
  setTimer(context, ['tabs', 'due'], dueMs)
}

function makeDue(context: Context): void {
  setTabs(context, { due: context.tabs.dueNext, dueNext: undefined })
}

/** Changes in the outbox are left out, because the holder must get those with their content. */
function askForSkipped(context: Context): void {
  const { saved } = context.tabs
  const holder = holderOf(context)
  setTabs(context, { isAskTimed: false })
  if (holder === undefined) return
  const dots = byClass(of => {
    const unsaved = subtractContexts(shownOf(context, of).seen, saved?.[of] ?? emptyContext())
    return subtractContexts(unsaved, context.outbox[of].follower?.outbox.dots ?? emptyContext())
  })
  if (hasAny(dots)) send<TabsMessage>(context, holder, { to: 'tabs', kind: 'fetch', dots })
}
