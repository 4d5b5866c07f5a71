/**
 * Authorizes a client's write to a strong register, by comparing it with the state that the client was given.
 *
 * Only the member that the client is connected to knows its permissions. The other members trust that member.
 */

import { valuesEqual } from '../../codec/value'
import { type OperationId, operationIdParts } from '../../core/base/operation-id'
import { type ChangeFilter, shownBy } from '../../node/change-filter'
import { membersKey } from '../../node/members'
import type { CasState } from '../../quorum/protocols/cas-state'
import type { TypedField } from '../membership/field-types'
import { rejectedBy } from '../membership/operations'
import { hasRows } from '../rows/used-keys'
import { conflictIn, isReadable, versionsKnownTo } from './field-data'
import { isNextEpoch } from './members-register'
import type { RegisterValue } from './register-value'
import { datumIn, fieldsOfEntries, memoryOf } from './register-value'
import { changedData } from './round'
import type { StrongContext, StrongSettings } from './state'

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
export function standingOf(asked: State, operation: OperationId, found: State): 'same' | 'made' | 'next' | 'outdated' {
  const { replica: writer, number } = operationIdParts(operation)
  const rowIn = ({ rows }: State) => rows.find(row => row.writer === writer)
  const [mine, known] = [rowIn(asked), rowIn(found)]
  const isRead = mine?.number !== number
  if (isRead) return asked.places === found.places && comesFrom(asked, found, undefined) ? 'same' : 'outdated'
  if (known?.number === number) return valuesEqual(known.result, mine.result) ? 'made' : 'outdated'
  return asked.places === found.places + 1 && comesFrom(asked, found, writer) ? 'next' : 'outdated'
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

/** A client's proposed state (`asked`), and the state that it is based on (`found`). */
export interface Wanted {
  readonly key: string
  readonly from: string
  readonly found: State
  readonly asked: State
}

/** Returns the fields that a client changes, with a reason if the change is rejected. */
export function filteredChange(
  { self, members }: Decider,
  changeFilter: ChangeFilter | undefined,
  { key, from, found: { value: found }, asked: { value: asked } }: Wanted,
): { readonly data: readonly string[]; readonly reason: string | undefined } {
  const data = changedData(found, asked)
  if (key === membersKey) {
    const isNext = data.length === 0 || isNextEpoch(members, found, asked)
    const why = isNext
      ? changeFilter?.({ of: 'members', from, writers: [from], data: [], value: {} })
      : 'The change is not based on the current members.'
    return { data, reason: why && rejectedBy(self, [], why) }
  }
  // An operation that changes nothing is still recorded, so that its retry has no effect. That needs write permission
  // too.
  const names = data.length > 0 ? data : namesIn(key, found)
  const before = () => found ?? {}
  const growth = () => memoryOf(asked) - memoryOf(found)
  const why = changeFilter?.({ of: 'strong', from, writers: [from], data: names, value: asked ?? {}, before, growth })
  return { data, reason: why && rejectedBy(self, names, why) }
}

/** Rejects a change that gives a field another type than this member declares. It could not open its storage again. */
export function retypingChange(
  context: Decider,
  { fields }: StrongSettings,
  { key, found, asked }: Wanted,
): ReturnType<typeof filteredChange> | undefined {
  const data = changedData(found.value, asked.value)
  const changed = fields.filter(field => field.key === key && data.includes(field.name))
  const versions = versionsKnownTo(context)
  const conflict = conflictIn(changed, asked.value, versions)
  const breaks = (field: TypedField): boolean =>
    hasRows(field.type) &&
    !isReadable(field, asked.value ?? {}, versions) &&
    isReadable(field, found.value ?? {}, versions)
  // No client could use that map again.
  if (conflict === undefined && changed.some(breaks))
    return { data, reason: rejectedBy(context.self, data, 'Its data cannot be decoded.') }
  // If the data did not fit before either, it is this member that has the wrong type.
  if (conflict === undefined || conflictIn(changed, found.value, versions) !== undefined) return undefined
  return {
    data,
    reason: rejectedBy(context.self, data, 'Its schema declares another type. Give the changed field a new name.'),
  }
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
    return value && datumIn(value, name)
  }
  const isForbidden = (name: string) =>
    changeFilter(
      { of: 'strong', from, writers: [from], data: [name], value: shownBy([name], () => look(name)) },
      true,
    ) !== undefined
  return namesIn(key, value).every(isForbidden) && !hasLooked
}
