/**
 * The handle of a datum that is always here.
 */
import { named } from '../base/error'
import type { Scalar } from '../collections/key'
import type { AnyCrdt, Edit, Explanation, Value } from '../crdt/contract'
import type { StructState } from '../crdt/struct'
import { weakerReads } from '../development/weaker-reads'
import { why } from '../replica/why'
import { checkFunction } from './check-function'
import type { Core } from './core'
import type { LocalHandle } from './handles'
import { madeWhenRead } from './made-when-read'
import type { LocalPlace } from './plan'
import { receiptFor } from './receipts'

/** Returns what makes the handle of an eventual or causal datum in each store that has it. */
export function localHandles<T extends AnyCrdt>(place: LocalPlace): (core: Core) => LocalHandle<T> {
  const { name, of, datum } = place
  return madeWhenRead<Core, LocalHandle<T>>(
    core => {
      weakerReads.read?.(name, datum.guarantee)
      return shownIn(core, place)
    },
    {
      change: core => localChange(core, place),
      subscribe: core => core.watchers.watch(localReader<T>(core, place)).subscribe,
      why:
        core =>
        (path: readonly Scalar[] = []): Explanation =>
          why(core.plan[of], core.state()[of].sync.replica, [name, ...path]),
    },
  )
}

/** Changes a datum. */
export function localChange<T extends AnyCrdt>(core: Core, { name, of }: LocalPlace): LocalHandle<T>['change'] {
  return recipe => {
    checkFunction(`${name}.change`, recipe)
    const field = (edit: { readonly [name: string]: Edit<T> }) => recipe(edit[name] as Edit<T>)
    const changed = named(
      () => name,
      () => core.change(of, field as (edit: never) => unknown),
    )
    return receiptFor(core, changed)
  }
}

/** Reads what a datum shows now. */
export function localReader<T extends AnyCrdt>(core: Core, place: LocalPlace): () => Value<T> {
  return () => shownIn(core, place)
}

function shownIn<T extends AnyCrdt>(core: Core, { of, at, type }: LocalPlace): Value<T> {
  return type.view((core.state()[of].sync.replica.state as StructState)[at]) as Value<T>
}
