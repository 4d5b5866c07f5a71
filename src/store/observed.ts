/**
 * Wraps handles, store methods and engines so that they report to an observer.
 *
 * Without an observer nothing is wrapped. Measured with a peer in the same process, a change then costs the same as
 * without this feature, within the noise.
 */

import { isOverloaded } from '../core/base/admission'
import { once } from '../core/base/memo'
import type { QuorumMessage } from '../guarantees/quorum/codec'
import type { StrongMessage } from '../guarantees/strong/wire/messages'
import type { DataClass } from '../protocol/base/data-class'
import type { NodeMessage } from '../protocol/wire/node-message'
import { setNewest } from '../runtime/collections'
import type { Engines } from '../runtime/engine-adapter'
import type { OwnObserver } from '../runtime/host'
import { propertiesOf } from '../runtime/made-when-read'
import type { Around, ObservedCall, ObservedData, StoreObserver } from '../runtime/observer'
import type { StoreOptions } from '../runtime/options'
import { quietly } from '../runtime/platform'
import type { Guarantee } from '../schema/catalog'
import type { Schema } from '../schema/schema'
import type { StoreVerbs } from './store'

type Call = (...args: readonly unknown[]) => unknown

/** Copies an object, and passes each data property through `replace`. Getters stay getters. */
function replaced<T extends object>(
  target: T,
  replace: (name: string, value: Call) => unknown,
  properties = propertiesOf(target),
): T {
  for (const [name, property] of Object.entries(properties))
    if ('value' in property) property.value = replace(name, property.value) ?? property.value
  return Object.defineProperties({}, properties) as T
}

/** Wraps an asynchronous method in a hook, if there is one. */
const around = <What>(hook: Around<What> | undefined, what: What, run: Call): Call =>
  hook ? (...args) => hook({ ...what }, () => run(...args) as Promise<unknown>) : run

/** The asynchronous methods of handles and receipts. */
const asyncMethods = new Set(['read', 'readCopy', 'fresh', 'write', 'update', 'reached'])
/** The guarantees whose `change` is asynchronous too. */
const agreed: ReadonlySet<Guarantee> = new Set<Guarantee>(['strong', 'quorum'])

/** Wraps a handle or a receipt. */
function observedHandle<T extends object>(handle: T, on: ObservedData, observer: StoreObserver): T {
  const { read, operation } = observer
  const properties = propertiesOf(handle)
  if (read && properties.value?.get)
    properties.value.get = () => {
      read(on)
      return Reflect.get(handle, 'value')
    }
  const wrap = (name: string, run: Call): Call => {
    if (name === 'change' && !agreed.has(on.guarantee)) return (...args) => afterChange(run(...args), on, observer)
    return name === 'change' || asyncMethods.has(name) ? around(operation, { name, on }, run) : run
  }
  return replaced(handle, wrap, properties)
}

/** Reports a local change, and wraps its receipt. */
function afterChange(receipt: unknown, on: ObservedData, observer: StoreObserver): object {
  observer.changed?.(on)
  return observedHandle(receipt as object, on, observer)
}

/** Returns options whose engines report their calls to the observer. */
export function observedOptions(options: StoreOptions, onError: (error: unknown) => void): StoreOptions {
  const { observer: given, engine } = options
  if (given === undefined) return options
  const quiet = withSafeHooks(given, onError)
  const countRound = roundsOf(quiet.round)
  function sending(sent: NodeMessage): void {
    const message = sent as StrongMessage
    countRound?.(message)
    if (message.to === 'strong' && message.kind === 'denied' && isOverloaded(message.reason))
      quiet.overloaded?.('strong')
  }
  const observer: OwnObserver = { ...quiet, sending: (quiet.round ?? quiet.overloaded) && sending }
  return { ...options, observer, ...(engine && { engine: observedEngines(engine, observer) }) }
}

/** Returns a store that reports its reads, changes and operations to the observer. */
export function observedStore<S extends StoreVerbs<Schema>>(store: S, schema: Schema, { observer }: StoreOptions): S {
  if (observer === undefined) return store
  const closed = observer.opened?.(store.status)
  const operation = (name: string, run: unknown, on?: ObservedData) =>
    around(observer.operation, { name, on }, run as Call)
  const verbs: Record<string, unknown> = {
    transaction: (of: DataClass, recipe: never) =>
      afterChange(store.transaction(of, recipe), { data: of, guarantee: of }, observer),
    update: (names: readonly string[], ...rest: unknown[]) =>
      operation('update', store.update, { data: names.join(), guarantee: 'strong' })(names, ...rest),
    synced: operation('synced', store.synced),
    members: Object.freeze(
      replaced(store.members, (name, run) =>
        ['list', 'add', 'remove'].includes(name) ? operation(`members.${name}`, run) : run,
      ),
    ),
    close: once(() => store.close().finally(closed)),
  }
  return Object.freeze(
    replaced(store, (name, handle) => {
      const guarantee = schema[name]?.guarantee
      return guarantee ? Object.freeze(observedHandle(handle, { data: name, guarantee }, observer)) : verbs[name]
    }),
  )
}

/** The engine methods to report. Subscriptions are excluded, because they last as long as the store. */
const calls = new Set(['read', 'compareAndSet', 'publish', 'saveSnapshot', 'loadSnapshot', 'get', 'update'])

function observedEngines(engines: Engines, { call }: StoreObserver): Engines {
  if (call === undefined) return engines
  const wrapped = <E extends Omit<ObservedCall, 'name'>>(engine: E | undefined) =>
    engine &&
    replaced(engine, (name, run) =>
      calls.has(name) ? around(call, { capability: engine.capability, name, label: engine.label }, run) : run,
    )
  return { strong: wrapped(engines.strong), relay: wrapped(engines.relay), cache: wrapped(engines.cache) } as Engines
}

/** The number of operations whose latest round is remembered. */
const operationsMax = 1000

/** Returns a listener for outgoing messages that reports each round once, however many members it goes to. */
function roundsOf(round: StoreObserver['round']): ((message: NodeMessage) => void) | undefined {
  if (round === undefined) return undefined
  const last = new Map<string, string>()
  return sent => {
    const message = sent as StrongMessage | QuorumMessage
    if (message.to !== 'strong' && message.to !== 'quorum') return
    if (message.kind !== 'ask' && message.kind !== 'read' && message.kind !== 'write') return
    const { operation, attempt, call } = message.name
    // In quorum messages, `call` numbers the members, so only `attempt` identifies the round.
    const name = message.to === 'strong' ? `${attempt}/${call}` : `${attempt}`
    if (last.get(operation) === name) return
    setNewest(last, operation, name, operationsMax)
    round(message.to)
  }
}

/**
 * Wraps an observer so that errors of its hooks go to `onError`. Errors of the observed operations are still thrown.
 */
function withSafeHooks(observer: StoreObserver, onError: (error: unknown) => void): StoreObserver {
  const safe = { ...observer }
  for (const name of ['read', 'changed', 'round', 'transferred', 'waiting', 'overloaded'] as const)
    if (observer[name]) safe[name] = quietly(observer[name] as Call, onError)
  safe.opened = status => {
    let closed = () => {}
    quietly(() => {
      if (observer.opened) closed = observer.opened(status)
    }, onError)()
    return quietly(closed, onError)
  }
  return safe
}
