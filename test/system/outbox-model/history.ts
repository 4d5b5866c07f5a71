// The record of a run for the oracle: the changes, their reported outcomes, and the faults that may excuse a loss. A
// *token* is a unique value that one edit writes.

import type { OperationId, Outcome } from 'meldkit'
import type { Plan } from './app-schedule'
import type { Rows } from './queries'
import type { DataClass, Role } from './schedule'
import { type Counts, withoutPadding } from './tokens'
import type { Member } from './window-kinds'

/** One opening of a store in a tab or on the server. */
export interface Instance {
  readonly by: string
  /** The user, or `server`. */
  readonly user: string
  /** The version of its schema. */
  readonly version: number
  readonly onDemand?: readonly string[] | undefined
  /** True while it runs, and after it has closed with its disk. */
  survives: boolean
  /** True if it has ended without `close`, so that its promises never settle. */
  isKilled?: boolean
  /** True if its storage was evicted, and it may not have noticed that yet. */
  isEvicted?: boolean
  /** True if its tab was suspended or frozen. */
  hasSlept?: boolean
  /** True for the last opening, when all faults are long over. */
  readonly isLast: boolean
  /** The operation of each call of `onRejected`, if it names one. */
  readonly rejections: (string | undefined)[]
}

/** The effect of a change on one field, as its author saw it. */
export interface Effect {
  readonly field: string
  readonly adds: readonly string[]
  readonly removes: readonly string[]
  /** The existing elements that it edits, moves or deletes. */
  readonly touches: readonly string[]
  /** The tokens that its author saw afterwards, in their order. */
  readonly order: readonly string[]
  /** The key that it overwrites, in a map. */
  readonly slot: string
}

export interface Answer {
  readonly level: 'accepted' | 'all'
  readonly kind: 'ok' | 'failed'
  /** Empty unless it failed. */
  readonly reason: string
  /** True if it may come from an edge server, and so is not final. */
  readonly isProvisional: boolean
  readonly atMs: number
  readonly to: Instance
}

export interface Change {
  readonly number: number
  readonly instance: Instance
  readonly atMs: number
  readonly of: DataClass
  readonly operation: string
  /** For an undo or redo: the changes that it may revert. */
  readonly reverts: readonly Change[] | undefined
  readonly effects: readonly Effect[]
  /** The fields that it writes without changing a token, as a reset of a counter at 0 does. */
  silentFields?: readonly string[]
  /** The rows that its author did not have before, by `keyOf`. */
  newRows?: readonly string[]
  /** True once a receipt has reported that the server lost it. */
  isReportedLost?: boolean
  /** True once a receipt has reported that the server refused it without a verdict. */
  isReportedDropped?: boolean
  /** When a server first rejected it. No client may have learned of that. */
  voidedMs?: number
  /** When `onRejected` first named it, in any tab, and with which reason. */
  rejection?: { readonly atMs: number; readonly reason: string }
  /** The reasons in all tabs. Only the one that has submitted it may know the server's. */
  reasons?: readonly string[]
  readonly answers: Answer[]
  /** True once the disk of its author has it. */
  isSaved: boolean
  /** The stores that have shown one of its tokens, each with the first time. */
  readonly shownBy: Map<Instance, number>
}

/** A call of an action. */
export interface Call {
  readonly number: number
  readonly instance: Instance
  readonly atMs: number
  readonly isQueued: boolean
  readonly plan: Plan
  /** Undefined if it failed at once. */
  readonly operation: OperationId | undefined
  /** The number of the last change before it. */
  readonly changesBefore: number
  readonly results: { readonly outcome: Outcome<number>; readonly to: Instance; readonly atMs: number }[]
}

/** One run of an action, which the server may not have saved. */
export interface ActionRun {
  readonly number: number
  readonly call: Call
  readonly atMs: number
  /** The tokens that it saw in each field. */
  readonly seen: ReadonlyMap<string, Counts>
}

/** The server lost what it had not saved by `keptMs`. */
export interface Loss {
  readonly atMs: number
  readonly keptMs: number
  readonly isCrash: boolean
  /** The changes that were surely still in an outbox. */
  readonly pending?: readonly string[]
}

/** A read rule hid a row from a user. */
export interface Denial {
  readonly user: string
  readonly field: string
  readonly key: string
  readonly atMs: number
}

/** The maps with rows and the memberships, as one server had them for a while. */
export interface RoomVersion {
  readonly by: string
  readonly maps: Readonly<Record<string, Rows>>
  readonly fromMs: number
  toMs: number
}

/** The write rule of comments has read the membership of a user. A deletion has no token. */
export interface Judgment {
  readonly user: string | undefined
  readonly token: string | undefined
  readonly member: Member | undefined
}

export interface Grant {
  readonly user: string
  readonly role: Role
  readonly fromMs: number
}

export const findingKinds = [
  'lost',
  'doubled',
  'revived',
  'ghost',
  'forbidden',
  'collateral',
  'torn',
  'misplaced',
  'false receipt',
  'untold',
  'diverged',
  'leak',
  'gap',
  'wrong total',
  'orphan',
  'misjudged',
  'wrong user',
  'stalled',
  'unfinished',
  'unsent',
  'storm',
  'second tab',
  'leftover',
  'early result',
  'out of order',
  /** A step leaves a state that is not legal (`test/system/invariants/`). */
  'invariant',
  'error',
] as const

