/** Detects the damage that LevelDB does not report: lost writes, and tables that would abort the process. */

import { spawn } from 'node:child_process'
import { closeSync, constants, openSync, readFileSync, writeSync } from 'node:fs'
import { copyFile, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { checksum } from '../../codec/checksum'
import { lostWrites } from '../../core/base/protocol'
import { keySeed, type LevelLike, type LevelOperation, operationOf, valueIn } from './abstract-level'

// Finds writes that LevelDB has lost without an error: it skips the damaged part of a log, and does not verify the
// blocks of a table.
//
// Each batch stores its number and a digest of all records. The number is also written to the file `BATCHES` once the
// batch is synced. A smaller number in the database shows a truncated log, and another digest shows a gap. Both add the
// record `lostWrites`.

const auditKey = 'audit'
const batchesFile = 'BATCHES'

/** Wraps the database of a folder. Its `iterator` must be read once before the first batch. */
export function audited(level: LevelLike, folder: string): LevelLike {
  const sums = new Map<string, number>()
  let count = 0
  let digest = 0
  // LevelDB starts a new manifest on each open. A digest with another manifest is stale: a version of Meldkit without
  // this audit has used the folder since.
  let lastManifest = ''
  let manifest = ''
  let file: number | undefined

  function track(key: string, bytes: Uint8Array | undefined): void {
    // The first four bytes are the checksum of the record.
    const sum = bytes && checksum(bytes, 0, Math.min(4, bytes.length), keySeed(key))
    digest ^= (sums.get(key) ?? 0) ^ (sum ?? 0)
    if (sum === undefined) sums.delete(key)
    else sums.set(key, sum)
  }

  function withAudit(operations: readonly LevelOperation[]): LevelOperation[] {
    for (const operation of operations) track(operation.key, operation.type === 'put' ? operation.value : undefined)
    return [...operations, operationOf({ key: auditKey, value: Buffer.from(`${count} ${digest} ${manifest}`) })]
  }

  return {
    async open() {
      lastManifest = textIn(folder, 'CURRENT')
      await level.open()
      manifest = textIn(folder, 'CURRENT')
      file = openSync(join(folder, batchesFile), constants.O_WRONLY | constants.O_CREAT)
    },
    iterator: encodings => ({
      async all() {
        const all = await level.iterator(encodings).all()
        const entries = all.filter(([key]) => key !== auditKey)
        for (const [key, bytes] of entries) track(key, bytes)
        const audit = all.find(([key]) => key === auditKey)
        const [number = 0, sum, ofManifest] = Buffer.from((audit && valueIn(...audit)) ?? [])
          .toString()
          .split(' ')
        const synced = countIn(textIn(folder, batchesFile))
        const isLost = Number(number) < synced || (ofManifest === lastManifest && Number(sum) !== digest)
        count = Math.max(Number(number), synced)
        const flag = operationOf({ key: lostWrites, value: new Uint8Array() }) as LevelOperation & { type: 'put' }
        await level.batch(withAudit(isLost ? [flag] : []), { ...encodings, sync: isLost })
        return isLost ? [...entries, [flag.key, flag.value]] : entries
      },
    }),
    async batch(operations, options) {
      const number = ++count
      await level.batch(withAudit(operations), options)
      if (file !== undefined) writeSync(file, countText(number), 0)
    },
    close() {
      if (file !== undefined) closeSync(file)
      file = undefined
      return level.close()
    },
  }
}

/** Makes an empty database in this folder report that it lacks writes. */
export async function markLost(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true })
  await writeFile(join(folder, batchesFile), countText(1), { flush: true })
}

/** The number is written twice, so that damage to this file is not mistaken for lost writes. */
const countText = (count: number): string => `${String(count).padStart(16, '0')}\n`.repeat(2)

function countIn(text: string): number {
  const count = Number.parseInt(text, 10)
  return text === countText(count) ? count : 0
}

function textIn(folder: string, name: string): string {
  try {
    return readFileSync(join(folder, name), 'latin1')
  } catch {
    // A new folder has neither file. LevelDB reports every other cause.
    return ''
  }
}

// Finds damaged tables that would make LevelDB abort the process. classic-level does not verify the checksums of
// blocks, so a damaged key can fail an assertion in native code.
//
// Most damage affects only one record, and the rest must stay readable. So after a wrong checksum, a child process
// reads and compacts a copy of the folder to see if it aborts.

