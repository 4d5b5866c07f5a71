/**
 * The interface between an open store and the guarantees of its fields, and the checks that their handles share.
 *
 * A context stays valid when the store restarts its node. `store/open-store.ts` implements it.
 */

import type { CausalContext } from '../clocks/causal-context'
import type { ReplicaId } from '../clocks/replica-id'
import { InvariantError, invariant, show } from '../core/base/error'
import type { OperationId, Outcome } from '../core/base/outcome'
import { checkSameBuild } from '../core/base/package-copy'
import type { Moment } from '../core/base/protocol'
import { isNativePromise } from '../core/base/realms'
import type { DataClass } from '../protocol/base/data-class'
import type { NodeRequest, ReplicatedRequest } from '../protocol/kernel/node-event'
import type { Part } from '../protocol/kernel/part'
import type { NodeOptions, NodeState } from '../protocol/state/node-state'
import type { Groups } from '../protocol/state/partial-state'
import type { Dots } from '../protocol/state/tab-state'
import type { Guaranteed } from '../schema/catalog'
import type { Preview } from './access/rule-check'
import type { Attempt, Started } from './calls/round'
import type { Peers } from './connections/peers'
import type { StrongEngine } from './engine-adapter'
import type { StoreHost } from './host'
import type { Loadable, Need } from './lazy'
import type { Disk } from './persistence/disk'
import type { Field, Plan } from './plan'
import type { ReachedOptions } from './receipt'
import type { Shell } from './shell'
import type { RelayStatus } from './status'
import type { Wait, Waiters } from './waiters'
import type { Watchers } from './watchers'

/**
 * One instance of a store's node, the state machine that holds its data. A node has a part for each feature, and
 * handles one event per step. A store starts another instance when it takes over a storage.
 */
export interface NodeInstance {
  readonly name: string
  readonly shell: Shell
  readonly peers: Peers
  readonly disk: Disk
  /**
   * The changes that were on disk when the store last knew. It is set while the node takes writes for granted: without
   * the lock of its storage, and from the final write of a page that was left.
   */
  lastSaved?: Dots | undefined
  /** Adapts each request that passes its state to the next instance. */
  handedOver?: (request: NodeRequest, next: NodeState) => NodeRequest
}

/** The stream of a relay engine, as receipts, bounded reads and the status use it. */
export interface RelayStream {
  readonly status: () => RelayStatus
  /** Returns true if the stream has the change with this writer and counter. */
  readonly hasDot: (of: DataClass, id: ReplicaId, counter: number) => boolean
  /** Returns the latest time at which the store is known to have everything that the stream had. */
  readonly provenAt: () => Pick<Moment, 'wallMs' | 'monotonicMs'> | undefined
  /** Returns true if the store has caught up with the stream, and the stream has all local changes. */
  readonly isEqual: () => boolean
}

/** The registers of a strong engine. Their content is opaque here, because only the strong guarantee interprets it. */
export interface EngineRegisters {
  readonly engine: StrongEngine
  start(request: { readonly keys: readonly string[] }, attempt: Attempt): Started
  /** `triedMs` returns how long an operation without a deadline is tried. */
  readonly timing: { readonly triedMs: () => number }
  /** Returns why the last call of the engine failed, or undefined if it succeeded. */
  readonly problem: () => string | undefined
  /** Reads a register from a read replica. Undefined if the engine has none. */
  copies?(key: string, options: object): Promise<Outcome<{ readonly value: never; readonly token: string }>>
}

