/**
 * Reads the value and freshness of each field. It never subscribes, so it loads nothing and sends nothing.
 *
 * It makes its own handles, because those of the application report each read to the observer.
 */

import { memoByIdentity } from '../core/base/memo'
import type { Outcome } from '../core/base/outcome'
import type { BoundedRead } from '../guarantees/bounded/handle'
import { shownIn } from '../guarantees/eventual/handle'
import { type Followed, followedIn, type LiveValue } from '../guarantees/live/handle'
import { runtimeOf } from '../guarantees/runtimes'
import type { LoadedRows } from '../guarantees/strong/handles/paused-windows'
import { awaitsServer } from '../protocol/outbox/client/queries'
import { hasSomeRows } from '../protocol/state/partial-state'
import { type Field, type LocalField, shownFields } from '../runtime/plan'
import type { StoreStatus } from '../runtime/status'
import { shownType } from '../types/contract'
import type { Context } from './context'
import { isSwitchedOff } from './offline'
import { counted } from './preview'
import type { InspectedField } from './types'

type Reading = Pick<InspectedField, 'value' | 'freshness' | 'detail'>

interface Handle {
  readonly value: unknown
  /** Only for strong and quorum fields. */
  readonly read: () => Promise<Outcome<unknown>>
}

export const handlesOf: (context: Context) => (field: Field) => Handle = /* @__PURE__ */ memoByIdentity(
  (context: Context) =>
    memoByIdentity((field: Field) => runtimeOf(field.datum.guarantee).handle(context, field) as Handle),
)

export function fieldsIn(context: Context, status: StoreStatus): readonly InspectedField[] {
  return shownFields(context.plan.fields).map(field => {
    const { value, freshness, detail } = readingOf(context, field, status)
    const name = field.label
    const isHidden = context.state().partial.lacks.includes(field.name)
    const access = isHidden ? 'Hidden from this store.' : status.readOnly.includes(name) && 'Read-only.'
    const type = shownType(field.type).tag
    return { name, guarantee: field.datum.guarantee, type, value, freshness, detail: sentences(detail, access) }
  })
}

const sentences = (...all: readonly (string | false | undefined)[]): string => all.filter(Boolean).join(' ')

function isConnected(context: Context, { server, peers, engines }: StoreStatus): boolean {
  if (awaitsServer(context.state())) return server.isConnected
  return engines.relay?.isConnected || Object.values(peers).some(peer => peer.isConnected)
}

function readingOf(context: Context, field: Field, status: StoreStatus): Reading {
  const { datum } = field
  switch (datum.guarantee) {
    case 'strong':
    case 'quorum':
      return agreedReading(context, field)
    case 'bounded':
      return boundedReading(context, field as LocalField, datum.stalenessMs)
    case 'weak': {
      const isLive = isConnected(context, status) || (status.engines.cache && !isSwitchedOff(context))
      const detail = `Expires ${seconds(datum.expireMs)} after its writer falls silent.`
      return { value: handlesOf(context)(field).value, freshness: isLive ? 'live' : 'local', detail }
    }
    default:
      return localReading(context, field as LocalField, status)
  }
}

const seconds = (ms: number): string => `${Math.ceil(ms / 100) / 10} s`

function localReading(context: Context, field: LocalField, status: StoreStatus): Reading {
  const { isSaved, isSynced, needsUpgrade } = status.data[field.label] ?? {}
  return {
    value: shownIn(context, field),
    freshness: isConnected(context, status) ? (isSynced ? 'synced' : 'unsynced') : 'local',
    detail: sentences(
      status.storage.kind === 'memory' ? 'In memory.' : isSaved ? 'Saved.' : 'Not saved yet.',
      hasSomeRows(context.state(), field.of, field.name) && 'Only loaded rows.',
      needsUpgrade && 'Needs a newer program.',
    ),
  }
}

function boundedReading(context: Context, field: LocalField, limitMs: number): Reading {
  const { kind, stalenessMs, missing } = handlesOf(context)(field).value as BoundedRead<unknown, 'serve'>
  return {
    value: shownIn(context, field),
    freshness: kind === 'fresh' ? 'fresh' : 'stale',
    detail: sentences(
      stalenessMs === undefined ? 'Age unknown.' : `At most ${seconds(stalenessMs)} old.`,
      `The limit is ${seconds(limitMs)}.`,
      missing > 0 && `Lacks ${counted(missing, 'write')}.`,
    ),
  }
}

/** Returns the value of a subscribed field, or the rows of a subscribed filter. */
export function followedValue({ plan }: Context, { field, value }: Followed): unknown {
  const shown = value().value
  return plan.agreed.some(({ name }) => name === field.name) ? shown : (shown as LoadedRows | undefined)?.rows
}

function agreedReading(context: Context, field: Field): Reading {
  const all = [...followedIn(context)].filter(each => each.field.label === field.label)
  const whole = all.find(each => each.field.name === field.name)
  if (whole) return liveReading(whole.value())
  const worst =
    all.find(each => !each.isPaused() && each.value().kind !== 'current') ?? all.find(each => !each.isPaused())
  if (worst === undefined)
    return { ...liveReading(handlesOf(context)(field).value as LiveValue<unknown>), detail: 'No subscribers.' }
  const { freshness, detail } = liveReading(worst.value())
  const value = Object.fromEntries(all.map((each, i) => [`filter ${i + 1}`, followedValue(context, each)]))
  return { value, freshness, detail: sentences('Only loaded rows.', detail) }
}

function liveReading({ kind, value, reason }: LiveValue<unknown>): Reading {
  const detail = reason ?? (kind === 'current' ? '' : 'A read is in progress.')
  return { value, freshness: kind === 'pending' ? 'unread' : kind, detail }
}
