/**
 * Another schema version may add a field to a group. Then only the content of the register shows that a `read` list hides it.
 */

import { isHidden } from '../../node/field-set'
import { membersKey } from '../../node/members'
import type { AskName } from '../../node/node-message'
import { hiddenFor } from '../../node/replicated/partial-state'
import type { CasState } from '../../quorum/cas-state'
import { deny } from '../membership/operations'
import { fieldOfEntry, type RegisterValue } from './register-value'
import type { StrongContext } from './state'

/** Denies an ask and returns true if a state holds a field that the peer may not read. */
export function deniesHidden(
  context: StrongContext,
  peer: string,
  { key, name }: { readonly key?: string; readonly name: AskName },
  state: CasState<RegisterValue> | undefined,
): boolean {
  const hidden = hiddenFor(context, peer)
  if (hidden.length === 0 || key === membersKey) return false
  if (!Object.keys(state?.value ?? {}).some(entry => isHidden(hidden, fieldOfEntry(entry)))) return false
  deny(context, peer, 'strong', name, 'This store may not read a field that another schema version has in this group.')
  return true
}
