/** Calls the application's `authorize` for a client, and validates the result. */

import { isPlainObject, valuesEqual } from '../codec/value'
import { invariant, show } from '../core/base/error'
import type { Actions } from '../guarantees/actions/declared'
import { isRefusal, type Permissions, type Refusal } from '../store/connections/grant'
import { features } from '../store/features'
import type { Plan } from '../store/plan'
import type { RoomPermissions, RoomRequest, RoomServerOptions } from './options'

/** A client's permissions and their expiry. */
export interface Ticket {
  readonly permissions: Permissions
  /** Milliseconds since 1970; undefined if it does not expire. */
  readonly untilMs?: number | undefined
  /** True for a store of `server.open`. */
  readonly isServer?: boolean
}

/** The members of a room never change, so no client has that permission. */
const fullAccess: Ticket = { permissions: { write: true, strong: true } }

/** An earlier time was probably given in seconds, like the `exp` of a token. */
const year2001 = 1e12

/** Rejects with what `authorize` throws, and with an `InvariantError` for an answer that makes no sense. */
export async function admit(
  { authorize, actions }: Pick<RoomServerOptions, 'authorize' | 'actions'>,
  request: RoomRequest,
  plan: Plan,
): Promise<Ticket | Refusal> {
  const answer = authorize === undefined || (await authorize(request))
  if (answer === true) return actions ? { permissions: { ...fullAccess.permissions, actions: true } } : fullAccess
  if (answer === false || typeof answer === 'string') return { refuse: answer || 'not authorized' }
  const { checkedGrant, checkedRefusal } = features.rules.get()
  if (isRefusal(answer)) return checkedRefusal(answer)
  // Throws for everything but a plain object.
  if (!isPlainObject(answer)) checkedGrant(answer, 'authorize returned', plan)
  const { until, ...permissions }: RoomPermissions = answer
  const { user, members } = checkedGrant(permissions, 'authorize returned', plan, actions)
  invariant(!members, 'argument', () => 'Permissions: the server is the only member of a room. Omit members.')
  const untilMs = until instanceof Date ? until.getTime() : until
  invariant(untilMs === undefined || (typeof untilMs === 'number' && untilMs >= year2001), 'argument', () => {
    return `Permissions: until must be a date or milliseconds since 1970, got ${show(until)}. Multiply seconds by 1000.`
  })
  return { permissions: user === undefined ? permissions : { ...permissions, user }, untilMs }
}

/** A process with an earlier schema may list fields or actions that this one has renamed or lacks. */
export function forwardedTicket(ticket: Ticket, { fields, written, agreed }: Plan, declared?: Actions): Ticket {
  const own = (listed: Permissions['write'], among: Plan['fields']): Permissions['write'] =>
    typeof listed !== 'object'
      ? listed
      : listed.flatMap(
          name => (among.find(({ label }) => label === name) ?? among.find(field => field.name === name))?.label ?? [],
        )
  const { read, write, strong, actions } = ticket.permissions
  const isDeclared = (name: string): boolean => declared === undefined || Object.hasOwn(declared.byName, name)
  const lists = { read: own(read, fields), write: own(write, written), strong: own(strong, agreed) }
  return {
    ...ticket,
    permissions: {
      ...ticket.permissions,
      ...lists,
      ...(typeof actions === 'object' && { actions: actions.filter(isDeclared) }),
    } as Permissions,
  }
}

/** Returns true if a user equals a pattern, or has all its properties. */
export function matchesUser(user: unknown, pattern: unknown): boolean {
  if (!isRecord(pattern) || !isRecord(user)) return valuesEqual(user, pattern)
  return Object.keys(pattern).every(key => matchesUser(user[key], pattern[key]))
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> => isPlainObject(value)
