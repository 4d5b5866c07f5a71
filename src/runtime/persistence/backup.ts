/**
 * `store.backup`: writes all replicated data into an empty storage.
 */

import { classes } from '../../protocol/base/data-class'
import { emptyLedger } from '../../protocol/base/ledger'
import { confirmedOf } from '../../protocol/kernel/outbox-context'
import type { Part } from '../../protocol/kernel/part'
import { encodeLacks, lacksRecord } from '../../protocol/replicated/lacks'
import { schemaRecord } from '../../protocol/schema-versions/part'
import type { NodeState } from '../../protocol/state/node-state'
import { encodeLedgerRecord, ledgerKey, outboxRecords } from '../../protocol/storage/outbox-records'
import { recordKey } from '../../protocol/storage/record-log'
import { encode } from '../../replica/encode'
import { deltaOf } from '../../replica/replica'
import { type RecordChange, type Storage, StorageError } from '../adapter'
import type { Plan } from '../plan'

/**
 * Writes one record each for eventual and causal data, with the rejections (ledger) and the pending changes (outbox).
 *
 * @param more the records that the store keeps beside those of its node.
 */
export async function backup(
  plan: Plan,
  state: NodeState,
  parts: readonly Part[],
  into: Storage,
  more: readonly RecordChange[],
): Promise<void> {
  const records = classes.flatMap(of => {
    const { ledger, follower } = state.outbox[of]
    const pending = follower === undefined ? [] : outboxRecords({ of, type: plan[of] }, follower.outbox)
    return [
      { key: recordKey(of, 1), value: encode(plan[of], deltaOf(confirmedOf(state, of))) },
      ...(follower || ledger !== emptyLedger ? [{ key: ledgerKey(of), value: encodeLedgerRecord(state, of) }] : []),
      ...pending.map(({ key, value }) => ({ key, value })),
    ]
  })
  if (state.schema !== undefined) {
    // Pending changes stay encoded in the schema version that wrote them, so the backup needs those versions too.
    const hasPages = classes.some(of => state.outbox[of].follower?.outbox.pages.length)
    const texts = new Set([...(hasPages ? state.schema.stored : []), state.schema.own.text])
    records.unshift(...Array.from(texts, (text, i) => schemaRecord(i + 1, text)))
  }
  // A store that opens the backup must know which fields were hidden from this one.
  const { partial } = state
  if (partial.lacks.length > 0) records.push({ key: lacksRecord, value: encodeLacks(partial.lacks) })
  records.push(...parts.flatMap(part => part.backup?.(state) ?? []))
  const session = await into.open()
  if (!('records' in session))
    throw new StorageError('locked', `The storage ${into.label} is held by another store. Back up into a new one.`)
  try {
    if (session.records.size > 0 || session.damaged.length > 0)
      throw new StorageError('failed', `The storage ${into.label} is not empty. Back up into a new one.`)
    await session.write([...records, ...more])
  } finally {
    await session.close()
  }
}
