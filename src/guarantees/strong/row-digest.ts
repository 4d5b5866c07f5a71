/**
 * The hashes by which a member checks that a client has run its recipe on current data.
 */

import { memoByIdentity } from '../../core/base/memo'
import type { Scalar } from '../../core/collections/key'
import { withBlobs } from '../../node/wire/blobs'
import type { AnyCrdt } from '../../types/contract'
import type { TypedField } from '../membership/field-types'
import { digestOfRows, type Rows, someRows } from '../rows/patch'
import { idAfter, logOf } from '../rows/row-log'
import { layoutText } from './field-data'
import { isBytesOrLog, type RegisterEntry } from './register-value'

const hashOfValue = (value: unknown): number =>
  idAfter(
    1,
    withBlobs(to => to.head.value(value)),
  )

/** Equal for types that encode rows alike. It is never 0. */
export const layoutHash: (type: AnyCrdt) => number = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  hashOfValue(layoutText(type)),
)

/** Returns the id of a whole field's version, or 0 if it has no data. */
export function digestOfWhole(entry: RegisterEntry | undefined): number {
  if (entry === undefined) return 0
  return isBytesOrLog(entry) ? logOf(entry).last.id : hashOfValue(entry)
}

/** Returns a hash of some rows. With a random salt, nobody can prepare a row that passes for another. */
export function digestOfKeys({ type }: TypedField, rows: Rows, keys: readonly Scalar[], salt: number): number {
  return digestOfRows(type, someRows(rows, keys).state, salt)
}
