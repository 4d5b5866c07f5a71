/** Counts the writes of clients that rooms reject, and passes them to `onRejected`. */

import { escapeControls } from '../core/base/log-text'
import type { RejectedWrite } from '../protocol/kernel/node-event'
import type { Grant } from '../runtime/connections/handshake'
import type { StoreContext } from '../runtime/context'
import { type Plan, shownFields } from '../runtime/plan'
import { serversOwn } from '../store/guards/permissions'
import type { RoomRejection, RoomServerOptions } from './options'

export interface RejectionsHost {
  readonly plan: Plan
  readonly options: Pick<RoomServerOptions, 'actions' | 'onRejected'>
  readonly onError: (error: unknown, room: string) => void
}

export interface RejectedWrites {
  /** Follows a room until it closes. */
  readonly follow: (room: string, context: StoreContext) => void
  /** Returns the rejections since the start, by field or action. */
  readonly counts: () => Record<string, number>
}

/** Clients can invent names, so all that the server does not declare share one count. */
const otherName = '(other)'
/** A client chooses the name of an action, and may cause a reason that quotes its data. */
const textLengthMax = 1000

const loggable = (text: string): string => escapeControls(text.slice(0, textLengthMax))

export function rejectedWrites({ plan, options: { actions, onRejected }, onError }: RejectionsHost): RejectedWrites {
  const labels = new Map(shownFields(plan.fields).map(({ name, label }) => [name, label]))
  const actionNames = new Set(Object.keys(actions?.byName ?? {}))
  // A metric that starts at 0 also shows its first increase.
  const counts = new Map([...labels.values(), ...actionNames, otherName].map(name => [name, 0]))
  /** The id of each connection's last rejected write, by the name that it counts for. It ends with the connection. */
  const lastIds = new WeakMap<object, Map<string, string>>()

  /** Remembers a write. Returns false if its client has only repeated it, as heartbeats do with a weak value. */
  function remember(connection: object | undefined, name: string, id: string | undefined): boolean {
    if (id === undefined || connection === undefined) return true
    const ids = lastIds.get(connection) ?? new Map<string, string>()
    if (ids.get(name) === id) return false
    lastIds.set(connection, ids.set(name, id))
    return true
  }

  async function callHook(rejection: RoomRejection): Promise<void> {
    try {
      await onRejected?.(rejection)
    } catch (error) {
      onError(error, rejection.room)
    }
  }

  function report(room: string, context: StoreContext, { peer, data, action, reason, id }: RejectedWrite): void {
    const { access, links } = context.currentNode().peers
    const grant: Grant | undefined = access?.grantOf(peer)
    if (grant === undefined || serversOwn.has(grant)) return
    const fields = [...new Set(data)].flatMap(name => labels.get(name) ?? [])
    const counted = action !== undefined && actionNames.has(action) ? action : (fields[0] ?? otherName)
    if (!remember(links.to(peer), counted, id)) return
    counts.set(counted, (counts.get(counted) ?? 0) + 1)
    const texts = { name: loggable(peer), action: action && loggable(action), reason: loggable(reason) }
    void callHook({ room, user: grant.user, fields, ...texts })
  }

  return {
    follow(room, context) {
      context.onRejectedWrite = write => report(room, context, write)
    },
    counts: () => Object.fromEntries(counts),
  }
}
