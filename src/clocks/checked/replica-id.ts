/**
 * The public functions on replica ids. Each checks its arguments, then calls `../replica-id.ts`.
 */

import { readId } from '../input/scalars'
import type { ReplicaId } from '../replica-id'
import * as core from '../replica-id'

// The build does not let a public function call another function of the same name.
const uncheckedReplicaIdParts = core.replicaIdParts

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
  return uncheckedReplicaIdParts(core.replicaId(readId(id, 'replicaIdParts')))
}
