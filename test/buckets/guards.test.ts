// Stored data that does not fit the client: another schema, another list of servers, large values and foreign data.

import { addWinsSet, eventual, lwwRegister, orMap, pnCounter, quorum, strong, struct, text } from 'meldkit'
import { type BucketSchema, buckets } from 'meldkit/buckets'
import { added, evolve, inside, mapped, renamed } from 'meldkit/schema'
import { describe, expect, test } from 'vitest'
import { okValue, seeded, upTo } from '../quorum/support/kv'
import { slow } from '../support/depth'
import { errorNaming, naming } from '../support/naming'
import { testServers } from './support/test-servers'

const guarantees = Object.entries({ eventual, quorum, strong }) as [string, typeof eventual][]
const setups = guarantees.flatMap(([name, declare]) => [1, 3].map(count => [name, count, declare] as const))
const serversOf = (count: number) => testServers(['eu', 'us', 'ap'].slice(0, count))
const failure = (...facts: [string, ...string[]]) => ({
  kind: 'failed',
  reason: expect.stringMatching(naming(...facts)),
})
const add = (counter: { increment(): void }) => counter.increment()

/** Returns the outcomes of all methods on a stored and a new key. */
async function tryAll(db: ReturnType<typeof buckets<BucketSchema, Record<string, never>>>) {
  const bucket = db.things!
  const onKey = (key: string) => [bucket.read(key), bucket.change(key, () => {}), bucket.delete(key)]
  return Promise.all([...onKey('k'), ...onKey('new'), bucket.list(), db.repair()])
}

describe.each(setups)('%s on %i servers', (name, count, declare) => {
  const Post = struct({ title: lwwRegister(''), likes: pnCounter() })

  async function filled() {
    const world = serversOf(count)
    const db = buckets({ things: declare(Post) }, world.backends())
    await (await db.things.change('k', post => post.title.set('Hello'))).done
    okValue(await db.repair())
    return { ...world, db }
  }

  test.each([
    ['type of "things" is struct, but the schema has addWinsSet', declare(addWinsSet())],
    ['type of "things.likes" is pnCounter, but the schema has text', declare(struct({ likes: text() }))],
    ['guarantee of "things"', name === 'strong' ? eventual(Post) : strong(Post)],
    ['guarantee of "things"', name === 'quorum' ? eventual(Post) : quorum(Post)],
  ])('every call fails and changes nothing if the stored %s', async (fact, things) => {
    const { backends, snapshot } = await filled()
    const before = snapshot()
    for (const outcome of await tryAll(buckets<BucketSchema, never>({ things }, backends() as never)))
      expect(outcome).toMatchObject(failure(fact))
    expect(snapshot()).toEqual(before)
  })

  test.each(['added', 'added first', 'two added first', 'replaced', 'removed'])(
    'every call fails and changes nothing after a server was %s',
    async how => {
      const { backends, snapshot } = await filled()
      const fresh = testServers(['new', 'newer'])
      const { eu, ...rest } = backends()
      const { new: one, newer: two } = fresh.backends()
      const lists: Record<string, object> = {
        added: { eu, ...rest, one },
        'added first': { one, eu, ...rest },
        'two added first': { one, two, eu, ...rest },
        replaced: count === 1 ? { renamed: eu } : { one, ...rest },
        removed: count === 1 ? { renamed: eu } : rest,
      }
      const before = snapshot()
      const db = buckets<BucketSchema, never>({ things: declare(Post), other: declare(Post) }, lists[how] as never)
      for (const outcome of [...(await tryAll(db)), await db.other!.change('k', post => post.likes.increment())])
        expect(outcome).toMatchObject(failure('list of servers has changed', '"eu"'))
      expect([snapshot(), fresh.snapshot()]).toEqual([before, [new Map(), new Map()]])
    },
  )

  test('a bucket with the wrong type does not stop other buckets', async () => {
    const { backends } = await filled()
    const db = buckets({ things: declare(text()), likes: declare(pnCounter()) }, backends())
    expect([(await db.things.read('k')).kind, okValue(await db.likes.change('k', add))]).toEqual(['failed', 1])
  })

  test('old and new versions of a struct keep each other’s fields', async () => {
    const { backends, db: old } = await filled()
    const Tagged = struct({ title: lwwRegister(''), tags: orMap(struct({ note: text() })) })
    const next = buckets({ things: declare(Tagged) }, backends())
    okValue(await next.things.change('k', post => post.tags.at('tea').note.insert(0, 'green')))
    expect(okValue(await old.things.change('k', post => post.likes.increment()))).toEqual({ title: 'Hello', likes: 1 })
    okValue(await old.repair())
    okValue(await next.things.change('k', post => post.title.set('Hi')))
    expect(okValue(await next.things.read('k'))?.tags.get('tea')).toEqual({ note: 'green' })
    expect(okValue(await old.things.read('k'))).toEqual({ title: 'Hi', likes: 1 })
    await old.things.delete('k')
    expect(okValue(await next.things.change('k', post => post.title.set('New')))?.tags.size).toBe(0)
  })

  test('a migration renames a bucket and converts its fields', async () => {
    const { backends, db: old } = await filled()
    const toUpper = { to: (title: string) => title.toUpperCase(), back: (title: string) => title.toLowerCase() }
    const second = evolve({ things: declare(Post) }, { posts: inside('things', { heading: mapped('title', toUpper) }) })
    const { posts } = buckets(evolve(second, { posts: inside('posts', { votes: renamed('likes') }) }), backends())
    expect(okValue(await posts.change('k', post => post.votes.increment()))).toEqual({ heading: 'HELLO', votes: 1 })
    await posts.change('k', post => post.heading.set('BYE'))
    expect(okValue(await old.things.read('k'))).toEqual({ title: 'bye', likes: 1 })
  })

  test.each([
    ['stored', (notes: { insert(at: number, text: string): void }) => notes.insert(0, randomText(400_000))],
    ['compressed', (notes: { insert(at: number, text: string): void }) => notes.insert(0, 'x'.repeat(300_000))],
  ])('a change that makes a value too large fails, and changes nothing (%s)', slow, async (_, recipe) => {
    const { notes } = buckets({ notes: declare(text()) }, serversOf(count).backends())
    await notes.change('k', note => note.insert(0, 'Hello'))
    expect(await notes.change('k', recipe)).toMatchObject(failure('too large', '262144', 'sizeMax'))
    expect(okValue(await notes.read('k'))).toBe('Hello')
  })
})

