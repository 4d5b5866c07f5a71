/** Translates an incoming change from the node's registers and stored names to the fields of the application. */

import type { Json } from '../../codec/value'
import { decoded, type OtherVersions, valueIn } from '../../guarantees/strong/register/field-data'
import { entryIn, isPlainType, plainWrite, type RegisterValue } from '../../guarantees/strong/register/register-value'
import { type FilteredChange, type StoredChange, shownBy } from '../../protocol/base/change-filter'
import { type Field, fieldByLabel, labelOf, type Plan, shownTypeOf } from '../../runtime/plan'
import { changeAsStored } from './as-stored'
import { hasValidator } from './invalid-values'

/** Splits a strong change into its fields. A group changes as one register, under the group's name. */
export function inFields(
  change: FilteredChange,
  { agreed }: Plan,
  versions: OtherVersions | undefined,
): FilteredChange {
  const data = change.data.flatMap(key => {
    const names = agreed.filter(each => each.key === key).map(({ name }) => name)
    return names.length === 0 ? [key] : names
  })
  const look = (field: string, register: unknown = {}): unknown => {
    const found = agreed.find(({ name }) => name === field)
    return found && valueIn(found, register as RegisterValue, versions)
  }
  const value = shownBy(data, field => look(field, change.value))
  const stored = (name: string): readonly StoredChange[] => {
    const field = agreed.find(each => each.name === name)
    if (field === undefined) return []
    const { type } = field
    const found = (change.before?.(name) ?? {}) as RegisterValue
    const asked = change.value as RegisterValue
    if (isPlainType(type)) return [plainWrite(type, entryIn(found, name) as Json, entryIn(asked, name) as Json)]
    const stateIn = (register: RegisterValue): unknown => decoded(field, register, versions).state
    return [{ type, before: stateIn(found), after: stateIn(asked), mayBeCopies: true }]
  }
  return { ...change, data, value, before: field => look(field, change.before?.(field)), stored }
}

/** Returns the states of a field before and after a change that has stored names. */
export function storedIn(change: FilteredChange, { name, type }: Field): readonly StoredChange[] {
  if (change.of === 'weak') return [plainWrite(type, undefined, change.value[name] as Json | undefined)]
  return change.stored?.(name) ?? []
}

/** Returns a change with the names and values that the application uses. */
export function migrated(change: FilteredChange, plan: Plan): FilteredChange {
  if (plan.shown.eventual === plan.eventual || change.of === 'members') return change
  const data = [...new Set(change.data.map(name => labelOf(plan, name)))]
  const look = (label: string, stored: FilteredChange['before']): unknown => {
    const field = fieldByLabel(plan, label)
    const value = stored?.(field?.name ?? label)
    const values = change.of === 'weak' && value !== undefined ? field?.type.lens?.values : undefined
    return values === undefined ? value : values.to(value)
  }
  const value = shownBy(data, label => look(label, name => change.value[name]))
  return { ...change, data, value, before: label => look(label, change.before) }
}

/** The values of a field before and after a change, computed when a rule reads them. */
export interface Values {
  readonly before: () => unknown
  readonly after: () => unknown
}

/**
 * Returns the values of a field as stored (`altered-values.ts`), or undefined if they are the shown ones. Rules always
 * get a weak value as it was sent.
 */
export function valuesAsStored(change: FilteredChange, plan: Plan, field: Field, isPerRow = false): Values | undefined {
  const { name, type } = field
  const [states] = change.of !== 'weak' && hasValidator(type) ? storedIn(change, field) : []
  if (states === undefined) return undefined
  const { before, after } = changeAsStored(states, isPerRow)
  if (before === states.before && after === states.after) return undefined
  const shown = shownTypeOf(plan, field)
  return {
    before: () => (before === states.before ? change.before?.(name) : shown.view(before)),
    after: () => (after === states.after ? change.value[name] : shown.view(after)),
  }
}

/** Returns a change whose `value` has the fields as stored, or undefined if they are the shown ones. */
export function withValuesAsStored(change: FilteredChange, plan: Plan): FilteredChange | undefined {
  const fields = plan.fields.filter(({ name }) => change.data.includes(name))
  const stored = new Map(fields.map(field => [field.name, valuesAsStored(change, plan, field)]))
  if (![...stored.values()].some(Boolean)) return undefined
  const look = (name: string): unknown => (stored.get(name) ? stored.get(name)?.after() : change.value[name])
  return { ...change, value: shownBy(change.data, look) }
}
