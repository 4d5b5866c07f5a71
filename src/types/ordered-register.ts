/**
 * What `maxRegister` and `minRegister` share: a register of numbers in which the one that goes furthest shows.
 *
 * It keeps the dots of its writes although a maximum needs none: under a removed key only the writes that the remover
 * had seen go away, and then a write that went less far has to show again.
 */

import { checkValue } from '../codec/check-value'
import { invariant, show } from '../core/base/error'
import type { Crdt } from './contract'
import { type DotFun, dotFunType, liveEntries, overwrite } from './dot-fun'

/** The state of a max or min register: the writes that no more extreme write has seen. */
export type OrderedRegisterState = DotFun<number>

/** The descriptor; `way` is 1 if larger numbers go further, -1 if smaller ones do. */
export function orderedRegister<Edit>(
  tag: string,
  way: 1 | -1,
  edit: (write: (value: number) => void) => Edit,
): Crdt<OrderedRegisterState, number | undefined, Edit, 'causal'> {
  const type = dotFunType<number, number | undefined, Edit>({
    tag,
    view: state => furthest(state, way),
    edit: scope =>
      edit(value => {
        invariant(
          Number.isFinite(value),
          'value',
          () => `A ${tag} needs a finite number, got ${show(value)}. Nothing was written.`,
        )
        const now = furthest(scope.peek(), way)
        if (now === undefined || way * value > way * now) overwrite(scope, checkValue(value), 0)
      }),
    stamped: false,
    writeValue: (writer, value) => writer.value(value),
    readValue(reader) {
      const value = reader.value()
      return typeof value === 'number' ? value : reader.refuse('a number', value)
    },
  })
  // A write must not replace a value that a rejected change had removed: that value may go further.
  return { ...type, rebase: delta => delta }
}

export function furthest(state: OrderedRegisterState, way: 1 | -1): number | undefined {
  let best: number | undefined
  for (const { value } of liveEntries(state) as readonly { readonly value: number }[])
    if (best === undefined || way * value > way * best) best = value
  return best
}
