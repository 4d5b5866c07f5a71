/**
 * Bounds what clients can take from a server before `authorize` has let them in: bytes, and places among its
 * connections.
 */
import type { Duplex } from 'node:stream'

/** One connection of a server. */
export interface Client {
  /** Without the port. */
  readonly address: string
  /** Whether it was not let in yet. */
  readonly isStranger: () => boolean
  readonly end: (reason: string) => void
}

/** The longest handshake, and what stands around its parts. */
const strangerBytesMax = 20 * 1024

/**
 * Calls `exceeded` once if a stranger sends more than a handshake has. Counts what comes from the socket, whole
 * messages or not.
 */
export function limitStranger(socket: Duplex, isStranger: () => boolean, exceeded: (reason: string) => void): void {
  let bytes = 0
  function count(chunk: Uint8Array): void {
    bytes += chunk.length
    if (isStranger() && bytes <= strangerBytesMax) return
    socket.off('data', count)
    if (isStranger()) exceeded(`more than ${strangerBytesMax} bytes before the handshake finished`)
  }
  socket.prependListener('data', count)
}

/**
 * Returns whether there is room for one more client. Strangers never keep others out: the oldest one gives way, of the
 * address that has the most.
 */
export function makeRoom(clients: ReadonlySet<Client>, most: number): boolean {
  if (clients.size < most) return true
  const strangers = [...clients].filter(client => client.isStranger())
  const counts = new Map<string, number>()
  for (const { address } of strangers) counts.set(address, (counts.get(address) ?? 0) + 1)
  const crowd = Math.max(...counts.values())
  const oldest = strangers.find(({ address }) => counts.get(address) === crowd)
  oldest?.end('too many connections')
  return oldest !== undefined
}
