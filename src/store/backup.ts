/**
 * `store.backup`: writes all replicated data into an empty storage.
 */

import type { NodeState } from '../node/node-state'
import type { Part } from '../node/part'
import { recordKey } from '../node/replicated/disk'
import { schemaRecord } from '../node/schema/part'
import { encodePartial, partialRecord } from '../node/wire/partial-codec'
import { encode } from '../replica/encode'
import { deltaOf } from '../replica/replica'
import type { Storage } from './adapter'
import { StorageError } from './adapter'
import type { Plan } from './plan'

/** Writes the data of this state, as one record for each class. */
export async function backup(plan: Plan, state: NodeState, parts: readonly Part[], into: Storage): Promise<void> {
  const records = (['eventual', 'causal'] as const).map(of => {
    return { key: recordKey(of, 1), value: encode(plan[of], deltaOf(state[of].sync.replica)) }
  })
  if (state.schema !== undefined) records.unshift(schemaRecord(1, state.schema.own.text))
  // Who opens the copy must know what it lacks.
  const { partial } = state
  if (partial.lacks.length > 0) records.push({ key: partialRecord, value: encodePartial(partial) })
  records.push(...parts.flatMap(part => part.backup?.(state) ?? []))
  const session = await into.open()
  if (!('records' in session))
    throw new StorageError('locked', `The storage ${into.label} is held by another store. Back up into a new one.`)
  try {
    if (session.records.size > 0 || session.damaged.length > 0)
      throw new StorageError('failed', `The storage ${into.label} is not empty. Back up into a new one.`)
    await session.write(records)
  } finally {
    await session.close()
  }
}
