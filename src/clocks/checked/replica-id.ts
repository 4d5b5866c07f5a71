/**
 * The public functions on replica ids. Each checks its arguments, then calls `../replica-id.ts`.
 */

import { readId } from '../input/scalars'
import type { ReplicaId } from '../replica-id'
import * as ids from '../replica-id'

/**
 * Splits a replica id into its name and incarnation.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { replicaIdParts } from 'meldkit/clocks'
 *
 * replicaIdParts(replicaId('till-1#7')) // => { name: 'till-1', incarnation: 7 }
 * ```
 */
export function replicaIdParts(id: ReplicaId): { readonly name: string; readonly incarnation: number } {
  return ids.replicaIdParts(ids.replicaId(readId(id, 'replicaIdParts')))
}
