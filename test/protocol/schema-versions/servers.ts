// Connections between a server and its clients.

import type { Transport } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

/** Makes the address of one server. `received` has all frames that each store got, as text. */
export function address() {
  const hub = inProcessHub({ delayMs: 1 })
  const received: Record<string, string> = {}
  function transport(name: string, isIncoming: boolean): Transport {
    const { label, start } = hub.transport(name)
    received[name] ??= ''
    return {
      label,
      start: host =>
        start({
          ...host,
          connected(connection) {
            const handlers = host.connected({ ...connection, isIncoming })
            return {
              ...handlers,
              frame(bytes) {
                received[name] += Buffer.from(bytes).toString('latin1')
                handlers.frame(bytes)
              },
            }
          },
        }),
    }
  }
  return {
    received,
    listen: () => transport('', true),
    dial(name: string): Transport {
      for (const other of Object.keys(received)) if (other !== '') hub.cut(name, other)
      return transport(name, false)
    },
    cut: (name: string) => hub.cut('', name),
    heal: (name: string) => hub.heal('', name),
  }
}
