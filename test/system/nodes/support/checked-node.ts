import { node as unchecked } from '../../../protocol/support/full-node'
import { checked } from '../../invariants/checker'

/** A node whose step throws if it breaks an invariant. */
export const node: typeof unchecked = options => {
  const start = unchecked(options)
  return self => checked(start(self))
}
