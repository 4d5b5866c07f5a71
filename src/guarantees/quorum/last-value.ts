/**
 * The last value of a subscribed quorum field, as the entries that `live/last-values.ts` saves.
 *
 * A map or set is a log whose patches are its changes, so a changed row costs only its own bytes.
 */

import { DecodeError } from '../../codec/decode-error'
import { memoByIdentity } from '../../core/base/memo'
import type { AnyCrdt, Schemas } from '../../types/contract'
import { appended, isOvergrown, logOf, ownTail, RowLog } from '../rows/row-log'
import { isBytesOrLog, type RegisterValue } from '../strong/register-value'
import type { Copy } from './copy'
import { changesAfter } from './history'
import { type Held, heldWith } from './records'
import type { QuorumField } from './state'

/** No strong field has these names. */
const copyEntry = '\u0001copy'
const hashEntry = '\u0001hash'

/** Caches the decoded copy of saved entries by type, so that a live value shares its rows with the read cache. */
const decoded = /* @__PURE__ */ memoByIdentity((_: RegisterValue) => new Map<AnyCrdt, Held>())

/** Returns the entries for a copy that was read. They extend those that were saved before, where that is possible. */
export function entriesFor(field: QuorumField, held: Held, before: RegisterValue = {}): RegisterValue {
  const { copy, history } = held
  const { encode } = field.copies
  const [log, hash] = [before[copyEntry], before[hashEntry]]
  const changes = history && typeof hash === 'number' ? changesAfter(history, hash) : undefined
  const longer = changes && log instanceof RowLog ? appended(log, changes.map(encode)) : undefined
  const whole = () => (copy === undefined ? null : history ? logOf(encode(copy)) : encode(copy))
  const entries = { [copyEntry]: longer && !isOvergrown(longer) ? longer : whole(), [hashEntry]: history?.hash ?? null }
  return rememberDecoded(entries, field, held)
}

/** Records the copy that some entries encode, so that they need not be decoded. */
export function rememberDecoded(entries: RegisterValue, { declared }: QuorumField, held: Held): RegisterValue {
  decoded(entries).set(declared.type, held)
  return entries
}

/** Returns the copy that some entries encode. Throws `DecodeError`. */
export function heldInEntries(field: QuorumField, entries: RegisterValue, schemas: Schemas | undefined): Held {
  const known = decoded(entries).get(field.declared.type)
  if (known !== undefined) return known
  const saved = entries[copyEntry]
  if (saved !== null && !isBytesOrLog(saved)) throw new DecodeError('type', 0, 'a quorum field', 'a strong field')
  const encoded = saved instanceof RowLog ? [saved.snapshot, ...ownTail(saved).patches] : saved ? [saved] : []
  const copies = encoded.map((bytes): Copy => field.copies.decode(bytes, {}, schemas))
  const held = heldWith(field, { copy: undefined }, copies)
  rememberDecoded(entries, field, held)
  return held
}
