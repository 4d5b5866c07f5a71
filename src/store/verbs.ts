/** Creates the store object that an application holds: one handle per field, and the methods that cover all fields. */

import { type CausalContext, contextLeq, contextsDisjoint } from '../clocks/causal-context'
import { traced, tracedAsync } from '../codec/caller-stack'
import { duration } from '../core/base/duration'
import { invariant, named, show } from '../core/base/error'
import { inspectable } from '../core/base/inspect'
import { memoByIdentity, once } from '../core/base/memo'
import { failed, type OperationId, type Outcome, ok } from '../core/base/outcome'
import { markedAsOurs } from '../core/base/package-copy'
import { weakerReads } from '../development/weaker-reads'
import { shownIn } from '../guarantees/eventual/handle'
import type { StoreMembers, StoreMembersValue } from '../guarantees/membership/handle'
import type { RecoveryRequest } from '../guarantees/recovery/part'
import { runtimeOf, strongCode } from '../guarantees/runtimes'
import { classes, type DataClass } from '../protocol/base/data-class'
import { shownOf } from '../protocol/kernel/outbox-context'
import { awaitsServer, countPending, knownBy, unsentDots } from '../protocol/outbox/client/queries'
import { ownerRecord } from '../runtime/access/owner'
import { privateMapRecord } from '../runtime/access/private-maps'
import { sentence } from '../runtime/connections/refusals'
import { type StoreContext, storeContexts, waitFor } from '../runtime/context'
import { type Loadable, loadAll, NotLoadedError, notLoaded, suspended, withCode } from '../runtime/lazy'
import { type Makers, madeWhenRead, onAccess } from '../runtime/made-when-read'
import { type Plan, shownFields } from '../runtime/plan'
import type { AskOptions, ReachedOptions } from '../runtime/receipt'
import { receiptFor, receiptOfOperation } from '../runtime/receipts'
import type { StoreStatus } from '../runtime/status'
import { notStarted } from '../runtime/waiters'
import type { Schema } from '../schema/schema'
import { exported, imported } from './exported'
import { features } from './features'
import type { OpenStore } from './open-store'
import type { ExportOptions, StoreVerbs } from './store'

/** Stores with the same schema share a factory, and so their getters. */
const factoryOf = /* @__PURE__ */ memoByIdentity((plan: Plan) =>
  madeWhenRead<OpenStore, StoreVerbs<Schema>>(shownBy, { ...verbs, ...handlesOf(plan) }),
)

export const storeOf = (context: OpenStore): StoreVerbs<Schema> => factoryOf(context.plan)(context)

function handlesOf({ fields }: Plan): { readonly [name: string]: (context: OpenStore) => object } {
  return Object.fromEntries(
    shownFields(fields).map(field => {
      const runtime = runtimeOf(field.datum.guarantee)
      return [field.label, context => inspectable(runtime.handle(context, field))]
    }),
  )
}

const readerOf = (context: OpenStore): (() => { readonly [name: string]: never }) => {
  context.read ??= storeValue(context)
  return context.read
}

function shownBy(context: OpenStore): StoreVerbs<Schema>['value'] {
  const value = readerOf(context)()
  return weakerReads.read === undefined ? value : reportedValue(context.plan, value)
}

