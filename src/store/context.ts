/**
 * The middle of an open store: what handles, receipts and members ask for, whichever instance of the node answers.
 *
 * A store has one instance after another when it takes a storage over from another holder; what handles hold stays. Left out: how
 * an instance begins (`node-instance.ts`).
 */

import { InvariantError, invariant, show } from '../core/base/error'
import type { OperationId } from '../core/base/operation-id'
import type { Outcome } from '../core/base/outcome'
import { type CausalContext, emptyContext } from '../core/clock/causal-context'
import type { EngineRelay } from '../guarantees/eventual/engine'
import type { EngineStrong } from '../guarantees/strong/engine'
import type { NodeReply, NodeRequest, ReplicatedRequest } from '../node/node-event'
import type { DataClass } from '../node/node-message'
import type { NodeState } from '../node/node-state'
import { sentence } from './connections/refusals'
import type { Disk, UndoRecords } from './disk'
import type { FewSet } from './few'
import type { PageEvents } from './page-events'
import type { Plan } from './plan'
import type { Clock } from './platform'
import type { Rights } from './rights'
import type { Preview } from './rule-check'
import type { Shell } from './shell'
import type { Waiters } from './waiters'
import type { Watchers } from './watchers'

/** What the parts of a store share. */
export interface StoreContext {
  readonly plan: Plan
  readonly clock: Clock
  readonly page: PageEvents
  readonly watchers: Watchers
  readonly waiters: Waiters
  /** The state of the node. `Added` is what the caller's part adds to it. */
  readonly state: <Added = unknown>() => NodeState & Added
  readonly currentNode: () => CurrentNode
  /** The name under which others know this store now. */
  readonly self: () => string
  /** @throws InvariantError `closed` when the store is closed, or is being closed. */
  readonly assertOpen: () => void
  readonly isClosed: boolean
  /** Makes a local change; gives its operation, if it did anything. Throws what the recipe throws. An undo names the dots that it reverts. */
  readonly change: (of: DataClass, recipe: (edit: never) => unknown, undoes?: CausalContext) => OperationId | undefined
  /** Makes a request that a part answers in the same step. Throws if it fails. */
  readonly take: <Request extends NodeRequest = ReplicatedRequest>(request: NoInfer<Request>) => void
  /** What the servers let this store change. */
  readonly rights: Rights
  /** Keeps strong data in place of the members. */
  readonly strong: EngineStrong | undefined
  /** Brings eventual and causal data to others. */
  readonly relay: EngineRelay | undefined
  /** Says for a message why the last connection was refused, if one was: mostly nobody listens to `onRefused`. */
  readonly refusal: () => string
  /** True if there are peers that may say who the members are. */
  readonly isWaitedFor: boolean
  /** True if no server has to accept its changes. */
  readonly decides: boolean
  readonly onError: (error: unknown) => void
  /** The undo records that the store found when it opened. Those of a storage that it takes over later are another tab's. */
  undoRecords?: UndoRecords | undefined
  /** Set by the first request that is answered later (`ask-members.ts`). */
  questions: ReplyListener | undefined
  /** Set on a client with rules. */
  preview?: Preview
  /** Set by the first undo history. Called after each local change, before any listener. */
  onChange?: (of: DataClass, before: NodeState) => void
}

/** Receives the answers of the node. */
export interface ReplyListener {
  readonly replied: (operation: OperationId, outcome: Outcome<NodeReply>) => void
  /** The node was replaced: it answers nothing more. */
  readonly ended: (reason: string) => void
}

/** The same as `open` holds it. */
export interface OwnedContext extends StoreContext, ReplyListener {
  /** Nothing is asked for from now on. */
  readonly close: () => void
}

/** What a context is made from. */
export interface ContextOptions
  extends Pick<
    StoreContext,
    | 'plan'
    | 'clock'
    | 'page'
    | 'watchers'
    | 'waiters'
    | 'rights'
    | 'strong'
    | 'relay'
    | 'isWaitedFor'
    | 'decides'
    | 'onError'
  > {
  readonly supervisor: { readonly current: () => CurrentNode }
}

