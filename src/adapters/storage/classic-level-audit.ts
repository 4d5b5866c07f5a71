/**
 * Finds writes that LevelDB has lost without an error: it skips the damaged part of a log, and does not verify the
 * blocks of a table.
 *
 * Each batch stores its number and a digest of all records. The number is also written to the file `BATCHES` once the
 * batch is synced. A smaller number in the database shows a truncated log, and another digest shows a gap. Both add the
 * record `lostWrites`.
 */
import { closeSync, constants, openSync, readFileSync, writeSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { checksum } from '../../codec/checksum'
import { lostWrites } from '../../core/base/protocol'
import { keySeed, type LevelLike, type LevelOperation, operationOf, valueIn } from './abstract-level'

const auditKey = 'audit'
const batchesFile = 'BATCHES'

/** Wraps the database of a folder. Its `iterator` must be read once before the first batch. */
export function audited(level: LevelLike, folder: string): LevelLike {
  const sums = new Map<string, number>()
  let [count, digest] = [0, 0]
  // LevelDB starts a new manifest on each open. A digest with another manifest is stale: a version of Meldkit without
  // this audit has used the folder since.
  let [lastManifest, manifest] = ['', '']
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
