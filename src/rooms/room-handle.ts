/** The object that `server.open` returns: a view of a shared store, whose subscriptions end when it is closed. */

import { invariant } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import { markedAsOurs } from '../core/base/package-copy'
import { storeFields } from '../guarantees/eventual/handle'
import type { WeakRequest } from '../guarantees/weak/codec'
import type { StoreContext } from '../runtime/context'
import { propertiesOf } from '../runtime/made-when-read'
import { type Field, shownFields } from '../runtime/plan'
import type { Opened } from '../store/open'
import { ignore } from './scheduling'

/** A store that the caller must release. */
export interface Lent {
  readonly opened: Opened
  /** Resolves to false if its changes could not be saved. */
  readonly save: () => Promise<boolean>
  readonly release: () => unknown
}

/** Opens a room for the server itself. With `keepsDeleted`, it throws `DeletedRoom` instead of creating one again. */
export type Lend = (room: string, keepsDeleted?: boolean) => Promise<Lent>

export class DeletedRoom extends Error {}

/** How long `close` waits for a storage. */
export const saveMs = 15_000

type Method = (...args: unknown[]) => unknown

/** The methods of stores and fields that a closed store refuses. */
const writes = ['change', 'transaction', 'import', 'offer']
const requests = ['read', 'readCopy', 'fresh', 'write', 'update', 'synced', 'backup']

/** The handle that has set each weak field of a store last. */
const publishersOf = /* @__PURE__ */ memoByIdentity((_: StoreContext) => new Map<string, RoomHandle>())

export interface RoomHandle {
  readonly store: object
  readonly end: () => void
}

/**
 * @param replaced the properties that differ from those of the shared store.
 * @param isCopy true if the store is a client of the room. The handle then ends like a client: it withdraws its weak
 * values, and refuses further changes, which an unused copy could lose.
 */
export function roomHandle(opened: Opened, replaced: Readonly<Record<string, unknown>>, isCopy: boolean): RoomHandle {
  const context: StoreContext = opened.context
  const subscriptions = new Set<() => void>()
  let isEnded = false

  function end(): void {
    isEnded = true
    for (const unsubscribe of subscriptions) unsubscribe()
    const publishers = publishersOf(context)
    for (const [datum, publisher] of publishers) {
      if (publisher !== handle) continue
      publishers.delete(datum)
      context.take<WeakRequest>({ kind: 'say', datum, content: undefined })
    }
  }

  function view(target: object, field?: Field): object {
    return mapped(target, (name, method) => wrap(name, method, field))
  }

  function wrap(name: string, method: Method, field?: Field): Method {
    if (name === 'subscribe' || name === 'subscribeStatus') return subscriber(method)
    if (name === 'rows') {
      const viewOf = memoByIdentity((rows: object) => view(rows))
      return filter => viewOf(method(filter) as object)
    }
    if (!isCopy) return method
    const checked: Method = (...args) => {
      invariant(!isEnded, 'closed', () => 'This store is closed. Call server.open() for a new one.')
      const result = method(...args)
      if (field?.datum.guarantee === 'weak') publishersOf(context).set(field.name, handle)
      return result
    }
    const isAgreed = context.plan.agreed.some(each => each === field)
    if (requests.includes(name) || (name === 'change' && isAgreed)) return async (...args) => checked(...args)
    return writes.includes(name) ? checked : method
  }

  function subscriber(shared: Method): Method {
    const subscribe: Method = (...args) => {
      if (isEnded) return ignore
      const stop = shared(...args) as () => void
      const unsubscribe = (): void => {
        if (subscriptions.delete(unsubscribe)) stop()
      }
      subscriptions.add(unsubscribe)
      return unsubscribe
    }
    const field = storeFields.get(shared)
    if (field !== undefined) storeFields.set(markedAsOurs(subscribe), field)
    return subscribe
  }

  const fields = new Map(shownFields(context.plan.fields).map(field => [field.label, field]))
  const store = mapped(opened.store, (name, value) => {
    if (Object.hasOwn(replaced, name)) return replaced[name]
    return fields.has(name) ? view(value, fields.get(name)) : wrap(name, value)
  })
  const handle: RoomHandle = { store, end }
  return handle
}

/** Returns a frozen copy of an object, with each data property passed through `replace`. Getters stay getters. */
function mapped(target: object, replace: (name: string, value: Method) => unknown): object {
  const properties = propertiesOf(target)
  for (const [name, property] of Object.entries(properties))
    if ('value' in property) property.value = replace(name, property.value)
  return Object.freeze(Object.defineProperties({}, properties))
}
