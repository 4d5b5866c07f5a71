/**
 * What handles, receipts and members use of an open store, whichever instance of its node runs. `open-store.ts`
 * implements it.
 *
 * The functions here check the application's callbacks.
 */

import type { CausalContext } from '../clocks/causal-context'
import { InvariantError, invariant, show } from '../core/base/error'
import type { OperationId } from '../core/base/operation-id'
import type { EngineRelay } from '../guarantees/eventual/engine'
import type { EngineStrong } from '../guarantees/strong/engine'
import type { NodeRequest, ReplicatedRequest } from '../node/node-event'
import type { DataClass } from '../node/node-message'
import type { NodeState } from '../node/node-state'
import type { Preview } from './access/rule-check'
import type { Peers } from './connections/peers'
import type { StoreHost } from './host'
import type { Disk, UndoRecords } from './persistence/disk'
import type { Shell } from './shell'
import type { Waiters } from './waiters'
import type { Watchers } from './watchers'

/** One instance of a store's node. A store starts another when it takes over a storage. */
export interface NodeInstance {
  readonly name: string
  readonly shell: Shell
  readonly peers: Peers
  readonly disk: Disk
}

/** What the parts of a store share. */
export interface StoreContext extends StoreHost {
  readonly watchers: Watchers
  readonly waiters: Waiters
  /** The state of the node. `Added` is what the caller's part adds to it. */
  readonly state: <Added = unknown>() => NodeState & Added
  readonly currentNode: () => NodeInstance
  /** The name under which others know this store now. */
  readonly self: () => string
  /** @throws InvariantError `closed` when the store is closed, or is being closed. */
  readonly assertOpen: () => void
  readonly isClosed: boolean
  /**
   * Makes a local change; gives its operation, if it did anything. Throws what the recipe throws. An undo names the
   * dots that it reverts.
   */
  readonly change: (of: DataClass, recipe: (edit: never) => unknown, undoes?: CausalContext) => OperationId | undefined
  /** Makes a request that a part answers in the same step. Throws if it fails. */
  readonly take: <Request extends NodeRequest = ReplicatedRequest>(request: NoInfer<Request>) => void
  /** Keeps strong data in place of the members. */
  readonly strong: EngineStrong | undefined
  /** Brings eventual and causal data to others. */
  readonly relay: EngineRelay | undefined
  /** Says for a message why the last connection was refused, if one was: mostly nobody listens to `onRefused`. */
  readonly refusal: () => string
  /** True if there are peers that may say who the members are. */
  readonly isWaitedFor: boolean
  readonly firstSync: () => { readonly isDone: boolean }
  /** The undo records that the store found when it first got its storage. */
  undoRecords?: UndoRecords | undefined
  /** Set on a client with rules. */
  preview?: Preview
  /** Set by a room client. Throws while its user is signing out. */
  beforeQueuedCall?: () => void
  /** Set by the first undo history. Called after each local change, before any listener. */
  onChange?: (of: DataClass, before: NodeState) => void
}

/** A recipe whose error is kept: a node answers, it does not throw. */
export function guard(recipe: (edit: never, value: never) => unknown) {
  let thrown: { readonly error: unknown } | undefined
  return {
    thrown: () => thrown,
    recipe(edit: never, value: never): unknown {
      try {
        return unheard(recipe(edit, value))
      } catch (error) {
        thrown = { error }
        throw error
      }
    },
  }
}

/**
 * An unhandled rejection would end the process. Returns its argument, and if it is a promise, its error is told to
 * nobody: whoever called is told that a promise is none of use.
 */
export function unheard<T>(given: T): T {
  if (given instanceof Promise) given.catch(() => {})
  return given
}

/** Refuses a promise with `argument`. */
export function refusePromise(given: unknown, message: string): void {
  if (typeof (unheard(given) as { readonly then?: unknown } | null | undefined)?.then !== 'function') return
  throw new InvariantError('argument', message)
}

/** `call` is what was called, such as `note.change`. */
export function checkFunction(call: string, given: unknown): void {
  invariant(typeof given === 'function', 'argument', () => {
    return `${call} needs a function, such as ${call}(${call.endsWith('change') ? 'edit' : 'value'} => …), got ${show(given)}.`
  })
}
