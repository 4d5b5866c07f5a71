/** The content of the panel's tabs. */

import { messageOf } from '../../core/base/error'
import { failed, type Outcome } from '../../core/base/outcome'
import { type Field, fieldByLabel } from '../../runtime/plan'
import type { PeerStatus, StoreStatus } from '../../runtime/status'
import type { Context } from '../context'
import { fieldsIn, handlesOf } from '../fields'
import { filtersIn, inspectedFilter, type ListedFilter } from '../filters'
import { isSwitchedOff } from '../offline'
import { counted, dateText, lineOf, preview, timeText } from '../preview'
import { pendingWorkIn, type Summary } from '../snapshot'
import type { InspectedField, LogEntry } from '../types'
import { type Child, type Tag, tag } from './dom'
import { matches } from './key-index'
import { type Branch, note, pageOf, pageRows, valueTag } from './values'

/** The input of a section. */
export interface Shown extends Summary {
  readonly context: Context
  readonly branch: Branch
  readonly log: () => readonly LogEntry[]
  /** The strong and quorum fields that the user has read with the button. */
  readonly reads: Map<string, { readonly outcome: Outcome<unknown>; readonly timeMs: number }>
  readonly redraw: () => void
}

export const sections = {
  Fields: fieldsSection,
  Filters: filtersSection,
  Pending: pendingSection,
  Rejections: rejectionsSection,
  Connections: connectionsSection,
  Log: logSection,
} as const

type Tone = 'good' | 'warn' | 'bad' | 'plain'

export const badge = (text: string, tone: Tone = 'plain'): Tag => tag('span', { class: `badge ${tone}` }, text)

const tones: Record<InspectedField['freshness'], Tone> = {
  synced: 'good',
  fresh: 'good',
  current: 'good',
  live: 'good',
  unsynced: 'warn',
  stale: 'warn',
  local: 'warn',
  unread: 'plain',
}

function fieldsSection(shown: Shown): readonly Child[] {
  return [tag('ul', { class: 'list' }, ...fieldsIn(shown.context, shown.status).map(field => fieldTag(shown, field)))]
}

function fieldTag({ context, branch, reads, redraw }: Shown, field: InspectedField): Tag {
  const { name, guarantee, type } = field
  const isAgreed = guarantee === 'strong' || guarantee === 'quorum'
  // Reading a map that loads on demand would fetch all its rows.
  const canRead = isAgreed && field.freshness !== 'current' && !context.options.onDemand?.includes(name)
  if (!canRead) reads.delete(name)
  async function onclick(): Promise<void> {
    const handle = handlesOf(context)(fieldByLabel(context.plan, name) as Field)
    const outcome = await (async () => handle.read())().catch(error => failed(messageOf(error)))
    reads.set(name, { outcome, timeMs: context.clock.wallMs() })
    redraw()
  }
  const { value, freshness, detail } = withRead(field, reads.get(name))
  const facts = tag(
    'div',
    { class: 'facts' },
    badge(`${guarantee} ${type}`),
    badge(freshness, tones[freshness]),
    note(detail),
    canRead && tag('button', { 'aria-label': `Read ${name}`, onclick }, 'Read'),
  )
  return valueTag(branch, name, value, facts, freshness === 'unread' && value === undefined ? '' : undefined)
}

function withRead(field: InspectedField, read: ReturnType<Shown['reads']['get']>): InspectedField {
  if (read === undefined) return field
  const { outcome, timeMs } = read
  if (outcome.kind !== 'ok') return { ...field, detail: outcome.reason }
  return { ...field, value: outcome.value, freshness: 'stale', detail: `Read at ${timeText(timeMs)}.` }
}

interface Row {
  readonly timeMs?: number | undefined
  readonly kind: string
  readonly tone?: Tone
  readonly text: string
  readonly reason?: string | undefined
  readonly detail?: string | undefined
  /** Returns the parts that are expensive to compute. It is called only for the rows of the current page. */
  readonly more?: () => Partial<Row>
}

function listOf(branch: Branch, all: readonly Row[], empty: string): readonly Child[] {
  if (all.length === 0) return [tag('p', {}, note(empty))]
  const rows = all.filter(({ kind, text, reason = '' }) => matches(`${kind} ${text} ${reason}`, branch.query))
  const { from, to, controls } = pageOf(branch, rows.length, pageRows, 'Filter')
  const page = rows.slice(from, to).map(row => rowTag({ ...row, ...row.more?.() }))
  return [controls, tag('ul', { class: 'list' }, ...page)]
}

