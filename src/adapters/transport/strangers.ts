/** Limits the bytes and connections of clients that `authorize` has not accepted yet. */
import type { Duplex } from 'node:stream'

/** One connection of a server. */
export interface Client {
  /** Without the port. */
  readonly address: string
  /** Returns true until `authorize` has accepted the client. */
  readonly isStranger: () => boolean
  readonly end: (reason: string) => void
}

/** The longest handshake, including its framing. */
const strangerBytesMax = 20 * 1024

/** Calls `exceeded` once if an unauthorized client sends more than a handshake. Partial messages count too. */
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
 * Returns true if one more client fits. At the limit, it evicts the oldest unauthorized client of the address that has
 * the most of them.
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
