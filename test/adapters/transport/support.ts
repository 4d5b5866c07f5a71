// The contract that every transport must pass.

import { expect } from 'vitest'
import type { CloseCode, Connection, Transport, TransportHost } from '../../../src/runtime/adapter'

/** A connection as a test sees it. */
export interface Seen {
  readonly connection: Connection
  readonly frames: Uint8Array[]
  closed: string | undefined
  code?: CloseCode | undefined
  readonly host: string
}

/** A host that records its connections and frames. */
export function recordingHost(name: string, more: Partial<TransportHost> = {}) {
  const seen: Seen[] = []
  let state = name.charCodeAt(0)
  const host: TransportHost = {
    frameBytesMax: 100_000,
    random: () => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0),
    connected(connection) {
      const entry: Seen = { connection, frames: [], closed: undefined, host: name }
      seen.push(entry)
      return {
        frame(frame) {
          expect(entry.closed, 'a frame after the end').toBeUndefined()
          entry.frames.push(frame)
        },
        closed(reason, code) {
          expect(entry.closed, `told twice of its end: ${reason}`).toBeUndefined()
          entry.closed = reason
          entry.code = code
        },
      }
    },
    ...more,
  }
  return { host, seen, open: () => seen.filter(({ closed }) => closed === undefined) }
}

/** Waits until it holds, at most 30 s, since machines are busy at times. */
export async function until(what: string, holds: () => boolean): Promise<void> {
  const end = performance.now() + 30_000
  while (!holds()) {
    if (performance.now() > end) throw new Error(`Waited 30 s in vain until ${what}.`)
    await new Promise(resolve => setTimeout(resolve, 2))
  }
}

/** Two ends of one kind of transport. */
export interface Ends {
  readonly a: Transport
  readonly b: Transport
  readonly end?: () => Promise<void>
}

const numbered = (i: number, length = 5) => new Uint8Array(length).fill(i)

/**
 * Checks that frames pass intact and in order in both directions, that both ends get the close reason, and that they
 * reconnect.
 */
export async function behavesAsTransport({ a, b, end }: Ends, { saysReasons = true } = {}): Promise<void> {
  const [ours, theirs] = [recordingHost('a'), recordingHost('b')]
  const stops = [await a.start(ours.host), await b.start(theirs.host)]
  const bothOpen = () => ours.open().length === 1 && theirs.open().length === 1
  await until('they are connected', bothOpen)

  const [left, right] = [ours.open()[0]!, theirs.open()[0]!]
  for (let i = 0; i < 50; i++) {
    left.connection.send(numbered(i, i === 7 ? 100_000 : 5))
    right.connection.send(numbered(100 + i))
  }
  await until('all has come', () => left.frames.length === 50 && right.frames.length === 50)
  expect(right.frames.map(frame => frame[0])).toEqual(Array.from({ length: 50 }, (_, i) => i))
  expect(right.frames.map(frame => frame.length)).toEqual(Array.from({ length: 50 }, (_, i) => (i === 7 ? 100_000 : 5)))
  expect(left.frames.map(frame => frame[0])).toEqual(Array.from({ length: 50 }, (_, i) => 100 + i))
  expect(left.frames.every(frame => frame instanceof Uint8Array && frame.constructor === Uint8Array)).toBe(true)

  left.connection.close('enough')
  left.connection.close('twice')
  await until('both know', () => left.closed !== undefined && right.closed !== undefined)
  expect(left.closed).toBe('enough')
  if (saysReasons) expect(right.closed).toBe('enough')
  left.connection.send(numbered(1))
  await until('they are connected again', bothOpen)

  await Promise.all(stops.map(stop => stop()))
  await until('all is closed', () => ours.open().length === 0 && theirs.open().length === 0)
  const count = ours.seen.length + theirs.seen.length
  await new Promise(resolve => setTimeout(resolve, 60))
  expect(ours.seen.length + theirs.seen.length, 'connected after its end').toBe(count)
  await end?.()
}
