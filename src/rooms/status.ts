/** The status of a room server, for readiness probes and metrics. */

import { countDots, subtractContexts } from '../clocks/causal-context'
import { classes } from '../node/node-message'
import { confirmedOf, savedOf } from '../node/outbox/context'
import type { ConnectionHandlers } from '../store/adapter'
import type { StoreContext } from '../store/context'
import type { RefusalCause, RoomsStatus } from '../store/observer'
import type { MemoryBudget } from './memory-budget'
import { isRoomName } from './names'
import type { Registry } from './registry'
import type { Room } from './room'

/** The counters of a server since its start. */
export interface Counts {
  readonly refusals: Record<RefusalCause, number>
  takeovers: number
  throttled: number
}

export const noCounts = (): Counts => ({
  refusals: { unauthorized: 0, unknown: 0, deleted: 0, memory: 0, invalid: 0, failed: 0 },
  takeovers: 0,
  throttled: 0,
})

/** O(open rooms). @param due the number of closed rooms whose feeds are behind. */
export function statusOf(lobby: StatusSource, engineProblem: string | undefined, due: number): RoomsStatus {
  const { registry, visits, budget, counts, isClosing } = lobby
  const problem = isClosing ? 'The server closes.' : engineProblem
  const rooms = ownRooms(registry).map(([, { room }]) => room)
  return {
    isReady: problem === undefined,
    problem,
    rooms: rooms.length,
    clients: [...visits].filter(visit => visit.isAccepted?.()).length,
    unsavedWrites: rooms.reduce((sum, { opened }) => sum + (opened ? unsavedIn(opened.context) : 0), 0),
    feedsBehind: due + rooms.filter(({ feeds }) => feeds?.isBehind()).length,
    memoryBytes: Math.round(budget.used()),
    memoryBytesMax: budget.bytesMax,
    ...counts,
    refusals: { ...counts.refusals },
  }
}

/** The parts of a lobby that the status shows. */
interface StatusSource {
  readonly registry: Registry<Room>
  readonly visits: ReadonlySet<ConnectionHandlers>
  readonly budget: MemoryBudget
  readonly counts: Counts
  readonly isClosing: boolean
}

/** Returns the writes that a room has accepted and that a crash would take back. */
function unsavedIn(context: StoreContext): number {
  const state = context.state()
  return classes.reduce(
    (sum, of) => sum + countDots(subtractContexts(confirmedOf(state, of).seen, savedOf(state, of))),
    0,
  )
}

/** Returns the application's rooms whose stores are in this process. */
export const ownRooms = (registry: Registry<Room>): ReturnType<Registry<Room>['all']> =>
  registry.all().filter(([name, { room }]) => room.opened && isRoomName(name))
