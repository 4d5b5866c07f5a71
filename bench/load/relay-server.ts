/** The process of one of several servers of Meldkit that share a relay. */
import { redisRelay } from 'meldkit/engine/redis'
import { open } from 'meldkit/store'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { wire } from '../shared/wire'
import { connectionsMax, schema } from './meldkit'

export function relayServerActions() {
  const net = wire()
  return {
    async serve(replica: string, redis: string, name: string) {
      const peers = [webSocketServer({ server: net.server, path: `/${name}`, connectionsMax })]
      await open(schema, { replica, store: name, peers, engine: { relay: redisRelay(redis) } })
      return net.listen(0)
    },
  }
}
