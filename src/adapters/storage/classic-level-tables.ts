/**
 * Finds damaged tables that would make LevelDB abort the process. classic-level does not verify the checksums of
 * blocks, so a damaged key can fail an assertion in native code.
 *
 * Most damage affects only one record, and the rest must stay readable. So after a wrong checksum, a child process
 * reads and compacts a copy of the folder to see if it aborts.
 */
import { spawn } from 'node:child_process'
import { copyFile, mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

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
  const places = [metaIndex, index - metaIndex - trailerBytes, index, end - index - trailerBytes].flatMap(varint)
  return footer === end && places.every((byte, at) => table[end + at] === byte)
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
