// A memory engine whose relays also report `isNext` and watch ends, as those of PostgreSQL do.

import { type MemoryEngine, memoryEngine } from 'meldkit/engine/memory'
import type { RelayEngine, RelayMark } from 'meldkit/store'

export const pollMs = 100

export function markingEngine(): MemoryEngine {
  const server = memoryEngine()
  /** The acknowledged messages, by position and stream. */
  const messages = new Map<string, Uint8Array>()
  function has(stream: string, { position, start }: RelayMark): boolean {
    const message = messages.get(`${position} ${stream}`)
    return message !== undefined && start.every((byte, at) => byte === message[at])
  }
  function relay(): RelayEngine {
    const engine = server.relay()
    const inspector = engine.inspector!
    const watches = new Set<() => void>()
    return {
      ...engine,
      async publish(stream, message, by) {
        const sent = await engine.publish(stream, message, by)
        if (sent.kind !== 'ok') return sent
        messages.set(`${sent.value} ${stream}`, message)
        const { after } = by
        return { ...sent, isNext: !!after && Number(after.position) + 1 === Number(sent.value) && has(stream, after) }
      },
      inspector: {
        ...inspector,
        async watchEnd(end, listener) {
          let timer = setTimeout(poll, pollMs)
          const stop = () => void (watches.delete(stop) && clearTimeout(timer))
          async function poll(): Promise<void> {
            const last = await inspector.end(end.stream, { deadlineMs: pollMs })
            if (watches.has(stop) && last.kind === 'ok') listener(last.value === end.position && has(end.stream, end))
            if (watches.has(stop)) timer = setTimeout(poll, pollMs)
          }
          watches.add(stop)
          return stop
        },
      },
      close() {
        for (const stop of watches) stop()
        return engine.close()
      },
    }
  }
  return {
    ...server,
    relay,
    lose() {
      messages.clear()
      server.lose()
    },
  }
}
