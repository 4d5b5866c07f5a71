/**
 * Caches the quorum maps and sets that a node has read, so that members send it only newer changes.
 *
 * The cache is the join of all answers and of the node's acknowledged changes, with the version of each member. It
 * never replaces an answer: every operation queries a quorum.
 */

import { contextLeq, emptyContext, joinContexts } from '../../clocks/causal-context'
import { DecodeError } from '../../codec/format'
import { memoByIdentity } from '../../core/base/memo'
import { champSet } from '../../core/collections/champ'
import { votersOf } from '../../protocol/base/members'
import { knowsTransfers } from '../../protocol/base/traffic'
import { nowMs } from '../../protocol/kernel/effects'
import { schemasOf } from '../../protocol/state/schema-state'
import type { Versioning } from '../../quorum/protocols/versioning'
import type { AnyCrdt, Schemas } from '../../types/contract'
import { lastValueOf, type WithLastValues } from '../live/last-values'
import { firstPieceMs, isInTransit } from '../membership/in-transit'
import { connectionOf, isVoter } from '../membership/operations'
import { appended, isOvergrown, logOf, ownTail, RowLog } from '../row-log/row-log'
import { isBytesOrLog, type RegisterValue } from '../strong/register/register-value'
import { type Copy, ifReadable } from './copy'
import {
  changesAfter,
  changesBeyond,
  extended,
  type History,
  historyOf,
  noVersion,
  type Rows,
  shortOnly,
  type Version,
  versionWith,
} from './history'
import { contentIn, type Held, hasLostRows, heldBy, heldWith } from './records'
import { type Answered, type Cache, cacheAt, type QuorumContext, type QuorumField, setQuorum } from './state'

// A subscribed quorum field also keeps its last value on disk, as entries that `live/last-values.ts` saves. A map or
// set is saved as a log of its changes, so a changed row costs only its own bytes.

/** The names of the saved entries. They start with U+0001, so they cannot collide with a strong field. */
const copyEntry = '\u0001copy'
const hashEntry = '\u0001hash'

/** Caches the decoded copy of saved entries by type, so that a live value shares its rows with the read cache. */
const decoded = /* @__PURE__ */ memoByIdentity((_: RegisterValue) => new Map<AnyCrdt, Held>())

/** The size of the rows that each saved snapshot had when this store first held it. */
const contents = /* @__PURE__ */ new WeakMap<Uint8Array, number>()

/** Returns the entries for a copy that was read. They extend those that were saved before, where that is possible. */
export function entriesFor(field: QuorumField, held: Held, before: RegisterValue = {}): RegisterValue {
  const { copy, history } = held
  const { encode } = field.copies
  const log = before[copyEntry]
  const hash = before[hashEntry]
  const changes = history && typeof hash === 'number' ? changesAfter(history, hash) : undefined
  const longer = changes && log instanceof RowLog ? appended(log, changes.map(encode)) : undefined
  const whole = () => (copy === undefined ? null : history ? logOf(encode(copy)) : encode(copy))
  const isKept = longer && !isOvergrown(longer) && !hasLostRows(contents.get(longer.snapshot) ?? 0, held)
  const entries = { [copyEntry]: isKept ? longer : whole(), [hashEntry]: history?.hash ?? null }
  return rememberDecoded(entries, field, held)
}

/** Records the copy that some entries encode, so that they need not be decoded. */
export function rememberDecoded(entries: RegisterValue, { declared }: QuorumField, held: Held): RegisterValue {
  decoded(entries).set(declared.type, held)
  const log = entries[copyEntry]
  if (log instanceof RowLog && !contents.has(log.snapshot)) contents.set(log.snapshot, contentIn(log.snapshot, held))
  return entries
}

/** Returns the copy that some entries encode. Throws `DecodeError`. */
export function heldInEntries(field: QuorumField, entries: RegisterValue, schemas: Schemas | undefined): Held {
  const known = decoded(entries).get(field.declared.type)
  if (known !== undefined) return known
  const saved = entries[copyEntry]
  if (saved !== null && !isBytesOrLog(saved)) throw new DecodeError('type', 0, 'a quorum field', 'a strong field')
  const encoded = saved instanceof RowLog ? [saved.snapshot, ...ownTail(saved).patches] : saved ? [saved] : []
  const copies = encoded.map((bytes): Copy => field.copies.decode(bytes, {}, schemas))
  const held = heldWith(field, { copy: undefined }, copies)
  rememberDecoded(entries, field, held)
  return held
}

