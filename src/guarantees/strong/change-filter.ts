/**
 * Decides about what peers without a vote want to write to a register, by the state that they were given.
 *
 * The member that a peer is connected to does this, since only that one knows its rights. Other members believe it.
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
 * How what a peer wants to be accepted stands to the newest state: `same`, as what a read has found; `made`, a change
 * that is in it; `next`, a change of just that; `outdated`, if anything came between.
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
 * Whether a state holds the last operation of another, so that it was made from it; a writer's next operation takes the
 * place of its last.
 */
function comesFrom({ rows }: State, before: State, writer: string | undefined): boolean {
  const last = before.rows.at(-1)
  return (
    last === undefined ||
    last.writer === writer ||
    rows.some(row => row.writer === last.writer && row.number === last.number)
  )
}

/** What a peer wants to write, and the state that it has made it of. */
export interface Wanted {
  readonly key: string
  readonly from: string
  readonly found: State
  readonly asked: State
}

/** The data that a peer wants to change, and why it may not; no reason if it may. */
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
  // An operation that changes nothing is remembered all the same, so that no retry changes something. That takes a
  // right to write, too.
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
 * Whether a peer may not write to a register, whatever it writes: each field is forbidden without a look at its value.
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
