// LevelDB folders with flipped bits, and older copies of them: no acknowledged change is taken back.

import { ChildProcess } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { addWinsSet, eventual, randomFrom, randomInt, register, strong } from 'meldkit'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { type ClassicLevelOptions, classicLevelStorage } from 'meldkit/storage/classic-level'
import { open, type Storage, type StorageSession } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { lostWrites } from '../../../src/core/base/protocol'
import { until } from '../../store/support'
import { byDepth } from '../../support/depth'

const root = mkdtempSync(join(tmpdir(), 'meldkit-damaged-'))
beforeAll(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}))
afterAll(() => {
  vi.restoreAllMocks()
  rmSync(root, { recursive: true })
})

let random = randomFrom(24)
function below(count: number): number {
  const [number, next] = randomInt(random, count)
  random = next
  return number
}

let copies = 0
function copyOf(folder: string): string {
  const copy = join(root, `copy-${copies++}`)
  cpSync(folder, copy, { recursive: true })
  return copy
}

const fileIn = (folder: string, name: RegExp) =>
  join(folder, readdirSync(folder).find(each => name.test(each)) as string)

function flipBit(file: string): void {
  const bytes = readFileSync(file)
  const at = below(bytes.length)
  bytes[at] = (bytes[at] as number) ^ (1 << below(8))
  writeFileSync(file, bytes)
}

const sessionOf = (storage: Storage) => storage.open() as Promise<StorageSession>

/** Resolves to the content of a folder, or to 'reported' if the storage reports a loss. */
async function contentOf(folder: string) {
  const session = await sessionOf(classicLevelStorage(folder)).catch(error => {
    expect(error).toMatchObject({ code: 'damaged', message: expect.stringContaining("whenDamaged: 'rebuild'") })
  })
  await session?.close()
  return !session || session.damaged.length > 0 || session.records.has(lostWrites) ? 'reported' : session.records
}

/** Writes a log of three blocks, in which LevelDB skips only the damaged one. */
async function written(name: string): Promise<string> {
  const session = await sessionOf(classicLevelStorage(join(root, name)))
  for (let i = 0; i < 40; i++)
    await session.write([{ key: `strong/${i}`, value: Uint8Array.from({ length: 2000 }, (_, at) => (at * i) % 7) }])
  await session.close()
  return join(root, name)
}

test.each([
  ['log', /\.log$/],
  ['table', /\.ldb$/],
  ['manifest', /^MANIFEST/],
])('a flipped bit in a %s is reported, or changes nothing', async (name, file) => {
  const folder = await written(name)
  const whole = await contentOf(name === 'log' ? copyOf(folder) : folder)
  expect(whole).toHaveProperty('size', 40)
  let reported = 0
  for (let i = 0; i < 30; i++) {
    const copy = copyOf(folder)
    flipBit(fileIn(copy, file))
    const found = await contentOf(copy)
    if (found === 'reported') reported++
    else expect(found).toEqual(whole)
  }
  expect(reported).toBeGreaterThan(15)
})

/** Returns a folder with one uncompressed table, in which `damage` has changed a byte. */
async function withDamagedTable(name: string, damage: (table: Buffer) => void): Promise<string> {
  const folder = join(root, name)
  // The second session turns the log of the first into a table.
  for (const keys of ['abc', 'd']) {
    const session = await sessionOf(levelStorage(new ClassicLevel(folder, { compression: false })))
    await session.write([...keys].map(key => ({ key, value: Buffer.from(`value of ${key}`) })))
    await session.close()
  }
  const table = readFileSync(fileIn(folder, /\.ldb$/))
  damage(table)
  writeFileSync(fileIn(folder, /\.ldb$/), table)
  return folder
}

test.each([
  ['a key that is too short', (table: Buffer) => table.set([1, (table[2] as number) + 8], 1)],
  ['keys that are out of order', (table: Buffer) => table.write('z', 3)],
])('a table with %s is reported, and does not abort the process', async (name, damage) => {
  const folder = await withDamagedTable(name, damage)
  await expect(sessionOf(classicLevelStorage(folder))).rejects.toMatchObject({
    code: 'damaged',
    message: expect.stringMatching(/table \d+\.ldb has an unreadable block/),
  })
  const rebuilt = await sessionOf(classicLevelStorage(folder, { whenDamaged: 'rebuild' }))
  expect([...rebuilt.records.keys()]).toEqual([lostWrites])
  await rebuilt.close()
})

