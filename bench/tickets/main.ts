/**
 * `npm run bench -- tickets`: what one sale costs in a small and a large seat map, and how many sales one room makes
 * per second.
 *
 * About four minutes. `--write` writes its page, and `--scale 0.2` takes a fifth of the sizes.
 */
import { fork } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { callsOf, open } from 'meldkit/store'
import pg from 'pg'
import { startPostgres } from '../../scripts/servers/postgres'
import { median } from '../shared/figures'
import { meteredSocket } from '../shared/metered-socket'
import { writePage } from '../shared/pages'
import { runLine } from '../shared/run-line'
import { serve } from './server'
import { type actions, type Setup, schema, type Usage } from './shop'

type How = 'change' | 'action'

const buyers = 200
const rounds = 3
const deadline = '60s'

async function startServer(setup: Omit<Setup, 'room' | 'folder'>) {
  const folder = setup.postgres === undefined ? mkdtempSync(join(tmpdir(), 'meldkit-tickets-')) : undefined
  const room = randomUUID()
  const execArgv = ['--expose-gc']
  const child = fork(process.argv[1] as string, ['--serve', JSON.stringify({ ...setup, folder, room })], { execArgv })
  const [port] = await once(child, 'message')
  return {
    url: `ws://127.0.0.1:${port}/${room}`,
    async usage(): Promise<Usage> {
      child.send('usage')
      return (await once(child, 'message'))[0]
    },
    async stop(): Promise<void> {
      child.disconnect()
      await once(child, 'exit')
      if (folder !== undefined) rmSync(folder, { recursive: true })
    },
  }
}

async function openClient(url: string) {
  const { transport, meter } = meteredSocket(url)
  const store = await open(schema, { peers: [transport] })
  await store.synced({ deadline })
  const calls = callsOf<typeof actions>(store)
  async function buy(how: How, seat: string): Promise<void> {
    const order = randomUUID()
    const outcome = await (how === 'action'
      ? calls.buy({ seat, order }, { deadline })
      : store.seats.change(
          (edit, seats) => {
            if (seats.has(seat)) throw new Error('Taken')
            edit.set(seat, { by: 'ann', order })
          },
          { deadline },
        ))
    if (outcome.kind !== 'ok') throw new Error(outcome.reason)
  }
  return { store, meter, buy }
}

/** One buyer and one viewer. Bytes are counted while the viewer receives each sale alone, and times without pauses. */
async function oneSale(how: How, sold: number, sales: number): Promise<readonly number[]> {
  const server = await startServer({ sold })
  const [buyer, viewer] = [await openClient(server.url), await openClient(server.url)]
  const seen = async (count: number): Promise<void> => {
    while (viewer.store.seats.value.kind !== 'current' || viewer.store.seats.value.value.size < count) await sleep(5)
  }
  const startMs = performance.now()
  viewer.store.seats.subscribe(() => {})
  await seen(sold)
  const loadMs = performance.now() - startMs
  const before = await server.usage()
  for (const { meter } of [buyer, viewer]) meter.sent = meter.received = 0
  const times: number[] = []
  const timed = async (seat: string): Promise<void> => {
    const fromMs = performance.now()
    await buyer.buy(how, seat)
    times.push(performance.now() - fromMs)
  }
  const counted = 20
  for (let i = 0; i < counted; i++) {
    await timed(`counted ${i}`)
    await seen(sold + i + 1)
  }
  const after = await server.usage()
  const traffic = [buyer, viewer].map(({ meter }) => meter.sent + meter.received)
  const bytes = [...traffic, after.diskBytes - before.diskBytes].map(all => all / counted)
  for (let i = 0; i < sales; i++) await timed(`timed ${i}`)
  await Promise.all([buyer.store.close(), viewer.store.close()])
  await server.stop()
  return [...bytes, times[0] as number, median(times) as number, loadMs, before.heapBytes / 2 ** 20]
}

/** Each buyer makes one sale after another. Returns the sales and the seconds that they took. */
async function rush(
  durationMs: number,
  sell: (buyer: number, seat: string) => Promise<void>,
): Promise<readonly [number, number]> {
  const [startMs, prefix] = [performance.now(), randomUUID().slice(0, 4)]
  let sales = 0
  const buy = async (_: unknown, buyer: number): Promise<void> => {
    while (performance.now() - startMs < durationMs) await sell(buyer, `${prefix} ${sales++}`)
  }
  await Promise.all(Array.from({ length: buyers }, buy))
  return [sales, (performance.now() - startMs) / 1000]
}

async function roomRate(how: How, durationMs: number, postgres?: string): Promise<readonly number[]> {
  const server = await startServer({ sold: 0, ...(postgres && { postgres }) })
  const clients: Awaited<ReturnType<typeof openClient>>[] = []
  for (let i = 0; i < buyers; i++) clients.push(await openClient(server.url))
  const sell = (buyer: number, seat: string) => (clients[buyer] as (typeof clients)[number]).buy(how, seat)
  const [cold, coldSeconds] = await rush(durationMs / 2, sell)
  const before = await server.usage()
  const [sales, seconds] = await rush(durationMs, sell)
  const after = await server.usage()
  if (after.sold !== cold + sales)
    throw new Error(`${cold + sales} sales were confirmed, and ${after.sold} seats are sold.`)
  await Promise.all(clients.map(({ store }) => store.close()))
  await server.stop()
  return [cold / coldSeconds, sales / seconds, (1000 * (after.cpuMs - before.cpuMs)) / sales]
}