/** Each method is created on first access. */
const verbs: Makers<OpenStore, StoreVerbs<Schema>> = {
  subscribe: context => context.watchers.watch(readerOf(context)).subscribe,
  transaction: context =>
    traced((of, recipe) => {
      invariant(of === 'eventual' || of === 'causal', 'argument', () => {
        return `Transaction: expected "eventual" or "causal", got ${show(of)}. For strong fields, use store.update().`
      })
      return receiptFor(context, changeAll(context, of, recipe as (edit: object) => unknown))
    }),
  update: context =>
    tracedAsync(
      (names, f, options) =>
        withCode(() =>
          strongCode.get().updateGroup(context, names as readonly string[], f as never, options),
        ) as Promise<Outcome<never>>,
    ),
  receipt: context => operation => receiptOfOperation(context, operation),
  status(context) {
    const status = (): StoreStatus => context.status()
    storeContexts.set(markedAsOurs(status), context)
    return status
  },
  subscribeStatus: context => context.watchers.watch(() => context.status()).subscribe,
  synced: context => tracedAsync(options => synced(context, options)),
  members: membersOf,
  export: context => (options?: ExportOptions) => exported(context, options),
  import: context => traced(bytes => importWithCode(context, bytes, 'join')),
  offer: context => traced(bytes => importWithCode(context, bytes, 'offer')),
  backup: context => async into => {
    context.assertOpen()
    // The store may be changed or closed while the code loads.
    const state = context.state()
    const parts = context.currentNode().shell.parts()
    const more = context.currentNode().peers.access?.privateMaps.map(privateMapRecord) ?? []
    const owner = context.ownership?.owner
    if (owner?.id !== undefined) more.push(ownerRecord(owner))
    return withCode(() => features.backup.get().backup(context.plan, state, parts, into, more))
  },
  permit: context =>
    traced((peer, permissions) => {
      context.assertOpen()
      const { access, links } = context.currentNode().peers
      invariant(
        access?.gate !== undefined,
        'argument',
        () =>
          'permit: this store has no authorize, so a peer would regain full access by reconnecting. ' +
          'Open the store with authorize.',
      )
      access.permit(links, peer, permissions)
    }),
  close: context => () => context.close(),
}

/**
 * A page may have to download the code for unknown fields first. Then the import follows, and its errors go to
 * `onError`.
 */
function importWithCode(context: OpenStore, bytes: Uint8Array, how: 'join' | 'offer'): void {
  try {
    imported(context, bytes, how)
  } catch (error) {
    if (!(error instanceof NotLoadedError)) throw error
    const copy = new Uint8Array(bytes)
    context.imports ??= suspended(context.clock, context.onError)
    context.imports.add(error, () => {
      try {
        importWithCode(context, copy, how)
      } finally {
        context.waiters.settle()
      }
    })
  }
}

/** Runs a transaction. The error for an invalid value names the fields that the recipe had used until then. */
function changeAll(context: StoreContext, of: DataClass, recipe: (edit: object) => unknown): OperationId | undefined {
  const used = new Set<string>()

  return named(
    () => [...used].join(' or '),
    () => context.change(of, (edit: object) => recipe(onAccess(edit, name => used.add(name)))),
  )
}

/** Returns the reader of `store.value`, which rebuilds the object only after a field has changed. */
function storeValue(context: StoreContext): () => { readonly [name: string]: never } {
  let last: readonly unknown[] = []
  let value: { readonly [name: string]: never } = {}
  return () => {
    const now = classes.map(of => shownOf(context.state(), of).state)
    if (now.every((part, i) => part === last[i])) return value
    last = now
    const entries = shownFields(context.plan.local).map(field => [field.label, shownIn(context, field)] as const)
    const isSame = entries.every(([name, part]) =>
      Object.is((value as { readonly [name: string]: unknown })[name], part),
    )
    if (!isSame || Object.keys(value).length === 0) value = Object.freeze(Object.fromEntries(entries)) as typeof value
    return value
  }
}

const proxies = /* @__PURE__ */ new WeakMap<object, object>()

/** Wraps `store.value` during a strong update, so that reading a field logs a warning. */
function reportedValue<V extends object>({ local }: Plan, value: V): V {
  const report = (name: string): void => {
    const field = local.find(({ label }) => label === name)
    if (field !== undefined) weakerReads.read?.(name, field.datum.guarantee)
  }
  const proxy = proxies.get(value) ?? onAccess(value, report)
  proxies.set(value, proxy)
  return proxy as V
}

