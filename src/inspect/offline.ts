/**
 * The offline switch. It replaces the transports in the store's own copy of its options, so a restarted node stays
 * offline too. `store/engine-switch.ts` does the same for engines.
 */

import { invariant, show } from '../core/base/error'
import { ok } from '../core/base/outcome'
import { awaitsServer } from '../protocol/outbox/client/queries'
import type { Transport } from '../runtime/adapter'
import { beforeClose, type Context, contextOf, onClosed } from './context'
import { pendingCallsIn } from './pending'
import type { InspectedStore } from './types'

interface Switch {
  /** The application's transports. */
  readonly peers: readonly Transport[] | undefined
  readonly beforeUnload: (event: Event) => void
  isOffline: boolean
  /** The monotonic time of the last flip. */
  flippedMs: number
  /** Resolves when the transports have followed the last flip. */
  done: Promise<void>
}

const switches = /* @__PURE__ */ new WeakMap<Context, Switch>()

/** How long a closing store tries to pass on the work that it cannot save. */
const handOverMs = 3000

/**
 * Takes a store offline, or back online. Offline, it exchanges nothing with servers, other tabs or engines.
 *
 * Traffic stops at once. The promise resolves when the transports have stopped or started, which is before a sync.
 * If the store is closed with work that it cannot save, it goes online for up to 3 seconds first.
 *
 * @throws InvariantError `argument` if the store accepts clients, or `offline` is not a boolean.
 * @throws InvariantError `closed` if a closed store is taken offline.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { setOffline } from 'meldkit/inspect'
 * import { testRooms } from 'meldkit/testing'
 *
 * const app = await testRooms({ likes: eventual(pnCounter()) })
 * const store = await app.client('post')
 * await setOffline(store, true)
 * store.likes.change(likes => likes.increment())
 * await app.settle()
 * store.status().server.pending // => 1
 * await setOffline(store, false)
 * await app.close()
 * ```
 *
 * @see docs/debugging.md#go-offline
 */
export async function setOffline(store: InspectedStore, offline: boolean): Promise<void> {
  const context = contextOf('setOffline', store)
  invariant(typeof offline === 'boolean', 'argument', () => `setOffline: expected true or false, got ${show(offline)}.`)
  if (offline) {
    context.assertOpen()
    invariant(!acceptsClients(context), 'argument', () => {
      return 'setOffline: this store is a server. Take its clients offline instead.'
    })
    if (!switches.has(context)) addSwitch(context)
  }
  if (!context.isClosed) await flip(context, offline)
}

/**
 * Returns true while `setOffline` or the panel's switch keeps a store offline.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { isOffline, setOffline } from 'meldkit/inspect'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ likes: eventual(pnCounter()) })
 * await setOffline(store, true)
 * isOffline(store) // => true
 * ```
 */
export function isOffline(store: InspectedStore): boolean {
  return isSwitchedOff(contextOf('isOffline', store))
}

export const isSwitchedOff = (context: Context): boolean => switches.get(context)?.isOffline === true

export const acceptsClients = ({ options }: Context): boolean =>
  options.peers?.some(({ role }) => role === 'server') === true

/** Returns true if some work is only in the memory of this store. */
export function hasUnsavedWork(context: Context): boolean {
  const { storage, data, server } = context.status()
  if (storage.kind === 'open' || !(context.isWaitedFor || context.relay)) return false
  if (pendingCallsIn(context).count > 0) return true
  if (awaitsServer(context.state()) && server.pending === 0) return false
  // Without a storage, memory counts as saved.
  return Object.values(data).some(({ isSaved, isSynced }) => !isSynced && (!isSaved || storage.kind === 'memory'))
}

/** It keeps the label and the role, from which a node learns its position in the network. */
const unplugged = ({ label, role }: Transport): Transport => ({
  label,
  ...(role && { role }),
  hasFailed: () => true,
  start: async () => async () => {},
})

async function flip(context: Context, offline: boolean): Promise<void> {
  const own = switches.get(context)
  if (own === undefined || own.isOffline === offline) return own?.done
  own.isOffline = offline
  own.flippedMs = context.clock.monotonicMs()
  if (own.peers) Object.assign(context.options, { peers: offline ? own.peers.map(unplugged) : own.peers })
  const stopped = offline && disconnect(context)
  own.done = Promise.all([own.done, stopped]).then(() => context.supervisor.reconnect())
  if (offline) globalThis.addEventListener?.('beforeunload', own.beforeUnload)
  else globalThis.removeEventListener?.('beforeunload', own.beforeUnload)
  context.engines?.setOffline(offline)
  context.changed()
  return own.done
}

/** A transport may take a while to stop, so the links are closed here. */
async function disconnect(context: Context): Promise<void> {
  const { peers, shell } = context.currentNode()
  for (const link of [...peers.links.all]) link.close('closed')
  await peers.pause()
  // Until the node has learned of it, it would count a new call as sent.
  await new Promise<void>(resolve => shell.inbound.idle(resolve))
}

function addSwitch(context: Context): void {
  const beforeUnload = (event: Event): void => {
    if (hasUnsavedWork(context)) event.preventDefault()
  }
  const { peers } = context.options
  const own: Switch = { peers, beforeUnload, isOffline: false, flippedMs: 0, done: Promise.resolve() }
  switches.set(context, own)
  onClosed(context, () => globalThis.removeEventListener?.('beforeunload', beforeUnload))
  let handing: Promise<void> | undefined
  beforeClose(context, () => {
    // A store that has just been switched back on may not have reconnected yet.
    const isCutOff = own.isOffline || context.clock.monotonicMs() - own.flippedMs < handOverMs
    if (isCutOff && !context.isClosed && hasUnsavedWork(context)) handing ??= handOver(context)
    return handing
  })
}

async function handOver(context: Context): Promise<void> {
  const done = ok(undefined)
  const check = () => (hasUnsavedWork(context) ? undefined : done)
  void flip(context, false)
  await context.waiters.wait({ check, over: () => done, deadline: handOverMs })
}
