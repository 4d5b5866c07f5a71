/**
 * Which changes are known to hold nothing in some fields. A peer that lacks these fields has all of such a change, and may pass it on.
 */

import { type CausalContext, rangeContext, subtractContexts } from '../../core/clock/causal-context'
import { isInitialWriter } from '../../core/clock/initial-writer'
import { mapReplicas } from '../../core/clock/replica-map'
import { loggedDeltas } from '../../replica/replica'
import { declaredField } from '../../types/struct'
import { type FieldSet, minus } from '../field-set'
import type { StepContext } from '../part'
import type { ClassSettings } from '../replicated/class-settings'
import { learn, listOf } from '../replicated/hidden-fields'
import { fieldsOf, lacksOf } from '../replicated/partial-state'
import { heldOf } from '../replicated/partial-type'

/** Returns true if none of some fields can be in a class. A `read` list also names fields of other guarantees. */
export function isOutside(context: StepContext, { of, type }: ClassSettings, { names, isInverse }: FieldSet): boolean {
  if (isInverse || (names.size > 0 && context.partial.withUnknown.includes(of))) return false
  const declared = context.schema?.own.description.fields ?? []
  return [...names].every(name => declared.some(field => field[0] === name) && !declaredField(type, name))
}

/** Returns true if a writer is known never to change some fields. */
export function neverChanges(context: StepContext, settings: ClassSettings, writer: string, fields: FieldSet): boolean {
  if (isInitialWriter(writer)) return [...fields.names].some(name => isInitialWriter(writer, name)) === fields.isInverse
  const without = fieldsOf(context, settings, context.partial.writers.get(writer) ?? [])
  return isOutside(context, settings, minus(fields, without))
}

/** An entry of `writers` that is about some changes only, such as `ann#4 7-9`. */
const rangeEntry = /^(.+) ([1-9]\d{0,14})-(\d{1,15})$/s

/** Returns those of some changes that may hold something in some fields. */
export function mayChange(
  context: StepContext,
  settings: ClassSettings,
  dots: CausalContext,
  fields: FieldSet,
): CausalContext {
  let left = mapReplicas(dots, (runs, id) => (neverChanges(context, settings, id, fields) ? undefined : runs))
  for (const entry of context.partial.writers.keys()) {
    if (left.ids.length === 0) break
    const [, writer, first, last] = rangeEntry.exec(entry) ?? []
    const id = writer && left.ids.find(each => each === writer)
    if (id && Number(first) <= Number(last) && neverChanges(context, settings, entry, fields))
      left = subtractContexts(left, rangeContext(id, Number(first), Number(last)))
  }
  return left
}

/** Records which of some changes hold nothing in `fields`, as far as their deltas are still here. Returns the others. */
export function vouchFor(
  context: StepContext,
  settings: ClassSettings,
  dots: CausalContext,
  fields: FieldSet,
): CausalContext {
  const { sync, disk } = context[settings.of]
  const open = mayChange(context, settings, dots, fields)
  const whole = subtractContexts(open, mayChange(context, settings, open, lacksOf(context, settings)))
  let unproven = whole
  // A state proves nothing: it does not show what was removed.
  for (const delta of [...loggedDeltas(sync.replica.log), ...disk.records.map(record => record.delta)])
    if (delta?.names && heldOf(settings.type, delta, fields).length === 0)
      unproven = subtractContexts(unproven, delta.seen)
  const proven = subtractContexts(whole, unproven)
  const without = listOf(settings, fields)
  const entries = proven.values.flatMap((runs, i) =>
    runs.flatMap((first, at) => (at % 2 === 0 ? { writer: `${proven.ids[i]} ${first}-${runs[at + 1]}`, without } : [])),
  )
  learn(context, entries)
  return subtractContexts(open, proven)
}
