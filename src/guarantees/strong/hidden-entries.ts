/**
 * A `read` list may hide only some fields of a group. A register is sent whole, so the peer can use the visible fields
 * only until a hidden one has data. The content is checked, which also covers fields of other schema versions.
 */

import { isHidden } from '../../node/field-set'
import { membersKey } from '../../node/members'
import type { AskName } from '../../node/node-message'
import type { NodeState } from '../../node/node-state'
import { hiddenFor } from '../../node/replicated/partial-state'
import { deny } from '../membership/operations'
import { rowOf, type StrongMessage } from './messages'
import { fieldOfEntry, type RegisterValue } from './register-value'
import { acceptorOf, type StrongContext } from './state'

/** Returns why this store cannot use a field, although it receives the rest of its group. Undefined if it can. */
export function hiddenProblem({ partial }: NodeState, field: { name: string; label: string }): string | undefined {
  return isHidden(partial.denied, field.name) ? `The server does not let this store read ${field.label}.` : undefined
}

/**
 * Returns true if a request repeats a change that is in the register. Its answer shows no data, and a denial would
 * report it as failed.
 */
export function isRepeatedChange(context: StrongContext, message: StrongMessage): boolean {
  if (!('ask' in message) || message.ask.kind !== 'accept') return false
  return rowOf(acceptorOf(context, message.key)?.value, message.name) !== undefined
}

/** Denies a request and returns true if a state holds a field that the peer may not read. */
export function deniesHidden(
  context: StrongContext,
  peer: string,
  { key, name }: { readonly key?: string; readonly name: AskName },
  value: RegisterValue = {},
): boolean {
  const hidden = hiddenFor(context, peer)
  if (hidden.length === 0 || key === membersKey) return false
  if (!Object.keys(value).some(entry => isHidden(hidden, fieldOfEntry(entry)))) return false
  deny(context, peer, 'strong', name, 'This store may not read a field that has data in this group.')
  return true
}
