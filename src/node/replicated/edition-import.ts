/**
 * Imports of data that name writers which are retired here.
 */

import type { ReplicaId } from '../../core/clock/replica-id'
import { countReplicas, getOf } from '../../core/clock/replica-map'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../node-message'
import type { StepContext } from '../part'
import type { Rebasing } from '../rebase/rebase'
import { editionOf } from './edition'

/**
 * Translates an imported version into the edition of this replica; returns the reason as a text if that is impossible.
 *
 * A client does not know which writers its server has retired, only until when the last of them wrote.
 */
export function inEdition(
  context: StepContext,
  settings: Rebasing,
  of: DataClass,
  version: Delta<AnyCrdt>,
): Delta<AnyCrdt> | string {
  const { sync, retired } = context[of]
  const { replica } = sync
  const [here, there] = [editionOf(replica.seen), editionOf(version.seen)]
  if (here === there || countReplicas(replica.seen) === 0 || countReplicas(version.seen) === 0) return version
  const translated = retired.pasts.size > 0 && settings.rebase().translateImport(context, settings[of], version)
  if (translated) return translated
  const since = here === '' ? 0 : (getOf(replica.chains, here)?.at(-1)?.stamp ?? 0)
  const isLater = (_: ReplicaId, i: number): boolean => (version.chains.values[i]?.at(-1)?.stamp ?? 0) > since
  if (there === '' && version.seen.ids.every(isLater)) return version
  return 'The data is older than the history of this client, or from another store. Import it on the server.'
}
