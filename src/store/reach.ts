/**
 * Checks whether a store reaches enough members, and how long an operation without a deadline waits for that. For
 * members that are connected but silent, see `guarantees/membership/round-trips.ts`.
 */

import { votersOf } from '../node/members'
import type { StoreContext } from './context'
import { alarm } from './timers'

/** How many members an operation needs. Undefined if it needs a majority, which any member can ask for a client. */
export type Needed = ((members: readonly string[]) => number) | undefined

/** How long an operation without a deadline waits for a connection, if its transports report no progress. */
const absentMs = 2400
/** The same for the list of members, and for a new member. */
export const membersMs = 5000
/** How long it waits while one attempt to connect follows another. */
const connectingMs = 30_000
/** How often it checks the transports meanwhile. */
const checkMs = 50

/** Returns why a store reaches too few members; undefined if it reaches enough, or if the node has a better answer. */
export function unreached(store: StoreContext, needed: Needed): string | undefined {
  const { self, members, isRemoved } = store.state()
  if (store.isWaitedFor && members.epoch === 0) {
    const prefix = store.currentNode().peers.names.size === 0 ? 'Not connected. ' : ''
    return `${prefix}No peer has sent the list of members.${store.refusal()}`
  }
  const away = absentMembers(store)
  if (away.length === 0 || isRemoved) return undefined
  const { length } = members.members
  const count = needed?.(members.members) ?? (votersOf(members).includes(self) ? (length >> 1) + 1 : 1)
  if (length - away.length >= count || count > length) return undefined
  return `${notConnected(away)}${store.refusals.problem() === undefined ? '' : store.refusal()}`
}

function absentMembers(store: StoreContext): readonly string[] {
  const { name: self, shell, peers } = store.currentNode()
  return shell.state.members.members.filter(name => name !== self && !peers.names.has(name))
}

const notConnected = (names: readonly string[]): string => `Not connected: ${names.join(', ')}.`

/** Adds the members that cannot answer to a reason. They come first if they are the cause. */
export function withCause(store: StoreContext, needed: Needed, reason: string): string {
  if (store.isClosed) return reason
  const { members, voting } = store.state()
  const away = absentMembers(store)
  const lost = [...voting.lost.values()]
  const cause = unreached(store, needed)
  if (cause !== undefined) return [cause, reason, ...lost].join(' ')
  const able = members.members.filter(name => !voting.lost.has(name) && !away.includes(name))
  const isLossCause = able.length < (needed?.(members.members) ?? (members.members.length >> 1) + 1)
  const rest = away.length === 0 ? [] : [notConnected(away)]
  return (isLossCause ? [...lost, reason, ...rest] : [reason, ...rest, ...lost]).join(' ')
}

/** Watches the connections for one operation without a deadline. */
export interface ConnectionWatch {
  /** Returns true if too few members are reached, and connecting has failed or takes too long. */
  readonly isOver: () => boolean
  readonly stop: () => void
}

export function connectionWatch(store: StoreContext, needed: Needed): ConnectionWatch {
  const { clock, waiters } = store
  let sinceMs: number | undefined
  const recheck = alarm(clock, () => waiters.settle())
  return {
    isOver() {
      if (unreached(store, needed) === undefined) {
        sinceMs = undefined
        return false
      }
      sinceMs ??= clock.monotonicMs()
      recheck.set(checkMs)
      return clock.monotonicMs() - sinceMs >= patienceMs(store)
    },
    stop: recheck.cancel,
  }
}

/** Returns how long it is worth waiting for connections, as they are now. */
export function patienceMs(store: StoreContext): number {
  const { self, members } = store.state()
  const transports = store.options.peers ?? []
  const dialers = transports.filter(({ role }) => role === 'client')
  const links = [...store.currentNode().peers.links.all]
  const open = links.filter(({ stage }) => stage === 'open')
  if (open.length < links.length) return connectingMs
  const isRefused = store.refusals.problem() !== undefined
  const dialed = open.filter(link => link.connection.isIncoming === false).length
  if (!isRefused && dialers.filter(each => each.hasFailed?.() === false).length > dialed) return connectingMs
  const failures = dialers.filter(each => each.hasFailed?.()).length
  const hasFailed = isRefused || (failures > 0 && failures + dialed >= dialers.length)
  // Other members may still dial this one, and a server may still send the list of members.
  const mayCome =
    members.epoch === 0 ? open.length > 0 : votersOf(members).includes(self) && dialers.length < transports.length
  if (hasFailed && !mayCome) return 0
  // The list of members follows the handshake.
  return open.reduce((ms, link) => Math.max(ms, 4 * link.roundTripMs), members.epoch === 0 ? membersMs : absentMs)
}