function rowTag({ timeMs, kind, tone, text, reason, detail }: Row): Tag {
  return tag(
    'li',
    { class: 'row' },
    timeMs !== undefined && note(timeText(timeMs)),
    badge(kind, tone),
    tag('div', {}, tag('code', {}, lineOf(text)), reason && tag('strong', {}, lineOf(reason))),
    detail && note(detail),
  )
}

function filtersSection({ context, branch }: Shown): readonly Child[] {
  const rows = filtersIn(context).map(listed => ({
    kind: listed.subscribers > 0 ? 'live' : 'kept',
    text: `${listed.field.label}.rows(${JSON.stringify(listed.query)})`,
    more: () => filterFacts(context, listed),
  }))
  return listOf(branch, rows, 'No filter loads rows on demand.')
}

const filterTones = { complete: 'good', loading: 'warn', refused: 'bad', uncounted: 'plain' } as const

function filterFacts(context: Context, listed: ListedFilter): Partial<Row> {
  const { subscribers, keptUntilMs, state, reason, rowCount, total } = inspectedFilter(context, listed)
  const rows =
    total === undefined ? counted(rowCount, 'row') : `${rowCount.toLocaleString('en')} of ${counted(total, 'row')}`
  const use = keptUntilMs === undefined ? counted(subscribers, 'subscriber') : `until ${dateText(keptUntilMs)}`
  return { tone: filterTones[state], reason, detail: `${state}, ${rows}, ${use}` }
}

function pendingSection({ context, branch, pendingCount, status }: Shown): readonly Child[] {
  const rows = pendingWorkIn(context).map(work => ({ ...work, text: work.subject, detail: work.operation }))
  const { callsPaused } = status.server
  return [
    callsPaused && tag('p', { class: 'warn' }, lineOf(`Calls are paused: ${callsPaused}`)),
    pendingCount > rows.length && tag('p', {}, note(`The oldest ${rows.length} of ${counted(pendingCount, 'item')}.`)),
    ...listOf(branch, rows, 'Nothing waits for a server.'),
  ]
}

function rejectionsSection({ branch, rejections }: Shown): readonly Child[] {
  const rows = rejections.map((each): Row => ({ ...each, tone: 'bad', text: each.subject, detail: each.operation }))
  return listOf(branch, rows.reverse(), 'Nothing was rejected.')
}

function logSection({ branch, log }: Shown): readonly Child[] {
  const rows = log().map((entry): Row => (entry.kind === 'rejection' ? { ...entry, tone: 'bad' } : entry))
  return listOf(branch, rows.reverse(), 'Nothing has happened since the inspector opened.')
}

function connectionsSection({ context, branch, status }: Shown): readonly Child[] {
  const detail = isSwitchedOff(context) ? 'switched off' : undefined
  const rows: readonly Row[] = [
    ...ownRows(status),
    ...Object.entries(status.refused).map(([text, reason]): Row => ({ kind: 'refused', tone: 'bad', text, reason })),
    ...(context.options.peers ?? []).map(({ label }) => ({ kind: 'transport', text: `${label}`, detail })),
    ...Object.entries(status.engines).map(([role, { label, problem }]) => {
      return { kind: `${role} engine`, text: label, reason: problem, detail }
    }),
    ...Object.entries(status.peers).map(([name, peer]) => peerRow(name, peer)),
  ]
  return listOf(branch, rows, '')
}

function ownRows({ replica, user, userMismatch, storage, members, upload, download }: StoreStatus): readonly Row[] {
  const transfers = Object.entries({ upload, download }).flatMap(([kind, progress]) =>
    progress ? { kind, text: `${counted(progress.doneBytes, 'byte')} of ${counted(progress.totalBytes, 'byte')}` } : [],
  )
  return [
    {
      kind: 'this store',
      text: user === undefined ? replica : `${replica}, user ${preview(user)}`,
      reason: userMismatch && `It belongs to ${userMismatch.owner}, but the credentials are another user's.`,
    },
    {
      kind: 'storage',
      text: storage.kind === 'memory' ? 'none' : storage.label,
      reason: storage.kind === 'failing' ? storage.reason : undefined,
      detail: storage.kind === 'waiting' ? 'held by another tab or process' : undefined,
    },
    ...(members.length > 0 ? [{ kind: 'members', text: members.join(', ') }] : []),
    ...transfers,
  ]
}

function peerRow(text: string, { isConnected, ended, behind, ahead, isSlow, needsUpgrade }: PeerStatus): Row {
  if (!isConnected) return { kind: 'disconnected', tone: 'warn', text, detail: ended }
  const detail = `${counted(behind, 'write')} behind, ${ahead} ahead${isSlow ? ', slow' : ''}`
  return { kind: 'connected', tone: 'good', text, detail, reason: needsUpgrade ? 'It has a newer schema.' : undefined }
}
