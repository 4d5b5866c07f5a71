/**
 * Marks the maps of which a store holds only some rows.
 *
 * A marker is a pseudo-field in the store's list of hidden fields, so the rules for `read` lists apply. Stores with
 * different markers never mix their data, a store fetches its state again when its markers change, and a member cannot
 * have any.
 */

import { classes, type DataClass } from './data-class'
import { type FieldSet, fieldSet, historyOf, isHistory, unite } from './field-set'

/** The rows of this map do not travel by anti-entropy. */
export const rowsMarker = (of: DataClass, field: string): string => `${historyOf(of)}/${field}`

/** Read rules have chosen the rows for the user with this hash. */
export const userMarker = (of: DataClass, hash: number): string => `${historyOf(of)}@${hash}`

/** Every client must learn the id of every change, because session tokens and staleness checks refer to them. */
export const allDotsMarker = (of: DataClass): string => `${historyOf(of)}!`

const withKind = ({ names }: FieldSet, of: DataClass, kind: string): string[] =>
  [...names].filter(name => name.startsWith(historyOf(of) + kind))

/** Returns the names of the marked maps. */
export function markedMaps(fields: FieldSet, of: DataClass): string[] {
  const { length } = rowsMarker(of, '')
  return withKind(fields, of, '/').map(name => name.slice(length))
}

/** Returns true if a list of hidden fields marks a map. */
export const hasMarkedMaps = (list: readonly string[]): boolean =>
  list.some(name => classes.some(of => name.startsWith(rowsMarker(of, ''))))

/** Adds the marked maps themselves. */
export function withMarkedMaps(fields: FieldSet, of: DataClass): FieldSet {
  const maps = markedMaps(fields, of)
  return maps.length === 0 ? fields : unite(fields, fieldSet(maps))
}

/** Returns only the true fields: no markers, and no history. */
export const withoutMarkers = ({ names, isInverse }: FieldSet): FieldSet =>
  fieldSet(
    [...names].filter(name => !isHistory(name)),
    isInverse,
  )

/** Returns the marker of the user whose rows a store has, if there is one. */
export const usersIn = (fields: FieldSet, of: DataClass): string[] => withKind(fields, of, '@')

/** Returns the maps that may have a read rule. A client cannot distinguish them from those that it loads on demand. */
export const privateMapsIn = (lacks: FieldSet, of: DataClass): string[] =>
  usersIn(lacks, of).length > 0 ? markedMaps(lacks, of) : []

/** Returns hidden fields that do not depend on the user, so that all users can share a copy. */
export function withoutUser(fields: FieldSet, of: DataClass): FieldSet {
  const users = usersIn(fields, of)
  const rest = [...fields.names].filter(name => !users.includes(name))
  return users.length === 0 ? fields : fieldSet(rest, fields.isInverse)
}

/** Returns the markers of some maps. `fields` are all eventual and causal fields of the schema. */
export function markersFor(maps: readonly string[], fields: readonly MarkedField[], user?: number): string[] {
  const markers = fields.flatMap(({ name, of }) => {
    if (!maps.includes(name)) return []
    const needsDots = fields.some(other => other.of === of && other.datum.guarantee !== of)
    const more = [...(needsDots ? [allDotsMarker(of)] : []), ...(user === undefined ? [] : [userMarker(of, user)])]
    return [rowsMarker(of, name), ...more]
  })
  return [...new Set(markers)]
}

interface MarkedField {
  readonly name: string
  readonly of: DataClass
  readonly datum: { readonly guarantee: string }
}
