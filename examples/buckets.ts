// The code of docs/buckets.md that runs without a database. examples/bucket-servers/ has the rest.

import assert from 'node:assert/strict'
import { addWinsSet, eventual, mvRegister, pnCounter, quorum } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { memoryBackend } from 'meldkit/quorum'

const schema = { carts: eventual(addWinsSet<string>()), votes: quorum(pnCounter()) }
const db = buckets(schema, { main: memoryBackend() })
await db.carts.change('ann', cart => cart.add('tea'))

// #region resume
const vote = (votes: { increment(): void }) => votes.increment()
let outcome = await db.votes.change('post-1', vote)
if (outcome.kind === 'unknown') outcome = await db.votes.change('post-1', vote, { operation: outcome.operation })
outcome.kind === 'ok' && outcome.value // => 1
// #endregion

// #region repair
const repaired = await db.repair({ onProgress: counts => console.log(`${counts.checked} keys checked`) })
if (repaired.kind !== 'ok') throw new Error(repaired.reason)
// #endregion

// Two regions that reach only their own server.
const [a, b] = [memoryBackend(), memoryBackend()]
const cutOff = () => ({ ...memoryBackend(), inspect: () => Promise.reject(new Error('Unreachable')) })
const drafts = { titles: eventual(mvRegister<string>()) }
const [europe, america] = [buckets(drafts, { eu: a, us: cutOff() }), buckets(drafts, { us: b, eu: cutOff() })]
const reconnected = buckets(drafts, { eu: a, us: b })

// #region siblings
// `titles` is `eventual(mvRegister<string>())`, and the two regions cannot reach each other.
await europe.titles.change('post-1', title => title.set('Tea'))
await america.titles.change('post-1', title => title.set('Coffee'))

const both = await reconnected.titles.read('post-1', { level: 'all' })
both.kind === 'ok' && [...(both.value ?? [])].sort() // => ['Coffee', 'Tea']

const resolved = await reconnected.titles.change('post-1', (title, all = []) => title.set([...all].sort().join(' or ')))
resolved.kind === 'ok' && resolved.value // => ['Coffee or Tea']

// #endregion

// #region copy
import type { AnyCrdt, Edit, Outcome, Value } from 'meldkit'
import type { Bucket } from 'meldkit/buckets'

function must<Value>(outcome: Outcome<Value>): Value {
  if (outcome.kind !== 'ok') throw new Error(outcome.reason)
  return outcome.value
}

async function copy<From extends AnyCrdt, To extends AnyCrdt>(
  from: Bucket<From>,
  to: Bucket<To>,
  write: (edit: Edit<To>, value: Value<From>) => void,
): Promise<void> {
  async function copyKey(key: string): Promise<void> {
    const value = must(await from.read(key, { level: 'all' }))
    if (value === undefined) return
    // A key that has a value was copied by an earlier run.
    must(await to.change(key, (edit, copied) => copied === undefined && write(edit, value), { level: 'all' }))
  }
  let cursor: string | undefined
  do {
    const page = must(await from.list({ level: 'all', limit: 100, cursor }))
    await Promise.all(page.keys.map(copyKey))
    cursor = page.cursor
  } while (cursor !== undefined)
}

const moved = buckets(schema, { eu: memoryBackend(), us: memoryBackend(), ap: memoryBackend() })
await copy(db.votes, moved.votes, (votes, count) => votes.increment(count))
await copy(db.carts, moved.carts, (cart, items) => items.forEach(item => void cart.add(item)))
// #endregion

// The copy has several pages, and a second run changes nothing.
for (let at = 0; at < 250; at++) await db.votes.change(`post ${at}`, votes => votes.increment(at - 5))
for (let run = 0; run < 2; run++) await copy(db.votes, moved.votes, (votes, count) => votes.increment(count))
for (const key of must(await db.votes.list()).keys)
  assert.equal(must(await moved.votes.read(key)), must(await db.votes.read(key)))
assert.deepEqual([...(must(await moved.carts.read('ann')) ?? [])], ['tea'])

const mine = memoryBackend()

// #region laws
import { backendLaws } from 'meldkit/laws'

for (const check of backendLaws({ backend: () => mine })) await check.run()
// #endregion
