/**
 * Limits the connections of each user to one process, so that nobody can fill `connectionsMax` alone.
 *
 * At the limit, the new connection is refused. If the oldest one were closed instead, its client would reconnect and
 * close the next, without end.
 */

import { userKey } from './rate-limits'

/** An authorized connection. `name` and `life` are those of its handshake. */
export interface UserConnection {
  readonly room: string
  readonly name: string
  readonly life: number
  /** Closes it, and ends its count. */
  readonly end: (reason: string) => void
}

export interface UserConnections {
  /** Counts a connection until the returned function is called. Returns undefined if its user has too many. */
  readonly add: (user: unknown, connection: UserConnection) => (() => void) | undefined
  /** Returns the number of users that have a connection. */
  readonly size: () => number
}

export const tooManyConnections = 'this user has too many connections'

const uncounted = (): void => {}

export function userConnections(connectionsMax: number): UserConnections {
  /** The connections of each user, oldest first. An entry ends with its last connection. */
  const byUser = new Map<string, Set<UserConnection>>()
  return {
    size: () => byUser.size,
    add(user, connection) {
      // Behind a proxy, nothing distinguishes one guest from another.
      if (user === undefined || user === null) return uncounted
      const key = userKey(user)
      const own = byUser.get(key) ?? new Set()
      if (own.size >= connectionsMax) [...own].find(each => replaces(connection, each))?.end('a newer connection')
      if (own.size >= connectionsMax) return undefined
      byUser.set(key, own.add(connection))
      return () => {
        if (own.delete(connection) && own.size === 0) byUser.delete(key)
      }
    },
  }
}

/**
 * Returns true if a store has reconnected or restarted. Its earlier connection is probably dead, as when a phone has
 * changed its network.
 */
const replaces = (next: UserConnection, { room, name, life }: UserConnection): boolean =>
  next.room === room && next.name === name && next.life >= life
