// The backends of `quorumKv` on fake drivers. test/system/servers runs them on real servers.

import { postgresBackend, redisBackend } from 'meldkit'
import { describe, expect, test } from 'vitest'

test.each(['ioredis', 'node-redis'])('redisBackend sends raw commands through %s', async driver => {
  const replies = [null, 'text', 1, 0]
  const sent: string[] = []
  async function call(...args: string[]) {
    sent.push(args.filter(arg => !arg.includes('redis.call')).join(' '))
    return replies.shift()
  }
  const client = driver === 'ioredis' ? { call } : { sendCommand: (args: string[]) => call(...args) }
  const { get, compareAndSet } = redisBackend(client, { prefix: 'p:' })
  const results = [get('k'), get('k'), compareAndSet('k', undefined, 'new'), compareAndSet('k', 'old', 'new')]
  expect(await Promise.all(results)).toEqual([undefined, 'text', true, false])
  expect(sent).toEqual(['get p:k', 'get p:k', 'eval 1 p:k new', 'eval 1 p:k new old'])
  expect(() => redisBackend(client, { prefix: '\ud800' })).toThrow('prefix')
})

describe('postgresBackend', () => {
  /** Each reply is a list of rows, or the code of an error. */
  function drivers(...replies: (readonly unknown[] | string)[]) {
    const sent: string[] = []
    const load = { now: 0, peak: 0 }
    async function unsafe(sql: string, values: Uint8Array[]) {
      sent.push([sql.split(' ')[0], ...values.map(value => Buffer.from(value).toString())].join(' '))
      load.peak = Math.max(load.peak, ++load.now)
      const reply = await replies.shift()!
      load.now--
      if (typeof reply === 'string') throw Object.assign(new Error(reply), { code: reply })
      return reply
    }
    const pool = { query: async (sql: string, values: Uint8Array[]) => ({ rows: await unsafe(sql, values) }) }
    return { sent, load, pool, client: { ...pool, connectionParameters: {} }, 'postgres.js': { unsafe } }
  }

  test.each([
    ['pool', 4],
    ['client', 1],
    ['postgres.js', 4],
  ] as const)('runs on a %s, with %i queries at a time', async (driver, peak) => {
    const fake = drivers([], [{ record: Buffer.from('\ufefftext') }], [1], [])
    const { get, compareAndSet } = postgresBackend(fake[driver])
    const results = [get('k'), get('k'), compareAndSet('k', undefined, 'new'), compareAndSet('k', 'old', 'new')]
    expect(await Promise.all(results)).toEqual([undefined, '\ufefftext', true, false])
    expect([fake.sent, fake.load.peak]).toEqual([['SELECT k', 'SELECT k', 'INSERT k new', 'UPDATE k new old'], peak])
  })

  test.each([
    ['creates a missing table', ['42P01', [], [1]], true],
    ['uses a table that another session has just created', ['42P01', '23505', [1]], true],
    ['reports that it may not create the table', ['42P01', '42501'], '42501'],
    ['treats a serialization failure as a lost race', ['40001'], false],
    ['reports other errors', ['57P01'], '57P01'],
  ])('%s', async (_, replies, expected) => {
    const { client, sent } = drivers(...replies)
    expect(
      await postgresBackend(client)
        .compareAndSet('k', undefined, 'v')
        .catch(error => error.code),
    ).toBe(expected)
    expect(sent).toEqual(['INSERT k v', 'CREATE', 'INSERT k v'].slice(0, replies.length))
  })

  test('refuses invalid table names and records', async () => {
    const { pool } = drivers([{ record: Uint8Array.of(0xff) }])
    for (const table of ['', 'a\0', '\ud800', 'x'.repeat(64)])
      expect(() => postgresBackend(pool, { table })).toThrow('table name')
    await expect(postgresBackend(pool, { table: 'x'.repeat(63) }).get('k')).rejects.toThrow('utf-8')
  })
})

test('postgresBackend lists the keys of a page, and returns a cursor only after a full one', async () => {
  const rows = Array.from({ length: 1000 }, (_, i) => ({ cursor: `c${i}`, key: i === 5 ? Buffer.from('pk') : null }))
  const pages = [rows, rows.slice(1)]
  const sent: string[] = []
  async function unsafe(_: string, values: Uint8Array[]) {
    sent.push(values.map(value => Buffer.from(value).toString()).join())
    return pages.shift()!
  }
  const scanKeys = postgresBackend({ unsafe }).scanKeys!
  expect([await scanKeys('p'), await scanKeys('p', 'c999')]).toEqual([
    { keys: ['pk'], cursor: 'c999' },
    { keys: ['pk'] },
  ])
  expect(sent).toEqual(['p,', 'p,c999'])
})
