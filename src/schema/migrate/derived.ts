/**
 * Defaults derived from older fields. They are computed on reading and never written, so two replicas cannot both add
 * one.
 */

import { checkValue } from '../../codec/check-value'
import { valuesEqual } from '../../codec/value'
import { type AnyCrdt, emitClear } from '../../types/contract'
import { refuse, storedValue } from '../../types/plain'
import { memoIfObject } from '../../views/view'
import type { Slot, TypedState } from './lens'
import { impossible, lensType, orElse, withSurface } from './lens'

/** Returns the parts of a slot whose default is `initial` of its sources. */
export function derivedSlot(
  type: AnyCrdt,
  sources: readonly Slot[],
  initial: (values: never) => unknown,
): Pick<Slot, 'type' | 'sources' | 'typeWith'> {
  const isCounter = type.tag === 'pnCounter' || type.tag === 'gCounter'
  if (type.lens !== undefined || !(isCounter || type.tag === 'lwwRegister'))
    impossible(
      `only lwwRegister, pnCounter and gCounter can have a derived default, got ${type.tag}. ` +
        'Use one of them, or convert the old field with retyped(…).',
    )
  const withDefault = isCounter ? counterFrom(type) : registerFrom(type)
  const plain = withDefault(type.view(type.bottom))
  const typeWith = memoByStates(parts => {
    const values = Object.fromEntries(parts.map(([type, state], i) => [sources[i]?.label, type.view(state)]))
    return orElse(() => withDefault(checkValue(initial(values as never))), plain)
  })
  return { type: plain, sources, typeWith }
}

/** A counter shows its default plus all counts. */
function counterFrom(stored: AnyCrdt): (start: unknown) => AnyCrdt {
  return given => {
    const start = Number.isFinite(given) ? Math.round(given as number) : refuse('a number', given)
    return lensType(
      { stored, shape: stored },
      {
        view: state => start + stored.view(state),
        edit: stored.edit,
        facetsFrom: facetsOf => ({
          ...facetsOf(stored),
          reconcile: (scope, next, keyOf) =>
            facetsOf(stored).reconcile(scope, typeof next === 'number' ? next - start : next, keyOf),
        }),
      },
    )
  }
}

/** A register shows its default until it is written. */
function registerFrom(type: AnyCrdt): (initial: unknown) => AnyCrdt {
  const surface = (initial: unknown): Parameters<typeof lensType>[1] => {
    const view = (state: unknown): unknown => (type.alive(state) ? type.view(state) : initial)
    return {
      view,
      edit: type.edit,
      facetsFrom: facetsOf => ({
        ...facetsOf(type),
        reconcile(scope, next, keyOf) {
          const now = view(scope.peek())
          const wanted = storedValue(keyOf, next, now)
          if (next === undefined && initial === undefined) emitClear(scope, type)
          else if (!valuesEqual(now, wanted)) type.edit(scope).set(wanted)
        },
      }),
    }
  }
  // A node replays changes by value, so "never written" must differ from a write of the register's own initial value.
  const stored = withSurface(type, surface(undefined))
  return initial => lensType({ stored, shape: type }, surface(initial))
}

interface Memo {
  readonly next: (key: unknown) => Memo
  made?: AnyCrdt
}

/** Keeps a default the same reference until one of its sources changes. */
function memoByStates(make: (parts: readonly TypedState[]) => AnyCrdt): typeof make {
  const newMemo = (): Memo => ({ next: memoIfObject(newMemo) })
  const root = newMemo()
  return parts => {
    const memo = parts.reduce((memo, [type, state]) => memo.next(type).next(state), root)
    memo.made ??= make(parts)
    return memo.made
  }
}
