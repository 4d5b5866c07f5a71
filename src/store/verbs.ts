/**
 * The store that an application holds: handles by name, and the verbs that concern all data.
 */
import { invariant, named, show } from '../base/error'
import type { OperationId } from '../base/operation-id'
import { failed, mapOutcome, type Outcome, ok } from '../base/outcome'
import { type CausalContext, contextLeq } from '../clock/causal-context'
import type { StructState } from '../crdt/struct'
import { weakerReads } from '../development/weaker-reads'
import { isPlainDatum } from '../node/datum'
import { recordKey } from '../node/disk'
import type { StoreLimits } from '../node/limits'
import type { DataClass } from '../node/node-message'
import { encodePartial, partialRecord } from '../node/partial-codec'
import type { Schema } from '../policy/schema'
import { encode } from '../replica/encode'
import { deltaOf } from '../replica/replica'
import { type Storage, StorageError } from './adapter'
import { boundedHandle } from './bounded-handle'
import { type Core, checkDeadline } from './core'
import { exported, imported } from './exported'
import type { FirstSync } from './first-sync'
import type { AskOptions } from './handles'
import { localHandles } from './local-handle'
import { type Makers, madeWhenRead } from './made-when-read'
import { checkNames } from './options'
import type { LocalPlace, Plan, QuorumPlace, StrongPlace } from './plan'
import { quorumHandle, quorumRegisterHandle } from './quorum-handle'
import type { ReachedOptions } from './receipt'
import { receiptFor, receiptOfOperation } from './receipts'
import { sentence } from './refusals'
import { sessionHandle } from './session-handle'
import type { StoreStatus } from './status'
import type { StoreMembers, StoreMembersValue, StoreVerbs } from './store'
import { registerHandle, strongHandle, updateGroup } from './strong-handle'
import { weakHandle } from './weak-handle'

/** What verbs need besides the core. */
export interface VerbParts {
  readonly core: Core
  readonly status: () => StoreStatus
  readonly firstSync: () => FirstSync
  /** Why this store reaches nobody, if all its connections are refused. */
  readonly refused: () => string | undefined
  readonly permit: StoreVerbs<Schema>['permit']
  readonly close: () => Promise<void>
  readonly limits: StoreLimits
  /** Reads the value of the store, once somebody has asked for it. */
  read: (() => { readonly [name: string]: never }) | undefined
}

/** What makes the stores of a plan. */
const makers = /* @__PURE__ */ new WeakMap<Plan, (parts: VerbParts) => StoreVerbs<Schema>>()

/** The store that an application holds, whose schema is not known here: verbs, and handles by name. */
export function storeOf(parts: VerbParts): StoreVerbs<Schema> {
  const { plan } = parts.core
  const make =
    makers.get(plan) ?? madeWhenRead<VerbParts, StoreVerbs<Schema>>(shownBy, { ...verbs, ...handlesOf(plan) })
  makers.set(plan, make)
  return make(parts)
}

/** What makes the handles of all data, by name. */
function handlesOf({ local, strong, weak, quorum }: Plan): { readonly [name: string]: (parts: VerbParts) => object } {
  const handles: readonly (readonly [string, (core: Core) => object])[] = [
    ...weak.map(place => [place.name, (core: Core) => weakHandle(core, place)] as const),
    ...local.map(place => [place.name, handleOf(place)] as const),
    ...strong.map(place => {
      const make: (core: Core, place: StrongPlace) => object = isPlainDatum(place.type) ? registerHandle : strongHandle
      return [place.name, (core: Core) => make(core, place)] as const
    }),
    ...quorum.map(place => {
      const make: (core: Core, place: QuorumPlace) => object = isPlainDatum(place.datum.type)
        ? quorumRegisterHandle
        : quorumHandle
      return [place.name, (core: Core) => make(core, place)] as const
    }),
  ]
  return Object.fromEntries(handles.map(([name, make]) => [name, ({ core }) => Object.freeze(make(core))]))
}

/** The handle that a datum's guarantee asks for. */
function handleOf(place: LocalPlace): (core: Core) => object {
  const { guarantee } = place.datum
  if (guarantee === 'bounded') return core => boundedHandle(core, place)
  return guarantee === 'session' ? core => sessionHandle(core, place) : localHandles(place)
}

