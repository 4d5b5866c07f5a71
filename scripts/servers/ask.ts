// Queries the status of a server without its client library.

import { once } from 'node:events'
import { connect } from 'node:net'

/** Resolves to the JSON body of a response. Rejects after a second without one. */
export async function fetchJson(url: string, init: RequestInit = {}): Promise<Record<string, unknown>> {
  const response = await fetch(url, { ...init, signal: AbortSignal.timeout(1000) })
  return (await response.json()) as Record<string, unknown>
}

/** Polls until there is a result. */
export async function untilKnown<Value>(
  what: string,
  ask: () => Promise<Value | undefined>,
  withinMs = 20_000,
): Promise<Value> {
  const until = performance.now() + withinMs
  for (;;) {
    const answer = await ask().catch(() => undefined)
    if (answer !== undefined) return answer
    if (performance.now() > until) throw new Error(`${what} is not known after ${withinMs} ms.`)
    await new Promise(resolve => setTimeout(resolve, 50))
  }
}

/** Sends a line of text, and resolves to the first reply. Rejects if the port is closed, or silent for a second. */
export async function askText(port: number, line: string): Promise<string> {
  const socket = connect({ port, host: '127.0.0.1' })
  socket.setTimeout(1000, () => socket.destroy())
  // A server that is killed may end the connection without an error.
  const closed = once(socket, 'close').then(() => Promise.reject(new Error(`Port ${port} did not answer.`)))
  try {
    socket.write(`${line}\r\n`)
    const [data] = await Promise.race([once(socket, 'data'), closed])
    return String(data)
  } finally {
    socket.destroy()
  }
}