/** A member's answer to a read, in the form that counts towards the quorum. */
export interface Finding {
  /** The cache after this answer. A read returns the whole cache, so it repairs members that lack any of it. */
  readonly history: History
  /** The hash of the member's version. */
  readonly hash: number
}

/**
 * Merges two answers. Each holds a state of the same cache, which only grows, so the later state contains the earlier.
 */
export const joinFindings: Versioning<Finding> = (held, offered) => {
  const history = contextLeq(offered.history.seen, held.history.seen) ? held.history : offered.history
  return held.hash === history.hash && held.history === history ? held : { history, hash: history.hash }
}

const emptyCache = (type: AnyCrdt): Cache => ({ history: historyOf(type), members: new Map(), assumed: noVersion })

function put(context: QuorumContext, key: string, cache: Cache): void {
  setQuorum(context, { caches: champSet(context.quorum.caches, key, cache) })
}

const lastAnswer = (context: QuorumContext, key: string, member: string): Answered | undefined =>
  cacheAt(context, key)?.members.get(member)

function putMember(
  context: QuorumContext,
  key: string,
  member: string,
  answered: Answered,
  cache = cacheAt(context, key) as Cache,
): void {
  put(context, key, { ...cache, members: new Map(cache.members).set(member, answered) })
}

/**
 * Returns the cache of a field. It starts from a member's own copy, or else from the last value that was saved for
 * subscribers.
 */
function cacheOf(context: QuorumContext, key: string, field: QuorumField): Cache {
  const known = cacheAt(context, key)
  if (known !== undefined) return known
  const own = heldBy(context, key).history
  const saved = lastValueOf(context as Partial<WithLastValues>, key)
  const history =
    own ??
    (saved && ifReadable(() => heldInEntries(field, saved, schemasOf(context)))?.history) ??
    historyOf(field.declared.type)
  const assumed = { seen: history.seen, hash: history.hash }
  // A saved value counts as every member's last answer, so it is dropped if one of them lacks it.
  const members = new Map((own ? [context.self] : saved ? votersOf(context.members) : []).map(name => [name, assumed]))
  const cache = { history, members, assumed }
  put(context, key, cache)
  return cache
}

/** Returns the versions after which a member is asked for changes. The cache contains them. */
function basesOf({ members, assumed }: Cache, member: string): readonly Version[] {
  const last = members.get(member)
  if (last === undefined) return [assumed]
  return contextLeq(assumed.seen, last.seen) ? [last] : [last, assumed]
}

/**
 * Returns the hashes of the cached versions that a read sends to this member, so that it returns only newer changes.
 *
 * An empty cache loads a large map from one member. The rest are asked only for a short answer, until
 * that member has answered or is silent.
 */
export function knownFor(context: QuorumContext, key: string, field: QuorumField, member: string): readonly number[] {
  const cache = cacheOf(context, key, field)
  const known = basesOf(cache, member).map(({ hash }) => hash)
  if (cache.members.size > 0 || !knowsTransfers(connectionOf(context, member))) return known
  const now = nowMs(context)
  const { name = member, aliveMs: beforeMs = now } = cache.source ?? {}
  const aliveMs = isInTransit(context, name, `read ${key}`) ? now : beforeMs
  put(context, key, { ...cache, source: { name, aliveMs } })
  return name === member || now - aliveMs >= firstPieceMs ? known : shortOnly
}

/** Adds an acknowledged change to the cache, if the field has one, so that members need not send it back. */
export function addWritten(
  context: QuorumContext,
  key: string,
  type: AnyCrdt,
  rows: Rows,
  by: readonly string[],
): void {
  const cache = cacheAt(context, key)
  if (cache === undefined) return
  const history = extended(type, cache.history, rows)
  const { seen, hash } = history
  put(context, key, { ...cache, history, assumed: { seen, hash }, written: { seen: rows.seen, by } })
}

