// Writes batches to a folder and reports each acknowledged one, until it is killed. A batch sets several records to the
// same number, so a partial one is visible.

import { writeSync } from 'node:fs'
import { classicLevelStorage } from '../../../src/adapters/storage/classic-level'

const [, , folder = '', from = '0', mistake] = process.argv
const session = await classicLevelStorage(folder).open()
if (!('write' in session)) throw new Error('The folder is held.')
writeSync(1, 'open\n')

const recordsPerBatch = 8
let number = Number(from)

// Three loops: writes overlap, as those of a store do.
async function loop(): Promise<never> {
  if (!('write' in session)) throw new Error('The folder is held.')
  for (;;) {
    const mine = ++number
    const value = new Uint8Array(2000).fill(mine & 0xff)
    new DataView(value.buffer).setUint32(0, mine)
    const changes = Array.from({ length: recordsPerBatch }, (_, i) => ({ key: `r${i}`, value }))
    if (mistake === 'batch in parts') for (const change of changes) await session.write([change])
    else await session.write(changes)
    // Synchronous, since the report must leave before the next write.
    writeSync(1, `${mine}\n`)
  }
}
await Promise.all([loop(), loop(), loop()])
