/**
 * Routes the upgrade requests of an HTTP server to its stores, through one shared listener.
 *
 * Requests that match no store are left to the application's own listeners, if it has any.
 */
import type { EventEmitter } from 'node:events'
import { type IncomingMessage, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { findLast } from '../../core/collections/arrays'
import { subprotocol } from './websocket'

/** A handler for upgrade requests. */
export interface UpgradeHandler {
  /** The path to handle, or undefined for all paths without a handler. */
  readonly path: string | undefined
  /** True if it takes the paths below `path` as well. */
  readonly isPrefix: boolean
  readonly take: (request: IncomingMessage, socket: Duplex, head: Buffer) => void
}

/** The handlers of each server. The last one wins, since a program may reopen a store before it closes the old one. */
const handlersOf = new WeakMap<EventEmitter, Set<UpgradeHandler>>()

/** Adds a handler, and returns a function that removes it. The listener is removed with the last handler. */
export function handleUpgrades(server: EventEmitter, handler: UpgradeHandler): () => void {
  const handlers = handlersOf.get(server) ?? new Set()
  if (handlers.size === 0) server.on('upgrade', upgrade)
  handlersOf.set(server, handlers.add(handler))
  return () => {
    if (handlers.delete(handler) && handlers.size === 0) server.off('upgrade', upgrade)
  }
}

/** Dispatches a request. An unmatched one is refused, unless the server has other listeners. */
function upgrade(this: EventEmitter, request: IncomingMessage, socket: Duplex, head: Buffer): void {
  // Any client can cause a socket error, which would crash the process without a listener.
  socket.on('error', ignore)
  const isShared = this.listenerCount('upgrade') > 1
  const handler = handlerOf([...(handlersOf.get(this) ?? [])], request, isShared)
  if (handler !== undefined) handler.take(request, socket, head)
  else if (isShared) endUnanswered(socket as Socket)
  else refuse(socket, 404)
}

function ignore(): void {}

/** How long other listeners may take to answer a request. */
const answerMs = 60_000

/** If all listeners ignore a request, its socket would never close. */
function endUnanswered(socket: Socket): void {
  const before = socket.bytesWritten
  const timer = setTimeout(() => {
    if (socket.bytesWritten === before) refuse(socket, 404)
  }, answerMs)
  timer.unref()
  socket.once('close', () => clearTimeout(timer))
}

/**
 * Prefers an exact path, then the longest prefix, then a handler without a path. On a server with other listeners, the
 * latter gets only requests for our subprotocol.
 */
function handlerOf(
  handlers: readonly UpgradeHandler[],
  { url = '/', headers }: IncomingMessage,
  isShared: boolean,
): UpgradeHandler | undefined {
  const path = url.split('?', 1)[0] as string
  const names = headers['sec-websocket-protocol'] ?? ''
  const mayTakeRest = !isShared || names.split(',').some(name => name.trim() === subprotocol)
  const above = (): readonly UpgradeHandler[] =>
    handlers
      .filter(handler => handler.isPrefix && path.startsWith(`${handler.path}/`))
      .sort((a, b) => String(a.path).length - String(b.path).length)
  return (
    findLast(handlers, handler => handler.path === path) ??
    above().at(-1) ??
    findLast(handlers, handler => handler.path === undefined && mayTakeRest)
  )
}

/** Answers a request that is not upgraded. */
export function refuse(socket: Duplex, status: number): void {
  socket.once('finish', () => socket.destroy())
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`)
}
