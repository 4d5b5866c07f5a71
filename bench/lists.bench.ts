/**
 * Measures the server's longest pause while one client opens, recounts and closes
 * its filters, in a room with 50,000 issues under a read rule. The server has its own process.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { addWinsSet, eventual, lwwMap, lwwRegister, orMap, strong, struct } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { memoryStorage } from 'meldkit/storage/memory'
import { type ListQuery, open, type RowsHandle, rulesOf, type Store } from 'meldkit/store'
import {
  args,
  guarantee,
  reportToParent,
  role,
  runForEachGuarantee,
  saved,
  scale,
  type Usage,
  withServer,
} from './row-processes'
import { meteredSocket } from './shared/metered-socket'

const text = lwwRegister('')
const number = lwwRegister(0)
const Issue = struct({ team: text, title: text, priority: number, created: number, labels: addWinsSet<string>() })
const issueMap = orMap(Issue, { onConflict: 'delete' })
const group = { group: 'tracker' }
const eventualSchema = { issues: eventual(issueMap), teams: eventual(lwwMap<string[]>()) }
const strongSchema = { issues: strong(issueMap, group), teams: strong(lwwMap<string[]>(), group) }
// Both have the same rows and edits.
const schema = (guarantee === 'strong' ? strongSchema : eventualSchema) as typeof eventualSchema
const rules = rulesOf<typeof schema, string>(schema, {
  issues: { readRows: ({ user, value }) => ({ where: { team: value.teams.get(user) ?? [] } }) },
})

type Tracker = Store<typeof schema>
type Query = ListQuery<ReturnType<typeof Issue.view>>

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
  for (let from = 0; from < rows; from += 1000)
    await saved(
      issues.change(edit => {
        for (let at = from; at < from + 1000; at++) {
          const issue = edit.at(`i${at}`)
          issue.team.set(at % 2 || at >= rows - 1000 ? 'web' : 'app')
          issue.title.set(`Fix the login of café ${at}`)
          issue.priority.set(at % 4)
          issue.created.set(at)
          issue.labels.add(at % 3 ? 'bug' : 'docs')
        }
      }),
    )
  await saved(teams.change(edit => void edit.set('ann', ['web'])))
  await saved(teams.change(edit => void edit.set('bob', ['app', 'web'])))
  // A minute after so many writes, the room looks for data to compact. That pause has nothing to do with filters.
  if (guarantee !== 'strong') await sleep(62_000)
  reportToParent(server.address()?.port)
}

interface Loaded {
  readonly value: ReadonlyMap<string, unknown>
  readonly isComplete: boolean
  readonly total?: number | undefined
  readonly reason?: string
}

const times = <Item>(length: number, make: (at: number) => Item): Item[] => Array.from({ length }, (_, at) => make(at))

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await sleep(20)
}

async function measure(rows: number, port: number, usage: () => Promise<Usage>): Promise<void> {
  const table: Record<string, object> = {}
  async function row(name: string, run: () => Promise<unknown>): Promise<void> {
    await sleep(500)
    const before = await usage()
    // The monitor misses a pause before its first tick.
    await sleep(20)
    await run()
    await sleep(20)
    const { cpuMs, pauseMs } = await usage()
    table[name] = { 'server CPU, ms': Math.round(cpuMs - before.cpuMs), 'longest pause, ms': Math.round(pauseMs) }
  }
  function join(credentials: string): Promise<Tracker> {
    const peers = [meteredSocket(`ws://127.0.0.1:${port}/tracker`).transport]
    return open(schema, { peers, credentials, onDemand: ['issues'], keepRows: '1s' })
  }
  async function show(store: Tracker, queries: readonly Query[]): Promise<{ all: () => Loaded[]; leave: () => void }> {
    const handles = queries.map(query => store.issues.rows(query) as RowsHandle<Loaded>)
    const stops = handles.map(handle => handle.subscribe(() => {}))
    const all = (): Loaded[] => handles.map(({ value }) => value)
    await until(() => all().every(({ isComplete }) => isComplete))
    return { all, leave: () => stops.forEach(stop => void stop()) }
  }
  async function opening(name: string, queries: readonly Query[]): Promise<void> {
    const store = await join('ann')
    await row(name, () => show(store, queries))
    await store.close()
  }

  const [ann, bob] = [await join('ann'), await join('bob')]
  const order = { sortBy: ['created', 'priority'], descending: [true, false], limit: 20 } as const
  const windows = times(100, (at): Query => ({ where: { created: { $not: -1 - at } }, ...order }))
  await row('the first window, which builds an index', () => show(bob, [{ ...order, limit: 100 }]))
  const deleting = (keyAt: (at: number) => number): Promise<void> =>
    saved(bob.issues.change(edit => void times(100, at => edit.delete(`i${keyAt(at)}`))))
  await row('100 rows under that window are deleted', async () => {
    await deleting(at => rows - 1 - at)
    await until(() => bob.issues.rows({ ...order, limit: 100 }).value.keys.length === 100)
  })
  let shown = await show(ann, [])
  const haveTotal = (total: number): Promise<void> => until(() => shown.all().every(each => each.total === total))
  await row('a client opens 100 windows', async () => {
    shown = await show(ann, windows)
  })
  await row('their first 100 rows are deleted', async () => {
    await deleting(at => rows - 101 - at)
    await haveTotal(rows / 2 + 500 - 200)
  })
  await row('its user joins the other team', async () => {
    await saved(bob.teams.change(edit => void edit.set('ann', ['app', 'web'])))
    await haveTotal(rows - 200)
  })
  await ann.close()

  const reader = await join('ann')
  // No index serves a prefix. On a strong map, each filter is a separate scan.
  const scans = times(guarantee === 'strong' ? 100 : 900, (at): Query => ({ prefix: `i${10_000 + at}` }))
  await row(`a client opens ${scans.length} filters`, async () => {
    shown = await show(reader, scans)
  })
  await row('it closes them', async () => {
    shown.leave()
    await (guarantee === 'strong' ? sleep(3000) : until(() => reader.issues.value.size === 0))
  })
  await reader.close()
  const search = (at: number): Query => ({
    where: { title: { $search: `cafe ${at}` }, labels: { $has: 'bug' } },
    ...order,
  })
  await opening('a client opens 20 searches', times(20, search))
  await opening('a client opens a window of 5,000 rows', [{ ...order, limit: 5000 }])
  await opening('a client opens a filter with all rows', [{}])
  console.log(`${rows} issues`)
  console.table(table)
  await bob.close()
}

if (role === 'serve') await serve(Number(args[0]))
else if (guarantee === undefined) await runForEachGuarantee()
else await withServer(50_000 * scale, (port, usage) => measure(50_000 * scale, port, usage))
