/**
 * Wraps handles, store methods and engines so that they report to an observer.
 *
 * Without an observer nothing is wrapped. Measured with a peer in the same process, a change then costs the same as
 * without this feature, within the noise.
 */

import type { QuorumMessage } from '../guarantees/quorum/codec'
import type { StrongMessage } from '../guarantees/strong/messages'
import type { NodeMessage } from '../node/node-message'
import type { Guarantee } from '../schema/catalog'
import type { Schema } from '../schema/schema'
import type { Engines } from './engine-adapter'
import type { OwnObserver } from './host'
import { propertiesOf } from './made-when-read'
import type { ObservedCall, ObservedData, ObservedOperation, StoreObserver } from './observer'
import type { StoreOptions } from './options'
import type { StoreStatus } from './status/status'
import type { StoreVerbs } from './store'

type Call = (...args: readonly unknown[]) => unknown

/** Copies an object with some properties replaced. Getters stay getters. */
function replaced<T extends object>(
  target: T,
  make: (name: string, before: PropertyDescriptor) => PropertyDescriptor,
): T {
  const after = Object.entries(propertiesOf(target)).map(([name, descriptor]) => [name, make(name, descriptor)])
  return Object.create(Object.prototype, Object.fromEntries(after))
}

/** The asynchronous methods of handles and receipts. */
const answeredLater = new Set(['read', 'readCopy', 'fresh', 'write', 'update', 'reached'])
/** The guarantees whose `change` is asynchronous too. */
const agreed: ReadonlySet<Guarantee> = new Set<Guarantee>(['strong', 'quorum'])

/** Wraps a handle or a receipt. */
export function observedHandle<T extends object>(handle: T, on: ObservedData, observer: StoreObserver): T {
  const { read, changed, operation } = observer
  const around = (name: string, run: Call): Call =>
    operation === undefined ? run : (...args) => operation({ name, on }, () => run(...args) as Promise<unknown>)
  return replaced(handle, (name, descriptor) => {
    const { get, value } = descriptor
    if (name === 'value' && get !== undefined && read !== undefined)
      return {
        ...descriptor,
        get() {
          read(on)
          return get.call(handle)
        },
      }
    if (answeredLater.has(name) || (name === 'change' && agreed.has(on.guarantee)))
      return { ...descriptor, value: around(name, value) }
    if (name !== 'change') return descriptor
    return {
      ...descriptor,
      value(...args: readonly unknown[]) {
        const receipt = value(...args)
        changed?.(on)
        return observedHandle(receipt, on, observer)
      },
    }
  })
}

/** Returns options whose engines report their calls to the observer. */
export function observedOptions(options: StoreOptions, onError: (error: unknown) => void): StoreOptions {
  const { observer: given, engine } = options
  if (given === undefined) return options
  const quiet = harmless(given, onError)
  const observer: OwnObserver = { ...quiet, sending: roundsOf(quiet.round) }
  return { ...options, observer, ...(engine && { engine: observedEngines(engine, observer) }) }
}

/** Returns a store that reports its reads, changes and operations to the observer. */
export function observedStore<S extends StoreVerbs<Schema>>(store: S, schema: Schema, { observer }: StoreOptions): S {
  if (observer === undefined) return store
  const closed = observer.opened?.(store.status)
  const verbs = observedVerbs(store, observer)
  let closing: Promise<void> | undefined
  return Object.freeze(
    replaced(store, (name, descriptor) => {
      const guarantee = Object.hasOwn(schema, name) ? schema[name]?.guarantee : undefined
      if (guarantee !== undefined)
        return {
          ...descriptor,
          value: Object.freeze(observedHandle(descriptor.value, { data: name, guarantee }, observer)),
        }
      if (name === 'close') {
        const value = (): Promise<void> => {
          closing ??= store.close().finally(closed)
          return closing
        }
        return { ...descriptor, value }
      }
      return Object.hasOwn(verbs, name) ? { ...descriptor, value: verbs[name as keyof typeof verbs] } : descriptor
    }),
  )
}

function observedVerbs(verbs: StoreVerbs<Schema>, observer: StoreObserver): Partial<StoreVerbs<Schema>> {
  const { changed, operation = (_: ObservedOperation, run) => run() } = observer
  const { transaction, update, synced, members } = verbs
  return {
    transaction(of, recipe) {
      const on = { data: of, guarantee: of }
      const receipt = transaction(of, recipe)
      changed?.(on)
      return observedHandle(receipt, on, observer)
    },
    update: (names, f, options) =>
      operation({ name: 'update', on: { data: names.join(','), guarantee: 'strong' } }, () =>
        update(names, f, options),
      ),
    synced: options => operation({ name: 'synced', on: undefined }, () => synced(options)),
    members: Object.freeze({
      ...members,
      list: options => operation({ name: 'members.list', on: undefined }, () => members.list(options)),
      add: (names, options) => operation({ name: 'members.add', on: undefined }, () => members.add(names, options)),
      remove: (names, options) =>
        operation({ name: 'members.remove', on: undefined }, () => members.remove(names, options)),
    } satisfies StoreVerbs<Schema>['members']),
  }
}

/** The engine methods to report. Subscriptions are excluded, because they last as long as the store. */
const calls = new Set(['read', 'compareAndSet', 'publish', 'saveSnapshot', 'loadSnapshot', 'get', 'update'])

function observedEngines(engines: Engines, { call }: StoreObserver): Engines {
  if (call === undefined) return engines
  const wrapped = <E extends { readonly capability: ObservedCall['capability']; readonly label: string }>(
    engine: E,
  ): E =>
    replaced(engine, (name, descriptor) => {
      const run = descriptor.value as Call
      if (!calls.has(name)) return descriptor
      const value: Call = (...args) =>
        call({ capability: engine.capability, name, label: engine.label }, () => run(...args) as Promise<unknown>)
      return { ...descriptor, value }
    })
  const { strong, relay, cache } = engines
  return {
    ...(strong && { strong: wrapped(strong) }),
    ...(relay && { relay: wrapped(relay) }),
    ...(cache && { cache: wrapped(cache) }),
  }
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
    last.delete(operation)
    last.set(operation, name)
    if (last.size > operationsMax) last.delete(last.keys().next().value as string)
    round(message.to)
  }
}

/**
 * Wraps an observer so that errors of its hooks go to `onError`. Errors of the observed operations are still thrown.
 */
function harmless(observer: StoreObserver, onError: (error: unknown) => void): StoreObserver {
  const { read, changed, round, transferred, opened } = observer
  const quiet =
    <Args extends readonly unknown[]>(tell: (...args: Args) => void) =>
    (...args: Args): void => {
      try {
        tell(...args)
      } catch (error) {
        onError(error)
      }
    }
  return {
    ...observer,
    ...(read && { read: quiet(read) }),
    ...(changed && { changed: quiet(changed) }),
    ...(round && { round: quiet(round) }),
    ...(transferred && { transferred: quiet(transferred) }),
    ...(opened && {
      opened(status: () => StoreStatus) {
        let closed = () => {}
        quiet(() => {
          closed = opened(status)
        })()
        return quiet(closed)
      },
    }),
  }
}
