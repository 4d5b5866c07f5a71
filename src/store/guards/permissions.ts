/** Validates the answers of `authorize` and the argument of `permit`, and turns permissions into grants. */

import { checkValue } from '../../codec/check-value'
import { holdsDate } from '../../codec/json-bytes'
import { utf8Length } from '../../codec/utf8'
import { isPlainObject } from '../../codec/value'
import { invariant, named, show } from '../../core/base/error'
import { didYouMean } from '../../core/base/nearest-name'
import { isError } from '../../core/base/realms'
import type { Actions } from '../../runtime/action-types'
import { type Grant, grantOf, includes, type Permissions, type Refusal } from '../../runtime/connections/handshake'
import { fieldByLabel, type Plan } from '../../runtime/plan'

/** @throws InvariantError `argument` when it has no reason, or other keys. */
export function checkedRefusal(given: Refusal): Refusal {
  const { refuse, retry = true, ...others } = given
  const isValid = typeof refuse === 'string' && refuse !== '' && typeof retry === 'boolean'
  checkPermissions(
    isValid && Object.keys(others).length === 0,
    () => `authorize returned ${show(given)}. A refusal looks like { refuse: "Signed out", retry: false }.`,
  )
  return { refuse, retry }
}

function checkPermissions(fact: boolean, problem: () => string): asserts fact {
  invariant(fact, 'argument', () => `Permissions: ${problem()}`)
}

/**
 * The connections and grants of the stores that `server.open` returns in other processes. Their changes are the
 * server's own, so no filter applies.
 */
export const serversOwn: WeakSet<object> = /* @__PURE__ */ new WeakSet()

const known = ['read', 'write', 'strong', 'actions', 'history', 'members', 'forward', 'user']
/** A user travels in the handshake, and in a header between the processes of a cluster. */
const userBytesMax = 4096

/**
 * Validates permissions, and fills in their defaults.
 *
 * @param from what gave them, for messages: `authorize returned`.
 * @param declared the actions of the store. Without them any names pass, since another process may have them.
 * @throws InvariantError `argument` for anything but permissions, names that the schema lacks, and what contradicts
 * itself.
 */
export function checkedGrant(given: unknown, from: string, plan: Plan, declared?: Actions): Grant {
  // Errors, maps and `new Boolean(false)` have no keys either, and must not let anybody in.
  checkPermissions(
    isPlainObject(given),
    () =>
      `${from} ${isError(given) ? `the error ${given.name}` : show(given)}. ` +
      'Return true, permissions such as { write: ["notes"] }, false, or a reason for the refusal.',
  )
  for (const key of Object.keys(given as object))
    checkPermissions(
      known.includes(key),
      () =>
        `${from} ${show(given)}, and there is no permission ${show(key)}. The permissions are ${known.join(', ')}.` +
        didYouMean(key, known),
    )
  const local = plan.written.map(({ label }) => label)
  const agreed = plan.agreed.map(({ label }) => label)
  const { read, history, write, strong, actions, members, forward, user } = given as Permissions
  checkFields('read', read, [...local, ...agreed])
  checkFields('write', write, local)
  checkFields('strong', strong, agreed)
  checkActions(actions, declared)
  for (const [key, flag] of Object.entries({ history, members, forward }))
    checkPermissions(
      flag === undefined || typeof flag === 'boolean',
      () => `${key} must be true or false, got ${show(flag)}.`,
    )
  checkPermissions((read as unknown) !== false, () => 'read cannot be false. Return false to refuse the peer.')
  const grant = grantOf(given as Permissions, checkedUser(user))
  const stored = (labels: Grant['read']): Grant['read'] =>
    labels === true || labels.map(label => fieldByLabel(plan, label)?.name ?? label)
  return {
    ...grant,
    ...(Array.isArray(actions) && { actions: [...new Set(actions)].sort() }),
    read: stored(grant.read),
    write: stored(readable('write', grant, local)),
    strong: stored(whole(readable('strong', grant, agreed), grant.read, plan)),
  }
}

function checkedUser(user: unknown): unknown {
  if (user === undefined) return user
  const checked = named(
    () => 'Permissions: user',
    () => checkValue(user),
  )
  // The user is sent in the handshake, before the client's release is known, and earlier releases cannot decode dates.
  invariant(!holdsDate(checked), 'value', () => 'Permissions: user cannot hold a Date. Use date.toISOString().')
  checkPermissions(
    utf8Length(JSON.stringify(checked)) <= userBytesMax,
    () => `user has more than ${userBytesMax} bytes as JSON. Return only what rules need, such as an id and a role.`,
  )
  return checked
}

function checkActions(actions: unknown, declared: Actions | undefined): void {
  if (actions === undefined || typeof actions === 'boolean') return
  checkPermissions(
    Array.isArray(actions) && actions.every(name => typeof name === 'string'),
    () => `actions must be true or an array of names, got ${show(actions)}.`,
  )
  if (declared !== undefined) checkFields('actions', actions, Object.keys(declared.byName))
}

function checkFields(key: string, fields: unknown, names: readonly string[]): void {
  if (fields === undefined || typeof fields === 'boolean') return
  checkPermissions(Array.isArray(fields), () => `${key} must be true or an array of fields, got ${show(fields)}.`)
  for (const name of fields)
    checkPermissions(
      names.includes(name),
      () =>
        `${key} cannot list ${show(name)}. It accepts ${names.join(', ') || 'no field of this schema'}.` +
        didYouMean(name, names),
    )
}

/** Limits a write permission to the readable fields. `true` means all of those. */
function readable(key: 'write' | 'strong', grant: Grant, names: readonly string[]): Grant['write'] {
  const { read, [key]: fields } = grant
  if (read === true) return fields
  if (fields === true) return names.filter(name => read.includes(name))
  for (const name of fields)
    checkPermissions(
      read.includes(name),
      () => `${key} names ${show(name)}, and read does not. Add it to read: a writable field must be readable.`,
    )
  return fields
}

/** Registers of one group are changed at once, so a permission for one must cover all that the peer can read. */
function whole(fields: Grant['strong'], read: Grant['read'], { agreed }: Plan): Grant['strong'] {
  if (fields === true) return fields
  for (const { label: name, key } of agreed.filter(each => fields.includes(each.label)))
    for (const other of agreed)
      checkPermissions(
        other.key !== key || !includes(read, other.label) || fields.includes(other.label),
        () =>
          `strong names ${show(name)} without ${show(other.label)}, and the two are in one group. ` +
          'List the whole group.',
      )
  return fields
}
