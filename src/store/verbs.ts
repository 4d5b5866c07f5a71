/** Creates the store object that an application holds: one handle per field, and the methods that cover all fields. */

import { type CausalContext, contextLeq, contextsDisjoint } from '../clocks/causal-context'
import { duration } from '../core/base/duration'
import { invariant, named, show } from '../core/base/error'
import type { OperationId } from '../core/base/operation-id'
import { failed, type Outcome, ok, unknown } from '../core/base/outcome'
import { weakerReads } from '../development/weaker-reads'
import type { StoreMembers, StoreMembersValue } from '../guarantees/membership/handle'
import type { RecoveryRequest } from '../guarantees/recovery/part'
import { runtimes, strongCode } from '../guarantees/runtimes'
import { classes, type DataClass } from '../node/node-message'
import { shownOf } from '../node/outbox/context'
import { awaitsServer, countPending, knownBy, unsentDots } from '../node/outbox/queries'
import type { Schema } from '../schema/schema'
import { fieldView } from '../types/contract'
import type { StructState } from '../types/struct'
import { sentence } from './connections/refusals'
import type { StoreContext } from './context'
import { features } from './features'
import type { Lazy } from './lazy'
import { NotLoadedError, suspended, withCode } from './lazy'
import { type Makers, madeWhenRead } from './made-when-read'
import type { OpenStore } from './open-store'
import { exported, imported } from './persistence/exported'
import type { Plan } from './plan'
import { shownFields } from './plan'
import type { AskOptions, ReachedOptions } from './receipt'
import { receiptFor, receiptOfOperation } from './receipts'
import type { StoreStatus } from './status/status'
import type { ExportOptions, StoreVerbs } from './store'
import { checkDeadline } from './waiters'

/** The context behind each store, by its `status`, which copies and proxies of the store share. */
export const storeContexts: WeakMap<object, StoreContext> = /* @__PURE__ */ new WeakMap()

/** Stores with the same plan share a factory, and so their getters. */
const makers = /* @__PURE__ */ new WeakMap<Plan, (context: OpenStore) => StoreVerbs<Schema>>()

export function storeOf(context: OpenStore): StoreVerbs<Schema> {
  const { plan } = context
  const make =
    makers.get(plan) ?? madeWhenRead<OpenStore, StoreVerbs<Schema>>(shownBy, { ...verbs, ...handlesOf(plan) })
  makers.set(plan, make)
  return make(context)
}

