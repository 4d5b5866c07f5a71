// Servers of rooms that share an engine, with the faults that tests need.

import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { type MemoryEngine, memoryEngine } from 'meldkit/engine/memory'
import type { RelayEngine } from 'meldkit/store'
import { onTestFinished } from 'vitest'
import { join, type Options, schema, serve } from './support'

/** A server whose port can be cut off, and that can be kept from receiving notices. */
export async function member(engine: Pick<MemoryEngine, 'relay'>, options: Options = {}, own = schema) {
  const http = createServer()
  const faults = { refusesOthers: false, isDeaf: false, doublesWrites: false, ignored: '', saving: Promise.resolve() }
  const forwarded: string[] = []
  http.prependListener('upgrade', ({ headers, url = '' }) => headers['meldkit-forward'] && forwarded.push(url))
  http.prependListener(
    'upgrade',
    ({ headers }, socket) => faults.refusesOthers && headers['meldkit-forward'] && socket.destroy(),
  )
  const fromOthers: { destroy: () => void }[] = []
  http.prependListener('upgrade', ({ headers }, socket) => headers['meldkit-forward'] && fromOthers.push(socket))
  /** An open connection shows other processes that this one is alive. */
  const cutOthers = () => {
    for (const socket of fromOthers.splice(0)) socket.destroy()
  }
  const emit = http.emit.bind(http) as (...args: unknown[]) => boolean
  http.emit = (event: string, ...args: unknown[]) => {
    const { url, headers } = (args[0] ?? {}) as IncomingMessage
    if (event !== 'upgrade' || url !== faults.ignored || !headers['meldkit-forward']) return emit(event, ...args)
    ;(args[1] as Socket).on('error', () => {}).resume()
    return true
  }
  await once(http.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void http.close())
  const client = engine.relay()
  const relay: RelayEngine = {
    ...client,
    messageBytesMax: 64 * 1024,
    async publish(...args) {
      if (!args[0].includes('~')) await faults.saving
      const sent = await client.publish(...args)
      return faults.doublesWrites ? client.publish(...args) : sent
    },
    follow: (stream, after, listener) =>
      client.follow(stream, after, {
        ...listener,
        message: (...args) => void (faults.isDeaf && stream.endsWith('~notices') ? 0 : listener.message(...args)),
      }),
  }
  const served = await serve({ server: http, path: '/rooms', engine: relay, ...options }, own)
  const url = `ws://127.0.0.1:${(http.address() as AddressInfo).port}/rooms`
  return {
    ...served,
    cutOthers,
    url,
    faults,
    relay,
    http,
    forwarded,
    join: (room: string, more = {}) => join(`${url}/${room}`, more),
  }
}

export async function two(options: Options = {}) {
  const engine = memoryEngine()
  return [await member(engine, options), await member(engine, options), engine] as const
}
