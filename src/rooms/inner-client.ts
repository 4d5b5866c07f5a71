/** Client. */

import { highestOf } from '../clocks/causal-context'
import { operationId } from '../core/base/operation-id'
import { classes } from '../node/node-message'
import { shownOf } from '../node/outbox/context'
import type { CloseCode, Connection, ConnectionHandlers, Transport } from '../store/adapter'
import { type Opened, openWithParts } from '../store/open'
import { afterTurn } from '../store/platform'
import type { Ticket } from './admission'
import { storageFailure } from './errors'
import type { RoomKind } from './local-room'
import { type Lobby, visit } from './visit'
import { ignore } from './waiting'

/** `forward` exempts its changes from the rules. */
const trusted: Ticket = { permissions: { write: true, strong: true, forward: true }, isServer: true }
const retryMs = 200
/** How long opening may take. */
const deadline = 15_000

/**
 * Opens a trusted client of a room, which follows the room between the processes of a cluster. Resolves once it has
 * synced.
 */
export async function openInnerClient(lobby: Lobby, kind: RoomKind, room: string): Promise<Opened> {
  // Errors of the engine are thrown here, not only reported.
  const held = await lobby.registry.hold(room)
  const { replica: _, members: __, rules: ___, actions: ____, ...options } = kind.options
  const opened = await openWithParts(kind.schema, {
    ...options,
    peers: [innerTransport(lobby, room)],
    onError: error => kind.onError(error, room),
    onRefused() {},
  }).finally(() => held.release())
  const synced = await opened.store.synced({ deadline })
  if (synced.kind !== 'ok') {
    await opened.store.close()
    throw storageFailure(`rooms: the room ${room} cannot be opened. ${synced.reason}`)
  }
  return opened
}

/** Resolves to true once its changes are in the engine, and to false when it is closed before. */
export async function hasSaved({ store, context }: Opened): Promise<boolean> {
  const outcomes = classes.flatMap(of => {
    const { id, seen } = shownOf(context.state(), of)
    const last = highestOf(seen, id)
    return last === 0 ? [] : store.receipt(operationId(id, last)).reached('majority')
  })
  return (await Promise.all(outcomes)).every(({ kind }) => kind === 'ok')
}

/** Keeps one in-process connection to this server. */
function innerTransport(lobby: Lobby, room: string): Transport {
  return {
    label: `room ${room}`,
    role: 'client',
    async start(host) {
      let cancelRetry = ignore
      let isStopped = false
      const connect = (): void =>
        connectionPair(
          `room ${room}`,
          connection => host.connected(connection),
          connection => visit(lobby, connection, room, trusted),
          code => {
            if (!isStopped && code !== 'final') cancelRetry = lobby.clock.after(retryMs, connect, false)
          },
        )
      connect()
      return async () => {
        isStopped = true
        cancelRetry()
      }
    },
  }
}

type Accept = (connection: Connection) => ConnectionHandlers

/** Connects a client and a server in this process. */
function connectionPair(label: string, client: Accept, server: Accept, ended: (code: CloseCode) => void): void {
  const handlers: ConnectionHandlers[] = []
  let isOver = false
  const close = (reason: string, code: CloseCode = 'ended'): void =>
    afterTurn(() => {
      if (isOver) return
      isOver = true
      for (const each of handlers) each.closed(reason, code)
      ended(code)
    })
  for (const [side, accept] of [server, client].entries()) {
    const send = (frame: Uint8Array): void => afterTurn(() => void (isOver || handlers[1 - side]?.frame(frame)))
    handlers.push(accept({ label, info: {}, isIncoming: side === 0, send, bufferedBytes: () => 0, close }))
  }
}
