/**
 * The handles that `rows` of a strong map returns. This is loaded on first use, together with the node's code that
 * serves rows.
 */

import { failed } from '../../core/base/outcome'
import type { Filter } from '../../node/selection/filter'
import type { RowFilter } from '../../node/selection/query-types'
import { shownRowsOf } from '../../node/selection/shown-rows'
import type { StoreContext } from '../../store/context'
import type { Field } from '../../store/plan'
import { type Rows, type RowsHandle, sharedRows } from '../../store/rows'
import type { AnyCrdt, Value } from '../../types/contract'
import type { RowOf } from '../eventual/handle'
import type { Saveable } from '../live/handle'
import { type LiveHandle, type LiveValue, withLive } from '../live/handle'
import { isVoter } from '../membership/operations'
import { selectionName } from '../rows/selection'
import { holdKeptSelections, keptSelection } from './handle-kept-rows'
import { entryIn } from './register-value'
import { rowServer } from './row-server'
import { selectionPart } from './selection-part'

export { rowServer, selectionPart }

/** The last known rows of a strong map that a filter selects. They are up to date only if `kind` is `current`. */
export interface LiveRows<Shown> extends Rows<Shown> {
  /** `pending` until rows have been read. The map is empty then, and `isComplete` is false. */
  readonly kind: LiveValue<Shown>['kind']
  /** Why the rows are not current. It is absent while a read is in progress. */
  readonly reason?: string
}

/** The additional method of a strong map's handle. */
export interface StrongRows<T extends AnyCrdt> {
  /**
   * Returns the rows that a filter selects, as a live value. In a field that loads on demand, a subscriber receives
   * only them.
   *
   * @example
   * ```ts
   * import { lwwMap, strong } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ seats: strong(lwwMap<string>()) })
   * const block = store.seats.rows({ prefix: 'A-' })
   * const unsubscribe = block.subscribe(({ value, kind }) => console.log(value.size, kind))
   * unsubscribe()
   * ```
   *
   * @see docs/guarantees/strong.md#some-rows
   */
  readonly rows: (filter: RowFilter<RowOf<T>>) => RowsHandle<LiveRows<Value<T>>>
}

type AnyRows = ReadonlyMap<string, unknown>

/** A strong map, and how its handle reads a field. */
export interface RowSource<F extends Field> {
  readonly field: F
  readonly whole: LiveHandle<unknown>
  readonly saveable: (field: F) => Saveable<unknown>
}

/** Returns the handle of some rows of a strong map. */
export function strongRows<F extends Field>(
  context: StoreContext,
  source: RowSource<F>,
  given: unknown,
): RowsHandle<LiveRows<AnyRows>> {
  const { field, whole } = source
  const empty = field.type.view(field.type.bottom)
  return sharedRows(context, field, given, filter => {
    const select = shownRowsOf(filter)
    const loaded =
      context.options.onDemand?.includes(field.label) &&
      !context.strong &&
      keptSelection(context, filter, () => liveSelection(context, source, filter))
    // A member has all rows anyway.
    const chosen = (): LiveHandle<unknown> => (loaded && !isVoter(context.state(), context.self()) ? loaded : whole)
    let [used, count] = [whole, 0]
    let last: LiveRows<AnyRows> | undefined
    const current = (): LiveRows<AnyRows> => {
      const live = count > 0 ? used : chosen()
      const { kind, reason, value: all = empty } = live.value
      const { value } = select({ shown: all as AnyRows, isComplete: kind !== 'pending' })
      if (last?.value !== value || last.kind !== kind || last.reason !== reason)
        last = Object.freeze({ value, isComplete: kind !== 'pending', kind, ...(reason !== undefined && { reason }) })
      return last
    }
    const watched = context.watchers.watch(current)
    return {
      get value() {
        return current()
      },
      subscribe(listener, options) {
        if (count++ === 0) used = chosen()
        const ends = [used.subscribe(() => {}), watched.subscribe(listener, options)]
        return () => {
          count--
          for (const end of ends) end()
        }
      },
    }
  })
}

const notServed = 'The server sends only whole maps to this store. Update Meldkit on all members, or remove onDemand.'

/** Returns the live value of a selection: the rows that match one filter. */
function liveSelection<F extends Field>(
  context: StoreContext,
  source: Omit<RowSource<F>, 'whole'>,
  filter: Filter,
): LiveHandle<unknown> {
  const name = selectionName(filter)
  const { read: readEntries, show } = source.saveable({ ...source.field, name })
  const read: typeof readEntries = async options => {
    const outcome = await readEntries(options)
    return outcome.kind !== 'ok' || entryIn(outcome.value, name) !== undefined ? outcome : failed(notServed)
  }
  return withLive(context, { ...source.field, name, key: `\u0001${filter.id}` }, {}, { read, show })
}

/** Keeps the rows of a map up to date that were loaded before a reload, or in another tab. */
export function keepRowsOf<F extends Field>(context: StoreContext, source: Omit<RowSource<F>, 'whole'>): void {
  holdKeptSelections(context, source.field.name, filter => liveSelection(context, source, filter))
}
