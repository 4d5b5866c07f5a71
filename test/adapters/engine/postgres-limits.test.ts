// The time limits and bounds of the PostgreSQL engines and backend. test/system/servers has them on a real server.

import { EventEmitter, once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { register, strong } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { postgresBackend, quorumKv } from 'meldkit/quorum'
import pg from 'pg'
import { expect, onTestFinished, test } from 'vitest'
import { sleep } from '../../../src/adapters/engine/requests'
import { unconfirmedWrites } from '../../../src/adapters/postgres/unconfirmed'
import { inVirtualTime } from '../../support/virtual-time'
import { FakePool } from './fake-pool'

const patient = { deadlineMs: 60_000 }
const writes = [{ key: 'x', revision: '0', value: Uint8Array.of(1) }]

/** A pool on which the first statement that matches fails after some time. */
function failingOnce(at: RegExp, afterMs: number, code: string | undefined) {
  const statements: string[] = []
  let hasFailed = false
  async function query({ text }: { readonly text: string }) {
    statements.push(text)
    if (hasFailed || !at.test(text)) return { rows: [{ there: true, key: null }] }
    hasFailed = true
    await sleep(afterMs)
    throw Object.assign(new Error('failed'), code && { code, severity: 'ERROR' })
  }
  const connect = async () => Object.assign(new EventEmitter(), { query, release() {} })
  return Object.assign(new EventEmitter(), { connect, statements })
}

type Failure = [what: string, kind: string, idleLimitsMs: number[], ...Parameters<typeof failingOnce>]

test.each<Failure>([
  ['its own lock timeout', 'ok', [5000, 5000], /FOR UPDATE/, 5000, '55P03'],
  ["the application's shorter lock timeout", 'failed', [5000], /FOR UPDATE/, 100, '55P03'],
  ['its idle limit before a write', 'ok', [5000, 20_000], /INSERT/, 6000, '25P03'],
  ['its idle limit before the COMMIT', 'ok', [5000, 20_000], /COMMIT$/, 6000, '25P03'],
  ['a lost connection during a slow write', 'ok', [5000, 20_000], /INSERT/, 6000, undefined],
  ['a lost connection during a slow COMMIT', 'unknown', [5000], /COMMIT$/, 6000, undefined],
])(
  'a transaction that meets %s is %s',
  inVirtualTime(async ({ wait }, ...[, kind, idleLimitsMs, ...failure]: Failure) => {
    const pool = failingOnce(...failure)
    const outcome = await wait(postgresStrong(pool).update!(['x'], () => writes, patient))
    const limits = pool.statements.flatMap(text => /session_timeout', '(\d+)', true/.exec(text)?.[1] ?? [])
    expect([outcome.kind, limits.map(Number)]).toEqual([kind, idleLimitsMs])
  }),
)

test('a connection that refuses writes is closed, and its write has failed', async () => {
  const pool = Object.assign(new FakePool(), { failure: { at: /INSERT/, code: '25006' } })
  expect([(await postgresStrong(pool).compareAndSet(writes, patient)).kind, pool.brokenCount]).toEqual(['failed', 1])
})

test(
  'calls that give up do not pile up in the queue of a full pool',
  inVirtualTime(async ({ wait, pass }) => {
    const pool = new FakePool('full')
    const engine = postgresStrong(pool)
    for (let call = 0; call < 300; call++) await wait(engine.read(['x'], { deadlineMs: 10 }))
    const last = engine.read(['x'], patient)
    await pass(0)
    expect(pool.connectsMs).toHaveLength(100)
    pool.emit('room')
    expect([(await wait(last)).kind, pool.taken.size, pool.listenerCount('acquire')]).toEqual(['ok', 0, 0])
  }),
)

test(
  'a write of unknown outcome is confirmed only by a much later commit, and too many count for all names',
  inVirtualTime(async ({ pass }) => {
    const { add, has, beforeWrite } = unconfirmedWrites()
    add('a')
    const early = beforeWrite()
    await pass(10_000)
    early()
    expect([has('a'), has('b')]).toEqual([true, false])
    for (let n = 0; n < 1000; n++) add(`name ${n}`)
    beforeWrite()()
    expect(has('b')).toBe(true)
    await pass(10_000)
    beforeWrite()()
    expect([has('a'), has('b')]).toEqual([false, false])
  }),
)

test(
  'a backend gives up a request after the longest deadline of the calls that may still run',
  inVirtualTime(async ({ wait }) => {
    const backend = postgresBackend(Object.assign(new FakePool('silent'), { totalCount: 0, query: expect.unreachable }))
    const timeoutOf = () => wait(backend.get('x').catch(error => /\d+/.exec(error.message)?.[0]))
    expect(await timeoutOf()).toBe('60000')
    const kv = quorumKv({ main: backend })
    await wait(kv.get('x', { deadline: 10 }))
    expect(await timeoutOf()).toBe('1000')
    const pending = timeoutOf()
    void buckets({ seats: strong(register(0)) }, { main: { ...backend } }).seats.read('x', { deadline: '2m' })
    void kv.get('x', { deadline: 10 })
    expect(await pending).toBe('120000')
    await wait(kv.get('x', { deadline: 10 }))
    expect(await timeoutOf()).toBe('1000')
  }),
)

test('a connection that ends together with its greeting fails the call, and not the process', async () => {
  function message(type: string, text: string): Buffer {
    const head = Buffer.from(`${type}0000`)
    head.writeInt32BE(text.length + 4, 1)
    return Buffer.concat([head, Buffer.from(text)])
  }
  const answer = Buffer.concat([message('R', '\0\0\0\0'), message('Z', 'I'), message('E', 'SFATAL\0C57P01\0Mbye\0\0')])
  const server = createServer(socket => socket.on('error', () => {}).once('data', () => socket.end(answer)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const pool = new pg.Pool({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, user: 'app' })
  const relay = postgresRelay(pool)
  expect(await relay.loadSnapshot('room', patient)).toMatchObject({ kind: 'failed' })
  await relay.close()
  await expect(postgresBackend(pool).get('x')).rejects.toThrow()
  await pool.end()
})