export interface Finding {
  readonly kind: (typeof findingKinds)[number]
  readonly text: string
}

export interface History {
  readonly changes: Change[]
  readonly losses: Loss[]
  /** The times of `acceptLoss`. */
  readonly acceptedLosses: number[]
  /** Each status of a tab that has had `callsPaused`. */
  readonly pauses: { readonly user: string; readonly atMs: number }[]
  /** The lost rows that `onRejected` has received, as text. */
  readonly reports: { readonly user: string; readonly text: string }[]
  readonly calls: Call[]
  readonly runs: ActionRun[]
  /** Each has deleted the data on a user's device. */
  readonly signOuts: { readonly user: string; readonly atMs: number }[]
  /** Each undo or redo that wrote something: what it may have reverted, and the tokens of each field afterwards. */
  readonly undos: { readonly changes: readonly Change[]; readonly shown: ReadonlyMap<string, Counts> }[]
  readonly grants: Grant[]
  /** The warnings that the stores have logged. */
  readonly warnings: readonly string[]
  /** The elements that a token has been inside, by `keyOf`. */
  readonly parents: Map<string, Set<string>>
  /** The change that first wrote a token, by `keyOf`. */
  readonly creators: Map<string, Change>
  /** The owners of the rows that have shown a token, by `keyOf`. */
  readonly owners: Map<string, Set<string>>
  readonly denials: Denial[]
  /** Only schedules with windows record them. */
  readonly versions: RoomVersion[]
  /** The rows that a store has kept only for its pending changes, by `keyOf`. */
  readonly keptRows: Set<string>
  readonly judgments: Judgment[]
  /** The comments and pins, by their tokens. */
  readonly childRows: Map<string, unknown>
  /** The memberships that their authors have shown, by their tokens. */
  readonly members: Map<string, Member>
  /** The keys that a user has learned outside of the store, by `keyOf(user, key)`. */
  readonly knownKeys: Set<string>
  readonly findings: Finding[]
  /** How often each feature, fault and limit occurred. */
  readonly statistics: Map<string, number>
  readonly trace: string[]
  readonly log: (text: string) => void
  readonly count: (what: string) => void
  readonly find: (kind: Finding['kind'], text: string) => void
}

/** Counts the answers to a repair that disagrees with the server about a change. */
export const otherVerdicts = 'repair refused for other verdicts'

export const keyOf = (field: string, token: string): string => `${field} ${token}`

export function newHistory(now: () => number, warnings: readonly string[]): History {
  const history: History = {
    ...{ changes: [], losses: [], undos: [], grants: [], warnings, findings: [], trace: [] },
    ...{ parents: new Map(), creators: new Map(), statistics: new Map() },
    ...{ owners: new Map(), denials: [], knownKeys: new Set() },
    ...{ versions: [], keptRows: new Set(), judgments: [], childRows: new Map(), members: new Map() },
    ...{ acceptedLosses: [], pauses: [], reports: [], calls: [], runs: [], signOuts: [] },
    log: text => void history.trace.push(`${String(now()).padStart(7)} ms  ${withoutPadding(text)}`),
    count: what => void history.statistics.set(what, (history.statistics.get(what) ?? 0) + 1),
    find(kind, whole) {
      const text = withoutPadding(whole)
      if (history.findings.some(finding => finding.text === text)) return
      history.findings.push({ kind, text })
      history.log(`WRONG ${kind}: ${text}`)
    },
  }
  return history
}

/** Returns the keys of the rows that have a title. */
export const createdKeys = ({ changes }: History, name: string): string[] => [
  ...new Set(
    changes.flatMap(({ effects }) => effects.flatMap(({ field, slot }) => (field === name && slot[2] ? slot : []))),
  ),
]

export const mayRead = ({ read }: Role, field: string): boolean => read?.includes(field) ?? true
export const mayWrite = (role: Role, field: string): boolean =>
  mayRead(role, field) && (role.write?.includes(field) ?? true)

/** Returns the roles that a user had between two times. The server may do everything. */
export function rolesOf({ grants }: History, user: string, fromMs: number, toMs = Number.POSITIVE_INFINITY): Role[] {
  const own = grants.filter(grant => grant.user === user)
  if (own.length === 0) return [{}]
  return own
    .filter((grant, at) => grant.fromMs <= toMs && (own[at + 1]?.fromMs ?? fromMs) >= fromMs)
    .map(({ role }) => role)
}

export const callText = ({ number, instance, isQueued, plan }: Call): string =>
  `call ${number} (${instance.by}, ${isQueued ? 'queued' : 'plain'}, ${plan})`

export function changeText({ number, instance, effects, reverts, operation }: Change): string {
  const parts = effects.map(({ field, adds, removes, touches, slot }) =>
    [
      slot ? `${field}/${slot}` : field,
      ...adds.map(token => `+${token}`),
      ...removes.map(token => `-${token}`),
      ...touches.map(token => `~${token}`),
    ].join(' '),
  )
  return `#${number} (${instance.by}, ${operation}${reverts ? ', undo or redo' : ''}: ${parts.join(', ')})`
}
