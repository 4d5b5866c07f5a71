/**
 * Opens a store: acquires the storage, starts a node, connects it, and creates the handles.
 *
 * `supervisor.ts` runs the node, and `verbs.ts` implements the methods of the open store.
 */

import type { OperationId } from '../core/base/operation-id'
import type { Outcome } from '../core/base/outcome'
import { ok } from '../core/base/outcome'
import { runtimes } from '../guarantees/runtimes'
import type { Schema } from '../guarantees/schema'
import type { NodeReply, NodeRequest } from '../node/node-event'
import type { DataClass } from '../node/node-message'
import { classes } from '../node/node-message'
import { hasDots } from '../node/outbox/ledger'
import { reachesServer, unsentDots } from '../node/outbox/queries'
import { schemaStatus } from '../node/schema/status'
import { layoutOf } from '../types/layout'
import type { CheckedSchema } from './checked-schema'
import type { Permissions } from './connections/grant'
import { type Refusals, type RefusalsHost, refusals, rejections } from './connections/refusals'
import { type OwnedContext, type StoreContext, storeContext } from './context'
import type { StoreEngines } from './engines'
import { features } from './features'
import { type FirstSync, type FirstSyncWatch, firstSync } from './first-sync'
import type { Loadable } from './lazy'
import { topologyOf } from './make-node'
import { planOf } from './make-plan'
import { checkOptions, type StoreLimits, type StoreOptions } from './options'
import { type PageEvents, pageEvents } from './page-events'
import type { Plan } from './plan'
import { fieldsWith, labelOf, shownFields } from './plan'
import { type Clock, isDownloaded, logWarning, quietly, reportError, soon, systemClock, systemRandom } from './platform'
import { type Report, report } from './report'
import { type Rights, rightsOf } from './rights'
import type { Rejection } from './rule-check'
import type { StoreStatus } from './status'
import type { ChangedValues, Store, StoreVerbs } from './store'
import { type Supervisor, type SupervisorHost, supervisor } from './supervisor'
import { storeOf, type VerbParts } from './verbs'
import { everyType, versionsOf } from './versions'
import { type Waiters, waiters } from './waiters'
import { watchers } from './watchers'

// A local change costs a few microseconds and waits for nothing. Disk writes and network messages follow in batches.
/**
 * Opens a store with one handle for each field of the schema. The store saves the data and syncs it with its peers.
 *
 * @param schema The fields by name, such as `{ notes: causal(text()) }`. Names of store methods, such as `close`, are reserved.
 * @throws InvariantError `argument` if the schema or an option is invalid. This includes a duplicate member, more than 64 members,
 * quorums that do not overlap, and strong fields whose members are unreachable without `peers`.
 * @throws InvariantError `replica-id` if a name is invalid, or a member's storage has no saved name and needs `replica`.
 * @throws InvariantError `schema` if a migration is impossible, or stored data has other types. Nothing is written then.
 * @throws StorageError `locked` if the storage is in use and cannot wait; `failed` if it cannot be opened.
 * @throws Error if on-demand code cannot be loaded, or a transport fails to start.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const shop = await open({ cart: eventual(addWinsSet<string>()) })
 * shop.cart.change(cart => cart.add('milk'))
 * shop.cart.value.has('milk') // => true
 * await shop.close()
 * ```
 *
 * @see docs/store.md
 */
export async function open<const S>(
  schema: CheckedSchema<S>,
  options: StoreOptions<ChangedValues<NoInfer<S>>> = {},
): Promise<Store<S>> {
  return (await openWithParts(schema as Schema, options as StoreOptions)).store as Store<S>
}

/** An open store, and what the server of a room needs of its inside. */
export interface Opened {
  readonly store: StoreVerbs<Schema>
  readonly context: StoreContext
  readonly supervisor: Supervisor
}

