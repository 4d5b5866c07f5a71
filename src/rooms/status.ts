/** Collects the result of `server.status()`. */

import { countDots, subtractContexts } from '../clocks/causal-context'
import { classes } from '../protocol/base/data-class'
import { confirmedOf, savedOf } from '../protocol/kernel/outbox-context'
import type { StoreContext } from '../runtime/context'
import type { DetailedRoomsStatus, RoomSize } from '../runtime/observer'
import { checkCount } from './check-options'
import type { MemoryBudget } from './memory-budget'
import { isRoomName } from './names'
import type { RoomServerOptions } from './options'
import type { Registry } from './registry'
import type { RejectedWrites } from './rejected-writes'
import type { Room } from './room'
import type { RoomsStatusOptions } from './server'
import type { StoppedRooms } from './stopped-rooms'
import type { Counts, Lobby } from './visit'

export interface StatusSources {
  readonly lobby: Lobby
  readonly stops: StoppedRooms
  readonly rejections: RejectedWrites
  readonly engineProblem: string | undefined
  /** The number of closed rooms whose feeds are behind. */
  readonly due: number
}

export const noCounts = ({ userConnectionsMax }: RoomServerOptions): Counts => ({
  refusals: {
    ...{ unauthorized: 0, unknown: 0, deleted: 0, memory: 0, invalid: 0, failed: 0 },
    ...(userConnectionsMax !== undefined && { connections: 0 }),
  },
  takeovers: 0,
  throttled: 0,
})

/** Returns the application's rooms whose stores are in this process. */
export const ownRooms = (registry: Registry<Room>): ReturnType<Registry<Room>['all']> =>
  registry.all().filter(([name, { room }]) => room.opened && isRoomName(name))

type NamedContext = readonly [room: string, context: StoreContext]

/** O(open rooms + clients), and a sort of the rooms for `largestRooms`. @throws InvariantError `argument` */
export function statusOf(sources: StatusSources, options?: RoomsStatusOptions): DetailedRoomsStatus {
  const { lobby, stops, rejections, engineProblem, due } = sources
  const { registry, visits, budget, counts, isClosing } = lobby
  const largest = options?.largestRooms
  checkCount('largestRooms', largest, 0)
  const problem = isClosing ? 'The server closes.' : engineProblem
  const rooms = ownRooms(registry)
  const contexts = rooms.flatMap(([name, { room }]): NamedContext[] =>
    room.opened ? [[name, room.opened.context]] : [],
  )
  // This also updates the size of each room.
  const memoryBytes = Math.round(budget.used())
  return {
    isReady: problem === undefined,
    problem,
    rooms: rooms.length,
    clients: [...visits].filter(visit => visit.isAccepted?.()).length,
    unsavedWrites: contexts.reduce((sum, [, context]) => sum + unsavedIn(context), 0),
    feedsBehind: due + rooms.filter(([, { room }]) => room.feeds?.isBehind()).length,
    memoryBytes,
    memoryBytesMax: budget.bytesMax,
    ...counts,
    refusals: { ...counts.refusals },
    rejections: rejections.counts(),
    stoppedRooms: contexts.flatMap(([, context]) => stops.of(context) ?? []),
    largestRooms: largest ? bySize(contexts, budget).slice(0, largest) : [],
  }
}

const bySize = (contexts: readonly NamedContext[], budget: MemoryBudget): RoomSize[] =>
  contexts
    .map(([room, context]) => ({ room, memoryBytes: Math.round(budget.bytesOf(context)) }))
    .sort((a, b) => b.memoryBytes - a.memoryBytes)

/** Returns the writes that a room has accepted and that a crash would take back. */
function unsavedIn(context: StoreContext): number {
  const state = context.state()
  return classes.reduce(
    (sum, of) => sum + countDots(subtractContexts(confirmedOf(state, of).seen, savedOf(state, of))),
    0,
  )
}
