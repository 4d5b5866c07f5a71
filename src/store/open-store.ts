/**
 * The inside of an open store: it holds the parts, applies local changes, and updates the parts after each batch of
 * events.
 *
 * `supervisor.ts` runs its node, and `verbs.ts` makes the object that an application holds.
 */

import { type CausalContext, emptyContext } from '../clocks/causal-context'
import { explained, InvariantError } from '../core/base/error'
import { type OperationId, type Outcome, ok } from '../core/base/outcome'
import { classes, type DataClass } from '../protocol/base/data-class'
import { hasDots } from '../protocol/base/ledger'
import type { NodeReply, NodeRequest, ReplicatedRequest } from '../protocol/kernel/node-event'
import { reachesServer, unsentDots } from '../protocol/outbox/client/queries'
import type { NodeState } from '../protocol/state/node-state'
import { Rights } from '../runtime/access/access'
import type { Preview } from '../runtime/access/rule-check'
import { Refusals, sentence } from '../runtime/connections/refusals'
import { guard, type NodeInstance, type StoreContext } from '../runtime/context'
import type { Suspended } from '../runtime/lazy'
import type { StoreOptions } from '../runtime/options'
import { labelOf, type Plan } from '../runtime/plan'
import { type Clock, type PageEvents, pageEvents, soon, systemClock, systemRandom } from '../runtime/platform'
import type { FirstSync, StoreStatus } from '../runtime/status'
import { faultReason, Waiters } from '../runtime/waiters'
import { Watchers } from '../runtime/watchers'
import type { StoreEngines } from './engines'
import { features } from './features'
import { topologyOf } from './make-node'
import { type ClientUser, Ownership } from './ownership'
import { FirstSyncWatch, type Report, type ReportSource, report } from './status-report'
import { Supervisor } from './supervisor'
import { versionsOf } from './versions'

/** How long `close` waits for a connected server. */
const drainMs = 3000

export class OpenStore implements StoreContext, ReportSource {
  readonly clock: Clock
  readonly random: () => number
  readonly page: PageEvents
  readonly observer: StoreContext['observer']
  readonly isWaitedFor: boolean
  readonly refusals: Refusals = new Refusals(this)
  readonly rights: Rights = new Rights(this)
  readonly ownership: Ownership | undefined
  readonly watchers: Watchers
  readonly waiters: Waiters
  readonly supervisor: Supervisor
  readonly engines: StoreEngines | undefined
  readonly strong: StoreContext['strong']
  readonly relay: StoreEngines['relay']
  declare readonly preview?: Preview
  declare onChange?: NonNullable<StoreContext['onChange']>
  declare needs?: NonNullable<StoreContext['needs']>
  declare beforeQueuedCall?: () => void
  undoRecords: StoreContext['undoRecords']
  questions: StoreContext['questions']
  isClosed = false
  /** Unset for the stores of rooms, which compact before their last hooks and feeds run. */
  declare compactsAtClose?: boolean
  /** Reads `store.value`. Created on first use. */
  read: (() => { readonly [name: string]: never }) | undefined
  /** The imports that wait for lazy code. Created on first use. */
  imports: Suspended | undefined
  readonly #caughtUp: FirstSyncWatch
  /** Created on first use, because most stores are never asked for their status. */
  #report: Report | undefined
  #closing: Promise<void> | undefined

  constructor(
    readonly plan: Plan,
    readonly options: StoreOptions,
    readonly onError: (error: unknown) => void,
    user?: ClientUser,
  ) {
    this.clock = options.clock ?? systemClock
    this.random = options.random ?? systemRandom()
    this.page = options.page ?? pageEvents()
    this.observer = options.observer
    this.isWaitedFor = Boolean(options.peers?.length)
    this.watchers = new Watchers(onError)
    this.waiters = new Waiters(this.clock, onError)
    const isClient = (user ?? options.user) !== undefined || !topologyOf(options).decides
    this.ownership = isClient ? new Ownership(this, user) : undefined
    this.supervisor = new Supervisor(this)
    this.engines = options.engine && features.engines.get().enginesOf(this, versionsOf(plan))
    this.strong = this.engines?.strong as StoreContext['strong']
    this.relay = this.engines?.relay
    if (options.rules && !options.authorize)
      this.preview = options.rules.preview(this, rejection => this.refusals.rejected(rejection))
    this.#caughtUp = new FirstSyncWatch(!this.isWaitedFor && !this.relay, plan.causal.children.length > 0)
  }

  currentNode(): NodeInstance {
    return this.supervisor.instance
  }

  state<Added>(): NodeState & Added {
    return this.supervisor.instance.shell.state as NodeState & Added
  }

