// Members, servers on a relay engine and unrelated servers: a change counts once, whichever of them it reaches.

import { causal, eventual, pnCounter } from 'meldkit'
import { type Receipt, rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import type { OpenOptions } from '../../../support/world/world'
import { type Story, story, variants } from '../stories'

describe.each(variants)('%s', (_, of, schema, hasRoles) => {
  const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No bad tags' })
  const forbidden = (client: { transaction: (...args: never[]) => never }) =>
    client.transaction(
      of as never,
      ((edit: { tags: Set<string>; total: { increment: (by: number) => void } }) => {
        edit.tags.add('bad')
        edit.total.increment(100)
      }) as never,
    )

  /** Opens the servers `a` and `b`, of which `b` dials `a`. */
  async function pair(w: Story, options: (name: string) => OpenOptions) {
    const [atA, atB] = [w.address(), w.address()]
    const between = atA.line()
    const a = await w.serve(schema, { replica: 'a', peers: [atA], rules, ...options('a') })
    const b = await w.serve(schema, { replica: 'b', peers: [atB, between], rules, ...options('b') })
    await w.pass(500)
    return { a, b, atA, atB, between }
  }
  const asMembers = () => ({ members: ['a', 'b'], authorize: () => true })

  test(
    'a member accepts alone, but a rejection waits for all members, with a warning',
    story(hasRoles, async w => {
      const { a, b, atA, between } = await pair(w, asMembers)
      const client = await w.open(schema, { peers: [atA.line()] })
      between.cut()
      const first = client.total.change(total => total.increment())
      expect(await w.reached(first)).toBe('ok')
      const bad = forbidden(client as never)
      const later = client.total.change(total => total.increment(2))
      await w.pass(60_000)
      expect([a.total.value, client.status().server.pending, w.rejections]).toEqual([1, 2, []])
      expect([...new Set(w.warnings)]).toEqual([expect.stringContaining('wait for "b"')])
      expect(await w.reached(first, 'majority')).toBe('unknown')
      between.heal()
      const outcomes = [await w.reached(bad), await w.reached(later, 'all'), await w.reached(first, 'all')]
      expect(outcomes).toEqual(['failed', 'ok', 'ok'])
      expect([a, b, client].map(store => [store.total.value, store.tags.value.size])).toEqual(Array(3).fill([3, 0]))
    }),
  )

  test(
    'text next to content that only an unreachable member has waits for it',
    { tags: ['slow'] },
    story(hasRoles, async w => {
      const authorize = (_: unknown, { name }: { name: string }) => name !== 'ann' || { write: ['note'] }
      const { a, b, atA, atB, between } = await pair(w, () => ({ ...asMembers(), authorize }))
      const [toA, toB] = [atA.line(), atB.line()]
      toB.cut()
      const ann = await w.open(schema, { replica: 'ann', peers: [toA, toB] })
      between.cut()
      // Ann may not restore the cells, and they take several round trips to arrive.
      a.transaction(of, ({ note, cells }) => {
        note.insert(0, 'there')
        for (let i = 0; i < 12_000; i++) cells.set(`${i}`, i)
      })
      await w.pass(1000)
      toA.cut()
      const receipt = ann.note.change(note => note.insert(5, '!'))
      toB.heal()
      await w.pass(40_000)
      between.latencyMs = 400
      between.heal()
      await w.pass(20_000)
      expect([await w.reached(receipt), ...[a, b, ann].map(({ note }) => note.value)]).toEqual([
        'ok',
        'there!',
        'there!',
        'there!',
      ])
    }),
  )

  test(
    'a change that one member accepts is not rejected by another one with stricter rules',
    slow,
    story(hasRoles, async w => {
      const limit = rulesOf(schema, { total: ({ after }) => after <= 10 || 'Too much' })
      const { a, b, atA, atB, between } = await pair(w, () => ({ ...asMembers(), rules: limit }))
      const [toA, toB] = [atA.line(), atB.line()]
      toB.cut()
      const client = await w.open(schema, { peers: [toA, toB] })
      await w.pass(500)
      between.cut()
      const other = await w.open(schema, { name: 'other', peers: [atB.line()] })
      other.total.change(total => total.increment(6))
      await w.pass(500)
      const receipt = client.total.change(total => total.increment(5))
      expect(await w.until(() => a.total.value === 5)).toBe(true)
      toA.cut()
      toB.heal()
      await w.pass(5000)
      between.heal()
      await w.pass(10_000)
      expect([await w.reached(receipt, 'all'), w.rejections]).toEqual(['ok', []])
      expect([a, b, client, other].map(({ total }) => total.value)).toEqual([11, 11, 11, 11])
    }),
  )

  test(
    'a client with a lost change that it may not restore waits only briefly once the members have met',
    story(hasRoles, async w => {
      const disk = w.disk()
      const authorize = (_: unknown, { name }: { name: string }) => name !== 'ann' || { write: ['total'] }
      const options = { members: ['a', 'b'], authorize }
      const { a, atA, between } = await pair(w, name => ({ ...options, ...(name === 'a' && { disk }) }))
      const client = await w.open(schema, { replica: 'ann', peers: [atA.line()] })
      await w.pass(500)
      between.cut()
      disk.delayMs = 5000
      a.tags.change(tags => tags.add('lost'))
      expect(await w.until(() => client.tags.value.has('lost'))).toBe(true)
      w.crash(a)
      disk.delayMs = 2
      await w.serve(schema, { ...options, replica: 'a', peers: [atA], disk })
      await w.pass(2000)
      between.heal()
      expect(await w.reached(client.total.change(total => total.increment()))).toBe('ok')
    }),
  )

  /** Opens two servers on one stream. Only `a` has the rules. */
  async function onRelay(w: Story, errors: unknown[]) {
    const stream = w.relay()
    const open = async (replica: string) => {
      const [at, relay] = [w.address(), stream.line()]
      const options = {
        replica,
        members: [replica],
        peers: [at],
        relay,
        onError: (error: unknown) => errors.push(error),
      }
      return { at, relay, store: await w.serve(schema, { ...options, ...(replica === 'a' && { rules }) }) }
    }
    return [await open('a'), await open('b')] as const
  }

  test(
    'servers on a relay engine agree about a rejection, although the client switches to the one that would accept',
    story(hasRoles, async w => {
      const [a, b] = await onRelay(w, w.errors)
      const [toA, toB] = [a.at.line(), b.at.line()]
      toB.cut()
      const client = await w.open(schema, { peers: [toA, toB] })
      await w.pass(500)
      const bad = forbidden(client as never)
      const later = client.total.change(total => total.increment(2))
      await w.pass(2100)
      toA.cut()
      toB.heal()
      await w.pass(20_000)
      expect([await w.reached(bad), await w.reached(later)]).toEqual(['failed', 'ok'])
      for (const store of [a.store, b.store, client]) expect([store.total.value, store.tags.value.size]).toEqual([2, 0])
    }),
  )

  test(
    'a receipt fails if another server rejects the change while its own server is still saving the same rejection',
    slow,
    story(hasRoles, async w => {
      const [stream, tabs, slow] = [w.relay(), w.channel(), w.disk()]
      const open = async (replica: string, disk = w.disk()) => {
        const [at, relay] = [w.address(), stream.line()]
        await w.serve(schema, { replica, members: [replica], peers: [at], relay, rules, disk })
        return w.open(schema, { name: `at ${replica}`, peers: [tabs, at.line()] })
      }
      const [a, b] = [await open('a', slow), await open('b')]
      await w.pass(500)
      slow.delayMs = 20_000
      const verdict = (forbidden(a as never) as Receipt).reached('accepted')
      // The other tab submits the change too, once it has waited long enough for its author.
      expect((await w.wait(verdict)).kind).toBe('failed')
      await w.pass(60_000)
      expect([a.total.value, b.total.value]).toEqual([0, 0])
    }),
  )

  test(
    'servers that decide differently during a partition report it, and all replicas converge',
    slow,
    story(hasRoles, async w => {
      const errors: unknown[] = []
      const [a, b] = await onRelay(w, errors)
      const [toA, toB] = [a.at.line(), b.at.line()]
      toB.cut()
      const client = await w.open(schema, { peers: [toA, toB] })
      const readers = [
        await w.open(schema, { name: 'at a', peers: [a.at.line()] }),
        await w.open(schema, { name: 'at b', peers: [b.at.line()] }),
      ]
      await w.pass(500)
      b.relay.cut()
      forbidden(client as never)
      await w.pass(100)
      // The verdict of `a` does not reach the client.
      toA.latencyMs = 8000
      await w.pass(4000)
      toA.cut()
      toB.heal()
      expect(await w.until(() => b.store.total.value === 100)).toBe(true)
      b.relay.heal()
      await w.pass(60_000)
      expect(errors.map(String)).toContainEqual(expect.stringContaining('decided differently'))
      expect(await w.reached(client.total.change(total => total.increment()))).toBe('ok')
      await w.pass(1000)
      const values = [a.store, b.store, client, ...readers].map(({ total, tags }) => [total.value, [...tags.value]])
      expect(values).toEqual(Array(5).fill(values[0]))
    }),
  )

  test(
    'a server on a relay engine refuses the changes of ten earlier sessions of a reader at once',
    slow,
    story(hasRoles, async w => {
      const server = await w.serve(schema, { relay: w.relay().line(), authorize: () => ({ write: [] }) })
      const [line, disk] = [w.at.line(), w.disk()]
      line.cut()
      for (let session = 0; session < 10; session++) {
        const earlier = await w.open(schema, { replica: `session${session}`, disk, peers: [line] })
        earlier.total.change(total => total.increment())
        await w.close(earlier)
      }
      line.heal()
      const client = await w.open(schema, { replica: 'last', disk, peers: [line] })
      await w.pass(5000)
      const results = [server.total.value, client.total.value, client.status().server.pending, w.rejections.length]
      expect(results).toEqual([0, 0, 0, 10])
    }),
  )

  test(
    'a client of two servers on a relay submits a change again that both lack, also if it has a read list',
    slow,
    story(hasRoles, async w => {
      const [stream, disk, atA, atB] = [w.relay(), w.disk(), w.address(), w.address()]
      const [relayOfA, toB] = [stream.line(), atB.line()]
      const authorize = () => ({ read: ['total'], write: ['total'] })
      const serveA = () =>
        w.serve(schema, { replica: 'a', members: [], peers: [atA], relay: relayOfA, disk, authorize })
      const crashing = await serveA()
      const b = await w.serve(schema, { replica: 'b', members: [], peers: [atB], relay: stream.line(), authorize })
      toB.cut()
      const client = await w.open(schema, { peers: [atA.line(), toB] })
      await w.pass(1000)
      toB.heal()
      await w.pass(5000)
      disk.delayMs = 5000
      relayOfA.cut()
      expect(await w.reached(client.total.change(total => total.increment()))).toBe('ok')
      w.crash(crashing)
      disk.delayMs = 2
      relayOfA.heal()
      const a = await serveA()
      await w.pass(60_000)
      expect([a, b, client].map(({ total }) => total.value)).toEqual([1, 1, 1])
    }),
  )

  test(
    'a client of two unrelated servers passes changes on, and a server warns once when it refuses them',
    slow,
    story(hasRoles, async w => {
      const [atA, atB] = [w.address(), w.address()]
      const a = await w.serve(schema, { replica: 'a', members: [], peers: [atA] })
      const b = await w.serve(schema, { replica: 'b', members: [], peers: [atB], rules })
      const client = await w.open(schema, { peers: [atA.line(), atB.line()] })
      await w.pass(500)
      for (const store of [a, b, client]) store.total.change(total => total.increment())
      await w.pass(2000)
      expect([a, b, client].map(({ total }) => total.value)).toEqual([3, 3, 3])
      for (const tag of ['bad', 'next']) {
        a.tags.change(tags => tags.add(tag))
        await w.pass(2000)
      }
      expect([b.tags.value.size, client.tags.value.size]).toEqual([0, 2])
      expect(w.warnings).toEqual([expect.stringContaining('refuses them: No bad tags')])
    }),
  )
})

test(
  'a member restores a part of both guarantees from one client',
  story(true, async w => {
    const schema = {
      likes: eventual(pnCounter()),
      votes: causal(pnCounter()),
      secret: eventual(pnCounter()),
      hidden: causal(pnCounter()),
    }
    const authorize = (_: unknown, { name }: { name: string }) =>
      name === 'client' ? { read: ['likes', 'votes'], write: ['likes', 'votes'] } : true
    const options = { replica: 'a', members: ['a', 'b'], authorize }
    const between = w.at.line()
    between.cut()
    const crashing = await w.serve(schema, options)
    const b = await w.serve(schema, { ...options, replica: 'b', peers: [between] })
    const client = await w.open(schema, { replica: 'client', peers: [w.at.line()] })
    crashing.likes.change(likes => likes.increment())
    crashing.votes.change(votes => votes.increment())
    await w.pass(1000)
    w.crash(crashing)
    between.heal()
    const a = await w.serve(schema, options)
    await w.pass(20_000)
    expect([a, b, client].map(({ likes, votes }) => [likes.value, votes.value])).toEqual(Array(3).fill([1, 1]))
  }),
)

test.each([
  ['a member', ['a', 'b']],
  ['an edge', ['a']],
])(
  '%s takes the only copy of a missing field while the other server is unreachable',
  slow,
  story(true, async (w, _: string, members: string[]) => {
    const [, , schema] = variants[0]!
    const authorize = (_: unknown, { name }: { name: string }) =>
      name === 'guest' ? { read: ['total'], write: ['total'] } : members.includes(name) || { write: true }
    const options = { replica: 'a', members, authorize }
    const [atB, between] = [w.address(), w.at.line()]
    const [toA, toB] = [w.at.line(), atB.line()]
    for (const line of [between, toB]) line.cut()
    const crashing = await w.serve(schema, options)
    const ann = await w.open(schema, { peers: [toA, toB] })
    await w.open(schema, { replica: 'guest', peers: [w.at.line()] })
    crashing.transaction('eventual', ({ tags, total }) => [tags.add('kept'), total.increment()])
    await w.pass(1000)
    toA.cut()
    w.crash(crashing)
    between.heal()
    const a = await w.serve(schema, options)
    const b = await w.serve(schema, { ...options, replica: 'b', peers: [atB, between] })
    await w.pass(10_000)
    expect([b.total.value, b.tags.value.size]).toEqual([1, 0])
    between.cut()
    toB.heal()
    await w.pass(60_000)
    between.heal()
    await w.pass(60_000)
    expect([a, b, ann].map(({ tags, total }) => [total.value, ...tags.value])).toEqual(Array(3).fill([1, 'kept']))
  }),
)
