/**
 * A store's first role, and the upstream of a plain client. `arrange.ts` handles all other stores.
 */

import { noFields } from '../field-set'
import { votersOf } from '../members'
import { classes } from '../node-message'
import type { StepContext } from '../part'
import { followerOf, setOutbox } from './context'
import { follow } from './follow'
import { hasDots } from './ledger'
import type { Hello, Role } from './messages'
import type { OutboxSettings } from './settings'

/** Stands for a `hello` that a peer does not need to send, or cannot. */
export function assumedHello(role: Hello['role'], decides: boolean): Hello {
  const lacks = { eventual: noFields, causal: noFields }
  return { kind: 'hello', role, decides, expectsServer: false, path: [], lacks, isAsking: false }
}

/** Returns the role that a store has before it meets a peer. */
export function firstRole({ self, members, outbox }: StepContext, { options, eventual }: OutboxSettings): Role {
  if (options.isRelayed || votersOf(members).includes(self)) return 'authority'
  if (outbox.decides) return outbox.isEdge ? 'follower' : 'authority'
  // Without a storage and peers, its changes can never reach a server.
  return eventual.isVolatile && !options.hasPeers ? 'equal' : 'follower'
}

/** Returns true for the client of at most one authority, and for a store without peers that keeps its role. */
function isPlain({ self, members, partial, outbox }: StepContext): boolean {
  const { role, decides, isServing, contacts } = outbox
  if (isServing || contacts.size > Number(role === 'follower')) return false
  if (role === 'authority') return true
  if (decides || votersOf(members).includes(self)) return false
  if (role === 'equal') return partial.lacks.length === 0
  // An edge server may still hold the entries that it has accepted, and should submit them first.
  const hasLeftEdge = classes.some(of => hasDots(followerOf({ outbox }, of).provisional))
  return [...contacts.values()].every(({ hello }) => hello?.role === 'authority' && !hasLeftEdge)
}

/**
 * Updates the role and all links after the members have changed, or a peer has connected, disconnected or sent `hello`.
 */
export function arrange(context: StepContext, settings: OutboxSettings, name?: string): void {
  if (!isPlain(context)) settings.serving().arrangeAll(context, settings, name)
  else
    for (const [upstream, { source }] of context.outbox.contacts) {
      if (source !== undefined) continue
      setOutbox(context, { upstream })
      follow(context, settings, upstream)
    }
}

/** Returns true if a follower's confirmed state is that of its upstream, as far as it has arrived. */
export function isFollowing(context: StepContext): boolean {
  const { upstream, contacts } = context.outbox
  const isOpen = upstream !== undefined && contacts.get(upstream)?.source?.isOpen === true
  return isOpen && classes.every(of => followerOf(context, of).reset === undefined)
}
