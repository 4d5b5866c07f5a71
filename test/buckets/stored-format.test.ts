// Pins the stored format: golden/servers.json has the texts of one server and of three, and must never be rewritten.

import { addWinsSet, eventual, pnCounter, quorum, strong, struct, text, toPlain } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { expect, test } from 'vitest'
import { okValue, upTo } from '../quorum/support/kv'
import golden from './golden/servers.json'
import { testServers } from './support/test-servers'

const Post = struct({ title: text(), likes: pnCounter(), tags: addWinsSet<number>() })
const schema = { eventual: eventual(Post), quorum: quorum(Post), strong: strong(Post) }

test.each(golden)('stored keys are read and changed, and deleted ones are freed: %#', async stored => {
  const { servers, backends } = testServers(Object.keys(stored))
  for (const [name, texts] of Object.entries(stored)) servers[name]!.texts = new Map(Object.entries(texts))
  const db = buckets(schema, backends())
  for (const bucket of [db.eventual, db.quorum, db.strong]) {
    const changed = okValue(await bucket.change('kept', post => post.likes.increment()))
    expect(toPlain(changed)).toEqual({ title: 'cba', likes: 4, tags: new Set([0, 1, 2]) })
    expect(okValue(await bucket.list()).keys).toEqual(['kept'])
  }
  for (const _ of upTo(5)) {
    // More than the grace, and later than the stored times whatever this machine's date is.
    for (const server of Object.values(servers)) server.skewMs += 1e11
    okValue(await db.repair())
  }
  for (const server of Object.values(servers)) expect(server.keys()).toHaveLength(3)
})
