/**
 * Records the *partial maps* of a store: those of which it holds only some rows.
 *
 * Each is named by a *pseudo-field* in the store's list of hidden fields, so the rules for `read` lists apply. Stores
 * with different pseudo-fields never mix their data, a store fetches its state again when they change, and a member
 * cannot have any.
 */

import { classes, type DataClass } from './data-class'
import { type FieldSet, fieldSet, historyOf, isHistory, unite } from './field-set'

/** The rows of this map do not travel by anti-entropy. */
export const rowsPseudoField = (of: DataClass, field: string): string => `${historyOf(of)}/${field}`

/** Read rules have chosen the rows for the user with this hash. */
export const userPseudoField = (of: DataClass, hash: number): string => `${historyOf(of)}@${hash}`

/** Every client must learn the id of every change, because session tokens and staleness checks refer to them. */
export const allDotsPseudoField = (of: DataClass): string => `${historyOf(of)}!`

const withKind = ({ names }: FieldSet, of: DataClass, kind: string): string[] =>
  [...names].filter(name => name.startsWith(historyOf(of) + kind))

/** Returns the names of the partial maps. */
export function partialMaps(fields: FieldSet, of: DataClass): string[] {
  const { length } = rowsPseudoField(of, '')
  return withKind(fields, of, '/').map(name => name.slice(length))
}

/** Returns true if a list of hidden fields names a partial map. */
export const hasPartialMaps = (list: readonly string[]): boolean =>
  list.some(name => classes.some(of => name.startsWith(rowsPseudoField(of, ''))))

/** Adds the partial maps themselves. */
export function withPartialMaps(fields: FieldSet, of: DataClass): FieldSet {
  const maps = partialMaps(fields, of)
  return maps.length === 0 ? fields : unite(fields, fieldSet(maps))
}

/** Returns only the true fields: no pseudo-fields, and no history. */
export const withoutPseudoFields = ({ names, isInverse }: FieldSet): FieldSet =>
  fieldSet(
    [...names].filter(name => !isHistory(name)),
    isInverse,
  )

/** Returns the pseudo-field of the user whose rows a store has, if there is one. */
export const usersIn = (fields: FieldSet, of: DataClass): string[] => withKind(fields, of, '@')

/** Returns the maps that may have a read rule. A client cannot distinguish them from those that it loads on demand. */
export const privateMapsIn = (lacks: FieldSet, of: DataClass): string[] =>
  usersIn(lacks, of).length > 0 ? partialMaps(lacks, of) : []

/** Returns hidden fields that do not depend on the user, so that all users can share a copy. */
export function withoutUser(fields: FieldSet, of: DataClass): FieldSet {
  const users = usersIn(fields, of)
  const rest = [...fields.names].filter(name => !users.includes(name))
  return users.length === 0 ? fields : fieldSet(rest, fields.isInverse)
}

/** Returns the pseudo-fields of some maps. `fields` are all eventual and causal fields of the schema. */
export function pseudoFieldsFor(maps: readonly string[], fields: readonly ClassField[], user?: number): string[] {
  const names = fields.flatMap(({ name, of }) => {
    if (!maps.includes(name)) return []
    const needsDots = fields.some(other => other.of === of && other.datum.guarantee !== of)
    const more = [
      ...(needsDots ? [allDotsPseudoField(of)] : []),
      ...(user === undefined ? [] : [userPseudoField(of, user)]),
    ]
    return [rowsPseudoField(of, name), ...more]
  })
  return [...new Set(names)]
}

interface ClassField {
  readonly name: string
  readonly of: DataClass
  readonly datum: { readonly guarantee: string }
}
