// Small cases of damaged and locked LevelDB folders. test/system/processes/damaged-folders.test.ts flips random bits.

import { ChildProcess } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { openLevel } from 'meldkit/storage/abstract-level'
import { type ClassicLevelOptions, classicLevelStorage } from 'meldkit/storage/classic-level'
import type { StorageSession, WaitingForLock } from 'meldkit/store'
import { MemoryLevel } from 'memory-level'
import { expect, onTestFinished, test, vi } from 'vitest'
import { audited, checkTables, markLost } from '../../../src/adapters/storage/classic-level-damage'
import { lostWrites } from '../../../src/core/base/protocol'
import { slow } from '../../support/depth'
import { inVirtualTime } from '../../support/virtual-time'

/** Returns a folder whose log has the record `a`. */
async function written() {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-damage-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const open = (options?: ClassicLevelOptions) => classicLevelStorage(folder, options).open() as Promise<StorageSession>
  const first = await open()
  for (const value of [Uint8Array.of(1), undefined]) await first.write([{ key: 'b', value }])
  await first.write([{ key: 'a', value: Uint8Array.of(7) }])
  await first.close()
  return {
    folder,
    open,
    file: (part: string) => join(folder, readdirSync(folder).find(name => name.includes(part))!),
    async keys(options?: ClassicLevelOptions) {
      const session = await open(options)
      await session.close()
      return [...session.records.keys()]
    },
  }
}

test('a truncated log is reported as lost writes, also at the next open', slow, async () => {
  const { file, keys } = await written()
  truncateSync(file('.log'), readFileSync(file('.log')).length - 1)
  expect([await keys(), await keys()]).toEqual([[lostWrites], [lostWrites]])
})

test('a damaged batch counter is no loss', async () => {
  const { file, keys } = await written()
  writeFileSync(file('BATCHES'), '9')
  expect(await keys()).toEqual(['a'])
})

test('only a damaged table is tried in a child process, and a rebuild keeps the old files', async () => {
  const { file, keys } = await written()
  let copied: string[] = []
  const spawn = vi
    .spyOn(ChildProcess.prototype as unknown as { spawn(options: { cwd: string }): void }, 'spawn')
    .mockImplementation(function (this: ChildProcess, { cwd }) {
      copied = readdirSync(cwd)
      queueMicrotask(() => this.emit('exit', null, 'SIGABRT'))
    })
  onTestFinished(() => spawn.mockRestore())
  expect([await keys(), await keys(), copied]).toEqual([['a'], ['a'], []])
  writeFileSync(file('.ldb'), readFileSync(file('.ldb')).fill(255, 3, 4))
  await expect(keys()).rejects.toMatchObject({ code: 'damaged', message: expect.stringContaining('unreadable block') })
  expect(() => readdirSync(spawn.mock.lastCall![0].cwd)).toThrow('ENOENT')
  expect(await keys({ whenDamaged: 'rebuild' })).toEqual([lostWrites])
  expect(readdirSync(file('damaged-'))).toEqual(copied)
})

test(
  'a wait that is cancelled during a successful attempt releases the folder',
  inVirtualTime(async ({ pass, until }) => {
    const { folder, open, keys } = await written()
    const [holder, whenFree] = [await open(), vi.fn()]
    const waiting = (await classicLevelStorage(folder, { whenLocked: 'wait' }).open(whenFree)) as WaitingForLock
    await holder.close()
    const close = vi.spyOn(ClassicLevel.prototype, 'close')
    onTestFinished(() => close.mockRestore())
    await pass(500)
    waiting.cancel()
    await until(() => close.mock.calls.length + whenFree.mock.calls.length > 0)
    expect(whenFree).not.toHaveBeenCalled()
    await close.mock.results[0]?.value
    expect(await keys()).toEqual(['a'])
  }),
)

test.each([
  ['the same', [lostWrites]],
  ['another', []],
])('a record that vanished under %s manifest leaves the keys %j', async (manifest, keys) => {
  const [level, folder] = [new MemoryLevel(), mkdtempSync(join(tmpdir(), 'meldkit-damage-'))]
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const first = await openLevel(audited(level, folder), 'level')
  await first.write([{ key: 'a', value: Uint8Array.of(7) }])
  await level.del('a')
  await first.close()
  if (manifest === 'another') writeFileSync(join(folder, 'CURRENT'), 'MANIFEST-2')
  const second = await openLevel(audited(level, folder), 'level')
  await second.close()
  expect([...second.records.keys()]).toEqual(keys)
})

function emptyFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-damage-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

test('a database that lacks a synced batch has lost writes, and records that with a sync', async () => {
  const [level, folder] = [new MemoryLevel<string, Uint8Array>({ valueEncoding: 'view' }), emptyFolder()]
  const batch = vi.spyOn(level, 'batch')
  const open = () => openLevel(audited(level, folder), 'level')
  async function reopen() {
    const session = await open()
    await session.close()
    return [[...session.records.keys()], Object(batch.mock.lastCall)[1].sync]
  }
  const first = await open()
  for (const value of [Uint8Array.of(1), undefined, Uint8Array.of(2)]) await first.write([{ key: 'a', value }])
  await first.close()
  expect(await reopen()).toEqual([['a'], false])
  const second = await open()
  const before = await level.iterator().all()
  await second.write([{ key: 'a', value: Uint8Array.of(3) }])
  for (const [key, value] of before) await level.put(key, value)
  await second.close()
  expect(await reopen()).toEqual([['a', lostWrites], true])
  expect(await reopen()).toEqual([['a', lostWrites], false])
})

test('a missing folder can be marked as having lost writes', async () => {
  const folder = join(emptyFolder(), 'a', 'b')
  await markLost(folder)
  const session = await openLevel(audited(new MemoryLevel(), folder), 'level')
  await session.close()
  expect([...session.records.keys()]).toEqual([lostWrites])
})

test.each([
  ['exit', 0, null, false],
  ['exit', 1, null, false],
  ['exit', 3, null, true],
  ['exit', null, 'SIGKILL', false],
  ['error', 'EACCES', null, false],
])('a trial that ends with %s %s %s shows an unreadable table: %s', async (event, code, signal, isUnreadable) => {
  const folder = emptyFolder()
  for (const name of ['1.ldb', '2.ldb']) writeFileSync(join(folder, name), 'damaged')
  const spawn = vi.spyOn(ChildProcess.prototype as unknown as { spawn(): void }, 'spawn').mockImplementation(function (
    this: ChildProcess,
  ) {
    queueMicrotask(() => this.emit(event, code, signal))
  })
  onTestFinished(() => spawn.mockRestore())
  class Unlocked {
    open = () => Promise.reject(new Error('exists'))
  }
  const [{ status }] = await Promise.allSettled([checkTables(Unlocked, folder)])
  expect([status === 'rejected', spawn.mock.calls.length]).toEqual([isUnreadable, 1])
})

test('the lock is checked only if there are tables, and without opening or creating a database', async () => {
  const folder = emptyFolder()
  class Locked {
    constructor(
      _: string,
      readonly options: object,
    ) {}
    open = () => Promise.reject({ cause: { code: 'LEVEL_LOCKED' }, ...this.options })
  }
  await checkTables(Locked, folder)
  writeFileSync(join(folder, '1.sst'), '')
  await expect(checkTables(Locked, folder)).rejects.toMatchObject({ createIfMissing: false, errorIfExists: true })
})

test('a path that is a file fails, and is not rebuilt', async () => {
  const path = join(emptyFolder(), 'file')
  writeFileSync(path, '')
  await expect(classicLevelStorage(path, { whenDamaged: 'rebuild' }).open()).rejects.toMatchObject({ code: 'failed' })
})

test('a held folder is locked unless option and caller wait, and deleting it fails the next write', async () => {
  const folder = emptyFolder()
  const holder = (await classicLevelStorage(folder).open()) as StorageSession
  await expect(classicLevelStorage(folder).open(() => {})).rejects.toMatchObject({ code: 'locked' })
  await expect(classicLevelStorage(folder, { whenLocked: 'wait' }).open()).rejects.toMatchObject({ code: 'locked' })
  rmSync(folder, { recursive: true })
  await expect(holder.write([{ key: 'a', value: Uint8Array.of(7) }])).rejects.toThrow('was deleted')
  await holder.close()
  expect(readdirSync(folder)).toEqual(['BATCHES'])
})