/** Does the work of `open`. A server of rooms passes the name of the `room`. */
export async function openWithParts(schema: Schema, given: StoreOptions, room?: string): Promise<Opened> {
  const plan = planOf(schema)
  checkOptions(given)
  const onError = given.onError ? quietly(given.onError) : reportQuietly
  // Nothing is added to the copy: V8 would give each a hidden class of its own.
  const copy = { ...given }
  const missing = codeFor(plan, copy).filter(code => !code.isLoaded())
  if (missing.length > 0) await Promise.all(missing.map(code => code.load()))
  const observed = copy.observer && features.observer.get()
  const options = observed?.observedOptions(copy, onError) ?? copy
  for (const name of plan.guarantees)
    runtimes[name].code.get().runtime.check?.(fieldsWith(plan, name), plan, options.members ?? [])
  const parts = new OpenStore(plan, options, onError)
  // The check is no operation of the application, so it uses the engine without the observer.
  if (copy.engine?.strong) await parts.engines.strong?.checkTypes(versionsOf(plan), copy.engine.strong)
  await parts.supervisor.begin(room)
  parts.context.undoRecords = parts.supervisor.current().disk.undo
  await parts.engines.begin()?.catch(async error => {
    await parts.close().catch(onError)
    throw error
  })
  const store = storeOf(parts)
  const { context, supervisor } = parts
  return { store: observed?.observedStore(store, schema, options) ?? store, context, supervisor }
}

/** The code of servers and their clients. */
const codeForPeers: readonly Loadable[] = [
  features.peers,
  features.sending,
  features.serving,
  features.deciding,
  features.settling,
]

/** The code that a store needs from its start. */
function codeFor({ guarantees, agreed }: Plan, options: StoreOptions): readonly Loadable[] {
  const { engine, observer, authorize, canApply } = options
  return [
    ...guarantees.map(name => runtimes[name].code),
    // Where code costs no download, so that neither `import` nor a peer waits for it, even under fake timers.
    ...(isDownloaded() ? [] : [everyType, features.offer, ...(options.peers?.length ? codeForPeers : [])]),
    ...(engine?.relay ? codeForPeers : []),
    // Streams, recipes and `canApply` read records of other versions, and cannot wait for code.
    ...(engine?.relay || agreed.some(({ type }) => layoutOf(type)[1]) ? [everyType] : []),
    ...(agreed.length > 0 ? [features.recovery] : []),
    ...(engine === undefined ? [] : [features.engines]),
    ...(observer === undefined ? [] : [features.observer]),
    ...(authorize || canApply ? [features.rules] : []),
  ]
}

/** How long `close` waits for a connected server. */
const drainMs = 3000

const reportQuietly = /* @__PURE__ */ quietly(reportError)

/** The parts of an open store, and what they tell each other. */
class OpenStore implements VerbParts, SupervisorHost, RefusalsHost {
  readonly clock: Clock
  readonly random: () => number
  readonly page: PageEvents
  readonly refusals: Refusals
  readonly rights: Rights
  readonly engines: StoreEngines
  readonly supervisor: Supervisor
  readonly context: OwnedContext
  read: VerbParts['read'] = undefined
  imports: VerbParts['imports'] = undefined
  private readonly caughtUp: FirstSyncWatch
  /** Most stores are never asked for their status. */
  private reported: Report | undefined = undefined
  private told: StoreOptions['onRejected'] = undefined
  private closing: Promise<void> | undefined = undefined

  constructor(
    readonly plan: Plan,
    readonly options: StoreOptions,
    readonly onError: (error: unknown) => void,
  ) {
    const { clock = systemClock, random = systemRandom(), page = pageEvents(), peers = [] } = options
    this.clock = clock
    this.random = random
    this.page = page
    this.refusals = refusals(this)
    this.rights = rightsOf(plan, this)
    this.supervisor = supervisor(this)
    const waiting = waiters(clock)
    this.engines = options.engine === undefined ? noEngines : this.enginesWith(waiting)
    const { strong, relay, caughtUpWith } = this.engines
    this.context = storeContext({
      ...{ plan, clock, page, watchers: watchers(onError), waiters: waiting, rights: this.rights, strong, relay },
      supervisor: this.supervisor,
      onError,
      isWaitedFor: peers.length > 0,
      decides: peers.length === 0 || (options.authorize !== undefined && topologyOf(options).dials === 0),
    })
    if (options.rules && !options.authorize)
      this.context.preview = options.rules.preview(this.context, rejection => this.tell(rejection))
    this.caughtUp = firstSync(peers.length === 0 && relay === undefined, caughtUpWith, plan.causal.children.length > 0)
  }

  get limits(): StoreLimits {
    return this.options.limits ?? {}
  }

  get onRefused(): StoreOptions['onRefused'] {
    return this.options.onRefused
  }

