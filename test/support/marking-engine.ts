// A memory engine whose relays also report `isNext` and compare ends, as those of PostgreSQL do.

import { ok } from 'meldkit'
import { type MemoryEngine, memoryEngine } from 'meldkit/engine/memory'
import type { RelayEngine, RelayMark } from 'meldkit/store'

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
        async compareEnds(ends, by) {
          const results: boolean[] = []
          for (const end of ends) {
            const last = await inspector.end(end.stream, by)
            if (last.kind !== 'ok') return last
            results.push(last.value === end.position && has(end.stream, end))
          }
          return ok(results)
        },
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