function randomText(length: number): string {
  const random = seeded(length)
  return Array.from({ length }, () => String.fromCharCode(33 + Math.floor(random() * 90))).join('')
}

test('the order of the servers does not count', async () => {
  const { backends } = testServers()
  for (const [name, declare] of guarantees)
    for (const [at, order] of ['eu us ap', 'ap us eu', 'us eu ap'].entries()) {
      const db = buckets({ [name]: declare(pnCounter()) }, backends(order.split(' ')))
      expect(okValue(await db[name]!.change('k', add, { level: 'all' }))).toBe(at + 1)
    }
})

test('a repair restores the manifest of an emptied server, so a wrong type is still refused', async () => {
  const { backends, servers } = testServers()
  const schemaOf = (type: never) => Object.fromEntries(guarantees.map(([name, declare]) => [name, declare(type)]))
  const db = buckets(schemaOf(pnCounter() as never), backends())
  for (const [name] of guarantees) await (await db[name]!.change('k', add)).done
  for (const server of Object.values(servers)) {
    okValue(await db.repair())
    server.empty()
  }
  const wrong = buckets(schemaOf(text() as never), backends())
  for (const [name] of guarantees)
    expect(await wrong[name]!.change('new', () => {})).toMatchObject(failure('stored type'))
})

test('migrations that buckets cannot run are refused', () => {
  const { backends } = testServers()
  const first = { name: eventual(lwwRegister('')) }
  const derived = evolve(first, { slug: added(eventual(lwwRegister('')), { from: ['name'], initial: it => it.name }) })
  expect(() => buckets(derived, backends())).toThrow(errorNaming('schema', 'slug', 'default'))
  const impossible = evolve(first, { title: renamed('missing' as 'name') })
  expect(() => buckets(impossible, backends())).toThrow(errorNaming('schema', 'missing'))
})

test('a key that merging has made too large can be read, repaired, shrunk and deleted, but cannot grow', async () => {
  const { backends, servers } = testServers()
  const schema = { carts: eventual(orMap(pnCounter())) }
  const at = (...reached: string[]) => buckets(schema, backends(reached), { sizeMax: 2000 })
  for (const region of ['eu', 'us', 'ap'])
    okValue(
      await at(region).carts.change('k', cart =>
        upTo(40).map(n => cart.at(`${randomText(20 + n).slice(-20)}${region}`).increment()),
      ),
    )
  const db = at('eu', 'us', 'ap')
  expect(okValue(await db.repair()).copied).toBe(1)
  const items = [...okValue(await db.carts.read('k'))!.keys()]
  expect(items).toHaveLength(120)
  expect(await db.carts.change('k', cart => cart.at('tea').increment())).toMatchObject(failure('too large'))
  // After a restart, the removal also adds a writer.
  servers.eu!.generation++
  expect(okValue(await db.carts.change('k', cart => cart.delete(items[0]!)))?.size).toBe(119)
  servers.eu!.generation++
  okValue(await db.carts.delete('k'))
  expect(okValue(await db.carts.read('k', { level: 'all' }))).toBeUndefined()
})

describe('data of another program', () => {
  const schema = { things: eventual(pnCounter()) }

  test.each(['~b/things/k', '~buckets'])('is reported and never overwritten: %s', async key => {
    const { backends, servers } = testServers(['eu'])
    servers.eu!.texts.set(key, 'hello')
    const db = buckets(schema, backends())
    for (const outcome of [await db.things.change('k', add), await db.things.delete('k'), await db.things.read('k')])
      expect(outcome).toMatchObject(failure('eu', 'did not write'))
    expect(servers.eu!.texts.get(key)).toBe('hello')
  })

  test('damaged records and manifests fail a call, or are read correctly', slow, async () => {
    const { backends, servers } = testServers(['eu'])
    const { texts } = servers.eu!
    await buckets(schema, backends()).things.change('k', counter => counter.increment(7))
    const random = seeded(1)
    const below = (count: number) => Math.floor(random() * count)
    const kinds = new Set<string>()
    for (const _ of upTo(400)) {
      const [key, good] = [...texts][below(2)]!
      const at = below(good.length)
      const inserted = ['', ' ', '9'.repeat(20), '[', '"', 'null,', 'A', '-', '\n'][below(9)]
      texts.set(key, good.slice(0, at) + inserted + good.slice(at + below(4)))
      const outcome = await buckets(schema, backends()).things.read('k')
      if (outcome.kind === 'ok') expect(outcome.value).toBe(7)
      kinds.add(outcome.kind)
      texts.set(key, good)
    }
    expect([...kinds].sort()).toEqual(['failed', 'ok'])
  })
})