  log(text: string): void {
    logWarning(text)
  }

  /** What is refused, or what this store may change, is another than before. */
  changed(): void {
    soon(() => this.settled())
  }

  settled(): void {
    const { engines, context } = this
    engines.look()
    this.firstSync()
    this.reported?.settle()
    context.waiters.settle()
    context.watchers.tell()
  }

  replied(operation: OperationId, outcome: Outcome<NodeReply>): void {
    this.context.replied(operation, outcome)
  }

  ended(reason: string): void {
    this.context.ended(reason)
  }

  rejected({ peer, of, data, reason, change }: Parameters<SupervisorHost['rejected']>[0]): void {
    const rejection = { by: peer, data: data.map(name => labelOf(this.plan, name)), reason }
    // The change comes from the same module, so that is loaded.
    this.tell(
      change ? features.settling.get().rejected.withChange(rejection, this.plan, of as DataClass, change) : rejection,
    )
  }

  refused(): string | undefined {
    return this.refusals.problem()
  }

  firstSync(): FirstSync {
    return this.caughtUp.look(this.context.state())
  }

  permit(peer: string, permissions: Permissions | boolean): void {
    this.supervisor.current().permit(peer, permissions)
  }

  status(): StoreStatus {
    this.reported ??= this.newReport()
    return this.reported.status()
  }

  close(): Promise<void> {
    const { context, engines, supervisor, imports } = this
    if (imports?.isWaiting())
      return imports.settled().then(() => {
        if (imports.isWaiting() && imports === this.imports)
          this.onError(new Error('Store: closed before an import had its code. Import the data again.'))
        imports.stop()
        this.imports = undefined
        return this.close()
      })
    context.close()
    const end = () => Promise.all([supervisor.end(), engines.relay?.end()])
    this.closing ??= (this.isDrained() ? end() : this.drain().then(end))
      .finally(() => context.waiters.end('The store was closed.'))
      .then(engines.close, engines.close)
    return this.closing
  }

  private isDrained(): boolean {
    const state = this.context.state()
    return !reachesServer(state) || classes.every(of => !hasDots(unsentDots(state, this.plan, of)))
  }

  /** Gives a connected server the time to decide about the pending changes. */
  private drain(): Promise<unknown> {
    const done = ok(undefined)
    const check = () => (this.isDrained() ? done : undefined)
    return this.context.waiters.wait({ check, over: () => done, deadline: drainMs, signal: undefined })
  }

  private tell(rejection: Rejection): void {
    this.told ??= rejections(this.options, this.onError, logWarning)
    this.told(rejection)
  }

  private enginesWith(waiters: Waiters): StoreEngines {
    return features.engines.get().enginesOf({
      ...{ plan: this.plan, options: this.options, clock: this.clock, random: this.random, onError: this.onError },
      waiters,
      translator: versionsOf(this.plan).translator,
      refused: (from, reason) => this.refusals.refuse(from, reason),
      context: {
        state: <Added>() => this.context.state<Added>(),
        self: () => this.context.self(),
        take: request => this.context.take<NodeRequest>(request),
      },
      settled: () => this.settled(),
    })
  }

  private newReport(): Report {
    const { clock, plan, context, supervisor, refusals, rights, engines } = this
    return report({
      clock,
      types: plan,
      local: shownFields(plan.local),
      self: () => context.self(),
      state: () => context.state(),
      storage: () => supervisor.storage(),
      firstSync: () => this.firstSync(),
      connected: () => supervisor.current().connected,
      isSlow: peer => supervisor.current().isSlow(peer),
      ended: peer => supervisor.current().ended(peer),
      heardMs: peer => supervisor.current().heardMs(peer),
      refused: () => refusals.now(),
      isRefusedForGood: () => refusals.isFinal(),
      user: () => rights.grant?.user,
      readOnly: () => rights.readOnly(),
      schema: () => schemaStatus(context.state(), plan, versionsOf(plan).usedTranslator(), name => labelOf(plan, name)),
      engines: engines.status,
      isInStream: () => engines.relay?.isEqual() ?? false,
    })
  }
}

/** The engines of all stores without any. */
const noEngines: StoreEngines = {
  strong: undefined,
  relay: undefined,
  begin: () => undefined,
  look() {},
  status: () => ({}),
  caughtUpWith: () => undefined,
  async close() {},
}