export interface StoreContext extends StoreHost {
  readonly watchers: Watchers
  readonly waiters: Waiters
  /** The state of the node. `Added` is what the caller's part adds to it. */
  readonly state: <Added = unknown>() => NodeState & Added
  readonly currentNode: () => NodeInstance
  /** Returns the current replica name. */
  readonly self: () => string
  /** @throws InvariantError `closed` when the store is closed, or is being closed. */
  readonly assertOpen: () => void
  readonly isClosed: boolean
  /**
   * Applies a local change, and returns its id, or undefined if nothing changed. Rethrows the recipe's error. An undo
   * passes the ids of the changes that it reverts.
   */
  readonly change: (of: DataClass, recipe: (edit: never) => unknown, undoes?: CausalContext) => OperationId | undefined
  /** Makes a request that a part answers in the same step. Throws if it fails. */
  readonly take: <Request extends NodeRequest = ReplicatedRequest>(request: NoInfer<Request>) => void
  /** Set if an engine stores the strong data instead of the members. */
  readonly strong: EngineRegisters | undefined
  /** Set if an engine syncs the eventual and causal data. */
  readonly relay: RelayStream | undefined
  /**
   * Returns a sentence about the last refused connection, or ''. Errors include it, since few applications set
   * `onRefused`.
   */
  readonly refusal: () => string
  /** True if the store has transports, so a peer may still send the list of members. */
  readonly isWaitedFor: boolean
  readonly firstSync: () => { readonly isDone: boolean }
  /** The code that handles and editors wait for (`needed-code.ts`). Created on first use. */
  needs?: Map<Loadable, Need>
  /** Set on a client with rules. */
  preview?: Preview
  /** Set by a room client. Throws while its user is signing out. */
  beforeQueuedCall?: () => void
  /** Set by the inspector. Called when a strong or quorum change starts. */
  onUpdate?: (label: string, reply: Promise<Outcome<unknown>>) => void
  /** Set by the first undo history. Called after each local change, before any listener. */
  onChange?: (of: DataClass, before: NodeState) => void
}

/**
 * The context behind each store, keyed by its `status` method, which copies and proxies of the store share. Rows and
 * live values are keyed by their `subscribe`.
 */
export const storeContexts: WeakMap<object, StoreContext> = /* @__PURE__ */ new WeakMap()

/** Returns the context behind a store. Throws for that of another version of Meldkit. */
export function contextBehind(store: unknown): StoreContext | undefined {
  const { status, subscribeStatus } = Object(store)
  checkSameBuild('The store', status, subscribeStatus !== undefined && Object.isFrozen(store))
  return storeContexts.get(status)
}

/** Waits for a condition within the caller's limits. Throws if the store is closed. Rejects for an invalid deadline. */
export function waitFor<T>(
  context: StoreContext,
  { deadline, signal }: ReachedOptions,
  wait: Wait<T>,
): Promise<Outcome<T>> {
  context.assertOpen()
  return context.waiters.wait({ ...wait, deadline, signal })
}

/** Wraps a recipe to capture its error for the caller, because the node turns errors into replies. */
export function guard(recipe: (edit: never, value: never) => unknown) {
  let thrown: { readonly error: unknown } | undefined
  return {
    thrown: () => thrown,
    recipe(edit: never, value: never): unknown {
      try {
        return silenced(recipe(edit, value))
      } catch (error) {
        thrown = { error }
        throw error
      }
    },
  }
}

/**
 * Silences the rejection of a promise, which would end the process. The caller reports that promises are not allowed.
 */
export function silenced<T>(given: T): T {
  if (isNativePromise(given)) given.catch(() => {})
  return given
}

export const isThenable = (given: unknown): given is PromiseLike<unknown> =>
  typeof (given as { readonly then?: unknown } | null | undefined)?.then === 'function'

/** Throws an `InvariantError` with the code `argument` for a promise. */
export function refusePromise(given: unknown, message: string): void {
  if (isThenable(silenced(given))) throw new InvariantError('argument', message)
}

/** `call` is what was called, such as `note.change`. */
export function checkFunction(call: string, given: unknown): void {
  invariant(
    typeof given === 'function',
    'argument',
    () =>
      `${call} needs a function, such as ${call}(${call.endsWith('change') ? 'edit' : 'value'} => …), ` +
      `got ${show(given)}.`,
  )
}

/** The code that a store loads for the fields of one guarantee. */
export interface Runtime<Declaration = Guaranteed> {
  /** Throws `InvariantError` for fields that cannot keep the guarantee. `members` are those that `open` was given. */
  check?(fields: readonly Field<Declaration>[], plan: Plan, members: readonly string[]): void
  /** Creates its node part. `fields` is empty if only peers have such fields. `name` selects one of several parts. */
  part?(fields: readonly Field<Declaration>[], options: NodeOptions, name?: string): Part
  /** Creates the part that notifies subscribers, for data that the members store. */
  livePart?(keys: readonly string[], groups: Groups): Part
  /** Makes the handle of a field. */
  handle(context: StoreContext, field: Field<Declaration>): object
}
