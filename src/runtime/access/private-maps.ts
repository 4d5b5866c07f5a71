/**
 * One record for each map that has had a read rule. `store/guards/withheld-maps.ts` acts on them.
 *
 * The key holds all information, so a damaged record still counts. Earlier releases leave these records as they are.
 */

import type { RecordChange, StorageSession } from '../adapter'

/** `eventual`, `causal`, `strong` or `weak`, then a slash and the stored name of a map. */
export type PrivateMap = string

const prefix = 'schema/private/'

export const privateMapRecord = (map: PrivateMap): RecordChange => ({ key: prefix + map, value: Uint8Array.of(1) })

export function privateMapsIn(session: StorageSession | undefined): readonly PrivateMap[] {
  const keys = session ? [...session.records.keys(), ...session.damaged] : []
  return keys.filter(key => key.startsWith(prefix)).map(key => key.slice(prefix.length))
}