  self(): string {
    return this.supervisor.instance.name
  }

  assertOpen(): void {
    if (this.isClosed) throw new InvariantError('closed', 'This store is closed. Call open() for a new one.')
  }

  refusal(): string {
    const reason = this.currentNode().peers.lastRefusal
    return reason === undefined ? '' : ` The last connection was refused: ${sentence(reason)}`
  }

  change(
    of: DataClass,
    recipe: (edit: never) => unknown,
    undoes: CausalContext | undefined = this.onChange && emptyContext(),
  ): OperationId | undefined {
    this.assertOpen()
    this.ownership?.assertOwn()
    const guarded = guard(this.rights.guarded(this.preview?.checked(of, recipe) ?? recipe))
    const now = this.clock.wallMs()
    const request: ReplicatedRequest = { kind: 'change', of, recipe: guarded.recipe as never, now, undoes }
    const { shell } = this.currentNode()
    const before = shell.state
    const operation = operationOf(shell.request(request, now), guarded.thrown())
    this.onChange?.(of, before)
    this.watchers.notifySync()
    return operation
  }

  take(request: NodeRequest): void {
    this.assertOpen()
    operationOf(this.currentNode().shell.request(request))
  }

  /** Called when the refusals or the permissions of this store have changed. */
  changed(): void {
    soon(() => this.settled())
  }

  settled(): void {
    try {
      this.engines?.look()
      this.supervisor.spares?.look()
      this.firstSync()
      this.#report?.settle()
    } catch (error) {
      this.fault(error)
    }
    this.waiters.settle()
    this.watchers.notify()
  }

  fault(error: unknown): void {
    this.waiters.limit(faultReason(error))
    this.onError(error)
  }

  rejected({ peer, of, data, reason, change, rows }: Parameters<StoreContext['rejected']>[0]): void {
    const rejection = { by: peer, data: data.map(name => labelOf(this.plan, name)), reason, ...(rows && { rows }) }
    // The code that produced `change` is in `settling`, so that module is loaded.
    this.refusals.rejected(
      change ? features.rejections.get().withChange(rejection, this.plan, of as DataClass, change) : rejection,
    )
  }

  firstSync(): FirstSync {
    return this.#caughtUp.look(this.state(), this.relay?.status())
  }

  status(): StoreStatus {
    this.#report ??= report(this)
    return this.#report.status()
  }

  close(): Promise<void> {
    const { engines, supervisor, waiters, imports } = this
    if (imports?.isWaiting())
      return imports.settled().then(() => {
        if (imports.isWaiting() && imports === this.imports)
          this.onError(
            new Error(
              explained('import-dropped', 'Store: closed before an import had its code. Import the data again.'),
            ),
          )
        imports.stop()
        this.imports = undefined
        return this.close()
      })
    if (this.compactsAtClose && !this.isClosed) this.compact()
    this.isClosed = true
    for (const need of this.needs?.values() ?? []) need.stop()
    const done = ok(undefined)
    const check = () => {
      try {
        return this.#isDrained() ? done : undefined
      } catch (error) {
        this.onError(error)
        return done
      }
    }
    const end = () => Promise.all([supervisor.end(), this.relay?.end()])
    const closeEngines = () => engines?.close()
    // A connected server gets the time to decide about the pending changes and calls.
    this.#closing ??= (check() ? end() : waiters.wait({ check, over: () => done, deadline: drainMs }).then(end))
      .finally(() => waiters.end('The store was closed.'))
      .then(closeEngines, closeEngines)
    return this.#closing
  }

  /** Makes a member compact now if that is due, since it may close before its timer fires. */
  compact(): void {
    if (this.state().isCompacting) this.currentNode().shell.insist('compact', { kind: 'compact' })
  }

  #isDrained(): boolean {
    const state = this.state<{ readonly calls?: { readonly sentWeight: number } }>()
    if (!reachesServer(state)) return true
    if (this.ownership?.awaitsSave()) return false
    return !state.calls?.sentWeight && classes.every(of => !hasDots(unsentDots(state, this.plan, of)))
  }
}

function operationOf(
  outcome: Outcome<NodeReply> | undefined,
  thrown?: { readonly error: unknown },
): OperationId | undefined {
  if (thrown !== undefined) throw thrown.error
  if (outcome === undefined || outcome.kind === 'unknown')
    throw new InvariantError('argument', 'Cannot apply the change. The store has not started yet.')
  if (outcome.kind === 'failed') throw new InvariantError('argument', outcome.reason)
  return outcome.value.kind === 'changed' ? outcome.value.operation : undefined
}
