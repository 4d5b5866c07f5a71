// The tabs of one user, with a channel in virtual time.

import type { StoreOptions, Transport } from 'meldkit/store'
import type { Shop, World } from './shop'

/** Opens a tab on the storage `ann`. `name` is its socket in the hub, which gets each frame after `lagMs()`. */
export function openTab(shop: World, name: string, options: StoreOptions = {}, lagMs = () => 0): Promise<Shop> {
  const peers = [slowed(shop, shop.hub.client(name, 'server'), lagMs), asChannel(shop.hub.transport(name))]
  return shop.client(name, { replica: 'ann:pc', credentials: 'ann', storage: shop.storageOf('ann'), peers, ...options })
}

function asChannel(transport: Transport): Transport {
  const label = 'broadcast-channel shop'
  return {
    ...transport,
    start: host => transport.start({ ...host, connected: connection => host.connected({ ...connection, label }) }),
  }
}

function slowed({ clock }: World, transport: Transport, lagMs: () => number): Transport {
  return {
    ...transport,
    start: host =>
      transport.start({
        ...host,
        connected(connection) {
          const handlers = host.connected(connection)
          let dueMs = 0
          function inOrder(run: () => void): void {
            dueMs = Math.max(dueMs, clock.monotonicMs()) + lagMs()
            if (dueMs > clock.monotonicMs()) clock.after(dueMs - clock.monotonicMs(), run, false)
            else run()
          }
          return {
            ...handlers,
            frame: frame => inOrder(() => handlers.frame(frame)),
            closed: (...why) => inOrder(() => handlers.closed(...why)),
          }
        },
      }),
  }
}
