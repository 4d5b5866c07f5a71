/**
 * The cost of single rows: a client that requests 100 rows of a small and a large room, and a change among 500 clients
 * with private rows. The server and each new client have their own processes, and talk over WebSockets.
 * `MELDKIT_BENCH_SCALE=10` multiplies the sizes.
 */

import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventual, type LwwMapEdit, lwwMap, strong } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type RowFilter, rulesOf, type Store } from 'meldkit/store'
import {
  answerOf,
  args,
  completed,
  cpuMs,
  guarantee,
  heapBytes,
  reportToParent,
  role,
  runForEachGuarantee,
  saved,
  scale,
  start,
  type Usage,
  withServer,
} from './row-processes'
import { medians } from './shared/figures'
import { type Meter, meteredSocket } from './shared/metered-socket'

type Order = {
  readonly owner: string
  readonly item: string
  readonly cents: number
}

const schema = { orders: guarantee === 'strong' ? strong(lwwMap<Order>()) : eventual(lwwMap<Order>()) }
const rules = rulesOf<typeof schema, string>(schema, {
  orders: {
    read: ({ user, row }) => user === 'admin' || row.owner === user,
    write: ({ user, after }) => after?.owner === user || 'Write only your own orders',
  },
})
/** Each user has 100 rows. */
const ownerOf = (row: number): string => `user${Math.floor(row / 100)}`
const keyOf = (row: number): string => `${ownerOf(row)}/${row % 100}`

/** Resolves once the server has saved a change. */
async function write(
  { orders }: Pick<Store<typeof schema>, 'orders'>,
  recipe: (orders: LwwMapEdit<Order>) => void,
): Promise<void> {
  await saved(orders.change(recipe))
}

async function serve(rows: number): Promise<void> {
  const server = await rooms(schema, {
    port: 0,
    host: '127.0.0.1',
    rules,
    storage: () => memoryStorage(),
    authorize: ({ credentials }) => ({ user: credentials, write: true, strong: true }),
    ...(scale > 1 && {
      limits: { fieldBytesMax: 2 ** 32, storeBytesMax: 2 ** 32 },
      connections: { connectionsMax: 10_000 },
    }),
  })
  const room = await server.open('shop')
  for (let from = 0; from < rows; from += 2000) {
    await write(room, orders => {
      for (let i = from; i < from + 2000; i++)
        orders.set(keyOf(i), { owner: ownerOf(i), item: `Ticket ${i}`, cents: i })
    })
  }
  reportToParent(server.address()?.port)
}

async function connect(port: number, credentials: string, onDemand: string[]) {
  const { transport, meter } = meteredSocket(`ws://127.0.0.1:${port}/shop`)
  return { store: await open(schema, { peers: [transport], credentials, onDemand, storage: memoryStorage() }), meter }
}

const filters: Record<string, RowFilter<Order>> = {
  keys: { keys: Array.from({ length: 100 }, (_, i) => keyOf(700 + i)) },
  prefix: { prefix: 'user7/' },
  where: { where: { owner: 'user7' } },
}

/** A new process opens a store and waits for its rows. */
async function load(port: number, filter: string): Promise<void> {
  const [heap, cpu, start] = [heapBytes(), cpuMs(), performance.now()]
  const { store, meter } = await connect(port, 'admin', ['orders'])
  const rows = store.orders.rows(filters[filter] as RowFilter<Order>)
  await completed(rows)
  const [ms, used] = [performance.now() - start, cpuMs() - cpu]
  if (rows.value.value.size !== 100) throw new Error('The client lacks rows.')
  process.send?.({ 'received, B': meter.received, ms, 'client CPU, ms': used, 'heap, KB': (heapBytes() - heap) / 1000 })
  await store.close()
  process.disconnect?.()
}

async function loads(): Promise<void> {
  const table: Record<string, object> = {}
  for (const rows of [2000, 200_000 * scale])
    await withServer(rows, async (port, usage) => {
      for (const filter of Object.keys(filters)) {
        const runs: Record<string, number>[] = []
        for (let round = 0; round < 5; round++) {
          const before = await usage()
          runs.push({
            ...(await answerOf<object>(start('load', port, filter))),
            'server CPU, ms': (await usage()).cpuMs - before.cpuMs,
          })
        }
        const figures = Object.entries(medians(runs)).map(([name, value]) => [name, Math.round(value as number)])
        table[`${filter}, ${rows} rows`] = Object.fromEntries(figures)
      }
    })
  console.table(table)
}

/** Idle connections exchange heartbeats whether or not anything changes. */
const dataBytes = ({ received, heartbeats }: Meter): number => received - heartbeats

/** The clients take turns, and each waits for its verdict, so the server cannot batch their changes. */
function changes(count: number): Promise<void> {
  return withServer(100 * count, async (port, usage) => {
    const clients: Awaited<ReturnType<typeof connect>>[] = []
    for (let i = 0; i < count; i++) clients.push(await connect(port, `user${i}`, []))
    for (const { store } of clients) await completed(store.orders.rows({}))
    // The last frames of the handshakes would otherwise count as caused by the first change.
    await sleep(500)
    const total = (): number => clients.reduce((sum, { meter }) => sum + dataBytes(meter), 0)
    const table: Record<string, object> = {}
    for (let round = 0; round < Math.max(2, 5000 / count); round++) {
      const [before, bytes, item] = [await usage(), total(), `round ${round}`]
      let toOthers = 0
      for (const [i, { store, meter }] of clients.entries()) {
        const [all, own] = [total(), dataBytes(meter)]
        await write(store, orders => orders.set(`user${i}/0`, { owner: `user${i}`, item, cents: 1 }))
        // A strong subscriber reads its rows again.
        while (store.orders.rows({}).value.value.get(`user${i}/0`)?.item !== item) await sleep(1)
        if (total() - all > dataBytes(meter) - own) toOthers++
      }
      const after = await usage()
      const perChange = (name: keyof Usage): number => Number(((after[name] - before[name]) / count).toFixed(2))
      table[`${count} clients, changes ${round * count + 1} to ${(round + 1) * count}`] = {
        'server CPU, ms': perChange('cpuMs'),
        'event loop, ms': perChange('busyMs'),
        'sent, B': Math.round((total() - bytes) / count),
        'changes during which another client got data': toOthers,
      }
    }
    console.table(table)
    await Promise.all(clients.map(({ store }) => store.close()))
  })
}

if (role === 'serve') await serve(Number(args[0]))
else if (role === 'load') await load(Number(args[0]), args[1] as string)
else if (guarantee === undefined) await runForEachGuarantee()
else {
  await loads()
  await changes(500 * scale)
}
