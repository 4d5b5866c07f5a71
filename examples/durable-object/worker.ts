// A Cloudflare Worker with one Durable Object per document: see docs/runtimes.md. `node scripts/check/runtimes.mjs`
// runs it on workerd.

import { type SqliteDatabase, sqliteStorage } from 'meldkit/storage/sqlite'
import { checkToken, open } from 'meldkit/store'
import { schema } from './schema'
import { webSocketPairs } from './transport'

// `wrangler types` generates the complete types.
interface DurableObjectState {
  readonly storage: SqliteDatabase
  blockConcurrencyWhile(task: () => Promise<unknown>): Promise<unknown>
}
interface Env {
  readonly SECRET: string
  readonly SHOPS: { getByName(name: string): { fetch(request: Request): Promise<Response> } }
}

// #region worker
const nameIn = (url: unknown) => new URL(String(url)).pathname.slice(1)

export class Shop {
  readonly #sockets = webSocketPairs()

  constructor(ctx: DurableObjectState, env: Env) {
    void ctx.blockConcurrencyWhile(() =>
      open(schema, {
        replica: 'server',
        members: ['server'],
        storage: sqliteStorage(ctx.storage),
        peers: [this.#sockets],
        authorize: ({ info }, hello) =>
          checkToken(env.SECRET, hello, ({ shop }) => shop === nameIn(info.url) && { write: true, strong: true }),
      }),
    )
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