const readerOf = (parts: VerbParts): (() => { readonly [name: string]: never }) => {
  parts.read ??= storeValue(parts.core)
  return parts.read
}

function shownBy(parts: VerbParts): StoreVerbs<Schema>['value'] {
  const value = readerOf(parts)()
  return weakerReads.read === undefined ? value : reportedValue(parts.core.plan, value)
}

/** What makes the verbs of a store. */
const verbs: Makers<VerbParts, StoreVerbs<Schema>> = {
  subscribe: parts => parts.core.watchers.watch(readerOf(parts)).subscribe,
  transaction:
    ({ core }) =>
    (of, recipe) => {
      invariant(of === 'eventual' || of === 'causal', 'argument', () => {
        return `Transaction: expected the class "eventual" or "causal", got ${show(of)}. Strong data of one group: update.`
      })
      return receiptFor(core, changeAll(core, of, recipe as (edit: object) => unknown))
    },
  update:
    ({ core }) =>
    async (names, f, options) => {
      const places = groupOf(core, names as readonly string[])
      return updateGroup(core, places, f as never, options) as Promise<Outcome<never>>
    },
  receipt:
    ({ core }) =>
    operation =>
      receiptOfOperation(core, operation),
  status: parts => () => parts.status(),
  subscribeStatus: parts => parts.core.watchers.watch(() => parts.status()).subscribe,
  synced: parts => options => synced(parts, options),
  members: ({ core }) => membersOf(core),
  export:
    ({ core }) =>
    () =>
      exported(core),
  import:
    ({ core, limits }) =>
    bytes =>
      imported(core, bytes, limits, 'join'),
  offer:
    ({ core, limits }) =>
    bytes =>
      imported(core, bytes, limits, 'offer'),
  backup:
    ({ core }) =>
    into =>
      backup(core, into),
  permit: parts => (peer, permissions) => {
    parts.core.assertOpen()
    parts.permit(peer, permissions)
  },
  close: parts => () => parts.close(),
}

/** Changes fields of a class. Of a refused value the error names the fields that had been used until then. */
function changeAll(core: Core, of: DataClass, recipe: (edit: object) => unknown): OperationId | undefined {
  const used = new Set<string | symbol>()
  const get = (edit: object, name: string | symbol): unknown => {
    used.add(name)
    return Reflect.get(edit, name)
  }
  return named(
    () => [...used].map(String).join(' or '),
    () => core.change(of, (edit: object) => recipe(new Proxy(edit, { get }))),
  )
}

/** What all local data show: made again only when one of the two classes has changed. */
function storeValue(core: Core): () => { readonly [name: string]: never } {
  let last: readonly unknown[] = []
  let value: { readonly [name: string]: never } = {}
  return () => {
    const now = [core.state().eventual.sync.replica.state, core.state().causal.sync.replica.state]
    if (now.every((part, i) => part === last[i])) return value
    last = now
    const entries = core.plan.local.map(({ name, of, at, type }) => {
      return [name, type.view((core.state()[of].sync.replica.state as StructState)[at])] as const
    })
    const isSame = entries.every(([name, part]) =>
      Object.is((value as { readonly [name: string]: unknown })[name], part),
    )
    if (!isSame || Object.keys(value).length === 0) value = Object.freeze(Object.fromEntries(entries)) as typeof value
    return value
  }
}

const proxies = /* @__PURE__ */ new WeakMap<object, object>()

/** The value of a store as the function of a strong change gets it: the same, but that reads of its fields are reported. */
function reportedValue<V extends object>({ local }: Plan, value: V): V {
  const get = (value: object, name: string | symbol): unknown => {
    const place = local.find(place => place.name === name)
    if (place !== undefined) weakerReads.read?.(place.name, place.datum.guarantee)
    return Reflect.get(value, name)
  }
  const proxy = proxies.get(value) ?? new Proxy(value, { get })
  proxies.set(value, proxy)
  return proxy as V
}

