// The contract of every `quorumKv` backend, in memory and on real servers.

import { type KvBackend, quorumKv } from 'meldkit/quorum'
import { expect } from 'vitest'
import { copy } from '../../../examples/quorum-servers/copy'
import { allKeys, type Backends, okValue, seeded, upTo, without } from './kv'

export async function comparesAndSets({ get, compareAndSet }: KvBackend): Promise<void> {
  expect([await get('cas'), await compareAndSet('cas', '', 'x')]).toEqual([undefined, false])
  expect([await compareAndSet('cas', undefined, ''), await get('cas')]).toEqual([true, ''])
  expect(await compareAndSet('cas', undefined, 'x')).toBe(false)
  const swaps = await Promise.all(upTo(8).map(number => compareAndSet('cas', '', `é${number}`)))
  expect(swaps.filter(Boolean)).toHaveLength(1)
  expect(await get('cas')).toBe(`é${swaps.indexOf(true) + 1}`)
}

export async function keepsKeysAndValues(backends: Backends): Promise<void> {
  const random = seeded(1)
  // Random, because PostgreSQL compresses index entries.
  const long = upTo(1000)
    .map(() => random().toString(36))
    .join('')
  const keys = [
    '',
    'k',
    'K',
    'k\0',
    'k\0x',
    '~turn:k',
    '~~turn:k',
    '~server',
    '__proto__',
    "'; --",
    'é',
    'e\u0301',
    '🔑',
    long,
  ]
  const odd = JSON.parse('{"__proto__":{"$bytes":"AQ"},"text":"\\u0000\\n\\ufeff日本😀"}')
  const valueAt = (at: number) => [null, '', 0, false, Uint8Array.of(0, 255), odd, long, [{ at }]][Math.min(at, 7)]
  const kv = quorumKv(backends)
  for (const [at, key] of keys.entries()) okValue(await kv.put(key, valueAt(at)))
  const reader = quorumKv(backends)
  for (const [at, key] of keys.entries()) expect(okValue(await reader.get(key))).toEqual(valueAt(at))
}

/** Writes while c is down, and empties a. Every call has a new client, which remembers nothing. */
export async function survivesEmptying(backends: readonly KvBackend[], emptyFirst: () => unknown): Promise<void> {
  const servers = { a: backends[0]!, b: backends[1]!, c: backends[2]! }
  const kv = (down = '') => quorumKv(without(servers, down))
  expect(okValue(await kv().repair([]))).toEqual([])
  for (const key of ['read', 'unread']) okValue(await kv('c').put(key, 'kept'))
  await emptyFirst()

  const lost = { kind: 'failed', errors: { a: { message: expect.stringContaining('has lost its data') } } }
  await expect.poll(() => kv('b').get('read')).toMatchObject(lost)
  expect(okValue(await kv().get('read'))).toBe('kept')
  await expect.poll(() => kv('b').get('read')).toMatchObject({ value: 'kept' })

  expect(await kv('b').put('new', 1)).toMatchObject({ kind: 'failed' })
  expect(okValue(await kv().repair())).toEqual(['a'])
  expect(okValue(await kv('b').get('unread'))).toBe('kept')
  okValue(await kv('b').put('new', 1))
}

export async function listsKeys(backends: Backends): Promise<void> {
  const starts = [
    '',
    'a',
    'A',
    'a*',
    'a?',
    'a[b]',
    'a\\',
    'a%',
    'a_',
    "a'",
    'a\0',
    '{a}',
    '~',
    '~~',
    'é',
    '🔑',
    '\ufeff',
  ]
  const keys = [...starts, ...starts.map(start => `${start}b`), '~server', '~members', '~prefix', '~turn:a'].sort()
  const kv = quorumKv(backends)
  for (const outcome of await Promise.all([...keys, 'a deleted'].map(key => kv.put(key, null)))) okValue(outcome)
  okValue(await kv.delete('a deleted'))
  for (const prefix of [...starts, 'none'])
    expect(okValue(await allKeys(kv, { prefix, limit: 7 })), prefix).toEqual(keys.filter(key => key.startsWith(prefix)))
}

export async function scansInPages({ compareAndSet, scanKeys }: KvBackend, count: number): Promise<void> {
  const keys = upTo(count).map(number => `paged${number}`)
  await Promise.all(keys.map(key => compareAndSet(key, undefined, '')))
  const pages = [await scanKeys!('paged')]
  for (const { cursor } of pages) if (cursor !== undefined) pages.push(await scanKeys!('paged', cursor))
  expect(pages.length).toBeGreaterThan(1)
  expect([...new Set(pages.flatMap(page => page.keys))].sort()).toEqual(keys.sort())
}

/** Runs the copy of the guide, over more than one page. */
export async function copies(before: Backends, after: Backends): Promise<void> {
  const from = quorumKv<unknown>(before)
  const keys = ['', '~server', ...upTo(105).map(String)].sort()
  const values = keys.map((key, at) => [null, false, new Date(at), Uint8Array.of(at), { key }][at % 5])
  await Promise.all([...keys.map((key, at) => from.put(key, values[at])), from.put('deleted', 1)])
  await from.delete('deleted')
  await copy(from, quorumKv<unknown>(after))
  const to = quorumKv(after)
  expect(okValue(await allKeys(to))).toEqual(keys)
  expect((await Promise.all(keys.map(key => to.get(key)))).map(okValue)).toEqual(values)
}
