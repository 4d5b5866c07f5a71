/** Finds the inside of a store. The inspector wraps it from outside, so that other stores need no code for that. */

import { invariant, show } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import { contextBehind, isThenable, type StoreContext } from '../runtime/context'
import { quietly } from '../runtime/platform'
import type { OpenStore } from '../store/open-store'

export type Context = OpenStore & Pick<StoreContext, 'onUpdate'>

/** `call` names the function in the error for anything but a store. */
export function contextOf(call: string, store: unknown): Context {
  const context = contextBehind(store)
  invariant(context !== undefined, 'argument', () => {
    return `${call}: expected a store, got ${isThenable(store) ? 'a promise. Await it first' : show(store)}.`
  })
  return context as Context
}

/** Calls `listener` after each batch of events. Returns an unsubscribe function. */
export function onBatch({ watchers }: Context, listener: () => void): () => void {
  return watchers.watch(() => ({})).subscribe(listener)
}

/** Calls `listener` once the store has closed. Returns an unsubscribe function. */
export function onClosed(context: Context, listener: () => void): () => void {
  const listeners = closeHooksOf(context).listeners.add(listener)
  return () => void listeners.delete(listener)
}

/** Makes each call of `close` wait for the promise that `prepare` returns, if any. A store has one such function. */
export function beforeClose(context: Context, prepare: () => Promise<void> | undefined): void {
  closeHooksOf(context).prepare = prepare
}

interface CloseHooks {
  prepare?: () => Promise<void> | undefined
  readonly listeners: Set<() => void>
}

/** Wraps `close` on first use. */
const closeHooksOf = /* @__PURE__ */ memoByIdentity((context: Context) => {
  const hooks: CloseHooks = { listeners: new Set() }
  const close = context.close.bind(context)
  const closeAndNotify = (): Promise<void> =>
    close().finally(() => {
      for (const listener of hooks.listeners) quietly(listener)()
      hooks.listeners.clear()
    })
  context.close = () => {
    const preparing = hooks.prepare?.()
    return preparing ? preparing.then(closeAndNotify) : closeAndNotify()
  }
  return hooks
})
