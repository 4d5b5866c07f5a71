// A replica without peers. Each field syncs through the server that can provide its guarantee.

import { register, strong } from 'meldkit'
import { etcd } from 'meldkit/engine/etcd'
import { memcached } from 'meldkit/engine/memcached'
import { natsRelay } from 'meldkit/engine/nats'
import { redisStrong } from 'meldkit/engine/redis'
import { open } from 'meldkit/store'
import type { BriefingAnswer, ReplicaRequest, Requests } from '../messages'
import { type Site, type SiteOptions, siteOf } from '../site'
import type { Addresses } from './servers'

/** The engine for each class of data. */
const enginesAt = ({ etcd: hosts, nats, memcached: caches }: Addresses) => ({
  strong: etcd({ hosts }), // gates
  relay: natsRelay({ servers: nats }), // the board, the log, the delay figures, the watch list
  cache: memcached({ servers: caches }), // aircraft positions
})

/**
 * Quorum data needs replicas that are connected to each other, and these are not. So the briefing is on three Redis
 * servers, of which two must agree.
 */
const openBriefing = (replica: string, { redis }: Addresses) =>
  open({ briefing: strong(register('')) }, { replica, store: 'briefing', engine: { strong: redisStrong(redis) } })

/** Opens the same store as every site, and one for the briefing. */
export async function engineSite(options: SiteOptions, addresses: Addresses): Promise<Site> {
  const { region, setup, send } = options
  const desk = await openBriefing(region, addresses)
  // There are no members, because staleness is measured against the stream alone.
  const site = await siteOf({ ...options, setup: { ...setup, members: [], engine: enginesAt(addresses) } })

  async function brief(text: Requests['briefing']['asked']): Promise<BriefingAnswer> {
    const patience = { deadline: '1s' } as const
    const outcome = await (text === null ? desk.briefing.read(patience) : desk.briefing.update(() => text, patience))
    return outcome.kind === 'ok' ? { kind: 'ok', value: outcome.value } : { kind: outcome.kind }
  }
  return {
    hear(ask) {
      if (ask.kind !== 'briefing') return site.hear(ask)
      brief((ask as ReplicaRequest<'briefing'>).asked).then(
        answer => send({ kind: 'answer', id: ask.id, answer }),
        error => send({ kind: 'broken', error: String(error) }),
      )
    },
    async close() {
      await Promise.all([site.close(), desk.close()])
    },
  }
}
