// Free ports of this machine, below those that the system hands out to whoever connects: so a server that was killed
// finds its own again.

import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'

const lowest = 10_000
const highest = 32_000

/** So many different ones. Nothing holds them: who else takes one in the meantime makes the start fail. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const found = new Set<number>()
  for (let attempt = 0; found.size < count; attempt++) {
    if (attempt === 10_000)
      throw new Error(`Found ${found.size} free ports of ${count} between ${lowest} and ${highest}.`)
    const port = randomInt(lowest, highest)
    if (await isFree(port)) found.add(port)
  }
  return [...found]
}

async function isFree(port: number): Promise<boolean> {
  const probe = createServer().listen(port, '127.0.0.1')
  try {
    await once(probe, 'listening')
  } catch {
    return false
  }
  probe.close()
  await once(probe, 'close')
  return true
}
