/**
 * Keeps the member list in a strong register. A change takes two steps, as in Raft's joint consensus: to a joint epoch
 * with the old and new members, and then to a settled epoch. `reconfigure.ts` runs them.
 */

import { type Json, valuesEqual } from '../../../codec/value'
import { jointMembers, type Members, membersOf, settledMembers, unlessInvalid } from '../../../protocol/base/members'
import type { CasChange } from '../../../quorum/protocols/cas-state'
import type { RegisterValue } from '../register/register-value'
import type { StrongWork } from '../state/strong-state'

/** Returns the register change for one of the two steps. */
export function changeOfMembers(
  known: Members,
  work: Extract<StrongWork, { kind: 'members' | 'settle' }>,
): CasChange<RegisterValue, unknown> {
  return value => {
    const current = membersIn(value) ?? known
    const next = current.epoch === known.epoch ? nextOf(current, work) : current
    const carried = work.kind === 'settle' ? { carried: work.carried } : {}
    return { value: next === current ? value : { members: jsonOf(next), ...carried }, result: jsonOf(next) }
  }
}

/**
 * Starts a joint epoch with the same members. The result has a fifth item if this change has started it, and not
 * another one.
 */
export function renewal(known: Members): CasChange<RegisterValue, unknown> {
  return value => {
    const current = membersIn(value) ?? known
    if (current.epoch !== known.epoch || current.next !== undefined) return { value, result: jsonOf(current) }
    const members = jsonOf(jointMembers(current, current.members))
    return { value: { members }, result: [...members, true] }
  }
}

/** Returns true for the result of a `renewal` that has started its epoch. */
export const isRenewed = (result: unknown): boolean => Array.isArray(result) && result[4] === true

function nextOf(current: Members, work: Extract<StrongWork, { kind: 'members' | 'settle' }>): Members {
  if (work.kind === 'settle')
    return current.next === undefined || current.epoch !== work.epoch ? current : settledMembers(current)
  // Another change is in progress, and must finish first.
  if (current.next !== undefined) return current
  const kept = current.members.filter(name => !work.remove.includes(name))
  const next = [...kept, ...work.add.filter(name => !kept.includes(name))]
  const isSame = next.length === current.members.length && next.every(name => current.members.includes(name))
  return isSame ? current : jointMembers(current, next)
}

/** Returns true if `after` is a valid next step from `before`: into a joint epoch with valid members, or out of it. */
export function isNextEpoch(
  known: Members,
  before: RegisterValue | undefined,
  after: RegisterValue | undefined,
): boolean {
  const current = membersIn(before) ?? known
  const decided = membersIn(after)
  if (decided === undefined || (current.next === undefined) === (decided.next === undefined)) return false
  const next = unlessInvalid(() => (decided.next ? jointMembers(current, decided.next) : settledMembers(current)))
  return next !== undefined && valuesEqual(jsonOf(next), jsonOf(decided))
}

/** Returns the keys that a value lists as transferred, or undefined if it does not end the current joint epoch. */
export function carriedBefore(
  { epoch, next }: Members,
  value: RegisterValue | undefined,
): readonly string[] | undefined {
  const decided = membersIn(value)
  if (next === undefined || decided === undefined || decided.epoch <= epoch) return undefined
  return isNames(value?.carried) ? value.carried : []
}

function jsonOf({ epoch, members, next, removed }: Members): readonly Json[] {
  return [epoch, members, next ?? null, removed]
}

/**
 * Validates and decodes the members in a register, which peers have written. Returns undefined if they are malformed.
 */
export function membersFromJson(json: unknown): Members | undefined {
  if (!Array.isArray(json)) return undefined
  const [epoch, members, next, removed] = json as readonly unknown[]
  if (!Number.isSafeInteger(epoch) || !isNames(members) || !isNames(removed)) return undefined
  if (next === null) return membersOf(epoch as number, members, undefined, removed)
  return isNames(next) ? membersOf(epoch as number, members, next, removed) : undefined
}

export const membersIn = (value: RegisterValue | undefined): Members | undefined => membersFromJson(value?.members)

function isNames(json: unknown): json is readonly string[] {
  return Array.isArray(json) && json.every(name => typeof name === 'string') && new Set(json).size === json.length
}
