/**
 * Rejects a schema that looks for the stored data of a field under another guarantee or group, where it would show as
 * empty.
 */

import { invariant, show } from '../../core/base/error'
import { carriedIn } from '../../types/carried'
import { declaredField, type StructState } from '../../types/struct'
import type { DataClass } from '../base/data-class'
import type { NodeStart } from '../kernel/node-event'
import { shownOf } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import type { NodeOptions } from '../state/node-state'
import { parseDescription } from '../state/schema-state'

/**
 * Checks a node that has just read its records.
 *
 * @throws InvariantError `schema`
 */
export function refuseMovedFields(
  context: StepContext,
  types: Pick<NodeOptions, DataClass>,
  { records }: NodeStart,
): void {
  const { schema } = context
  if (schema === undefined || records.size === 0 || schema.stored.includes(schema.own.text)) return
  const earlier = schema.stored.flatMap(text => parseDescription(text)?.fields ?? [])
  const hasData = (name: string, home: string): boolean => {
    if (home !== 'eventual' && home !== 'causal') return records.has(home)
    const state = shownOf(context, home).state as StructState
    const own = declaredField(types[home], name)
    return own ? state[own.at] !== own.type.bottom : carriedIn(types[home], state).some(field => field.name === name)
  }
  for (const [name, , home] of schema.own.description.fields) {
    const homes = earlier.flatMap(field => (field[0] === name ? [field[2]] : []))
    // Storages of release 4cafbd4 do not record their schema, and that release let a field start empty under another
    // guarantee.
    if (homes.length === 0 ? hasData(name, home) : homes.includes(home)) continue
    const old = [...homes, 'eventual', 'causal', `strong/${name}`, `quorum/${name}`].find(
      other => other !== home && hasData(name, other),
    )
    const text = (of = ''): string =>
      of.replace(/\/(.*)/s, (_, key) => (key === name ? '' : ` in the group ${show(key)}`))
    invariant(old === undefined, 'schema', () => {
      return (
        `Schema: ${show(name)} is stored as ${text(old)}, and declared as ${text(home)}. ` +
        'Declare the change with evolve() of meldkit/schema, or give the new field a new name. Nothing was written.'
      )
    })
  }
}
