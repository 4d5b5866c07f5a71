/** The commands of a measured process: a room server, or its clients. Earlier commits run this file too. */
import { randomUUID } from 'node:crypto'
import { eventual, lwwMap, type Outcome } from 'meldkit'
import { postgresRelay } from 'meldkit/engine/postgres'
import { rooms } from 'meldkit/rooms'
import { callsOf, open } from 'meldkit/store'
import pg from 'pg'
import { nowMs, pause, turn } from '../shared/clock'
import { meteredSocket } from '../shared/metered-socket'
import * as shop from '../tickets/shop'

export type Work = 'change' | 'action'

/** Resolves once the server has saved the work with this number. */
type Client = (number: number) => Promise<Outcome<unknown>>

const board = { cards: eventual(lwwMap<{ title: string; version: number }>()) }
const patient = { deadline: 60_000 }

function check({ kind }: Outcome<unknown>): void {
  if (kind !== 'ok') throw new Error(`An outcome was ${kind}.`)
}

async function join(work: Work, url: string): Promise<Client> {
  const peers = [meteredSocket(url).transport]
  if (work === 'action') {
    const store = await open(shop.schema, { peers })
    check(await store.synced(patient))
    return number => callsOf<typeof shop.actions>(store).buy({ seat: `seat ${number}`, order: randomUUID() }, patient)
  }
  const store = await open(board, { peers })
  check(await store.synced(patient))
  return version =>
    store.cards
      .change(cards => cards.set(`card ${version}`, { title: 'Buy milk', version }))
      .reached('majority', patient)
}

export function newActions() {
  const clients: Client[] = []
  let made = 0
  let statements = 0
  let reads = 0

  /** Counts the statements of a connection, and those among them that fetch the messages of a room. */
  function count(client: pg.PoolClient): void {
    const query = client.query.bind(client) as (request: pg.QueryConfig) => unknown
    const counting = (request: pg.QueryConfig): unknown => {
      statements++
      if (request.text.includes('position > $2') && !Buffer.from(request.values?.[0]).includes('~')) reads++
      return query(request)
    }
    Object.assign(client, { query: counting })
  }

  return {
    async serve(work: Work, connectionString: string, isPooled: boolean): Promise<string> {
      const pool = new pg.Pool({ connectionString, idleTimeoutMillis: 0 }).on('connect', count)
      const options = { port: 0, host: '127.0.0.1', path: '/rooms', engine: postgresRelay(pool, { listen: !isPooled }) }
      const server = await (work === 'change'
        ? rooms(board, options)
        : rooms(shop.schema, {
            ...options,
            actions: shop.actions,
            authorize: ({ name: id }) => ({ user: { id }, read: ['seats'], actions: ['buy'] }),
          }))
      return `ws://127.0.0.1:${server.address()?.port}/rooms`
    },
    counts() {
      const { user, system } = process.cpuUsage()
      return { statements, reads, serverMs: (user + system) / 1000 }
    },
    /** Adds one client to each room. */
    async connect(work: Work, url: string, roomCount: number): Promise<void> {
      clients.push(
        ...(await Promise.all(Array.from({ length: roomCount }, (_, room) => join(work, `${url}/r${room}`)))),
      )
    },
    /** The clients take turns. Resolves when all is saved. */
    async work(perSecond: number, count: number): Promise<void> {
      const startMs = nowMs()
      const outcomes: ReturnType<Client>[] = []
      for (let i = 0; i < count; i++) {
        const waitMs = startMs + (1000 * i) / perSecond - nowMs()
        if (waitMs > 0) await pause(waitMs)
        else if (i % 20 === 0) await turn()
        outcomes.push((clients[++made % clients.length] as Client)(made))
      }
      for (const outcome of await Promise.all(outcomes)) check(outcome)
    },
  }
}

export type Actions = ReturnType<typeof newActions>
