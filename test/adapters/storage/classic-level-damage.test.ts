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
import { audited } from '../../../src/adapters/storage/classic-level-damage'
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
