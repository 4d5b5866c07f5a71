// The schema of the server and its clients.

import { addWinsSet, eventual, register, strong } from 'meldkit'

export const schema = { cart: eventual(addWinsSet<string>()), stock: strong(register(1000)) }

const MiB = 1024 * 1024

/** A worker has 128 MB, and the default limits suit 1 GB. Pass these options to the clients too. */
export const sizes = {
  limits: { storeBytesMax: 16 * MiB, fieldBytesMax: 8 * MiB, sizeMax: 8 * MiB },
  connections: { messageBytesMax: 9 * MiB, inboundBytesMax: MiB, outboundBytesMax: 2 * MiB, connectionsMax: 100 },
}
