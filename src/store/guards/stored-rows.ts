/** Finds the rows whose stored content a change has altered, including content that this schema does not show. */

import { sameBytes } from '../../codec/byte-values'
import { quickWriter } from '../../codec/byte-writer'
import type { Champ } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import type { StoredChange } from '../../protocol/base/change-filter'
import type { AnyCrdt } from '../../types/contract'
import { namedRecords } from '../../types/named-fields'
import { cellOf } from '../../types/settle/structure'

/** The change of the state under one key. An absent row has the empty state of its type. */
export interface StoredRow extends StoredChange {
  readonly key: string
}

/** Returns the changed entries of a map, and none for other types. A write that loses to a concurrent one counts. */
export function changedRows(map: StoredChange): readonly StoredRow[] {
  const type = cellOf(map.type)
  if (type === undefined) return []
  const rows: StoredRow[] = []
  eachDifference(map.before as Champ<string, unknown>, map.after as Champ<string, unknown>, (key, before, after) => {
    rows.push({ ...map, key, type, before: before ?? type.bottom, after: after ?? type.bottom })
  })
  return rows.filter(isChanged)
}

export function isChanged({ type, before, after, mayBeCopies }: StoredChange): boolean {
  if (before === after) return false
  if (!mayBeCopies || before === type.bottom || after === type.bottom) return true
  // Bytes, because a client could prepare a row with the hash of another.
  return !sameBytes(bytesOf(type, before), bytesOf(type, after))
}

function bytesOf(type: AnyCrdt, state: unknown): Uint8Array {
  const writer = quickWriter()
  writer.writeRecord = namedRecords()
  type.write(writer, state)
  return writer.done()
}
