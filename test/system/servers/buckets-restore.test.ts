// `buckets` on real servers that lose data: by a restart from an old snapshot, a flush, or a restore from a dump.

import { execFile } from 'node:child_process'
import { copyFileSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { eventual, quorum } from 'meldkit'
import { type BucketChangeOptions, buckets } from 'meldkit/buckets'
import { type BucketBackend, postgresBackend, redisBackend } from 'meldkit/quorum'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { ServerGroup } from '../../../scripts/servers/group'
import { ownerOf, type PostgresServer, startPostgres } from '../../../scripts/servers/postgres'
import type { ServerNode } from '../../../scripts/servers/process'
import { haveServers, program } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'
import { deferred } from '../../../src/quorum/kv/backend'
import { okValue, upTo, wait } from '../../quorum/support/kv'
import { ioredis, type Named, named, nearest, nodeRedis, patient, pool } from './support/bucket-clients'
import { detectsLoss, obeysLaws, settled, tally } from './support/bucket-contract'

const schema = { eventual: eventual(tally), quorum: quorum(tally) }
const names = ['eventual', 'quorum'] as const
type Name = (typeof names)[number]

/** Takes a snapshot of the server `a`, and resolves to a function that restarts it from there. */
type Snapshot = () => Promise<() => Promise<void>>

/** Makes `a` the home of one change, also of a quorum change, by letting it answer first. */
function withHome(backends: Named, replace = backends.a!.replace): Named {
  const [answered, onAnswered] = deferred()
  const later = (backend: BucketBackend): BucketBackend => ({
    ...backend,
    inspect: (key, other) => answered.then(() => backend.inspect(key, other)),
  })
  const inspect: BucketBackend['inspect'] = (key, other) => backends.a!.inspect(key, other).finally(onAnswered)
  return { a: { ...backends.a!, inspect, replace }, b: later(backends.b!), c: later(backends.c!) }
}

/** Makes changes through new instances, and remembers what each outcome promises. */
function ledger() {
  const changes: { name: Name; key: string; id: string; promised: 'once' | 'never' | 'at most once' }[] = []

  function prepare(name: Name, key: string) {
    const entry: (typeof changes)[number] = { name, key, id: `${changes.length}`, promised: 'at most once' }
    changes.push(entry)
    async function send(backends: Named, options: BucketChangeOptions = {}) {
      const outcome = await buckets(schema, backends, patient)[name].change(
        key,
        edit => {
          edit.total.increment()
          edit.ids.at(entry.id).increment()
        },
        options,
      )
      if (outcome.kind === 'failed') entry.promised = 'never'
      if (outcome.kind === 'ok' && outcome.by?.some(server => server !== 'a')) entry.promised = 'once'
      return outcome
    }
    function keep(): void {
      entry.promised = 'once'
    }
    return { send, keep }
  }

  const keysOf = () => names.flatMap(name => [...new Set(changes.map(it => it.key))].map(key => ({ name, key })))

  /** Reads one server alone. */
  async function heldBy(backends: Named, index: number, name: Name, key: string) {
    const value = await settled(buckets(schema, nearest(backends, index), patient)[name].read(key, { level: 'one' }))
    return value ?? { total: 0, ids: new Map<string, number>() }
  }

  return {
    prepare,
    async change(backends: Named, name: Name, key: string) {
      const { send, keep } = prepare(name, key)
      await settled(send(withHome(backends)))
      keep()
    },
    /** From now on, all changes that `b` or `c` holds must survive. */
    async keepHeld(backends: Named) {
      for (const { name, key } of keysOf())
        for (const { ids } of [await heldBy(backends, 1, name, key), await heldBy(backends, 2, name, key)])
          for (const id of ids.keys())
            if (changes[Number(id)]!.promised !== 'never') changes[Number(id)]!.promised = 'once'
    },
    /** Resolves to the broken promises, on any server. */
    async faults(backends: Named): Promise<string[]> {
      const faults = new Set<string>()
      for (const { name, key } of keysOf())
        for (const index of [0, 1, 2]) {
          const { total, ids } = await heldBy(backends, index, name, key)
          if (total !== ids.size) faults.add(`${name} ${key}: miscounted`)
          for (const { id, promised } of changes.filter(it => it.name === name && it.key === key)) {
            const count = ids.get(id) ?? 0
            if (count > (promised === 'never' ? 0 : 1)) faults.add(`${name} ${key}: doubled`)
            if (count === 0 && promised === 'once') faults.add(`${name} ${key}: lost`)
          }
        }
      return [...faults].sort()
    },
  }
}

/** Restarts `a` from a snapshot while clients in all regions work. Resolves to the faults that a repair leaves. */
async function faultsAfterRestore(backends: Named, snapshot: Snapshot): Promise<string[]> {
  const book = ledger()
  const home = backends.a!
  const changeAll = async (...keys: string[]) => {
    for (const name of names) for (const key of keys) await book.change(backends, name, key)
  }
  let [made, isOver, isRestored] = [0, false, false]
  async function work(name: Name, region: number): Promise<void> {
    for (; !isOver; made++) {
      const { send, keep } = book.prepare(name, `busy ${made % 3}`)
      const [own, mustLast] = [nearest(backends, region), isRestored]
      let outcome = await send(own, { deadline: '2s' })
      for (let tries = 0; outcome.kind === 'unknown' && tries < 3; tries++)
        outcome = await send(own, { operation: outcome.operation })
      if (outcome.kind === 'ok' && mustLast) keep()
      await Promise.all([outcome.done, wait(20)])
    }
  }
  const progress = (until = made + 18) => expect.poll(() => made).toBeGreaterThanOrEqual(until)

  await changeAll('quiet', 'paused', 'unanswered')
  const workers = names.flatMap(name => [0, 1, 2].map(region => work(name, region)))
  const [restored, onRestored] = deferred()
  try {
    await progress()
    const restore = await snapshot()

    // These changes have read what the snapshot holds, and their writes arrive after the restart.
    const paused = []
    for (const name of names) {
      const [sent, onSent] = deferred()
      const late = withHome(backends, async (...request) => {
        onSent()
        await restored
        return home.replace(...request)
      })
      paused.push(book.prepare(name, 'paused').send(late))
      await sent
    }
    // These were stored without an answer, and then copied by a read.
    const unanswered = []
    for (const name of names) {
      const { send, keep } = book.prepare(name, 'unanswered')
      const stop = new AbortController()
      const mute = withHome(backends, (...request) => home.replace(...request).finally(() => stop.abort()))
      const outcome = await send(mute, { signal: stop.signal })
      if (outcome.kind !== 'unknown') throw new Error(`Expected unknown, got ${outcome.kind}.`)
      await settled(buckets(schema, backends, patient)[name].read('unanswered', { level: 'all' }))
      keep()
      unanswered.push(() => send(backends, { operation: outcome.operation }))
    }
    await changeAll('quiet', 'quiet', 'paused', 'new')
    await progress()
    await book.keepHeld(backends)

    await restore()
    await expect.poll(() => home.get('~b/eventual/quiet').then(Boolean, String)).toBe(true)
    expect(await home.get('~b/eventual/new')).toBeUndefined()
    await book.keepHeld(backends)
    isRestored = true
    onRestored()
    for (const outcome of await Promise.all([...paused, ...unanswered.map(resume => resume())])) await outcome.done
    await changeAll('quiet', 'new')
    await progress()
  } finally {
    isOver = true
    onRestored()
    await Promise.all(workers)
  }
  okValue(await buckets(schema, backends, patient).repair())
  return book.faults(backends)
}

/** The mutant: a backend that never reports a loss of data. */
const blindToLoss = (backend: BucketBackend): BucketBackend => ({
  ...backend,
  inspect: async (key, other) => ({ ...(await backend.inspect(key, other)), generation: 'constant' }),
  replace: async (key, expected, next) => backend.replace(key, expected, next, (await backend.inspect(key)).generation),
})

function restartsFromSnapshots(connect: (space: string) => Promise<BucketBackend[]>, snapshot: Snapshot): void {
  function warnings() {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    return warn.mock.calls
  }

  test('no change that another server holds is lost or doubled after a restart from an old snapshot', async () => {
    const warned = warnings()
    expect([await faultsAfterRestore(named(await connect('restored')), snapshot), warned]).toEqual([[], []])
  })

  test('the same restart loses changes if the backend does not detect it', async () => {
    warnings()
    const faults = await faultsAfterRestore(named((await connect('mutant')).map(blindToLoss)), snapshot)
    expect(faults).toEqual(expect.arrayContaining(['eventual quiet: lost', 'quorum paused: lost']))
  })
}

describe.skipIf(!haveServers('redis'))('on Redis', () => {
  let groups: ServerGroup[]
  let nodes: ServerNode[]
  beforeAll(async () => {
    // The first server needs its own folder, because all in one folder would load its snapshot.
    groups = [await startRedis(['a']), await startRedis(['b', 'c'], ['repl-diskless-sync-delay 0'])]
    nodes = groups.flatMap(group => group.nodes)
  })
  afterAll(() => Promise.all(groups.map(group => group.stop())))

  const snapshot: Snapshot = async () => {
    const admin = ioredis(nodes[0]!)
    const [, folder = ''] = (await admin.config('GET', 'dir')) as string[]
    await admin.save()
    renameSync(join(folder, 'dump.rdb'), join(folder, 'old.rdb'))
    return async () => {
      await nodes[0]!.kill()
      copyFileSync(join(folder, 'old.rdb'), join(folder, 'dump.rdb'))
      await nodes[0]!.start()
    }
  }

  restartsFromSnapshots(
    async prefix =>
      [ioredis(nodes[0]!), await nodeRedis(nodes[1]!), ioredis(nodes[2]!)].map(it => redisBackend(it, { prefix })),
    snapshot,
  )

  test.each(['flushall', 'flushdb'])('a backend detects %s', async command => {
    const client = ioredis(nodes[1]!)
    await detectsLoss(redisBackend(client), () => client.call(command))
  })

  test('a backend obeys the laws, through flushes and restarts', () => {
    const client = ioredis(nodes[0]!)
    return obeysLaws(redisBackend(client), {
      flush: () => client.flushall(),
      restart: async () => (await snapshot())(),
    })
  })

  test('a backend detects a restart, even if no key is lost', () =>
    detectsLoss(redisBackend(ioredis(nodes[0]!)), async () => (await snapshot())()))

  test('a backend detects the promotion of a replica', async () => {
    const [primary, replica] = [ioredis(nodes[1]!), ioredis(nodes[2]!)]
    const { generation } = await redisBackend<BucketBackend>(primary).inspect('k')
    await replica.replicaof('127.0.0.1', nodes[1]!.port)
    await expect.poll(() => replica.info('replication')).toContain('master_link_status:up')
    await replica.replicaof('NO', 'ONE')
    expect(await redisBackend<BucketBackend>(replica).replace('promoted', undefined, 'stale', generation)).toBe(false)
  })

  test('SCRIPT FLUSH does not count as a loss of data', async () => {
    const client = ioredis(nodes[1]!)
    const backend: BucketBackend = redisBackend(client)
    const { generation } = await backend.inspect('script')
    await client.script('FLUSH')
    expect(await backend.replace('script', undefined, 'stored', generation)).toBe(true)
  })
})

describe.skipIf(!haveServers('postgres'))('on PostgreSQL', () => {
  let servers: PostgresServer[]
  beforeAll(async () => {
    servers = await Promise.all(upTo(2).map(() => startPostgres()))
  })
  afterAll(() => Promise.all(servers.map(server => server.stop())))

  const poolOf = (index: number) => pool(servers[index]!.nodes[0]!)
  const run = ([command = '', ...args]: readonly string[]) => promisify(execFile)(command, args, { cwd: '/' })
  const dataFolder = async (): Promise<string> => (await poolOf(0).query('SHOW data_directory')).rows[0].data_directory

  restartsFromSnapshots(
    // The two backends that keep their data can share a server.
    async table => [0, 1, 1].map((index, at) => postgresBackend(poolOf(index), { table: table + at })),
    async () => {
      const { url, nodes } = servers[0]!
      const data = await dataFolder()
      const old = `${data}-old`
      mkdirSync(old, { mode: 0o700 })
      const asOwner = ownerOf(old)
      await run([...asOwner, program('pg_basebackup'), '-d', url, '-D', old, '-c', 'fast', '--no-sync'])
      return async () => {
        await run([...asOwner, program('pg_ctl'), 'stop', '-D', data, '-m', 'immediate'])
        await nodes[0]!.kill()
        rmSync(data, { recursive: true })
        renameSync(old, data)
        await nodes[0]!.start()
      }
    },
  )

  test.each(['TRUNCATE', 'DELETE FROM', 'DROP TABLE'])('a backend detects %s', command => {
    const client = poolOf(0)
    return detectsLoss(postgresBackend(client), () => client.query(`${command} meldkit_kv`))
  })

  test('a backend obeys the laws, while its table is emptied and dropped', () => {
    const client = poolOf(0)
    const losses = ['TRUNCATE', 'DELETE FROM', 'DROP TABLE'].map(sql => [sql, () => client.query(`${sql} lawful`)])
    return obeysLaws(postgresBackend(client, { table: 'lawful' }), Object.fromEntries(losses))
  })

  test('a backend detects a restore from pg_dump, even if no key is lost', async () => {
    const { url } = servers[0]!
    const dump = `${await dataFolder()}.dump`
    await detectsLoss(postgresBackend(poolOf(0), { table: 'dumped' }), async () => {
      await run([program('pg_dump'), '-d', url, '-t', 'dumped', '-F', 'custom', '-f', dump])
      await run([program('pg_restore'), '-d', url, '--clean', '--single-transaction', dump])
    })
  })

  test('VACUUM and REINDEX do not count as a loss of data', async () => {
    const client = poolOf(0)
    const backend: BucketBackend = postgresBackend(client, { table: 'kept' })
    const { generation } = await backend.inspect('k')
    for (const command of ['VACUUM FREEZE', 'VACUUM FULL', 'REINDEX TABLE']) await client.query(`${command} kept`)
    expect((await backend.inspect('k')).generation).toBe(generation)
  })
})
