/**
 * The cost of windows: 500 clients each watch the newest 50 open issues of their three teams, in a room of 10,000 and
 * one of 100,000. For comparison, the same rooms answer with a scan. The server has its own process.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { eventual, type LwwMapEdit, lwwMap, strong } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, rulesOf, type Store, type WindowQuery } from 'meldkit/store'
import {
  args,
  completed,
  guarantee,
  reportToParent,
  role,
  runForEachGuarantee,
  saved,
  scale,
  type Usage,
  withServer,
} from './row-processes'
import { medians } from './shared/figures'
import { meteredSocket } from './shared/metered-socket'

type Issue = { readonly team: number; readonly status: string; readonly created: number; readonly title: string }

const mapOf = <Row extends Issue | number[]>() =>
  guarantee === 'strong' ? strong(lwwMap<Row>(), { group: 'tracker' }) : eventual(lwwMap<Row>())
const schema = { issues: mapOf<Issue>(), teams: mapOf<number[]>() }
const rules = rulesOf<typeof schema, string>(schema, {
  issues: { readRows: ({ user, value }) => (user === 'admin' ? {} : { where: { team: value.teams.get(user) ?? [] } }) },
  teams: { readRows: ({ user }) => (user === 'admin' ? {} : { keys: [user] }) },
})
const clientCount = 500
const teamRows = 200
const statuses = ['todo', 'doing', 'done']
const newest: WindowQuery<Issue> = {
  where: { status: ['todo', 'doing'] },
  sortBy: 'created',
  descending: true,
  limit: 50,
}

const issueAt = (created: number, rows: number): Issue => ({
  team: created % (rows / teamRows),
  status: statuses[created % 3] as string,
  created,
  title: crypto.randomUUID(),
})
const teamsOf = (user: number, rows: number): number[] =>
  [1, 7, 31].map(step => (user * step + step) % (rows / teamRows))

type Tracker = Store<typeof schema>

async function serve(rows: number): Promise<void> {
  const server = await rooms(schema, {
    port: 0,
    host: '127.0.0.1',
    rules,
    storage: () => memoryStorage(),
    authorize: ({ credentials }) => ({ user: credentials, write: true, strong: true }),
    limits: { fieldBytesMax: 2 ** 32, storeBytesMax: 2 ** 32 },
  })
  const { issues, teams } = await server.open('tracker')
  for (let from = 0; from < rows; from += 2000)
    await saved(
      issues.change((edit: LwwMapEdit<Issue>) => {
        for (let at = from; at < from + 2000; at++) edit.set(`i${at}`, issueAt(at, rows))
      }),
    )
  await saved(
    teams.change((edit: LwwMapEdit<number[]>) => {
      for (let user = 0; user < clientCount; user++) edit.set(`user${user}`, teamsOf(user, rows))
    }),
  )
  reportToParent(server.address()?.port)
}

async function measure(rows: number, port: number, usage: (collects?: boolean) => Promise<Usage>): Promise<void> {
  const clients: { store: Tracker; meter: { received: number; heartbeats: number } }[] = []
  const table: Record<string, object> = {}
  const received = (): number => clients.reduce((sum, { meter }) => sum + meter.received - meter.heartbeats, 0)
  async function join(credentials: string, query: WindowQuery<Issue>): Promise<void> {
    const { transport, meter } = meteredSocket(`ws://127.0.0.1:${port}/tracker`)
    const store = await open(schema, { peers: [transport], credentials, onDemand: ['issues', 'teams'] })
    clients.push({ store, meter })
    await completed(store.issues.rows(query))
  }
  async function row(name: string, count: number, run: (at: number) => Promise<void>): Promise<void> {
    const runs: Record<string, number>[] = []
    for (let at = 0; at < count; at++) {
      const bytes = received()
      const before = await usage()
      // The monitor misses a pause before its first tick.
      await sleep(6)
      await run(at)
      // The other clients' updates belong to this run.
      await sleep(10)
      const { cpuMs, pauseMs } = await usage()
      runs.push({ 'server CPU, ms': cpuMs - before.cpuMs, 'longest pause, ms': pauseMs, 'sent, B': received() - bytes })
    }
    table[name] = Object.fromEntries(
      Object.entries(medians(runs)).map(([key, value]) => [key, Number(Number(value).toPrecision(3))]),
    )
  }
  await row('a client joins, and asks for one key', 21, () => join('admin', { keys: ['i0'] }))
  const before = await usage(true)
  await row('the first window, which builds an index', 1, () => join('user0', newest))
  const { heapBytes } = await usage(true)
  await row('a later user joins', clientCount - 1, at => join(`user${at + 1}`, newest))
  const { issues, teams } = (clients[0] as (typeof clients)[0]).store
  const add = (at: number): Promise<void> =>
    saved(issues.change((edit: LwwMapEdit<Issue>) => void edit.set(`i${at}`, issueAt(at, rows))))
  await row('nothing happens', 100, async () => {})
  await row('a new issue', 300, at => add(rows + at))
  await row('a user changes teams', 30, at =>
    saved(teams.change((edit: LwwMapEdit<number[]>) => void edit.set(`user${at}`, teamsOf(at + 1, rows)))),
  )
  await row('the first window of all teams', 1, () => join('admin', newest))
  await row('a later client joins that window', 21, () => join('admin', newest))
  // Clients can cause four indexes, so the last property is scanned.
  for (const name of ['a', 'b', 'c', 'd']) await join('admin', { where: { [name]: 0 } })
  await row('a client joins with a scan', 11, at => join('admin', { where: { created: at } }))
  console.log(`${rows} issues; the first index takes ${Math.round((heapBytes - before.heapBytes) / rows)} B per row`)
  console.table(table)
  await Promise.all(clients.map(({ store }) => store.close()))
}

if (role === 'serve') await serve(Number(args[0]))
else if (guarantee === undefined) await runForEachGuarantee()
else for (const rows of [10_000, 100_000 * scale]) await withServer(rows, (port, usage) => measure(rows, port, usage))