/** The answer of a member to a read. */
export interface Answer {
  /** The hash of the member's version. Earlier releases send none. */
  readonly hash: number | undefined
  /** True if `rows` is the member's whole copy. */
  readonly isWhole: boolean
  /** True if the read has ended, so the answer may predate this node's last change. */
  readonly isLate: boolean
  readonly rows: () => readonly Rows[]
}

/** An answer that does not count. */
export type Unusable =
  /** It does not continue the member's last one. */
  | { readonly kind: 'outdated' }
  /** The member has lost changes. The cache was emptied, or it would show them forever. */
  | { readonly kind: 'reset' }

export type Received = { readonly kind: 'cached'; readonly finding: Finding } | Unusable

/** Adds an answer to the cache. */
export function receiveAnswer(
  context: QuorumContext,
  key: string,
  field: QuorumField,
  member: string,
  { hash, isWhole, isLate, rows }: Answer,
): Received {
  const { type } = field.declared
  const cache = cacheOf(context, key, field)
  const last = cache.members.get(member)
  const bases = basesOf(cache, member)
  const known = [cache.history, ...bases].find(version => version.hash === hash)
  const changes = known ? [] : rows()
  const version = (known ? [known] : isWhole ? [noVersion] : bases)
    .map(base => changes.reduce((sum, { seen }) => versionWith(sum, seen), base))
    .find(each => each.hash === (hash ?? each.hash))
  if (version === undefined) return { kind: 'outdated' }
  const { written } = cache
  const isShort = last !== undefined && !contextLeq(last.seen, version.seen)
  if (isShort || (!isLate && written?.by.includes(member) && !contextLeq(written.seen, version.seen))) {
    put(context, key, emptyCache(type))
    return { kind: 'reset' }
  }
  const history = changes.reduce((sum, each) => extended(type, sum, each), cache.history)
  // Equal versions share one object for their set of change ids, which makes comparing them quick.
  const { seen } = version.hash === history.hash ? history : version
  const assumed = cache.source && cache.members.size === 0 ? { seen, hash: version.hash } : cache.assumed
  const answered = { seen, hash: version.hash, needsWhole: hash === undefined, offered: last?.offered }
  putMember(context, key, member, answered, { ...cache, history, assumed })
  return { kind: 'cached', finding: { history, hash: version.hash } }
}

/** Returns the changes that a member lacks, and the hash of its version; undefined if it needs the whole copy. */
export function repairFor(
  context: QuorumContext,
  key: string,
  member: string,
  history: History,
): { readonly base: number; readonly changes: readonly Rows[] } | undefined {
  const last = lastAnswer(context, key, member)
  const changes = last && !last.needsWhole ? changesBeyond(history, last.seen) : undefined
  return last && changes && { base: last.hash, changes }
}

/**
 * Counts a read that would repair a member in the background, and returns `due` if it should.
 *
 * A repair that has no effect is repeated with exponential backoff, counted in reads. A reader that may not write would
 * otherwise send the same changes after each read.
 */
export function countRepair(context: QuorumContext, key: string, member: string, { seen }: Version): 'due' | 'skipped' {
  const last = lastAnswer(context, key, member)
  if (last === undefined) return 'due'
  const before = last.offered && !contextLeq(last.offered.seen, last.seen) ? last.offered : { seen, reads: 0 }
  putMember(context, key, member, { ...last, offered: { ...before, reads: before.reads + 1 } })
  return (before.reads & (before.reads + 1)) === 0 ? 'due' : 'skipped'
}

/** Notes that a member may no longer have the version that it last answered with. */
export function noteRefusal(context: QuorumContext, key: string, member: string): void {
  const last = lastAnswer(context, key, member)
  if (last) putMember(context, key, member, { ...last, needsWhole: true })
}

/** Forgets the members that have left, and the whole cache if only they had some of it. */
export function dropFormerMembers(context: QuorumContext, key: string, type: AnyCrdt): void {
  const cache = cacheAt(context, key)
  if (cache === undefined) return
  const members = new Map([...cache.members].filter(([name]) => isVoter(context, name)))
  const held = [...members.values()].reduce(
    (sum, { seen }) => joinContexts(sum, seen),
    cache.written?.seen ?? emptyContext(),
  )
  put(context, key, contextLeq(cache.history.seen, held) ? { ...cache, members } : emptyCache(type))
}