async function synced(context: OpenStore, options: ReachedOptions = {}): Promise<Outcome<StoreStatus>> {
  // A refused connection is retried, so it may still be accepted before the deadline.
  const isPatient = options.deadline !== undefined || options.signal !== undefined
  let isAnswered: (() => boolean) | undefined
  return waitFor<StoreStatus>(context, options, {
    check() {
      if (context.imports?.isWaiting()) return undefined
      isAnswered ??= ownChanges(context)
      const problem = context.refusals.problem()
      if (problem !== undefined)
        return isPatient ? undefined : failed(`The connection is refused: ${sentence(problem)}`)
      if (context.firstSync().isDone && isAnswered()) return ok(context.status())
      const isStranded = !context.isWaitedFor && awaitsServer(context.state())
      return isStranded ? failed('Changes have not reached the server, and this store has no peers.') : undefined
    },
    over(reason) {
      const { from, missing, isDone } = context.firstSync()
      if (from === undefined) return failed(`No peer has responded.${context.refusal()} ${reason}`)
      const problem = context.refusals.problem()
      if (problem !== undefined) return failed(`The connection is refused: ${sentence(problem)} ${reason}`)
      if (isDone)
        return failed(`${countPending(context.state(), context.plan)} changes have not reached the server. ${reason}`)
      const isNewer = context.status().peers[from]?.needsUpgrade === true
      const why = isNewer ? ' They use a newer schema. Update this application.' : ''
      return failed(`${missing} writes of ${from} have not arrived.${why} ${reason}`)
    },
  })
}

/** How long a peer may take to acknowledge changes. A peer with an older schema may never do so. */
const answerMs = 2000

/**
 * Returns a check that is true once the server has accepted or rejected the changes that are here now.
 *
 * A store that keeps no pending changes for a server waits for the peer of its first sync instead, but only briefly and
 * while that is connected.
 */
function ownChanges(context: OpenStore): () => boolean {
  const before = classes.map(of => shownOf(context.state(), of).seen)
  let isLate = false

  const giveUp = (): void => {
    isLate = true
    context.waiters.settle()
  }
  const startTimer = once(() => context.clock.after(answerMs, giveUp, false))
  return () => {
    const state = context.state()
    if (awaitsServer(state))
      return classes.every((of, i) => contextsDisjoint(before[i] as CausalContext, unsentDots(state, context.plan, of)))
    const { from = '' } = context.firstSync()
    const isAcknowledged = classes.every((of, i) => {
      const peer = state[of].sync.peers.get(from)
      return peer === undefined || contextLeq(before[i] as CausalContext, knownBy(state, of, from, peer.seen))
    })
    if (isAcknowledged || isLate || !context.currentNode().peers.names.has(from)) return true
    startTimer()
    return false
  }
}

function membersOf(context: StoreContext): StoreMembers {
  const ask = async (
    add: readonly string[],
    remove: readonly string[],
    options: AskOptions = {},
  ): Promise<Outcome<StoreMembersValue>> => {
    // The member list is stored like a strong field, so it needs that code too.
    const missing = notLoaded([strongCode, features.members])
    const left = missing.length === 0 ? ok(options) : await loadWithin(context, missing, options)
    return left.kind === 'ok' ? features.members.get().changeMembers(context, add, remove, left.value) : left
  }
  const recover = async (kind: 'catchUp' | 'acceptLoss'): Promise<void> => {
    await features.recovery.load()
    context.take<RecoveryRequest>({ kind })
  }
  return Object.freeze({
    catchUp: () => recover('catchUp'),
    acceptLoss: () => recover('acceptLoss'),
    list: options => ask([], [], options),
    add: tracedAsync((names, options) => ask(names, [], options)),
    remove: tracedAsync((names, options) => ask([], names, options)),
  } satisfies StoreMembers)
}

/** Loads the code of an operation within its deadline. Resolves to its options with the time that is left. */
async function loadWithin(
  context: StoreContext,
  missing: readonly Loadable[],
  options: AskOptions,
): Promise<Outcome<AskOptions>> {
  context.assertOpen()
  const { deadline, operation } = options
  const endMs = deadline === undefined ? undefined : context.clock.monotonicMs() + duration(deadline)
  const over = (reason: string) => notStarted(operation, reason)
  const left = (): AskOptions =>
    endMs === undefined ? options : { ...options, deadline: Math.max(0, endMs - context.clock.monotonicMs()) }
  let outcome: Outcome<AskOptions> | undefined
  void loadAll(missing)
    .then(
      () => ok(left()),
      (error: Error) => over(error.message),
    )
    .then(result => {
      outcome = result
      context.waiters.settle()
    })
  return waitFor(context, options, { check: () => outcome, over })
}