function handlesOf({ fields }: Plan): { readonly [name: string]: (context: OpenStore) => object } {
  return Object.fromEntries(
    shownFields(fields).map(field => {
      const { runtime } = runtimes[field.datum.guarantee].code.get()
      return [field.label, context => Object.freeze(runtime.handle(context, field))]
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
  transaction: context => (of, recipe) => {
    invariant(of === 'eventual' || of === 'causal', 'argument', () => {
      return `Transaction: expected "eventual" or "causal", got ${show(of)}. For strong fields, use store.update().`
    })
    return receiptFor(context, changeAll(context, of, recipe as (edit: object) => unknown))
  },
  update: context => (names, f, options) =>
    withCode(() => strongCode.get().updateGroup(context, names as readonly string[], f as never, options)) as Promise<
      Outcome<never>
    >,
  receipt: context => operation => receiptOfOperation(context, operation),
  status(context) {
    const status = (): StoreStatus => context.status()
    storeContexts.set(status, context)
    return status
  },
  subscribeStatus: context => context.watchers.watch(() => context.status()).subscribe,
  synced: context => options => synced(context, options),
  members: context => membersOf(context),
  export: context => (options?: ExportOptions) => exported(context, options),
  import: context => bytes => importWithCode(context, bytes, 'join'),
  offer: context => bytes => importWithCode(context, bytes, 'offer'),
  backup: context => async into => {
    context.assertOpen()
    // The store may be changed or closed while the code loads.
    const [state, parts] = [context.state(), context.currentNode().shell.parts()]
    return withCode(() => features.backup.get().backup(context.plan, state, parts, into))
  },
  permit: context => (peer, permissions) => {
    context.assertOpen()
    const { access, links } = context.currentNode().peers
    invariant(access?.gate !== undefined, 'argument', () => {
      return 'permit: this store has no authorize, so a peer would regain full access by reconnecting. Open the store with authorize.'
    })
    access.permit(links, peer, permissions)
  },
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
  const used = new Set<string | symbol>()
  const get = (edit: object, name: string | symbol): unknown => {
    used.add(name)
    return Reflect.get(edit, name)
  }
  return named(
    () => [...used].map(String).join(' or '),
    () => context.change(of, (edit: object) => recipe(new Proxy(edit, { get }))),
  )
}

/** Returns the reader of `store.value`, which rebuilds the object only after a field has changed. */
function storeValue(context: StoreContext): () => { readonly [name: string]: never } {
  let last: readonly unknown[] = []
  let value: { readonly [name: string]: never } = {}
  return () => {
    const now = [shownOf(context.state(), 'eventual').state, shownOf(context.state(), 'causal').state]
    if (now.every((part, i) => part === last[i])) return value
    last = now
    const entries = shownFields(context.plan.local).map(({ label, of, at }) => {
      return [label, fieldView(context.plan[of], shownOf(context.state(), of).state as StructState, at)] as const
    })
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
  const get = (value: object, name: string | symbol): unknown => {
    const place = local.find(place => place.label === name)
    if (place !== undefined) weakerReads.read?.(place.label, place.datum.guarantee)
    return Reflect.get(value, name)
  }
  const proxy = proxies.get(value) ?? new Proxy(value, { get })
  proxies.set(value, proxy)
  return proxy as V
}

async function synced(context: OpenStore, { deadline, signal }: ReachedOptions = {}): Promise<Outcome<StoreStatus>> {
  context.assertOpen()
  checkDeadline(deadline)
  // A refused connection is retried, so it may still be accepted before the deadline.
  const isPatient = deadline !== undefined || signal !== undefined
  let isAnswered: (() => boolean) | undefined
  return context.waiters.wait<StoreStatus>({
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
      const { from, missing } = context.firstSync()
      if (from === undefined) return failed(`No peer has responded.${context.refusal()} ${reason}`)
      const problem = context.refusals.problem()
      if (problem !== undefined) return failed(`The connection is refused: ${sentence(problem)} ${reason}`)
      if (context.firstSync().isDone)
        return failed(`${countPending(context.state(), context.plan)} changes have not reached the server. ${reason}`)
      const isNewer = context.status().peers[from]?.needsUpgrade === true
      const why = isNewer ? ' They use a newer schema. Update this application.' : ''
      return failed(`${missing} writes of ${from} have not arrived.${why} ${reason}`)
    },
    deadline,
    signal,
  })
}

/** How long a peer may take to acknowledge changes. One of an older schema never acknowledges what it does not know. */
const answerMs = 2000

/**
 * Returns a check that is true once the server has decided about the changes that are here now.
 *
 * A store without an outbox waits for the peer of its first sync instead, but only briefly and while that is connected.
 */
function ownChanges(context: OpenStore): () => boolean {
  const before = classes.map(of => shownOf(context.state(), of).seen)
  let isLate = false
  let isWaiting = false
  return () => {
    const state = context.state()
    if (awaitsServer(state))
      return classes.every((of, i) => contextsDisjoint(before[i] as CausalContext, unsentDots(state, context.plan, of)))
    const { from = '' } = context.firstSync()
    const isAcknowledged = classes.every((of, i) => {
      const peer = context.state()[of].sync.peers.get(from)
      return peer === undefined || contextLeq(before[i] as CausalContext, knownBy(state, of, from, peer.seen))
    })
    if (isAcknowledged || isLate || !context.currentNode().peers.names.has(from)) return true
    if (!isWaiting)
      context.clock.after(
        answerMs,
        () => {
          isLate = true
          context.waiters.settle()
        },
        false,
      )
    isWaiting = true
    return false
  }
}

function membersOf(context: StoreContext): StoreMembers {
  const ask = async (
    add: readonly string[],
    remove: readonly string[],
    options: AskOptions = {},
  ): Promise<Outcome<StoreMembersValue>> => {
    // The members are a register of strong data.
    const missing = [strongCode, features.members].filter(code => !code.isLoaded())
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
    add: (names, options) => ask(names, [], options),
    remove: (names, options) => ask([], names, options),
  } satisfies StoreMembers)
}

/** Loads the code of an operation within its deadline. Resolves to its options with the time that is left. */
async function loadWithin(
  context: StoreContext,
  missing: readonly Lazy<unknown>[],
  options: AskOptions,
): Promise<Outcome<AskOptions>> {
  context.assertOpen()
  const { deadline, signal, operation } = options
  const endMs = deadline === undefined ? undefined : context.clock.monotonicMs() + duration(deadline)
  const over = (reason: string): Outcome<never> =>
    operation === undefined ? failed(reason) : unknown(operation, reason)
  const left = (): AskOptions =>
    endMs === undefined ? options : { ...options, deadline: Math.max(0, endMs - context.clock.monotonicMs()) }
  let outcome: Outcome<AskOptions> | undefined
  void Promise.all(missing.map(code => code.load()))
    .then(
      () => ok(left()),
      (error: Error) => over(error.message),
    )
    .then(result => {
      outcome = result
      context.waiters.settle()
    })
  return context.waiters.wait({ check: () => outcome, over, deadline, signal })
}
