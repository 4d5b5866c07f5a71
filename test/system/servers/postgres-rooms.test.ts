// Rooms on a real PostgreSQL server share statements, and each still has its own outcome.

import { type PostgresOptions, postgresRelay } from 'meldkit/engine/postgres'
import pg from 'pg'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { startPgBouncer } from '../../../scripts/servers/pgbouncer'
import { type PostgresServer, startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'
import { claimRoom } from '../../../src/rooms/log-storage'
import { revisionIn } from '../../../src/rooms/records'
import { readLog } from '../../../src/rooms/room-log'
import type { RoomSession } from '../../../src/rooms/saved-storage'
import { type Clock, systemClock as clock } from '../../../src/runtime/platform'
import { faultyProxy } from '../../adapters/engine/faults'
import { tracked } from '../../rooms/fake-time'
import { deadline, serve } from '../../rooms/support'
import { ignore, poolFor, requireStandby, routeTo, sessions } from './support/postgres-trouble'

const record = (key: string, length = 1) => [{ key, value: new Uint8Array(length) }]
const bytesOf = (text: string) => `'${text}'::bytea`
/** A part of the text of each kind of statement. */
const kinds = { many: 'WITH allowed', one: 'WITH moved', alone: 'WITH next', read: 'position > $2', ends: 'ON after =' }
let count = 0

describe.skipIf(!haveServers('postgres', 'pgbouncer'))('rooms on PostgreSQL', () => {
  let server: PostgresServer
  let port: number
  let admin: pg.Pool

  beforeAll(async () => {
    server = await startPostgres()
    port = server.nodes[0]!.port
    admin = new pg.Pool({ connectionString: server.url }).on('error', ignore)
  })
  afterAll(async () => {
    await admin.end()
    await server.stop()
  })

  /** Returns an engine, and a spy that is called before each of its statements with the kind and the first value. */
  function spiedRelay(config: pg.PoolConfig = {}, options: PostgresOptions = {}) {
    const sending = vi.fn<(kind: string, first: string) => void>()
    const pool = poolFor({ port, ...config }).on('connect', client => {
      const query = client.query.bind(client)
      const spied = (request: pg.QueryConfig) => {
        const kind = Object.entries(kinds).find(([, text]) => request.text?.includes(text))?.[0]
        sending(kind ?? 'other', Buffer.from(request.values?.[0] ?? '').toString())
        return query(request)
      }
      Object.assign(client, { query: spied })
    })
    const engine = postgresRelay(pool, { listen: false, ...options })
    onTestFinished(() => engine.close())
    return { engine, sending, sent: (kind: string) => sending.mock.calls.filter(([each]) => each === kind) }
  }

  /** A process that owns four rooms. If all write at once, the last three share a statement. */
  async function owning(config?: pg.PoolConfig, options?: PostgresOptions, roomClock = clock) {
    const relay = spiedRelay(config, options)
    const streams = [1, 2, 3, 4].map(() => `room${++count}`)
    const [onError, lost] = [vi.fn(), vi.fn()]
    const all: RoomSession[] = []
    for (const stream of streams) {
      const hooks = { mayReplace: async () => false, won() {}, closed() {}, lost, onError }
      const next = () => ({ key: `a${++count}`, address: 'ws://a' })
      const claim = { engine: relay.engine, clock: roomClock, stream, replaces: '', revision: 0, next, ...hooks }
      const session = (await claimRoom(claim)) as RoomSession
      onTestFinished(() => session.close())
      await session.write(record('first'))
      all.push(session)
    }
    relay.sending.mockClear()
    const writeAll = (key: string) => all.map(session => session.write(record(key)))
    return { ...relay, streams, all, onError, lost, writeAll }
  }

  /** Resolves to the keys and the number of writes of each room, as the next owner would find them. */
  async function stored(streams: readonly string[]): Promise<string[]> {
    const engine = postgresRelay(admin, { listen: false })
    const found = await Promise.all(streams.map(stream => readLog({ engine, clock, stream }))).finally(engine.close)
    return found.map(records => `${[...records.keys()].filter(key => key !== 'revision')} ${revisionIn(records)}`)
  }
  const [before, after] = ['first 1', 'first,x 2']

  /** Runs statements in a transaction. The returned function rolls it back. */
  async function hold(text: string): Promise<() => Promise<unknown>> {
    const holder = await admin.connect()
    onTestFinished(() => holder.release(true))
    await holder.query(`BEGIN; ${text}`)
    return () => holder.query('ROLLBACK')
  }

  /** Runs PL/pgSQL before each new message of a stream, until the returned function is called. */
  async function beforeInsert(stream: string, code: string): Promise<() => Promise<unknown>> {
    const define = (body: string) =>
      admin.query(`CREATE OR REPLACE FUNCTION ${stream}() RETURNS trigger LANGUAGE plpgsql
        AS $$ BEGIN ${body}; RETURN NEW; END $$`)
    await define(code)
    await admin.query(`CREATE TRIGGER ${stream} BEFORE INSERT ON meldkit_message
      FOR EACH ROW WHEN (NEW.stream = ${bytesOf(stream)}) EXECUTE FUNCTION ${stream}()`)
    return () => define('NULL')
  }

  test('rooms that write at once share a statement, also as a role that can only read and write rows', async () => {
    await stored(['creates the tables'])
    await admin.query(
      'CREATE ROLE plain LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO plain',
    )
    const { writeAll, sent, streams } = await owning({ user: 'plain' })
    await Promise.all(writeAll('x'))
    expect(['one', 'many', 'alone'].map(kind => sent(kind).length)).toEqual([1, 1, 0])
    expect(await stored(streams)).toEqual([after, after, after, after])
  })

  test.each(['directly', 'behind PgBouncer'])('a change is one statement and no read, %s', async how => {
    const bouncer = how === 'directly' ? undefined : await startPgBouncer(port)
    if (bouncer) onTestFinished(bouncer.stop)
    const { engine, sending, sent } = spiedRelay({ port: bouncer?.nodes[0]?.port ?? port })
    const room = `counted${++count}`
    const ann = await (await serve({ engine })).join(room)
    async function change(times: number): Promise<void> {
      for (let i = 0; i < times; i++) {
        const receipt = ann.cart.change(cart => cart.add(`item ${++count}`))
        expect(await receipt.reached('majority', deadline)).toMatchObject({ kind: 'ok' })
      }
    }
    await change(5)
    sending.mockClear()
    await change(50)
    const ofRoom = (kind: string) => sent(kind).filter(([, first]) => first === `rooms/${room}`).length
    expect(['one', 'alone', 'read'].map(ofRoom)).toEqual([50, 0, 0])
  })

  test.each<[string, (stream: string) => string]>([
    ['its row', name => `SELECT FROM meldkit_stream WHERE name = ${name} FOR UPDATE`],
    ['its next message', name => `INSERT INTO meldkit_message VALUES (${name}, 3, '')`],
  ])('a room waits alone for a lock on %s', async (_, lockOf) => {
    const { writeAll, streams, all } = await owning()
    const release = await hold(lockOf(bytesOf(streams[2]!)))
    const writes = writeAll('x')
    const locked = tracked(writes[2]!)
    await Promise.all([writes[0], writes[1], writes[3]])
    await all[0]!.write(record('y'))
    expect([locked.state, await stored(streams)]).toEqual(['pending', ['first,x,y 3', after, before, after]])
    await release()
    await writes[2]
    expect(await stored([streams[2]!])).toEqual([after])
  })

  test('a room whose write is refused fails no other', async () => {
    const { writeAll, streams, onError, sent } = await owning()
    const allow = await beforeInsert(streams[2]!, "RAISE 'refused'")
    const writes = writeAll('x')
    await Promise.all([writes[0], writes[1], writes[3]])
    await expect.poll(() => onError.mock.calls).toMatchObject([[{ message: expect.stringContaining('refused') }]])
    expect([sent('many').length, await stored(streams)]).toEqual([1, [after, after, before, after]])
    await allow()
    await writes[2]
    expect([onError.mock.calls.length, await stored([streams[2]!])]).toEqual([1, [after]])
  })

  test('a room whose write takes too long keeps no other from being saved', async () => {
    const { writeAll, streams } = await owning()
    const allow = await beforeInsert(streams[2]!, 'PERFORM pg_sleep(60)')
    const writes = writeAll('x')
    await Promise.all([writes[0], writes[1], writes[3]])
    expect(await stored(streams)).toEqual([after, after, before, after])
    await allow()
    await writes[2]
  })

  test('a connection that is lost after the commit saves each write once', async () => {
    const proxy = await faultyProxy(port)
    onTestFinished(proxy.close)
    const { writeAll, streams, sending } = await owning({ port: proxy.port })
    sending.mockImplementation(kind => void (kind === 'many' && proxy.stall()))
    const writes = writeAll('x')
    const shared = writes.slice(1).map(tracked)
    await expect.poll(() => stored(streams.slice(1))).toEqual([after, after, after])
    expect(shared.map(({ state }) => state)).toEqual(['pending', 'pending', 'pending'])
    sending.mockReset()
    await proxy.cut()
    await proxy.heal()
    await Promise.all(writes)
    expect(await stored(streams)).toEqual([after, after, after, after])
  })

  test('a connection that is lost before the commit saves each write once', async () => {
    const { writeAll, streams } = await owning()
    const allow = await beforeInsert(streams[3]!, 'PERFORM pg_sleep(60)')
    const writes = writeAll('x')
    const shared = writes.slice(1).map(tracked)
    const sleeping = () => sessions(admin, "wait_event = 'PgSleep'")
    await expect.poll(sleeping).toHaveLength(1)
    expect(shared.map(({ state }) => state)).toEqual(['pending', 'pending', 'pending'])
    await allow()
    for (const pid of await sleeping()) await admin.query('SELECT pg_terminate_backend($1)', [pid])
    await Promise.all(writes)
    expect(await stored(streams)).toEqual([after, after, after, after])
  })

  test('a shared statement on a silent connection ends at its deadline, and its writes are repeated', async () => {
    const route = await routeTo(port)
    const { writeAll, streams, onError } = await owning({ port: route.port })
    route.silentAt = 'WITH allowed'
    await Promise.all(writeAll('x'))
    expect(onError.mock.lastCall).toMatchObject([{ message: expect.stringContaining('did not answer within 5000 ms') }])
    expect(await stored(streams)).toEqual([after, after, after, after])
  })

  test('no write counts as saved while a standby is missing', async () => {
    const { writeAll, streams, onError } = await owning()
    await requireStandby(admin, 'gone')
    onTestFinished(() => requireStandby(admin, ''))
    const writes = writeAll('x')
    const states = writes.map(tracked)
    await expect.poll(() => onError.mock.calls.length).toBe(4)
    // The cancelled commits are visible on the primary.
    await expect.poll(() => stored(streams)).toEqual([after, after, after, after])
    expect(states.map(({ state }) => state)).toEqual(['pending', 'pending', 'pending', 'pending'])
    await requireStandby(admin, '')
    await Promise.all(writes)
    expect(await stored(streams)).toEqual([after, after, after, after])
  })

  describe('after a restore', () => {
    /** Copies the streams. The returned function puts the copy back, and then runs more statements. */
    async function backUp(): Promise<(more?: string) => Promise<unknown>> {
      const suffix = ++count
      const each = (text: (table: string) => string) => ['meldkit_stream', 'meldkit_message'].map(text).join('')
      await admin.query(each(table => `CREATE TABLE ${table}${suffix} AS TABLE ${table};`))
      return (more = '') =>
        admin.query(each(table => `DELETE FROM ${table}; INSERT INTO ${table} TABLE ${table}${suffix};`) + more)
    }
    const keysIn = async (streams: readonly string[]) => (await stored(streams)).map(text => text.split(' ')[0])

    test('rooms that have fallen silent write their last changes again', async () => {
      const { all, streams, onError } = await owning()
      const restore = await backUp()
      // The rooms lose one to four writes.
      for (const [at, session] of all.entries()) for (let i = 0; i <= at; i++) await session.write(record('x'))
      await restore()
      await expect.poll(() => keysIn(streams)).toEqual(streams.map(() => 'first,x'))
      expect(onError.mock.calls).toMatchObject(streams.map(() => [{ code: 'damaged' }]))
    })

    /** With this clock, a room acts only when its engine wakes it. */
    const stoppedClock: Clock = { ...clock, monotonicMs: () => 0, after: () => ignore }

    test('silent rooms notice the loss at the next poll, with one statement for all', async () => {
      const { writeAll, streams, sent } = await owning({}, { lookMs: 20 }, stoppedClock)
      const restore = await backUp()
      await Promise.all(writeAll('x'))
      const isOfAll = ([, first]: readonly string[]) => streams.every(stream => first!.includes(stream))
      await expect.poll(() => sent('ends').filter(isOfAll).length).toBeGreaterThan(10)
      await restore()
      await expect.poll(() => keysIn(streams)).toEqual(streams.map(() => 'first,x'))
    })

    test('silent rooms notice the loss as soon as the listening connection is back', async () => {
      const name = `rooms${++count}`
      const options = { listen: true, lookMs: 3_600_000 }
      const { writeAll, streams } = await owning({ application_name: name }, options, stoppedClock)
      const listening = () =>
        sessions(admin, `application_name = '${name}' AND state = 'idle' AND query LIKE 'LISTEN%'`)
      await expect.poll(listening).toHaveLength(1)
      const [pid] = await listening()
      const restore = await backUp()
      await Promise.all(writeAll('x'))
      expect(await listening()).toEqual([pid])
      await restore()
      await admin.query('SELECT pg_terminate_backend($1)', [pid])
      await expect.poll(() => keysIn(streams)).toEqual(streams.map(() => 'first,x'))
    })

    test('a write notices that the position of its predecessor was used again', async () => {
      const { writeAll, streams } = await owning()
      const restore = await backUp()
      await Promise.all(writeAll('x'))
      const names = streams.map(bytesOf)
      await restore(`UPDATE meldkit_stream SET last = 3 WHERE name IN (${names});
        INSERT INTO meldkit_message SELECT stream, 3, message FROM meldkit_message
        WHERE stream IN (${names}) AND position = 2`)
      await Promise.all(writeAll('y'))
      expect(await keysIn(streams)).toEqual(streams.map(() => 'first,x,y'))
    })
  })

  test('a room that another process has taken over saves nothing more, and the rest go on', async () => {
    const { writeAll, streams, lost } = await owning()
    const hooks = { mayReplace: async () => true, won() {}, closed() {}, lost() {}, onError() {} }
    const next = () => ({ key: `b${++count}`, address: 'ws://b' })
    const claim = { engine: spiedRelay().engine, clock, stream: streams[2]!, replaces: '', revision: 0, next, ...hooks }
    const successor = (await claimRoom(claim)) as RoomSession
    onTestFinished(() => successor.close())
    const outcomes = await Promise.allSettled(writeAll('x'))
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled'])
    expect(lost.mock.calls).toMatchObject([[{ code: 'locked' }]])
    await successor.write(record('y'))
    expect(await stored(streams)).toEqual([after, after, 'first,y 2', after])
  })
})
