// Kills processes in the middle of writing. Acknowledged writes must survive, and every batch must be atomic.

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { build } from 'esbuild'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import type { StorageSession } from 'meldkit/store'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { isLong } from '../../support/depth'
import { root } from '../../support/source'

const rounds = isLong ? 200 : 20
const patience = { timeout: isLong ? 3_600_000 : 300_000 }
const folder = mkdtempSync(join(tmpdir(), 'meldkit-crash-'))
const program = join(root, '.generated', 'crash-writer.mjs')
afterAll(() => rmSync(folder, { recursive: true, force: true }))

beforeAll(async () => {
  await build({
    entryPoints: [`${root}test/system/processes/writer.ts`],
    outfile: program,
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    logLevel: 'silent',
  })
})

/**
 * Runs the writer for a number of acknowledged writes, kills it shortly after, and returns the writes that it reported.
 */
async function killedWriter(
  database: string,
  from: number,
  promises: number,
  afterMs: number,
  mistake = '',
): Promise<number[]> {
  const child = spawn(process.execPath, [program, database, String(from), mistake], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let output = ''
  const killed = new Promise<void>(resolve => child.once('close', () => resolve()))
  let timer: NodeJS.Timeout | undefined
  child.stdout.on('data', (data: Buffer) => {
    output += data.toString()
    if (timer === undefined && output.split('\n').length > promises + 1) timer = setTimeout(() => kill(child), afterMs)
  })
  await killed
  expect(child.signalCode, 'it ended by itself').toBe('SIGKILL')
  return output.split('\n').slice(1, -1).map(Number)
}

const kill = (child: ChildProcess): boolean => child.kill('SIGKILL')

test(
  `killed ${rounds} times while writing, nothing that was promised is lost, and no batch is half there`,
  patience,
  async () => {
    const database = join(folder, 'killed')
    let newest = 0
    let promisesKept = 0
    let beyondPromised = 0
    for (let round = 0; round < rounds; round++) {
      // Spread the kills evenly over the first writes and milliseconds.
      const promised = await killedWriter(database, newest, 1 + (round % 4), (round * 7) % 10)
      const session = await classicLevelStorage(database).open()
      if (!('write' in session)) throw new Error('The folder is held by a process that is dead.')
      expect(session.damaged).toEqual([])
      const numbers = [...session.records.values()].map(value => new DataView(value.buffer).getUint32(0))
      expect(new Set(numbers).size, `round ${round}: parts of several batches: ${numbers}`).toBe(1)
      expect(numbers[0]).toBeGreaterThanOrEqual(Math.max(newest, ...promised))
      if (numbers[0]! > Math.max(...promised)) beyondPromised++
      promisesKept += promised.length
      newest = numbers[0]!
      await session.close()
    }
    console.log(`${promisesKept} promises in ${rounds} rounds; in ${beyondPromised} more was there than was promised`)
    expect(promisesKept).toBeGreaterThan(rounds)
  },
)

test('a writer that splits its batches is detected', patience, async () => {
  const database = join(folder, 'split')
  for (let round = 0; round < 50; round++) {
    await killedWriter(database, 1000 * round, 1, round % 10, 'batch in parts')
    const session = await classicLevelStorage(database).open()
    if (!('write' in session)) throw new Error('The folder is held by a process that is dead.')
    const numbers = [...session.records.values()].map(value => new DataView(value.buffer).getUint32(0))
    await session.close()
    if (new Set(numbers).size > 1) return
  }
  expect.unreachable('in 50 rounds no half of a batch was seen')
})

test('a second process gets a lock error with advice, and can open once the first is killed', async () => {
  const database = join(folder, 'held')
  const child = spawn(process.execPath, [program, database], { stdio: ['ignore', 'pipe', 'inherit'] })
  // The first line means that the storage is open. A number means that a batch is written.
  await new Promise<void>(resolve => child.stdout.on('data', data => /\d/.test(String(data)) && resolve()))
  const opened = classicLevelStorage(database).open()
  await expect(opened).rejects.toMatchObject({ code: 'locked' })
  await expect(opened).rejects.toThrow(/held by another process.*Close that store/)
  const free = new Promise<StorageSession>(resolve => {
    // Start waiting before the kill, or the folder would already be free.
    void classicLevelStorage(database, { whenLocked: 'wait', retryMs: 10 })
      .open(resolve)
      .then(waiting => {
        expect(waiting).toMatchObject({ kind: 'waiting' })
        kill(child)
      })
  })
  const session = await free
  expect(session.records.size).toBeGreaterThan(0)
  await session.close()
  expect(child.signalCode).toBe('SIGKILL')
})