/** Makes the context of a store over whatever instance goes on. */
export function storeContext(parts: ContextOptions): OwnedContext {
  return new OpenContext(parts)
}

class OpenContext implements OwnedContext {
  readonly plan: Plan
  readonly clock: Clock
  readonly page: PageEvents
  readonly watchers: Watchers
  readonly waiters: Waiters
  readonly rights: Rights
  readonly strong: EngineStrong | undefined
  readonly relay: EngineRelay | undefined
  private readonly supervisor: ContextOptions['supervisor']
  readonly isWaitedFor: boolean
  readonly decides: boolean
  readonly onError: (error: unknown) => void
  questions: ReplyListener | undefined = undefined
  declare onChange?: NonNullable<StoreContext['onChange']>
  declare preview?: Preview
  isClosed = false

  constructor(parts: ContextOptions) {
    this.plan = parts.plan
    this.clock = parts.clock
    this.page = parts.page
    this.watchers = parts.watchers
    this.waiters = parts.waiters
    this.rights = parts.rights
    this.strong = parts.strong
    this.relay = parts.relay
    this.supervisor = parts.supervisor
    this.onError = parts.onError
    this.isWaitedFor = parts.isWaitedFor
    this.decides = parts.decides
  }

  currentNode(): CurrentNode {
    return this.supervisor.current()
  }

  state<Added>(): NodeState & Added {
    return this.supervisor.current().shell.state() as NodeState & Added
  }

  self(): string {
    return this.supervisor.current().name
  }

  assertOpen(): void {
    if (this.isClosed) throw new InvariantError('closed', 'This store is closed. Call open() for a new one.')
  }

  refusal(): string {
    const reason = this.supervisor.current().refusal()
    return reason === undefined ? '' : ` The last connection was refused: ${sentence(reason)}`
  }

  change(
    of: DataClass,
    recipe: (edit: never) => unknown,
    undoes = this.onChange && emptyContext(),
  ): OperationId | undefined {
    this.assertOpen()
    const guarded = guard(this.rights.guarded(this.preview?.checked(of, recipe) ?? recipe))
    const now = this.clock.wallMs()
    const request: ReplicatedRequest = { kind: 'change', of, recipe: guarded.recipe as never, now, undoes }
    const { shell } = this.supervisor.current()
    const before = shell.state()
    const operation = operationOf(shell.request(request, now), guarded.thrown())
    this.onChange?.(of, before)
    this.watchers.tellSync()
    return operation
  }

  take(request: NodeRequest): void {
    this.assertOpen()
    operationOf(this.supervisor.current().shell.request(request), undefined)
  }

  replied(operation: OperationId, outcome: Outcome<NodeReply>): void {
    this.questions?.replied(operation, outcome)
  }

  ended(reason: string): void {
    this.questions?.ended(reason)
    this.waiters.settle()
  }

  close(): void {
    this.isClosed = true
  }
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

function operationOf(
  outcome: Outcome<NodeReply> | undefined,
  thrown: { readonly error: unknown } | undefined,
): OperationId | undefined {
  if (thrown !== undefined) throw thrown.error
  if (outcome === undefined || outcome.kind === 'unknown')
    throw new InvariantError('argument', 'Cannot apply the change. The store has not started yet.')
  if (outcome.kind === 'failed') throw new InvariantError('argument', outcome.reason)
  return outcome.value.kind === 'changed' ? outcome.value.operation : undefined
}

/** The instance that goes on now. */
export interface CurrentNode {
  readonly name: string
  readonly shell: Shell
  readonly disk: Disk
  /** The peers to which there is a connection. */
  readonly connected: FewSet<string>
  /** When a connected peer has sent something last, by the monotonic clock. */
  readonly heardMs: (peer: string) => number | undefined
  /** Asks a connected peer for a sign of life. */
  readonly ping: (peer: string) => void
  /** Why a peer was refused last, or refused this store. */
  readonly refusal: () => string | undefined
}

/** An unhandled rejection would end the process. Returns its argument, and if it is a promise, its error is told to nobody: whoever called is told that a promise is none of use. */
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
