// Imitates packet loss on everything that a transport receives. Dropping real packets would need a firewall.

import type { ConnectionHandlers, Transport } from 'meldkit/store'

/** The shortest retransmission timeout of TCP on Linux. */
const retransmitMs = 200

export function withLoss(transport: Transport, isLost: () => boolean): Transport {
  return {
    ...transport,
    start: host => transport.start({ ...host, connected: connection => lossy(host.connected(connection), isLost) }),
  }
}

function lossy(handlers: ConnectionHandlers, isLost: () => boolean): ConnectionHandlers {
  let delivered: Promise<unknown> = Promise.resolve()
  return {
    ...handlers,
    // A lost datagram delays no other.
    datagram(datagram) {
      if (!isLost()) handlers.datagram?.(datagram)
    },
    // A lost frame is sent again, and all later frames wait for it.
    frame(frame) {
      let delayMs = 0
      while (isLost()) delayMs += retransmitMs
      const arrived = delayMs > 0 && new Promise(resolve => setTimeout(resolve, delayMs))
      delivered = Promise.all([delivered, arrived]).then(() => handlers.frame(frame))
    },
  }
}
