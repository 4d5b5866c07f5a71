/** The view of a record links to its carried fields, so that `reconcile` can copy data that the view does not show. */

import { OnObject } from '../core/base/attached'
import { isObject } from '../core/base/objects'
import type { CarriedField } from './carried'

/** The hidden data of a record's view, with which `reconcile` also copies its carried fields. */
export interface ViewSource {
  /** The bottom of the record type, which identifies it. */
  readonly bottom: object
  readonly carried: readonly CarriedField[]
}

// Every view of a record gets a link. A private field is as invisible as a WeakMap entry, and much cheaper.
const Link = /* @__PURE__ */ (() => {
  return class extends OnObject {
    readonly #source: ViewSource
    constructor(view: object, source: ViewSource) {
      super(view)
      this.#source = source
    }
    static readonly read = (view: object): ViewSource | undefined => (#source in view ? view.#source : undefined)
  }
})()

/** Links a view, or a copy of one, that is not frozen yet. Returns it. */
export function withSource<View extends object>(view: View, source: ViewSource | undefined): View {
  return source === undefined ? view : (new Link(view, source) as object as View)
}

/** Returns undefined for anything but the view of a record. */
export function sourceOf(value: unknown): ViewSource | undefined {
  return isObject(value) ? Link.read(value) : undefined
}

/** Returns the outermost carried fields behind a view, at any depth. */
export function hiddenIn(view: unknown): readonly CarriedField[] {
  const fields: CarriedField[] = []
  // The loop also visits what it adds.
  const parts = new Set([view])
  for (const part of parts) {
    if (!isObject(part) || ArrayBuffer.isView(part)) continue
    for (const field of sourceOf(part)?.carried ?? []) fields.push(field)
    const items = part as Partial<Set<unknown>>
    for (const item of typeof items.values === 'function' ? items.values() : Object.values(part)) parts.add(item)
  }
  return fields
}
