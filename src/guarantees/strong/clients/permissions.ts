/** Checks what a client may write to a strong register, and read from it. */

import { valuesEqual } from '../../../codec/value'
import { type ChangeFilter, shownBy } from '../../../protocol/base/change-filter'
import { isHidden } from '../../../protocol/base/field-set'
import { membersKey } from '../../../protocol/base/members'
import type { NodeState } from '../../../protocol/state/node-state'
import { hiddenFor } from '../../../protocol/state/partial-state'
import type { AskName } from '../../../protocol/wire/node-message'
import type { CasState } from '../../../quorum/protocols/cas-state'
import type { TypedField } from '../../membership/field-types'
import { changeBy, deny, rejectedBy } from '../../membership/operations'
import { hasRows } from '../../row-log/used-keys'
import { isNextEpoch } from '../consensus/members-register'
import { conflictIn, isReadable, versionsKnownTo } from '../register/field-data'
import { entryIn, fieldOfEntry, fieldsOfEntries, memoryOf, type RegisterValue } from '../register/register-value'
import { changedData } from '../register/state-diff'
import { acceptorOf, type StrongContext, type StrongSettings } from '../state/strong-state'
import { rowOf, type StrongMessage } from '../wire/messages'

// A write is authorized by comparing it with the state that the client was given. Only the member that the client is
// connected to knows its permissions, and the other members trust that member.

type State = CasState<RegisterValue>

/** The member that decides. */
export type Decider = Pick<StrongContext, 'self' | 'members' | 'schema'>

/**
 * Compares a client's proposed state with the newest one.
 *
 * - `same`: it is a read of that state.
 * - `made`: it is a change that the state already includes.
 * - `next`: it is a change of exactly that state.
 * - `outdated`: another operation came in between.
 */
export function classifyProposal(asked: State, name: AskName, found: State): 'same' | 'made' | 'next' | 'outdated' {
  const proposed = rowOf(asked, name)
  const recorded = rowOf(found, name)
  if (proposed && recorded) return valuesEqual(recorded.result, proposed.result) ? 'made' : 'outdated'
  if (asked.places !== found.places + (proposed ? 1 : 0) || !comesFrom(asked, found, proposed?.writer))
    return 'outdated'
  return proposed ? 'next' : 'same'
}

/**
 * Returns true if a state contains the last operation of `before`, or has replaced it with the same writer's next one.
 */
function comesFrom({ rows }: State, before: State, writer: string | undefined): boolean {
  const last = before.rows.at(-1)
  return (
    last === undefined ||
    last.writer === writer ||
    rows.some(row => row.writer === last.writer && row.number === last.number)
  )
}

/** The entries that a client proposes (`asked`), and those that they are based on (`found`). */
export interface ProposedChange {
  readonly key: string
  readonly from: string
  readonly found: RegisterValue | undefined
  readonly asked: RegisterValue | undefined
}

/** Returns the fields that a client changes, with a reason if the change is rejected. */
export function filteredChange(
  { self, members }: Decider,
  changeFilter: ChangeFilter | undefined,
  { key, from, found, asked }: ProposedChange,
): { readonly data: readonly string[]; readonly reason: string | undefined } {
  const data = changedData(found, asked)
  if (key === membersKey) {
    const isNext = data.length === 0 || isNextEpoch(members, found, asked)
    const why = isNext
      ? changeFilter?.(changeBy(from, 'members', []))
      : 'The change is not based on the current members.'
    return { data, reason: why && rejectedBy(self, [], why) }
  }
  // An operation that changes nothing is still recorded, so that its retry has no effect. That needs write permission
  // too.
  const names = data.length > 0 ? data : namesIn(key, found)
  const before = () => found ?? {}
  const growth = () => memoryOf(asked) - memoryOf(found)
  const why = changeFilter?.({ ...changeBy(from, 'strong', names, asked), before, growth })
  return { data, reason: why && rejectedBy(self, names, why) }
}

/** Like `filteredChange`, but first rejects a change of a field's type. This member could not reopen its storage. */
export function checkChange(
  context: Decider,
  { fields }: StrongSettings,
  changeFilter: ChangeFilter | undefined,
  wanted: ProposedChange,
): ReturnType<typeof filteredChange> {
  const { key, found = {}, asked = {} } = wanted
  const data = changedData(found, asked)
  const changed = fields.filter(field => field.key === key && data.includes(field.name))
  const versions = versionsKnownTo(context)
  const rejected = (why: string) => ({ data, reason: rejectedBy(context.self, data, why) })
  // Detects a change that makes a map undecodable, after which no client could use it.
  const breaks = (field: TypedField): boolean =>
    hasRows(field.type) && !isReadable(field, asked, versions) && isReadable(field, found, versions)
  if (conflictIn(changed, asked, versions)) {
    // If the data did not fit before either, it is this member that has the wrong type.
    if (!conflictIn(changed, found, versions))
      return rejected('Its schema declares another type. Give the changed field a new name.')
  } else if (changed.some(breaks)) return rejected('Its data cannot be decoded.')
  return filteredChange(context, changeFilter, wanted)
}

const namesIn = (key: string, value: RegisterValue | undefined) => (value ? fieldsOfEntries(Object.keys(value)) : [key])

/**
 * Returns true if a client can never write to a register, because the filter rejects each field without reading its
 * value.
 */
export function isReadOnly(
  changeFilter: ChangeFilter | undefined,
  key: string,
  from: string,
  value: RegisterValue | undefined,
): boolean {
  if (changeFilter === undefined || key === membersKey) return false
  let hasLooked = false
  const look = (name: string) => {
    hasLooked = true
    return value && entryIn(value, name)
  }
  const isForbidden = (name: string) =>
    changeFilter(
      changeBy(
        from,
        'strong',
        [name],
        shownBy([name], () => look(name)),
      ),
      true,
    ) !== undefined
  return namesIn(key, value).every(isForbidden) && !hasLooked
}

// A `read` list may hide only some fields of a group. A register is sent whole, so the peer can use the visible fields
// only until a hidden one has data. The content is checked, which also covers fields of other schema versions.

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

/** Returns true if a register's value holds a field that the peer may not read. */
export function hasHiddenData(
  context: StrongContext,
  peer: string,
  key: string | undefined,
  value: RegisterValue = {},
): boolean {
  const hidden = hiddenFor(context, peer)
  if (hidden.length === 0 || key === membersKey) return false
  return Object.keys(value).some(entry => isHidden(hidden, fieldOfEntry(entry)))
}

export function denyHiddenData(context: StrongContext, peer: string, name: AskName): void {
  deny(context, peer, 'strong', name, 'This store may not read a field that has data in this group.')
}