/** The class `ClassicLevel`. */
type LevelClass = new (folder: string, options: Record<string, boolean>) => { open(): Promise<void> }

/** Matches the files of a database, apart from its lock. */
export const databaseFile = /^(CURRENT|LOG(\.old)?|MANIFEST-\d+|\d+\.\w+)$/

/** Throws an error if reading the folder would abort this process, or if the folder has tables and is locked. */
export async function checkTables(Level: LevelClass, folder: string): Promise<void> {
  // Opening reports why a folder cannot be read.
  const names = await readdir(folder).catch((): string[] => [])
  const tables = names.filter(name => /\.(ldb|sst)$/.test(name))
  if (tables.length === 0) return
  await checkLock(Level, folder)
  for (const name of tables) {
    if (isIntact(await readFile(join(folder, name)).catch(() => new Uint8Array()))) continue
    if (await copyAborts(Level, folder, names)) throw new Error(`Corruption: the table ${name} has an unreadable block`)
    return
  }
}

/** With these options LevelDB takes the lock, and then always fails before it reads anything. */
const checkLock = (Level: LevelClass, folder: string): Promise<void> =>
  new Level(folder, { createIfMissing: false, errorIfExists: true }).open().catch(error => {
    if (error.cause?.code === 'LEVEL_LOCKED') throw error
  })

const footerBytes = 48
const trailerBytes = 5

/** The lookup table of CRC-32C. */
const crcTable = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0)
  return crc
})

/**
 * A table is a series of blocks and a footer. Each block ends with its compression type (0 or 1) and a masked CRC-32C.
 * So the scan needs no index: a block ends where its checksum follows. The footer has no checksum, and begins with the
 * offsets and sizes of the last two blocks.
 */
function isIntact(table: Uint8Array): boolean {
  const view = new DataView(table.buffer, table.byteOffset, table.length)
  const end = table.length - footerBytes
  let crc = -1
  const starts = [0]
  for (let at = 0; at < end; ) {
    const byte = table[at++] as number
    crc = (crc >>> 8) ^ (crcTable[(crc ^ byte) & 255] as number)
    if (byte > 1 || view.getInt32(at, true) !== ((((~crc >>> 15) | (~crc << 17)) + 0xa282ead8) | 0)) continue
    at += 4
    starts.push(at)
    crc = -1
  }
  const [metaIndex = 0, index = 0, footer] = starts.slice(-3)
  const handles = [metaIndex, index - metaIndex - trailerBytes, index, end - index - trailerBytes].flatMap(varint)
  return footer === end && handles.every((byte, at) => table[end + at] === byte)
}

const varint = (n: number): number[] => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >>> 7)])

// The two keys span the whole key range, so that the compaction includes every table.
const readAndCompact = `
const { ClassicLevel } = require(process.env.LEVEL_MODULE)
const level = new ClassicLevel(process.env.LEVEL_FOLDER, { keyEncoding: 'buffer', valueEncoding: 'buffer' })
const keys = [Buffer.of(0), Buffer.alloc(9, 255)]
level.iterator().all()
  .then(() => level.batch(keys.map(key => ({ type: 'put', key, value: key }))))
  .then(() => level.compactRange(...keys))
  .catch(() => {})`

/** Returns `false` if the trial is not possible, since most damage does not abort. */
async function copyAborts(Level: LevelClass, folder: string, names: readonly string[]): Promise<boolean> {
  const loaded = Object.values(createRequire(process.execPath).cache)
  const LEVEL_MODULE = loaded.find(module => module?.exports?.ClassicLevel === Level)?.filename
  let copy: string | undefined
  try {
    copy = await mkdtemp(join(tmpdir(), 'meldkit-'))
    for (const name of names) if (databaseFile.test(name)) await copyFile(join(folder, name), join(copy, name))
    const env = { ...process.env, NODE_OPTIONS: '', ELECTRON_RUN_AS_NODE: '1', LEVEL_MODULE, LEVEL_FOLDER: copy }
    const child = spawn(process.execPath, ['-e', readAndCompact], { env, cwd: copy, stdio: 'ignore' })
    // The script ends with 0, or with 1 if it cannot start.
    return await new Promise((resolve, reject) =>
      child.on('error', reject).on('exit', (code, signal) => resolve(code === null ? signal !== 'SIGKILL' : code > 1)),
    )
  } catch {
    return false
  } finally {
    if (copy !== undefined) await rm(copy, { recursive: true, force: true })
  }
}
