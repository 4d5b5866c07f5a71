// A Cloudflare Worker with one Durable Object per document: see docs/runtimes.md. `node scripts/check/runtimes.mjs`
// runs it on workerd.

import { type SqliteDatabase, sqliteStorage } from 'meldkit/storage/sqlite'
import { checkToken, type FollowUpSchedule, followUpsOf, open } from 'meldkit/store'
import { actions } from './actions'
import { schema, sizes } from './schema'
import { webSocketPairs } from './transport'

// `wrangler types` generates the complete types.
interface DurableObjectState {
  readonly storage: SqliteDatabase & { setAlarm(at: number): Promise<void> }
  blockConcurrencyWhile(task: () => Promise<unknown>): Promise<unknown>
}
interface Env {
  readonly SECRET: string
  readonly SHOPS: { getByName(name: string): { fetch(request: Request): Promise<Response> } }
}

// #region worker
const nameIn = (url: unknown) => new URL(String(url)).pathname.slice(1)
const permissions = { write: true, strong: true, actions: ['hold'] } as const

export class Shop {
  readonly #sockets = webSocketPairs()
  readonly #storage: DurableObjectState['storage']
  #followUps!: FollowUpSchedule

  constructor(ctx: DurableObjectState, env: Env) {
    this.#storage = ctx.storage
    void ctx.blockConcurrencyWhile(async () => {
      const store = await open(schema, {
        ...sizes,
        replica: 'server',
        members: ['server'],
        actions,
        storage: sqliteStorage(ctx.storage),
        peers: [this.#sockets],
        authorize: ({ info }, hello) =>
          checkToken(env.SECRET, hello, ({ shop }) => shop === nameIn(info.url) && permissions),
      })
      this.#followUps = followUpsOf(store)
      this.#followUps.subscribe(() => this.#setAlarm())
      await this.#setAlarm()
    })
  }

  async #setAlarm() {
    const { nextAt } = this.#followUps
    if (nextAt !== undefined) await this.#storage.setAlarm(nextAt)
  }

  async alarm() {
    await this.#followUps.settled({ deadline: '30s' })
    await this.#setAlarm() // for the next follow-up, or to try again
  }

  fetch(request: Request) {
    return this.#sockets.upgrade(request)
  }
}

export default {
  fetch(request: Request, env: Env) {
    if (request.headers.get('Upgrade') !== 'websocket') return new Response('Use a WebSocket.', { status: 426 })
    return env.SHOPS.getByName(nameIn(request.url)).fetch(request)
  },
}
// #endregion
