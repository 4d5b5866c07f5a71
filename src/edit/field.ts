/**
 * Internal access to the state behind a handle.
 *
 * A store keeps all its `eventual` fields in one replicated struct, and all its `causal` fields in another.
 */

import { explained, invariant, show } from '../core/base/error'
import { didYouMean } from '../core/base/nearest-name'
import { fieldBehind, type StoreField } from '../guarantees/eventual/handle'
import { shownOf } from '../protocol/kernel/outbox-context'
import type { NodeState } from '../protocol/state/node-state'
import type { Path } from '../replica/cursors'
import { type AnyCrdt, type Scope, shownState, shownType } from '../types/contract'
import { partScope } from '../types/product'
import { reasonsOf } from '../types/reasons'
import { isStruct } from '../types/shape'
import { type StructState, scopeOf } from '../types/struct'

/** Returns the field of a handle. `call` names the caller in the error. */
export function fieldOf(call: string, handle: { readonly subscribe: object }): StoreField {
  const field = fieldBehind(handle)
  invariant(field !== undefined, 'argument', () => {
    return `${call}: expected an eventual or causal field, such as store.note, got ${show(handle)}.`
  })
  return field
}

/** Returns the state of the struct that holds a field, with initial content. Default: the current state. */
export function classState({ context, place }: StoreField, node: NodeState = context.state()): StructState {
  return shownState(context.plan[place.of], shownOf(node, place.of).state as StructState)
}

/**
 * Returns the scope (low-level read and write access) of the whole struct, given the mutators that `context.change`
 * passes to its callback.
 */
export function classScope(edit: object): Scope<StructState> {
  return Reflect.get(edit, scopeOf)
}

/** Returns the scope of one field, given the same mutators. */
export function fieldScope({ context, place }: StoreField, edit: object): Scope<unknown> {
  return partScope(classScope(edit), context.plan[place.of].bottom, place.at)
}

/** Returns the type and state at a path inside a field. A missing key or element counts as empty. */
export function partAt({ context, place }: StoreField, state: StructState, path: Path): readonly [AnyCrdt, unknown] {
  let part: readonly [AnyCrdt, unknown] = [context.plan.shown[place.of], shownState(context.plan[place.of], state)]
  for (const step of [place.label, ...path]) {
    const shown = shownType(part[0])
    const found = reasonsOf(part[0]).part?.(part[1], step)
    const type: AnyCrdt | undefined = found?.[0] ?? (isStruct(shown) ? undefined : shown.children[0]?.[1])
    invariant(type !== undefined, 'argument', () =>
      explained(
        'argument',
        `${place.label}: the path ${show(path)} does not exist in this field.` +
          didYouMean(
            step,
            shown.children.map(([name]) => name),
          ),
        place.label,
        show(path),
      ),
    )
    part = [type, found?.[1] ?? type.bottom]
  }
  return part
}

/** Returns the mutators at a path inside a field, given those of the struct that holds the field. */
export function editAt({ place }: StoreField, edit: object, path: Path): object {
  return [place.label, ...path].reduce<object>(
    (outer, step) =>
      scopeOf in outer ? Reflect.get(outer, step as string) : (outer as { at(step: unknown): object }).at(step),
    edit,
  )
}
