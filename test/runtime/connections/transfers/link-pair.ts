// The connection layers of a server and a client, on a line with finite speed and unlimited hidden buffers.

import type { NodeMessage } from '../../../../src/protocol/wire/node-message'
import type { ConnectionHandlers } from '../../../../src/runtime/adapter'
import type { Admission, LinksLimits } from '../../../../src/runtime/connections/link-options'
import { NodeLinks } from '../../../../src/runtime/connections/links'
import { nodeLinks } from '../../../../src/runtime/connections/standalone-links'
import { budgetOf } from '../../../../src/runtime/connections/transfers/resume-budget'
import { progressOf } from '../../../../src/runtime/connections/transfers/transfers'
import { hello, testTimers } from '../wires'

export function seeded(seed: number): () => number {
  let state = seed
  return () => {
    state = (state + 0x9e3779b9) | 0
    const mixed = Math.imul(state ^ (state >>> 16), 0x85ebca6b)
    return Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35) >>> 8
  }
}

export function noise(length: number, seed = 1): Uint8Array {
  return new Uint8Array(length).map(seeded(seed))
}

/** A test may change these at any time. Speeds are in bytes per millisecond, which is kB/s. */
export interface Line {
  up: number
  down: number
  delayMs: number
  jitterMs: number
}

export function linkPair(given: Partial<Line> = {}, limits: Partial<LinksLimits> = {}) {
  const line: Line = { up: 50, down: 50, delayMs: 20, jitterMs: 0, ...given }
  const timers = testTimers()
  const random = seeded(7)
  const clock = { after: timers.after, monotonicMs: timers.nowMs, wallMs: timers.nowMs }
  const access: { granted: Admission } = { granted: true }

  function endOf(name: string, peer: string, instance = 1) {
    const received: Uint8Array[] = []
    const closes: string[] = []
    const { setup } = nodeLinks({
      self: hello(name, { life: instance }),
      limits,
      timers: { ...timers, soon: run => void timers.after(0, run) },
      ...(name === 'server' && { authorize: () => access.granted }),
      events: {
        connected: () => end.onConnected(),
        message: (_, bytes) => received.push(bytes),
        disconnected: (_, reason) => closes.push(reason),
      },
    })
    const links = new NodeLinks({ ...setup, host: { clock, random, settled() {} } })
    const end = {
      onConnected(): void {},
      links,
      received,
      closes,
      sentBytes: 0,
      link: () => links.to(peer)!,
      send: (to: string, bytes: Uint8Array, more = {}) => links.to(peer)!.send(bytes, { to, ...more } as NodeMessage),
      progress: () => progressOf(links.setup),
    }
    return end
  }

  /** Returns the milliseconds until the condition holds. */
  function until(holds: () => boolean): number {
    const startMs = timers.nowMs()
    while (!holds()) {
      if (timers.nowMs() - startMs > 900_000) throw new Error('It does not finish.')
      timers.pass(10)
    }
    return timers.nowMs() - startMs
  }

  const server = endOf('server', 'client')
  const client = endOf('client', 'server')
  let current = { isAlive: false, handlers: [] as ConnectionHandlers[] }

  function connect(from = client): void {
    const own = { isAlive: true, handlers: [] as ConnectionHandlers[] }
    const before = server.link()
    current = own
    for (const [at, side] of [server, from].entries()) {
      let freeMs = 0
      let arrivalMs = 0
      own.handlers[at] = side.links.connected({
        label: 'line',
        info: {},
        isIncoming: side === server,
        bufferedBytes: () => 0,
        close: reason => void timers.after(0, () => own.isAlive && own.handlers[1 - at]!.closed(reason)),
        send(frame) {
          side.sentBytes += frame.length
          freeMs = Math.max(freeMs, timers.nowMs()) + frame.length / (side === server ? line.down : line.up)
          arrivalMs = Math.max(arrivalMs, Math.ceil(freeMs) + line.delayMs + (random() % (line.jitterMs + 1)))
          timers.after(arrivalMs - timers.nowMs(), () => own.isAlive && own.handlers[1 - at]!.frame(frame))
        },
      })
    }
    until(() => server.link() !== before && server.link() !== undefined && from.link() !== undefined)
    timers.pass(4 * line.delayMs)
  }

  function cut(noticedBy: 'both' | 'client' | 'none' = 'both'): void {
    current.isAlive = false
    if (noticedBy !== 'none') current.handlers[1]!.closed('cut')
    if (noticedBy === 'both') current.handlers[0]!.closed('cut')
  }

  connect()
  const reloaded = () => endOf('client', 'server', 2)
  return { line, timers, access, server, client, reloaded, budget: budgetOf(clock), connect, cut, until }
}
