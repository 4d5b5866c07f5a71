/** The commands of a measured process: a room server, or the clients. */
import { eventual, lwwMap } from 'meldkit'
import { postgresRelay } from 'meldkit/engine/postgres'
import { rooms } from 'meldkit/rooms'
import { open, type Receipt, type Store } from 'meldkit/store'
import pg from 'pg'
import { nowMs, pause } from '../shared/clock'
import { meteredSocket } from '../shared/metered-socket'
import { cpuMs, mainThreadMs } from '../shared/process-usage'
import * as shop from '../tickets/shop'
import { atRate, type Call, closedLoop, openLoop } from './open-loop'
import { type Addresses, resultOf, type SystemName, systems } from './systems'

const board = { cards: eventual(lwwMap<{ title: string; version: number }>()) }
type Board = Store<typeof board>

export const clientsPerRoom = 3
const patient = { deadline: 60_000 }

const serverOptions = (pool: pg.Pool) => ({
  port: 0,
  host: '127.0.0.1',
  path: '/rooms',
  engine: postgresRelay(pool),
})

/** Runs a load, and checks that each `ok` call has taken effect, and no `failed` one. */
async function checked<T>(name: SystemName, addresses: Addresses, load: (call: Call) => Promise<T>): Promise<T> {
  const system = await systems[name].open(addresses)
  const counts = { ok: 0, failed: 0, unknown: 0 }
  const result = await load(async deadline => {
    const outcome = await system.call(deadline)
    counts[outcome.kind]++
    return outcome
  })
  const effects = await system.effects?.()
  if (effects !== undefined && (effects < counts.ok || effects > counts.ok + counts.unknown))
    throw new Error(`${name}: ${effects} calls took effect, but their outcomes are ${JSON.stringify(counts)}.`)
  await system.close()
  return result
}

export function newActions() {
  const boards: Board[][] = []
  let status = () => ({ rooms: 0, takeovers: 0 })
  let stop = async (): Promise<void> => {}
  let version = 0
  return {
    async serveShop(postgres: string): Promise<string> {
      const server = await rooms(shop.schema, {
        ...serverOptions(new pg.Pool({ connectionString: postgres })),
        idle: 0,
        actions: shop.actions,
        authorize: ({ name: id }) => ({ user: { id }, read: ['seats'], actions: ['buy'] }),
      })
      return `ws://127.0.0.1:${server.address()?.port}/rooms`
    },
    capacity: (name: SystemName, addresses: Addresses, durationMs: number) =>
      checked(name, addresses, async call => {
        // The first rounds also warm the code up.
        let best = 0
        for (let round = 0; round < 4; round++) best = Math.max(best, await closedLoop(call, durationMs))
        return best
      }),
    offer: (name: SystemName, addresses: Addresses, perSecond: number, fillMs: number, countedMs: number) =>
      checked(name, addresses, call => openLoop(call, perSecond, fillMs, countedMs)),

    async serveBoards(postgres: string): Promise<string> {
      const pool = new pg.Pool({ connectionString: postgres })
      const server = await rooms(board, serverOptions(pool))
      stop = () => server.close().then(() => pool.end())
      status = server.status
      return `127.0.0.1:${server.address()?.port}`
    },
    stopServing: () => stop(),
    leave: () =>
      Promise.all(
        boards
          .splice(0)
          .flat()
          .map(client => client.close()),
      ),
    usage() {
      return { ...status(), cpuUs: 1000 * cpuMs(), mainUs: 1000 * mainThreadMs() }
    },
    async join(url: string, count: number): Promise<void> {
      async function fill(): Promise<void> {
        while (boards.length < count) {
          const clients: Board[] = []
          const room = `${url}/board-${boards.push(clients)}`
          while (clients.length < clientsPerRoom) {
            const client = await open(board, { peers: [meteredSocket(room).transport] })
            resultOf(await client.synced(patient))
            clients.push(client)
          }
        }
      }
      await Promise.all(Array.from({ length: 16 }, fill))
    },
    /** Resolves to the number of changes, once they are saved and all clients have them. */
    async edit(perSecond: number, durationMs: number): Promise<number> {
      const before = version
      const last = new Map<Board, { clients: Board[]; key: string; version: number; receipt: Receipt }>()
      await atRate(perSecond, durationMs, Infinity, () => {
        const clients = boards[++version % boards.length] as Board[]
        const round = Math.floor(version / boards.length)
        const author = clients[round % clientsPerRoom] as Board
        const key = `card ${round}`
        const receipt = author.cards.change(cards => cards.set(key, { title: 'Buy milk', version }))
        last.set(author, { clients, key, version, receipt })
      })
      const endMs = nowMs() + patient.deadline
      for (const { clients, key, version, receipt } of last.values()) {
        resultOf(await receipt.reached('majority', patient))
        while (clients.some(({ cards }) => cards.value.get(key)?.version !== version)) {
          if (nowMs() > endMs) throw new Error(`Change ${version} has not reached all clients of its room.`)
          await pause(5)
        }
      }
      return version - before
    },
  }
}

export type Actions = ReturnType<typeof newActions>
