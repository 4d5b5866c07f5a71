// The code of docs/buckets.md for several regions. REDIS_EU, REDIS_US and PG_AP are the URLs of three servers.

// #region regions
import { Redis } from 'ioredis'
import { addWinsSet, eventual, pnCounter, quorum, register, strong } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { postgresBackend, redisBackend } from 'meldkit/quorum'
import pg from 'pg'

const [eu, us] = [new Redis(process.env.REDIS_EU!), new Redis(process.env.REDIS_US!)]
const ap = new pg.Pool({ connectionString: process.env.PG_AP }).on('error', console.error)

const db = buckets(
  { carts: eventual(addWinsSet<string>()), votes: quorum(pnCounter()), seats: strong(register('free')) },
  { eu: redisBackend(eu), us: redisBackend(us), ap: postgresBackend(ap) }, // the nearest first
)
const added = await db.carts.change('ann', cart => cart.add('tea')) // works while one server is reachable
await db.votes.change('post-1', votes => votes.increment()) // needs two
const votes = await db.votes.read('post-1', { level: 'all' })
// #endregion

await added.done
await Promise.all([eu.quit(), us.quit(), ap.end()])

export { added, votes }
