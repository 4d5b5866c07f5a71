/**
 * The upgrades of an HTTP server, shared by all stores that are served on it: one listener, however many there are.
 *
 * Left out: requests of others. Where the application has listeners of its own, they get what is for no store.
 */
import type { EventEmitter } from 'node:events'
import { type IncomingMessage, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { subprotocol } from './websocket'

/** One of those that take upgrades. */
export interface UpgradeTaker {
  /** Only requests for this path; undefined for what is for no other path. */
  readonly path: string | undefined
  /** True if it takes the paths below `path` as well. */
  readonly isPrefix: boolean
  readonly take: (request: IncomingMessage, socket: Duplex, head: Buffer) => void
}

/**
 * The takers of each server, the newest last: a program that opens a store again may not have closed the one before
 * yet.
 */
const takersOf = new WeakMap<EventEmitter, readonly UpgradeTaker[]>()

/**
 * Takes the upgrades that are for one taker. Returns a function that ends that; after the last nothing is left on the
 * server.
 */
export function takeUpgrades(server: EventEmitter, taker: UpgradeTaker): () => void {
  const before = takersOf.get(server)
  if (before === undefined) server.on('upgrade', upgrade)
  takersOf.set(server, [...(before ?? []), taker])
  return () => {
    const left = takersOf.get(server)?.filter(other => other !== taker) ?? []
    if (left.length > 0) {
      takersOf.set(server, left)
      return
    }
    takersOf.delete(server)
    server.off('upgrade', upgrade)
  }
}

/** The listener of every server. What is for nobody is refused, if nobody else listens. */
function upgrade(this: EventEmitter, request: IncomingMessage, socket: Duplex, head: Buffer): void {
  // An error that nobody listens to would end the process, and any stranger can cause one.
  socket.on('error', ignore)
  const isShared = this.listenerCount('upgrade') > 1
  const taker = takerOf(takersOf.get(this) ?? [], request, isShared)
  if (taker !== undefined) taker.take(request, socket, head)
  else if (isShared) endUnanswered(socket as Socket)
  else refuse(socket, 404)
}

function ignore(): void {}

/** How long other listeners may take to answer a request. */
const answerMs = 60_000

/** Listeners pass over what is not for them, and a request that is for nobody would keep its connection for ever. */
function endUnanswered(socket: Socket): void {
  const before = socket.bytesWritten
  const timer = setTimeout(() => {
    if (socket.bytesWritten === before) refuse(socket, 404)
  }, answerMs)
  timer.unref()
  socket.once('close', () => clearTimeout(timer))
}

/**
 * The taker of a path comes first, then that of the longest prefix. One without a path gets the rest; when others
 * listen, too, only what names our subprotocol.
 */
function takerOf(
  takers: readonly UpgradeTaker[],
  { url = '/', headers }: IncomingMessage,
  isShared: boolean,
): UpgradeTaker | undefined {
  const path = url.split('?', 1)[0] as string
  const names = headers['sec-websocket-protocol'] ?? ''
  const mayTakeRest = !isShared || names.split(',').some(name => name.trim() === subprotocol)
  const above = (): readonly UpgradeTaker[] =>
    takers
      .filter(taker => taker.isPrefix && path.startsWith(`${taker.path}/`))
      .sort((a, b) => String(a.path).length - String(b.path).length)
  return (
    takers.findLast(taker => taker.path === path) ??
    above().at(-1) ??
    takers.findLast(taker => taker.path === undefined && mayTakeRest)
  )
}

/** Answers a request that is not upgraded. */
export function refuse(socket: Duplex, status: number): void {
  socket.once('finish', () => socket.destroy())
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`)
}
