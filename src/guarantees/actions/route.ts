/** Finds the server that runs the calls of a store. */

import type { NodeState } from '../../node/node-state'
import { isServer } from '../../node/outbox/context'

/** A server, or why there is none. `isFinal` is true if waiting for a connection will not help. */
export type Route =
  | { readonly server: string; readonly problem?: undefined }
  | { readonly server?: undefined; readonly problem: string; readonly isFinal: boolean }

const away: Route = { problem: 'Not connected to the server.', isFinal: false }
const tooOld: Route = { problem: 'The server has a release of Meldkit without actions. Update it.', isFinal: true }
const alone: Route = { problem: 'This server has no actions. Pass the option actions.', isFinal: true }

/** A server gets calls only once it has all confirmed changes of this store, which it may have lost in a crash. */
export function routeOf(node: Pick<NodeState, 'self' | 'outbox'>): Route {
  const { role, upstream, contacts, eventual, causal } = node.outbox
  if ('actions' in node) return { server: node.self }
  const contact = upstream === undefined ? undefined : contacts.get(upstream)
  if (contact === undefined) {
    if ([...contacts.values()].some(({ hello, event }) => hello?.role === 'earlier' && event.isDialed)) return tooOld
    return role === 'authority' ? alone : away
  }
  if (contact.hello?.role !== 'authority') {
    const cause = `Not connected to the server, and ${upstream} does not pass calls on.`
    return { problem: `${cause} Connect to the server directly.`, isFinal: isServer(node.outbox, contact) }
  }
  const isOpen =
    contact.source?.isOpen && eventual.follower?.reset === undefined && causal.follower?.reset === undefined
  return isOpen ? { server: upstream as string } : away
}
