/** Reads the row in a *cell*, the CRDT state under one key of a map. */

import type { Show } from '../../types/champ-view'
import type { AnyCrdt } from '../../types/contract'

/** Returns why rows of a field cannot be loaded or hidden one by one, or undefined if they can. */
export function whyNoRows(type: AnyCrdt, guarantee: string): string | undefined {
  if (!isMap(type) || !['eventual', 'causal', 'strong'].includes(guarantee))
    return 'it is not an eventual, causal or strong lwwMap, mvMap or orMap'
  if (type.lens !== undefined) return 'a migration has changed its type. Copy its rows to a new field'
  return type.template === undefined ? undefined : 'it has initial content. Write those rows on the server instead'
}

/** Returns true if the application sees a type as a map with rows. */
export const isMap = (type: AnyCrdt): boolean => /^(lww|mv|or)Map$/.test((type.lens?.shape ?? type).tag)

/**
 * Returns the row in a cell, or undefined. With `onConflict`, a deleted row keeps its content, which an undo or a new
 * row with the same key can reveal. So read rules still apply to it.
 */
export function contentOf(show: Show<unknown, unknown>, key: string, cell: unknown): unknown {
  return cell !== undefined && (show.shows(cell) || hasDeletionMarks(cell)) ? show.value(cell, key) : undefined
}

/** Tests the shape, to avoid importing `orMap`. Only its cells start with an array, which holds the marks. */
function hasDeletionMarks(cell: unknown): boolean {
  const [marks] = cell as readonly unknown[]
  return Array.isArray(marks) && marks.some(mark => mark.value !== undefined)
}
