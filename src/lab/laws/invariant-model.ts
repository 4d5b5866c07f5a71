/** Sorts the fields of a schema into lanes. The edits of one operation within a lane travel as one atomic change. */

import { isPlainDatum } from '../../guarantees/strong/register-value'
import type { Guaranteed } from '../../schema/catalog'
import { classOf } from '../../schema/schema'
import { type AnyCrdt, shownType } from '../../types/contract'
import type { Rule } from './invariant-rule'

/** The kinds of delivery, from weakest to strongest. Session and bounded fields sync as causal or eventual ones. */
const levels = ['weak', 'eventual', 'causal', 'quorum', 'strong'] as const
export type Level = (typeof levels)[number]

/** A field with the delivery that the search assumes for it. */
export interface Field {
  readonly name: string
  readonly type: AnyCrdt
  readonly declared: Guaranteed
  readonly level: Level
  readonly lane: string
}

/** A rule under one choice of guarantees. */
export interface Model {
  readonly rule: Rule
  readonly fields: readonly Field[]
}

/** Returns the model of the schema as it is declared. */
export function modelOf(rule: Rule): Model {
  const declarations = Object.entries(rule.schema)
  // A migration can make a field causal in the eventual class, which then delivers everything in causal order.
  const isOrdered = declarations.some(([, field]) => field.guarantee === 'causal' && classOf(field) === 'eventual')
  const fields = declarations.map(([name, declared]): Field => {
    const field = { name, type: declared.type, declared }
    const lane = classOf(declared)
    if (lane !== undefined) return { ...field, level: isOrdered ? 'causal' : lane, lane }
    // `store.update` changes only registers together. Other types change one at a time, even in a group.
    const group = declared.guarantee === 'strong' && isRegister(field.type) ? declared.group : undefined
    const level = declared.guarantee as Level
    return { ...field, level, lane: group === undefined ? `field/${name}` : `group/${group}` }
  })
  return { rule, fields }
}

/** True for the type that `store.update` can change. */
export function isRegister(type: AnyCrdt): boolean {
  return isPlainDatum(shownType(type))
}

/** Returns the model with some fields at another level. By default they share one lane. */
export function withLevel(model: Model, isMoved: (field: Field) => boolean, level: Level, lane: string = level): Model {
  return { ...model, fields: model.fields.map(field => (isMoved(field) ? { ...field, level, lane } : field)) }
}

/** Returns the model with all weaker fields raised to `level`. */
export function atLeast(model: Model, level: Level): Model {
  return withLevel(model, field => isBelow(field, level), level)
}

/** True if `field` has a weaker delivery than `level`. */
export function isBelow(field: Field, level: Level): boolean {
  return levels.indexOf(field.level) < levels.indexOf(level)
}

/** True if a write to `field` is an awaited call to the members. */
export function isAwaited(field: Field): boolean {
  return !isBelow(field, 'quorum')
}

/** Returns a text that is equal for models with the same delivery. */
export function keyOf({ fields }: Model): string {
  return fields.map(({ level, lane }) => `${level} ${fields.findIndex(other => other.lane === lane)}`).join()
}
