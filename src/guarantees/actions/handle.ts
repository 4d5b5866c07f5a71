/** `callsOf`: the typed calls of a store. It loads `handle-caller.ts`, which does the work. */

import { checkValue } from '../../codec/check-value'
import { invariant, messageOf, named, show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import type { OperationId, Outcome } from '../../core/base/outcome'
import type { ReplicatedRequest } from '../../protocol/kernel/node-event'
import { shownOf } from '../../protocol/kernel/outbox-context'
import type { Action, Actions, CallOptions, PendingCall } from '../../runtime/action-types'
import { contextBehind, type StoreContext } from '../../runtime/context'
import { whenLoaded } from '../../runtime/needed-code'
import type { ReachedOptions } from '../../runtime/receipt'
import type { StoreStatus } from '../../runtime/status'
import { notStarted } from '../../runtime/waiters'
import type { Subscribe } from '../../runtime/watchers'
import { byClass } from '../../schema/schema'
import { callsCode } from '../runtimes'
import type { Caller } from './handle-caller'
import type { Dots } from './messages'

type ArgsOf<A> = A extends Action<never, infer Args, unknown> ? Args : never
type ResultOf<A> = A extends Action<never, unknown, infer Result> ? Result : never

/** A pending call of one of these actions. Check `action` to get the type of `args`. */
export type PendingCallOf<A extends Actions> = {
  readonly [Name in keyof A['byName'] & string]: PendingCall<Name, ArgsOf<A['byName'][Name]>>
}[keyof A['byName'] & string]

/** The properties that the result of `callsOf` has in addition to one function per action. */
export interface CallsVerbs<Pending = PendingCall> {
  /** The calls that have no result yet, oldest first. The array keeps its identity until it changes. */
  readonly pending: readonly Pending[]
  /** Calls `listener` when `pending` changes. Returns an unsubscribe function. */
  readonly subscribe: Subscribe<readonly Pending[]>
  /** Waits for the result of an earlier call, also after a reload. It never runs the call. */
  readonly outcome: <Result = unknown>(operation: OperationId, options?: ReachedOptions) => Promise<Outcome<Result>>
}

/** One function per action, which resolves to the outcome of a call. */
export type Calls<A extends Actions> = CallsVerbs<PendingCallOf<A>> & {
  readonly [Name in keyof A['byName']]: (
    ...call: undefined extends ArgsOf<A['byName'][Name]>
      ? [args?: ArgsOf<A['byName'][Name]>, options?: CallOptions]
      : [args: ArgsOf<A['byName'][Name]>, options?: CallOptions]
  ) => Promise<Outcome<ResultOf<A['byName'][Name]>>>
}

const callsIn = /* @__PURE__ */ memoByIdentity(newCalls)

/**
 * Returns the functions that call the actions of a store's server. A store always has the same ones.
 *
 * @throws InvariantError `argument` if `store` does not come from `open`.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { action, actionsOf, callsOf, open } from 'meldkit/store'
 * import { z } from 'zod'
 *
 * const schema = { stock: strong(register(10)) }
 * const actions = actionsOf(schema)({
 *   sell: action(z.number(), ({ edit, value }, count) => edit.stock.set(value.stock - count)),
 * })
 * const shop = await open(schema, { actions })
 * const sale = await callsOf<typeof actions>(shop).sell(2)
 * sale.kind // => 'ok'
 * await shop.close()
 * ```
 *
 * @see docs/actions.md
 */
export function callsOf<A extends Actions>(store: { readonly status: () => StoreStatus }): Calls<A> {
  const context = contextBehind(store)
  invariant(context !== undefined, 'argument', () => `callsOf: expected an open store, got ${show(store)}.`)
  return callsIn(context) as Calls<A>
}

function newCalls(context: StoreContext): object {
  const none: readonly PendingCall[] = []
  let loading = 0

  function setFence(dots: Dots | undefined): void {
    const request: ReplicatedRequest = { kind: 'fence', fence: dots && { dots, isForAll: true } }
    context.currentNode().shell.insist('fence', request)
  }

  /** While the code loads, calls keep their order, and later changes stay in this store. */
  async function use<T>(
    work: (caller: Caller, after?: Dots) => Promise<Outcome<T>>,
    id?: OperationId,
  ): Promise<Outcome<T>> {
    if (loading === 0 && callsCode.isLoaded()) return work(callsCode.get().callerFor(context))
    const after = byClass(of => shownOf(context.state(), of).seen)
    if (loading++ === 0) setFence(after)
    try {
      const problem = await callsCode.load().then(() => undefined, messageOf)
      return problem === undefined ? work(callsCode.get().callerFor(context), after) : notStarted(id, problem)
    } finally {
      if (--loading === 0) setFence(undefined)
    }
  }

  const pending = (): readonly PendingCall[] => {
    const now = callsCode.isLoaded() ? callsCode.get().callerFor(context).pending() : none
    return now.length === 0 ? none : now
  }
  const known: Record<string, unknown> = Object.assign(Object.create(null), {
    subscribe: context.watchers.watch(pending).subscribe,
    outcome: (operation: OperationId, options: ReachedOptions = {}) =>
      use(caller => caller.outcome(operation, options), operation),
  })
  const callOf =
    (action: string) =>
    async (given: unknown, options: CallOptions = {}) => {
      const copy = (value: unknown) =>
        value === undefined
          ? value
          : named(
              () => action,
              () => checkValue(value as null),
            )
      const args = copy(given)
      const user = copy(options.user)
      return use((caller, after) => caller.call(action, args, { ...options, user }, after), options.operation)
    }
  // A page that goes offline later needs the code for its first queued call.
  if (!callsCode.isLoaded()) whenLoaded(context, callsCode)
  return new Proxy(known, {
    get(_, name) {
      if (name === 'pending') return pending()
      if (typeof name !== 'string' || !isActionName(name)) return known[name as string]
      known[name] ??= callOf(name)
      return known[name]
    },
  })
}

/** Excludes the names that frameworks, promises and `JSON.stringify` probe for, since those must not become calls. */
export const isActionName = (name: string): boolean =>
  /^[a-z][\w-]{0,99}$/i.test(name) &&
  !['pending', 'subscribe', 'outcome', 'then', 'toJSON', 'constructor', 'toString', 'valueOf'].includes(name)
