/**
 * The implementation of `maxRegister` and `minRegister`.
 *
 * It keeps concurrent writes, although a maximum alone would not need them. Deleting a map key removes only the writes
 * that its author has seen, and a less extreme concurrent write must then become visible.
 */

import { checkValue } from '../codec/check-value'
import { invariant, show } from '../core/base/error'
import type { Crdt } from './contract'
import { type DotFun, dotFunType, liveEntries, overwrite, plainValues } from './dot-fun'

/** The state of a max or min register: the writes that no more extreme write has seen. */
export type OrderedRegisterState = DotFun<number>

/** Creates the type. `sign` is 1 for a maximum and -1 for a minimum. */
export function orderedRegister<Edit>(
  tag: string,
  sign: 1 | -1,
  edit: (write: (value: number) => void) => Edit,
): Crdt<OrderedRegisterState, number | undefined, Edit, 'causal'> {
  const type = dotFunType<number, number | undefined, Edit>({
    tag,
    view: state => extremeOf(state, sign),
    edit: scope =>
      edit(value => {
        invariant(
          Number.isFinite(value),
          'value',
          () => `A ${tag} needs a finite number, got ${show(value)}. Nothing was written.`,
        )
        const now = extremeOf(scope.peek(), sign)
        if (now === undefined || sign * value > sign * now) overwrite(scope, checkValue(value), 0)
      }),
    stamped: false,
    ...plainValues,
    readValue(reader) {
      const value = reader.value()
      return typeof value === 'number' ? value : reader.refuse('a number', value)
    },
  })
  // A write must not replace a value that a rejected change had removed, because that value may be more extreme.
  return { ...type, rebase: delta => delta }
}

export function extremeOf(state: OrderedRegisterState, sign: 1 | -1): number | undefined {
  let best: number | undefined
  for (const { value } of liveEntries(state) as readonly { readonly value: number }[])
    if (best === undefined || sign * value > sign * best) best = value
  return best
}
