/**
 * Connects the live value of a field with its saved copy (`last-values.ts`).
 */

import { DecodeError } from '../../codec/decode-error'
import { InvariantError } from '../../core/base/error'
import type { Outcome } from '../../core/base/outcome'
import { isAlone } from '../../node/members'
import type { StoreContext } from '../../store/context'
import type { Field } from '../../store/plan'
import type { AskOptions } from '../../store/receipt'
import type { RegisterValue } from '../strong/register-value'
import { lastValueOf, type WithLastValues } from './last-values'

/** A field's value as entries that can be saved. */
export interface Saveable<V> {
  readonly read: (options: AskOptions) => Promise<Outcome<RegisterValue>>
  /** Throws if the entries are of another type. */
  readonly show: (data: RegisterValue) => V
}

/** Returns true if the last value of a field is saved. A sole member can always read its own data. */
export function isSaved(context: StoreContext, field: Field): boolean {
  const isInEngine = context.strong !== undefined && field.datum.guarantee === 'strong'
  return (
    !context.isClosed && context.currentNode().disk.found !== undefined && (isInEngine || !isAlone(context.state()))
  )
}

/** Returns the value that was saved before a reload; undefined if there is none that this schema can read. */
export function savedValue<V>(
  context: StoreContext,
  field: Field,
  { show }: Saveable<V>,
): { readonly kind: 'stale'; readonly value: V } | undefined {
  const data = lastValueOf(context.state<WithLastValues>(), field.name)
  try {
    return data && { kind: 'stale', value: show(data) }
  } catch (error) {
    if (error instanceof InvariantError || error instanceof DecodeError) return undefined
    throw error
  }
}
