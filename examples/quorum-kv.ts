// The first example of docs/quorums.md, its retry, its listing, its repair and its purge.

// #region first
import { memoryBackend, quorumKv } from 'meldkit/quorum'

const kv = quorumKv<number>({ a: memoryBackend(), b: memoryBackend(), c: memoryBackend() }, { read: 2, write: 2 })
await kv.put('visits', 41)
await kv.update('visits', (count = 0) => count + 1)

const visits = await kv.get('visits')
console.log(visits.kind === 'ok' ? visits.value : visits.reason) // prints 42
// #endregion
visits.kind === 'ok' && visits.value // => 42

// #region resume
const add = (count = 0) => count + 1
let outcome = await kv.update('visits', add, { deadline: '2s' })
if (outcome.kind === 'unknown') outcome = await kv.update('visits', add, { operation: outcome.operation })
// #endregion
outcome.kind === 'ok' && outcome.value // => 43

for (const name of ['ann', 'bob', 'eve']) await kv.put(`score:${name}`, 0)

const keys: string[] = []
let cursor: string | undefined
do {
  const page = await kv.list({ prefix: 'score:', limit: 2, cursor })
  if (page.kind !== 'ok') throw new Error(page.reason)
  keys.push(...page.value.keys)
  cursor = page.value.cursor
} while (cursor !== undefined)
keys // => ['score:ann', 'score:bob', 'score:eve']

const repaired = await kv.repair()
// The value has the names of the restored servers.
repaired.kind === 'ok' && repaired.value // => []

// #region purge
await kv.delete('score:eve')

// In a scheduled job:
const purged = await kv.purge({ grace: '1d' })
purged.kind === 'ok' && purged.value // => { removed: 0, waiting: 1 }
// #endregion