/** The same writes as one prepared statement, which is one transaction. */
async function postgresRate(how: How, durationMs: number, connectionString: string): Promise<readonly number[]> {
  const pool = new pg.Pool({ connectionString, max: 32 })
  await pool.query(`DROP TABLE IF EXISTS seats, orders, revenue;
    CREATE TABLE seats (id text PRIMARY KEY, buyer text, order_id text);
    CREATE TABLE orders (id text PRIMARY KEY, buyer text, seat text);
    CREATE TABLE revenue (amount int)`)
  const seat = 'INSERT INTO seats VALUES ($1, $2, $3)'
  // A row per sale, since one counter would make all transactions wait for each other.
  const purchase = `WITH s AS (${seat}), o AS (INSERT INTO orders VALUES ($3, $2, $1)) INSERT INTO revenue VALUES (30)`
  const sell = async (buyer: number, id: string): Promise<void> => {
    await pool.query({
      name: how,
      text: how === 'change' ? seat : purchase,
      values: [id, `user ${buyer}`, randomUUID()],
    })
  }
  const [cold, coldSeconds] = await rush(durationMs / 2, sell)
  const [sales, seconds] = await rush(durationMs, sell)
  await pool.end()
  return [cold / coldSeconds, sales / seconds]
}

const shown = (value: number): string =>
  value.toLocaleString('en', value < 100 ? { maximumSignificantDigits: 2 } : { maximumFractionDigits: 0 })

/** Runs all jobs in turns, and returns a table row with the medians of each. */
async function measured(jobs: readonly (readonly [string, () => Promise<readonly number[]>])[], count: number) {
  const runs = jobs.map((): (readonly number[])[] => [])
  for (let round = 0; round < count; round++)
    for (const [at, [title, job]] of jobs.entries()) {
      runs[at]?.push(await job())
      process.stderr.write(`${title}: ${runs[at]?.at(-1)?.map(shown).join(' | ')}\n`)
    }
  return runs.map(all => (all[0] ?? []).map((_, column) => median(all.map(run => run[column] as number)) as number))
}

async function main(): Promise<void> {
  const options = {
    serve: { type: 'string' },
    write: { type: 'boolean', default: false },
    scale: { type: 'string', default: '1' },
    rounds: { type: 'string', default: String(rounds) },
  } as const
  const { values, positionals } = parseArgs({ allowPositionals: true, options })
  if (values.serve !== undefined) return serve(JSON.parse(values.serve))
  const [scale, count] = [Number(values.scale), Number(values.rounds)]
  const startMs = performance.now()
  const hows = ['change', 'action'] as const
  const isWanted = ([title]: readonly [string, unknown]): boolean =>
    positionals.slice(1).every(word => title.includes(word))
  const costJobs = hows
    .flatMap(how =>
      [1000, 100_000 * scale].map(
        sold => [`${how}, ${shown(sold)} seats`, () => oneSale(how, sold, 500 * scale)] as const,
      ),
    )
    .filter(isWanted)
  const costs = await measured(costJobs, count)
  const postgres = await startPostgres({ isSynced: true })
  const durationMs = 5000 * scale
  const rateJobs = hows
    .flatMap(how => [
      [`${how}, room on LevelDB`, () => roomRate(how, durationMs)] as const,
      [`${how}, room in PostgreSQL`, () => roomRate(how, durationMs, postgres.url)] as const,
      [`${how}, plain PostgreSQL`, () => postgresRate(how, durationMs, postgres.url)] as const,
    ])
    .filter(isWanted)
  const rates = await measured(rateJobs, count).finally(postgres.stop)
  const rowsOf = (jobs: readonly (readonly [string, unknown])[], figures: readonly (readonly number[])[]): string =>
    jobs.map(([title], at) => `| ${title} | ${figures[at]?.map(shown).join(' | ')} |`).join('\n')
  const rateOf = (title: string): number => rates[rateJobs.findIndex(job => job[0] === title)]?.[1] ?? Number.NaN
  const goals = (how: How): string =>
    `${shown(rateOf(`${how}, room on LevelDB`))} and ` +
    `${shown(rateOf(`${how}, room in PostgreSQL`) / rateOf(`${how}, plain PostgreSQL`))}`
  const text = `# Ticket sales

${runLine({ part: 'tickets', minutes: (performance.now() - startMs) / 60_000 })}

Figures are medians of ${count} runs.

A room server runs in its own process, and all clients share another. A *change* sells one seat with \
\`seats.change\`. An *action* also writes an order and counts the revenue.

## One sale

The room is on LevelDB, with one buyer and one viewer. Bytes are WebSocket messages in both directions, and the keys \
and values that the server writes. They leave out [new snapshots](../guarantees/strong.md#cost), which at most double \
the disk's share.

| | buyer, bytes | viewer, bytes | disk, bytes | first sale, ms | median, ms | viewer's first load, ms | server's \
heap, MB |
|---|--:|--:|--:|--:|--:|--:|--:|
${rowsOf(costJobs, costs)}

## Sales per second

${buyers} buyers of different seats each make one sale after another. Plain PostgreSQL gets the same writes as one \
prepared statement, over 32 connections and without an application server. Every write is synced.
PostgreSQL has its files in memory if there is space, where a sync costs almost nothing.

| | first ${shown(durationMs / 2000)} s | next ${shown(durationMs / 1000)} s | server's CPU per sale, µs |
|---|--:|--:|--:|
${rowsOf(rateJobs, rates)}

The goals are 5,000 sales a second on LevelDB, and 0.7 of plain PostgreSQL. Changes reach ${goals('change')}. \
Actions reach ${goals('action')}.
`
  console.log(text)
  if (values.write) writePage(values, 'tickets', text)
}

await main()
