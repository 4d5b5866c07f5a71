/**
 * Warns during development when an undo history covers a `movableList` of records without `onConflict`. Such a list
 * restores a deleted row as a copy, so two concurrent undos write its content twice.
 */

import { pathText, show } from '../core/base/error'
import type { StoreField } from '../guarantees/eventual/handle'
import { logWarning } from '../runtime/platform'
import type { AnyCrdt } from '../types/contract'
import { shapeOf } from '../types/shape'
import { classState, partAt } from './field'

declare const process: { readonly env: { readonly NODE_ENV?: string } }

/** The limit of remembered lists. Further ones are not logged. */
const listsMax = 1000
const warned = /* @__PURE__ */ new Set<string>()

/** Logs one warning for each such list in the fields, however many stores have it. */
export function warnOfCopiedRows(fields: readonly StoreField[]): void {
  try {
    // Bundlers replace this expression, and then drop the rest of the file.
    if (process.env.NODE_ENV !== 'production')
      for (const field of fields) visit(partAt(field, classState(field), [])[0], [field.place.label])
  } catch {
    // Without a bundler or `process`, production is assumed.
  }
}

function visit(type: AnyCrdt, path: readonly string[]): void {
  const row = type.children[0]?.[1]
  // A `lwwRegister` holds a plain value, and one of its two copies wins.
  if (type.tag === 'movableList' && !type.onConflict && row && row.tag !== 'lwwRegister') warnOnce(type, path)
  // A migrated record has its current names in the lens. Any other migration undoes in the stored type.
  const { children } = type.lens && 'slots' in type.lens ? type.lens.shape : type
  for (const [name, child] of children) visit(child, [...path, name || '*'])
}

function warnOnce(list: AnyCrdt, path: readonly string[]): void {
  const at = pathText(path).replaceAll('["*"]', '[*]')
  const key = `${at} ${shapeOf(list)}`
  if (warned.has(key) || warned.size >= listsMax) return
  warned.add(key)
  logWarning(
    `Meldkit: the undo history of ${show(path[0])} covers a movableList without onConflict, at ${at}. ` +
      "If two users undo the deletion of a row concurrently, the row's counters double. " +
      "Declare movableList(Row, { onConflict: 'delete' }), or 'keep'. See meldkit/docs/whole-records.md#undo",
  )
}
