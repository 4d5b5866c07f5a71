/** Finds the fields that a peer does not get from this store. */

import type { DataClass } from '../../base/data-class'
import { type FieldSet, fieldSet, historyOf, minus, noFields, unite } from '../../base/field-set'
import { withoutUser } from '../../base/pseudo-fields'
import type { ClassSettings } from '../../kernel/class-settings'
import type { StepContext } from '../../kernel/part'
import { type KeptWriters, keptWritersFor } from '../../replicated/kept-writers'
import type { ReplicatedSettings } from '../../replicated/settings'
import { fieldsOf, hiddenFor, lacksOf } from '../../state/partial-state'

/** Returns the fields that a follower does not get from this store. */
export function lacksFor(context: StepContext, settings: ClassSettings, name: string): FieldSet {
  return unite(lacksOf(context, settings), fieldsOf(context, settings, hiddenFor(context, name)))
}

/**
 * Returns the fields that this store has, and a peer may not read. Every store has some history: the text that it saw
 * being deleted.
 */
export function hiddenFrom(context: StepContext, settings: ClassSettings, name: string): FieldSet {
  const hidden = hiddenFor(context, name)
  if (hidden.length === 0) return noFields
  const fields = withoutUser(minus(lacksFor(context, settings, name), lacksOf(context, settings)), settings.of)
  return unite(fields, fieldSet(hidden.filter(field => field === historyOf(settings.of))))
}

/** Returns the writers that a follower gets without asking, unless that is all. */
export function writersFor(
  context: StepContext,
  settings: ReplicatedSettings,
  of: DataClass,
  name: string,
): KeptWriters | undefined {
  return keptWritersFor(context, settings, of, hiddenFrom(context, settings[of], name))
}