test('a damaged value in a table leaves the other records readable', async () => {
  const folder = await withDamagedTable('value', table => table.write('x', table.indexOf('value of b')))
  const session = await sessionOf(classicLevelStorage(folder))
  expect([[...session.records.keys()], session.damaged]).toEqual([['a', 'c', 'd'], ['b']])
  await session.close()
})

test('an intact folder opens without a child process, and a locked one is not moved aside', async () => {
  const folder = await written('intact')
  await contentOf(folder)
  const started = vi.spyOn(ChildProcess.prototype as unknown as { spawn(): void }, 'spawn')
  const session = await sessionOf(classicLevelStorage(folder))
  flipBit(fileIn(folder, /\.ldb$/))
  await expect(sessionOf(classicLevelStorage(folder, { whenDamaged: 'rebuild' }))).rejects.toMatchObject({
    code: 'locked',
  })
  expect(started).not.toHaveBeenCalled()
  await session.close()
  await contentOf(folder)
  expect(started).toHaveBeenCalledOnce()
})

test('a truncated log is reported until a store has seen that', async () => {
  const folder = await written('truncated')
  truncateSync(fileIn(folder, /\.log$/), 50_000)
  expect([await contentOf(folder), await contentOf(folder)]).toEqual(['reported', 'reported'])
  const store = await open({ cart: eventual(addWinsSet()) }, { replica: 'a', storage: classicLevelStorage(folder) })
  expect(store.status().damaged).toContain(lostWrites)
  await store.close()
  expect(await contentOf(folder)).not.toBe('reported')
})

test('writes of a program that keeps no digest are no damage', async () => {
  const folder = await written('earlier')
  const earlier = await sessionOf(levelStorage(new ClassicLevel(folder)))
  await earlier.write([{ key: 'strong/1', value: undefined }])
  await earlier.close()
  for (let i = 0; i < 2; i++) expect(await contentOf(folder)).toHaveProperty('size', 39)
})

const members = ['a', 'b', 'c']
const schema = { stock: strong(register(10)), cart: eventual(addWinsSet<string>()) }
const deadline = '30s'

const rounds = byDepth(40, 200, 2000)

test(`no sale is taken back by ${rounds} bit flips and restores`, { timeout: 300_000, tags: ['search'] }, async () => {
  const hub = inProcessHub({ reconnectMs: 1 })
  const start = (replica: string, folder: string, options?: ClassicLevelOptions) =>
    open(schema, { replica, members, storage: classicLevelStorage(folder, options), peers: [hub.transport(replica)] })
  let folder = join(root, 'a')
  let a = await start('a', folder)
  const [b, c] = [await start('b', join(root, 'b')), await start('c', join(root, 'c'))]
  await a.cart.change(cart => cart.add('milk')).reached('all', { deadline })
  let [stock, losses] = [10, 0]
  for (let round = 0; round < rounds; round++) {
    const older = copyOf(folder)
    for (const name of ['a', 'b']) hub.cut('c', name)
    for (let sales = 1 + below(3); sales > 0; sales--)
      expect(await a.stock.update(left => left - 1, { deadline })).toMatchObject({ value: --stock })
    await a.close()
    if (round % 4 === 0) folder = older
    else flipBit(fileIn(folder, round % 4 === 1 ? /\.ldb$/ : /\.log$/))
    a = await start('a', folder, { whenDamaged: 'rebuild' })
    // Its handshake has come before its data.
    await a.synced({ deadline })
    await b.cart.change(cart => cart.add(`${round}`)).reached(2, { deadline })
    if ('a' in a.status().recovering) losses++
    hub.cut('a', 'b')
    hub.heal('a', 'c')
    await until(() => c.status().peers.a?.isConnected === true)
    const seen = await c.stock.read({ deadline: 20 })
    if (seen.kind === 'ok') expect(seen.value, `round ${round}`).toBe(stock)
    hub.heal('a', 'b')
    hub.heal('b', 'c')
    await until(() => [a, b, c].every(store => Object.keys(store.status().recovering).length === 0))
    await until(() => a.cart.value.has('milk'))
  }
  expect(losses).toBeGreaterThan(rounds * 0.6)
  await Promise.all([a, b, c].map(store => store.close()))
})
