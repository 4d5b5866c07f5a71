/**
 * Opens a store: acquires the storage, starts a node, connects it, and creates the handles.
 *
 * `open-store.ts` holds its parts, and `verbs.ts` implements the methods of the open store.
 */

import { callSite, withCaller } from '../codec/caller-stack'
import { runtimeOf, runtimes, strongCode } from '../guarantees/runtimes'
import { type Loadable, loadAll, notLoaded, within } from '../runtime/lazy'
import { checkOptions, type StoreOptions } from '../runtime/options'
import { fieldsWith, type Plan } from '../runtime/plan'
import { isDownloaded, quietly, reportError, systemClock } from '../runtime/platform'
import type { Schema } from '../schema/schema'
import { layoutOf } from '../types/shape'
import { features } from './features'
import { topologyOf } from './make-node'
import { planOf } from './make-plan'
import { OpenStore } from './open-store'
import type { ClientUser } from './ownership'
import type { ChangedValues, CheckedSchema, Store, StoreVerbs } from './store'
import { storeOf } from './verbs'
import { everyType } from './versions'

// A local change costs a few microseconds and waits for nothing. Disk writes and network messages follow in batches.
/**
 * Opens a store with one handle for each field of the schema. The store saves the data and syncs it with its peers.
 *
 * @param schema The fields by name, such as `{ notes: causal(text()) }`. Names of store methods, such as `close`, are
 * reserved.
 * @throws InvariantError `argument` if the schema or an option is invalid. This includes a duplicate member, more than
 * 64 members, quorums that do not overlap, and strong fields whose members are unreachable without `peers`.
 * @throws InvariantError `replica-id` if a name is invalid, or a member's storage has no saved name and needs
 * `replica`.
 * @throws InvariantError `schema` if a migration is impossible, or stored data has other types. Nothing is written
 * then.
 * @throws StorageError `locked` if the storage is in use and cannot wait; `failed` if it cannot be opened.
 * @throws OtherUserError if the storage has pending work of another user.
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
  const site = callSite(open)
  try {
    const { store, context } = await openWithParts(schema as Schema, options as StoreOptions)
    context.compactsAtClose = true
    return store as Store<S>
  } catch (error) {
    throw withCaller(error, site)
  }
}

/** An open store with its internals, for a room server. */
export interface Opened {
  readonly store: StoreVerbs<Schema>
  readonly context: OpenStore
}

/** Does the work of `open`. A server of rooms passes the name of the `room`, and a room client its `user`. */
export async function openWithParts(
  schema: Schema,
  given: StoreOptions,
  room?: string,
  user?: ClientUser,
): Promise<Opened> {
  const plan = planOf(schema)
  checkOptions(given)
  const onError = given.onError ? quietly(given.onError) : reportQuietly
  // Do not add properties to this copy, or V8 creates a hidden class per store.
  const copy = { ...given }
  const missing = notLoaded(codeFor(plan, copy))
  if (missing.length > 0) await loadAll(missing)
  if (copy.engine !== undefined) features.engines.get().checkEngines(copy)
  const observed = copy.observer && features.observer.get()
  const options = observed?.observedOptions(copy, onError) ?? copy
  for (const name of plan.guarantees) runtimeOf(name).check?.(fieldsWith(plan, name), plan, options.members ?? [])
  const context = new OpenStore(plan, options, onError, user)
  const begin = async (): Promise<void> => {
    await context.supervisor.begin(room)
    context.undoRecords = context.currentNode().disk.undo
  }
  // The engines check their types without the observer, since that is no operation of the application.
  await (context.engines?.around(begin, copy) ?? begin())
  if (copy.onDemand && plan.guarantees.includes('strong')) strongCode.get().keepRows(context)
  const store = storeOf(context)
  return { store: observed?.observedStore(store, schema, options) ?? store, context }
}

const codeForTransfers: readonly Loadable[] = [features.transfers, features.uploading]

/** The code of servers and their clients. */
export const codeForPeers: readonly Loadable[] = [
  features.peers,
  features.epochs,
  features.sending,
  features.serving,
  features.deciding,
  features.rejections,
  features.sequenceRules,
  ...codeForTransfers,
]

const codeForMember = /* @__PURE__ */ within(strongCode, code => code.memberCode)
const codeForSendingRows = /* @__PURE__ */ within(features.rows, code => code.senderCode)

/** Returns true for a store that connects to a server, and has no option of a server or a member. */
function isClient(options: StoreOptions): boolean {
  const { dials, decides } = topologyOf(options)
  return dials > 0 && !decides && !options.members?.includes(options.replica as string)
}

/** The code that a store needs from its start. */
function codeFor({ guarantees, agreed, fields }: Plan, options: StoreOptions): readonly Loadable[] {
  const { engine, observer, authorize, canApply, actions, onDemand, clock, peers = [] } = options
  // Outside browsers, loading is cheap. Loading early keeps `import` and peers from waiting, even under fake timers.
  const isEager = !isDownloaded()
  // A plain client rarely needs more than transfers. In a test, a server in the same process has loaded the rest.
  const isPlainClient = peers.length === 1 && peers[0]?.role === 'client' && clock === undefined
  // Any tab of another store may become its member when it takes over the storage, and may be offline by then.
  // A test with its own clock may run the server in this page, and virtual time does not wait for code.
  const hasBothRoles = isEager || !isClient(options) || (clock ?? systemClock) !== systemClock
  return [
    guarantees.map(name => runtimes[name].code),
    hasBothRoles && guarantees.includes('strong') && codeForMember,
    // Streams, recipes and `canApply` read records of other versions, and cannot wait for code.
    (isEager || engine?.relay || agreed.some(({ type }) => layoutOf(type)[1])) && everyType,
    isEager && features.offer,
    isEager && options.storage && features.slices,
    isEager && peers.length > 0 && (isPlainClient ? codeForTransfers : codeForPeers),
    engine?.relay && codeForPeers,
    // A member compacts when it closes.
    isEager && options.members && features.peers,
    agreed.length > 0 && features.recovery,
    // A server's first answer names the members. Loading this then would stop the first sync for a round trip.
    agreed.length > 0 && peers.length > 0 && features.epochs,
    engine !== undefined && features.engines,
    observer && features.observer,
    (authorize || canApply) && features.rules,
    actions?.code,
    (onDemand || (isEager && fields.some(({ type }) => type.isKeyed))) &&
      (hasBothRoles ? codeForSendingRows : features.rows),
  ].flatMap(code => code || [])
}

const reportQuietly = /* @__PURE__ */ quietly(reportError)
