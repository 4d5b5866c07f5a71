/**
 * The cost of a long outbox: reopening and uploading 100,000 offline keystrokes, and settling 1,000 rejections among
 * 10,000 changes. Client and server share one process. Each job gets a new one, so all times are cold.
 * `MELDKIT_BENCH_SCALE=10` multiplies the sizes.
 */
import { spawnSync } from 'node:child_process'
import { addWinsSet, eventual, pnCounter, text } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, rulesOf } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { random, shuffled } from './shared/random'

const scale = Number(process.env.MELDKIT_BENCH_SCALE ?? 1)
const schema = { note: eventual(text()), tags: eventual(addWinsSet<string>()), count: eventual(pnCounter()) }
const rules = rulesOf(schema, { tags: ({ after }) => !after.has('forbidden') || 'This tag is forbidden.' })
const turn = (): Promise<void> => new Promise(resolve => setTimeout(resolve, 1))

async function timed<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
  const start = performance.now()
  const result = await work()
  console.log(`  ${(performance.now() - start).toFixed(0).padStart(7)} ms: ${name}`)
  return result
}

/** Returns a client that has synced once, and whose server is down. `serve` restarts the server. */
async function offlineClient() {
  const [hub, storage, serverStorage] = [inProcessHub({ reconnectMs: 1 }), memoryStorage(), memoryStorage()]
  const seen = { rejections: 0 }
  const serve = () =>
    open(schema, {
      replica: 'server',
      storage: serverStorage,
      peers: [hub.transport('server')],
      authorize: () => ({ write: true }),
      rules,
    })
  const start = () =>
    open(schema, { replica: 'client', storage, peers: [hub.transport('client')], onRejected: () => seen.rejections++ })
  const [server, client] = [await serve(), await start()]
  await client.synced()
  await server.close()
  while (client.status().server.isConnected) await turn()
  return { client, start, serve, seen }
}

async function keystrokes(count: number): Promise<void> {
  const { client, start, serve } = await offlineClient()
  const next = random(1)
  await timed(`type ${count} characters offline`, async () => {
    for (let i = 0, at = 0; i < count; i++, at++) {
      if (i % 20 === 0) at = Math.floor(next() * i)
      client.note.change(note => note.insert(at, 'abcdefgh '[i % 9] as string))
      if (i % 100 === 0) await turn()
    }
  })
  const typed = client.note.value
  await client.close()
  const reopened = await timed('reopen them', start)
  const server = await serve()
  await timed('upload them', () => reopened.synced({ deadline: '5m' }))
  if (server.note.value !== typed) throw new Error('The server has another text.')
  await Promise.all([reopened.close(), server.close()])
}

type Edit = (client: Awaited<ReturnType<typeof offlineClient>>['client'], at: number, isForbidden: boolean) => unknown

const singleChange: Edit = (client, at, isForbidden) =>
  isForbidden ? client.tags.change(tags => tags.add('forbidden')) : client.tags.change(tags => tags.add(`tag ${at}`))

const transaction: Edit = (client, at, isForbidden) =>
  client.transaction('eventual', ({ note, tags, count }) => {
    note.insert(at, isForbidden ? '!' : 'a')
    count.increment()
    if (isForbidden) tags.add('forbidden')
  })

/** A rule rejects a tenth of the edits, at random positions. */
async function rejections(count: number, name: string, edit: Edit, hasUndo = false): Promise<void> {
  const { client, serve, seen } = await offlineClient()
  if (hasUndo) undoOf(client, ['note', 'tags', 'count'])
  const forbidden = new Set(shuffled([...Array(count).keys()], random(1)).slice(0, count / 10))
  for (let i = 0; i < count; i++) edit(client, i, forbidden.has(i))
  await turn()
  const server = await serve()
  await timed(`settle ${count / 10} rejections among ${count} ${name}`, () => client.synced({ deadline: '5m' }))
  const allowed = 0.9 * count
  const isRight = [server, client].every(({ note, tags, count }) =>
    edit === singleChange ? tags.value.size === allowed : count.value === allowed && note.value === 'a'.repeat(allowed),
  )
  if (!isRight || seen.rejections !== count / 10) throw new Error('The allowed changes did not count exactly once.')
  await Promise.all([client.close(), server.close()])
}

const jobs = [
  () => keystrokes(100_000 * scale),
  () => rejections(10_000 * scale, 'changes', singleChange),
  () => rejections(10_000 * scale, 'transactions', transaction),
  () => rejections(10_000 * scale, 'changes with an undo history', singleChange, true),
  () => rejections(10_000 * scale, 'transactions with an undo history', transaction, true),
]
const [, file = '', chosen] = process.argv
if (chosen !== undefined) await jobs[Number(chosen)]?.()
else
  for (const at of jobs.keys())
    if (spawnSync(process.execPath, [...process.execArgv, file, `${at}`], { stdio: 'inherit' }).status !== 0)
      process.exitCode = 1