function groupOf({ plan, strong }: Core, names: readonly string[]): readonly StrongPlace[] {
  const places = names.map(name => plan.strong.find(place => place.name === name && isPlainDatum(place.type)))
  const keys = new Set(places.map(place => place?.key))
  const canBeMany = strong?.engine.isTransactional === true
  invariant(keys.size >= 1 && (keys.size === 1 || canBeMany) && !keys.has(undefined), 'argument', () => {
    return `Update: expected the names of strong registers of one group, got ${show(names)}. Several groups at once take an engine with transactions, such as etcd or PostgreSQL.`
  })
  return places as readonly StrongPlace[]
}

async function synced(parts: VerbParts, { deadline, signal }: ReachedOptions = {}): Promise<Outcome<StoreStatus>> {
  const { core } = parts
  core.assertOpen()
  checkDeadline(deadline)
  // It is tried again, so with a deadline it may still be let in.
  const isPatient = deadline !== undefined || signal !== undefined
  const isAnswered = ownChanges(parts)
  return core.waiters.wait<StoreStatus>({
    check() {
      const problem = parts.refused()
      if (problem !== undefined)
        return isPatient ? undefined : failed(`The connection is refused: ${sentence(problem)}`)
      return parts.firstSync().isDone && isAnswered() ? ok(parts.status()) : undefined
    },
    over(reason) {
      const { from, missing } = parts.firstSync()
      if (from === undefined) return failed(`No peer was heard.${core.refusal()} ${reason}`)
      const problem = parts.refused()
      if (problem !== undefined) return failed(`The connection is refused: ${sentence(problem)} ${reason}`)
      const isNewer = parts.status().peers[from]?.needsUpgrade === true
      const why = isNewer ? ' They are of a newer schema: update this program.' : ''
      return failed(`${missing} writes of ${from} are not here.${why} ${reason}`)
    },
    deadline,
    signal,
  })
}

/** How long a peer may take to acknowledge changes. One of an older schema never acknowledges what it does not know. */
const answerMs = 2000

/**
 * Whether the peer of the first sync has answered to what is here now: it may refuse these changes, and the connection with them. A peer that
 * is not connected, or does not answer in time, is not waited for.
 */
function ownChanges(parts: VerbParts): () => boolean {
  const { core } = parts
  const classes = ['eventual', 'causal'] as const
  const before = classes.map(of => core.state()[of].sync.replica.seen)
  let isLate = false
  let isWaiting = false
  return () => {
    const { from = '' } = parts.firstSync()
    const isAcknowledged = classes.every((of, i) => {
      const peer = core.state()[of].sync.peers.get(from)
      return peer === undefined || contextLeq(before[i] as CausalContext, peer.seen)
    })
    if (isAcknowledged || isLate || parts.status().peers[from]?.isConnected !== true) return true
    if (!isWaiting)
      core.clock.after(
        answerMs,
        () => {
          isLate = true
          core.waiters.settle()
        },
        false,
      )
    isWaiting = true
    return false
  }
}

function membersOf(core: Core): StoreMembers {
  const ask = async (
    add: readonly string[],
    remove: readonly string[],
    options: AskOptions = {},
  ): Promise<Outcome<StoreMembersValue>> => {
    checkNames(add)
    checkNames(remove)
    const outcome = await core.ask({ kind: 'members', add, remove }, options)
    return mapOutcome(outcome, reply => {
      const { epoch, members } = reply as Extract<typeof reply, { kind: 'members' }>
      return { epoch, members }
    })
  }
  return Object.freeze({
    list: options => ask([], [], options),
    add: (names, options) => ask(names, [], options),
    remove: (names, options) => ask([], names, options),
  } satisfies StoreMembers)
}

async function backup(core: Core, into: Storage): Promise<void> {
  core.assertOpen()
  const { plan } = core
  const records = (['eventual', 'causal'] as const).map(of => {
    return { key: recordKey(of, 1), value: encode(plan[of], deltaOf(core.state()[of].sync.replica)) }
  })
  // Who opens the copy must know what it lacks.
  const { partial } = core.state()
  if (partial.lacks.length > 0) records.push({ key: partialRecord, value: encodePartial(partial) })
  const session = await into.open()
  if (!('records' in session)) throw new StorageError('locked', `The storage ${into.label} is held by another.`)
  try {
    if (session.records.size > 0 || session.damaged.length > 0)
      throw new StorageError('failed', `The storage ${into.label} is not empty. Back up into a new one.`)
    await session.write(records)
  } finally {
    await session.close()
  }
}
