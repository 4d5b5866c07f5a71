// Real stores agree with the model of `checkInvariant`: its violations happen, and its advice prevents them.
// @module-tag slow

import fc from 'fast-check'
import { addWinsSet, causal, eventual, quorum, register, type Schema, session, strong, struct } from 'meldkit'
import { checkInvariant, plainOf } from 'meldkit/laws'
import { open, type Store } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { afterEach, expect, test } from 'vitest'
import { byDepth } from '../../../support/depth'
import { guarantees } from './guarantee-rules'
import { bailis, type KnownRule } from './rules'

const members = ['a', 'b', 'c']
const opened: { close(): Promise<void> }[] = []
afterEach(() => Promise.all(opened.splice(0).map(store => store.close())))

async function cluster<S extends Schema>(schema: S) {
  const hub = inProcessHub({ reconnectMs: 1 })
  const start = (replica: string) => open(schema as Schema, { replica, members, peers: [hub.transport(replica)] })
  const stores = await Promise.all(members.map(start))
  opened.push(...stores)
  await Promise.all(stores.map(store => store.synced()))
  return { hub, stores: stores as unknown as [Store<S>, Store<S>, Store<S>] }
}

const set = () => addWinsSet<string>()
const reportOf = (name: string) =>
  (({ ...bailis, ...guarantees })[name] as KnownRule).check({ histories: 100, prefixMax: 120 })
const okValue = <T>(outcome: { kind: string; value?: T }): T => {
  expect(outcome.kind).toBe('ok')
  return outcome.value as T
}

test.each([
  ['quorum does not keep a limit', quorum, 3],
  ['strong keeps a limit', strong, 2],
] as const)('%s', async (name, declare, size) => {
  const { stores } = await cluster({ guests: declare(set()) as ReturnType<typeof strong<ReturnType<typeof set>>> })
  await Promise.all(
    stores.map((store, i) => store.guests.change(guests => void (guests.size < 2 && guests.add(`guest ${i}`)))),
  )
  expect(okValue(await stores[0].guests.read()).size).toBe(size)
  expect(reportOf(name).kind).toBe(size > 2 ? 'violated' : 'holds')
})

test('separate strong registers allow write skew, and the advised group does not', async () => {
  expect(reportOf('separate strong registers allow write skew').together).toEqual(['a', 'b'])
  const [one, two] = (await cluster({ a: strong(register(1)), b: strong(register(0)) })).stores
  const [a, b] = [okValue(await two.a.read()), okValue(await one.b.read())]
  const left = [
    await one.a.update(own => (own + b > 0 ? own - 1 : own)),
    await two.b.update(own => (a + own > 0 ? own - 1 : own)),
  ]
  expect(left.map(okValue)).toEqual([0, -1])

  const { stores } = await cluster({ a: strong(register(1), { group: 'g' }), b: strong(register(0), { group: 'g' }) })
  await Promise.all([
    stores[0].update(['a', 'b'], ({ a, b }) => (a + b > 0 ? { a: a - 1 } : {})),
    stores[1].update(['a', 'b'], ({ a, b }) => (a + b > 0 ? { b: b - 1 } : {})),
  ])
  expect(okValue(await stores[2].a.read()) + okValue(await stores[2].b.read())).toBe(0)
})

test('a store cannot change a group of sets together, but it can change the advised struct', async () => {
  expect(reportOf('a group does not make strong sets atomic').story).toContain('strong(struct({ left, right }))')
  const grouped = await cluster({ left: strong(set(), { group: 'g' }), right: strong(set(), { group: 'g' }) })
  await expect(grouped.stores[0].update(['left', 'right'] as never, () => ({}))).rejects.toThrow('strong registers')

  const [a, b, c] = (await cluster({ company: strong(struct({ departments: set(), staffed: set() })) })).stores
  await a.company.change(({ departments }) => departments.add('sales'))
  await Promise.all([
    a.company.change(({ departments, staffed }) => void (departments.has('sales') && staffed.add('sales'))),
    b.company.change(({ departments, staffed }) => void (staffed.has('sales') || departments.delete('sales'))),
  ])
  const { departments, staffed } = okValue(await c.company.read())
  expect([...staffed]).toEqual([...departments])
})

test('every state that stores show under partitions is one that the search visits', async () => {
  const schema = { posts: causal(set()), replies: session(set()), tags: eventual(set()) }
  const visited = new Set<string>()
  const input = fc.constantFrom('x', 'y')
  checkInvariant(schema, {
    operations: {
      post: { input, run: ({ posts, tags }, id) => [posts.add(id), tags.add('new')] },
      reply: { input, run: ({ posts, replies }, id) => posts.has(id) && replies.add(id) },
    },
    invariant: values => visited.add(JSON.stringify(plainOf(values))).size > 0,
    prefixMax: 0,
    histories: 1000,
  })
  // Each id has no post, a post, or a post and a reply. The tag is there or not.
  expect(visited.size).toBe(3 * 3 * 2)

  const shown = new Set<string>()
  const step = fc.tuple(fc.constantFrom('post', 'reply', 'reply', 'cut', 'heal'), fc.nat(2), input)
  for (const steps of fc.sample(fc.array(step, { minLength: 8 }), { seed: 1, numRuns: byDepth(5, 30, 300) })) {
    const { hub, stores } = await cluster(schema)
    for (const store of stores) store.subscribe(() => shown.add(JSON.stringify(plainOf(store.value))))
    for (const [kind, at, id] of steps) {
      const store = stores[at] as Store<typeof schema>
      if (kind === 'cut' || kind === 'heal') hub[kind](members[at] as string, members[(at + 1) % 3] as string)
      if (kind === 'reply') store.transaction('causal', ({ posts, replies }) => posts.has(id) && replies.add(id))
      if (kind === 'post') {
        store.posts.change(posts => posts.add(id))
        store.tags.change(tags => tags.add('new'))
      }
      await new Promise(resolve => setTimeout(resolve, 2))
    }
  }
  expect(shown.size).toBeGreaterThan(5)
  expect([...shown].filter(state => !visited.has(state))).toEqual([])
})
