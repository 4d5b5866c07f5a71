// A rate limit with one key for each minute, for docs/buckets.md and docs/types/counters.md.

// #region expiry
import { eventual, pnCounter } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { memoryBackend } from 'meldkit/quorum'

const db = buckets({ hits: eventual(pnCounter()) }, { main: memoryBackend() }, { expire: { hits: '2m' } })

const minute = Math.floor(Date.now() / 60_000)
const hits = await db.hits.change(`ann/${minute}`, count => count.increment())
console.log(hits.kind === 'ok' ? hits.value : hits.reason) // prints 1
// #endregion
