/**
 * Keeps the selections of strong maps up to date while they have subscribers, and then as long as the node keeps their
 * filters (`node/rows/subscriptions.ts`). A selection is the part of a map that matches one filter.
 */

import { memoByIdentity } from '../../core/base/memo'
import type { RowsRequest } from '../../node/rows/part'
import type { RowsState, WithRows } from '../../node/rows/state'
import type { Filter } from '../../node/selection/filter'
import type { StoreContext } from '../../store/context'
import type { LiveHandle } from '../live/handle'
import { selectionsPart } from './register-value'
import type { SelectRequest } from './selection-part'

interface Held {
  readonly live: LiveHandle<unknown>
  readonly stop: () => void
}

function addSubscribers(context: StoreContext, filter: Filter, count: 1 | -1): void {
  const request: RowsRequest = { kind: 'rows', filter, count }
  if (!context.isClosed) context.currentNode().shell.insist(`rows ${count} ${filter.id}`, request)
}

/** The store may have started another node since the last call. */
function addPart(context: StoreContext): void {
  const request: SelectRequest = { to: selectionsPart, kind: 'select' }
  if (!context.isClosed) context.currentNode().shell.request(request)
}

const ownFilters = (context: StoreContext): RowsState['own'] => context.state<WithRows>().rows.own

/** By the id of the filter, which can have a second handle after `sharedRows` has forgotten the first. */
const heldIn = /* @__PURE__ */ memoByIdentity((context: StoreContext) => {
  const all = new Map<string, Held>()
  context.watchers
    .watch(() => ownFilters(context))
    .subscribe(() => {
      for (const [id, { stop }] of all) {
        if (ownFilters(context).has(id)) continue
        addPart(context)
        stop()
        all.delete(id)
      }
    })
  return all
})

function hold(context: StoreContext, { id }: Filter, live: LiveHandle<unknown>): void {
  addPart(context)
  heldIn(context).set(id, { live, stop: live.subscribe(() => {}) })
}

/** Returns the live value of a selection, which stays current for a while after its last subscriber. */
export function keptSelection(
  context: StoreContext,
  filter: Filter,
  make: () => LiveHandle<unknown>,
): LiveHandle<unknown> {
  const all = heldIn(context)
  let live = make()
  return {
    get value() {
      return (all.get(filter.id)?.live ?? live).value
    },
    subscribe() {
      if (!all.has(filter.id)) {
        hold(context, filter, live)
        // The next subscriber after the drop starts without these rows.
        live = make()
      }
      addSubscribers(context, filter, 1)
      return () => addSubscribers(context, filter, -1)
    },
  }
}

/** Also holds the selections of a map whose filters come from the storage or from another tab. */
export function holdKeptSelections(
  context: StoreContext,
  field: string,
  make: (filter: Filter) => LiveHandle<unknown>,
): void {
  function holdNew(): void {
    for (const { filter } of ownFilters(context).values())
      if (filter.field === field && !heldIn(context).has(filter.id)) hold(context, filter, make(filter))
  }
  context.watchers.watch(() => ownFilters(context)).subscribe(holdNew)
  holdNew()
}
