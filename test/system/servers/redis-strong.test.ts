// The strong engine on five real Redis servers. Links break, and servers are killed, restarted empty and replaced. A
// checker verifies linearizability.

import { acceptor, randomFrom, randomInt } from 'meldkit'
import { casRegisterModel, checkLinearizable, type HistoryRecorder, historyRecorder, verdictText } from 'meldkit/check'
import { introduceRedis, type RedisInstances, redisStrong, replaceRedis } from 'meldkit/engine/redis'
import { engineLaws } from 'meldkit/laws'
import type { StrongEngine } from 'meldkit/store'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { ServerGroup } from '../../../scripts/servers/group'
import type { ServerNode } from '../../../scripts/servers/process'
import { haveServers } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'
import { redisLink } from '../../../src/adapters/engine/redis-link'
import { identity, memberKeys, type RedisState, sendToMember } from '../../../src/adapters/engine/redis-register'
import { type Network, networkTo } from './support/faults'

const isHere = haveServers('redis')
const names = ['a', 'b', 'c', 'd', 'e']
const deadline = { deadlineMs: 5000 }

const named = (addresses: readonly string[]): RedisInstances =>
  Object.fromEntries(addresses.map((address, at) => [names[at], `redis://${address}`]))

describe.skipIf(!isHere)('five Redis servers keep the laws of engines', () => {
  let group: ServerGroup
  let network: Network
  let instances: RedisInstances
  beforeAll(async () => {
    group = await startRedis()
    network = await networkTo(group.nodes)
    instances = named(network.addresses)
    await introduceRedis(instances)
  })
  afterAll(async () => {
    await network?.close()
    await group?.stop()
  })
  const faults = {
    cut: () => network.faults.cut(),
    stall: () => network.faults.stall(),
    heal: () => network.faults.heal(),
  }
  for (const { name, run } of engineLaws({ strong: () => redisStrong(instances), faults, patienceMs: 30_000 }))
    test(name, run)
})

describe.skipIf(!isHere)('servers that are killed', () => {
  let group: ServerGroup
  let nodes: readonly ServerNode[]
  beforeAll(async () => {
    group = await startRedis()
    nodes = group.nodes
    await introduceRedis(named(nodes.map(({ address }) => address)))
  })
  afterAll(() => group?.stop())

  test('the register stays linearizable while servers are killed and one is replaced', async () => {
    const before = named(nodes.map(({ address }) => address))
    const recorder = historyRecorder()
    const old = race(recorder, before, 'old')
    await old.goOn()
    await nodes[0]?.kill()
    await old.goOn()
    // It restarts empty, and joins under a new name.
    await nodes[0]?.start()
    const by = { name: 'a2', address: before.a as string }
    const after = await replaceRedis({ instances: before, lost: 'a', by })
    expect(Object.keys(after)).toEqual(['b', 'c', 'd', 'e', 'a2'])
    // Some clients use the old members, and some the new ones.
    const fresh = race(recorder, after, 'new')
    await Promise.all([old.goOn(), fresh.goOn()])
    const late = await old.end()
    await Promise.all([nodes[1]?.kill(), nodes[2]?.kill()])
    await fresh.goOn()
    await fresh.end()

    const verdict = checkLinearizable(casRegisterModel(null), recorder.history())
    expect(verdictText(verdict)).toBe('linearizability: ok')
    // Without conflicts, the race would prove little.
    expect(late).toBeGreaterThan(0)
  })

  test('a restarted server does not vote, so losing two more leaves no majority', async () => {
    await nodes[1]?.start()
    const engine = redisStrong(named(nodes.map(({ address }) => address)))
    const read = await engine.read(['x'], { deadlineMs: 5000 })
    expect(read).toMatchObject({ kind: 'failed', reason: expect.stringMatching(/b is new or was restarted/) })
    await engine.close()
  })

  test('introduceRedis refuses servers with data, and replaceRedis must reach the lost one', async () => {
    const instances = named(nodes.map(({ address }) => address))
    await nodes[2]?.start()
    await expect(introduceRedis(instances)).rejects.toThrow(/already holds registers/)
    await nodes[4]?.kill()
    const by = { name: 'e2', address: instances.b as string }
    await expect(replaceRedis({ instances, lost: 'e', by })).rejects.toThrow(/then pass isGone: true/)
    await expect(replaceRedis({ instances, lost: 'e', by: { ...by, name: 'b' } })).rejects.toThrow(/no member has had/)
  })
})

test.skipIf(!isHere)('reads fail after a majority loses its data, unless the old names are forced back', async () => {
  const group = await startRedis(names.slice(0, 3))
  const [a, b, c] = group.nodes as [ServerNode, ServerNode, ServerNode]
  const engine = redisStrong(named(group.nodes.map(({ address }) => address)))
  try {
    await introduceRedis(named(group.nodes.map(({ address }) => address)))
    await c.kill()
    const write = { key: 'x', revision: '0', value: Uint8Array.of(1) }
    expect(await engine.compareAndSet([write], deadline)).toMatchObject({ kind: 'ok', value: { kind: 'swapped' } })
    await Promise.all([a.kill(), b.kill()])
    await Promise.all([a.start(), c.start()])
    expect((await engine.read(['x'], deadline)).kind).toBe('failed')

    // Member names exist to prevent this: an acknowledged write is lost.
    const rename = `${identity} redis.call('SET', KEYS[1], identity(ARGV[1]))`
    for (const [name, { address }] of [['a', a] as const, ['c', c] as const]) {
      const link = redisLink(`redis://${address}`)
      await link.write(['EVAL', rename, 1, memberKeys[0] as string, name], deadline)
      link.close()
    }
    await expect.poll(() => engine.read(['x'], deadline)).toMatchObject({ kind: 'ok', value: [{ value: undefined }] })
  } finally {
    await engine.close()
    await group.stop()
  }
})

// Redis 7 denies all channels by default. A denied PUBLISH would abort the script after the write was accepted.
test.skipIf(!isHere)('a user without permission to publish can still write', async () => {
  const group = await startRedis(names.slice(0, 3))
  const addresses = group.nodes.map(({ address }) => address)
  await introduceRedis(named(addresses))
  for (const address of addresses) {
    const link = redisLink(`redis://${address}`)
    await link.write(['ACL', 'SETUSER', 'quiet', 'on', '>secret', '~*', 'resetchannels', '+@all'], deadline)
    link.close()
  }
  const engine = redisStrong(named(addresses.map(address => `quiet:secret@${address}`)))
  try {
    const write = { key: 'x', revision: '0', value: Uint8Array.of(1) }
    expect(await engine.compareAndSet([write], deadline)).toMatchObject({ kind: 'ok', value: { kind: 'swapped' } })
  } finally {
    await engine.close()
    await group.stop()
  }
})

test('a single Redis server is refused, with advice', () => {
  expect(() => redisStrong({ a: 'redis://127.0.0.1:1' })).toThrow(
    /also with replicas and WAIT. Use more servers, or etcd/,
  )
  expect(() => redisStrong('redis://127.0.0.1:1' as never)).toThrow(/needs three or five independent servers/)
})

test.skipIf(!isHere)('the Lua acceptor responds like the TypeScript acceptor', async () => {
  const group = await startRedis(names.slice(0, 3))
  const link = redisLink(`redis://${group.nodes[0]?.address}`)
  try {
    await introduceRedis(named(group.nodes.map(({ address }) => address)))
    const { initial, answer } = acceptor<RedisState>()
    let state = initial
    let random = randomFrom(7)
    const below = (bound: number) => {
      const [drawn, next] = randomInt(random, bound)
      random = next
      return drawn
    }
    const kinds = new Set<string>()
    for (let at = 0; at < 600; at++) {
      const ballot = { counter: Math.floor(at / 10) + below(4) + 1, proposer: ['a#1', 'a#10', 'B#2', 'b#2'][below(4)]! }
      const value = { value: Uint8Array.of(10, at & 255), version: at, places: at, dropped: 0, rows: [] }
      const next = below(3) === 0 ? { next: { ...ballot, counter: ballot.counter + 1 } } : {}
      const asked =
        below(2) === 0 ? ({ kind: 'prepare', ballot } as const) : ({ kind: 'accept', ballot, value, ...next } as const)
      const expected = answer(state, asked)
      state = expected.state
      expect(await sendToMember(link, 'a', 'x', asked, deadline)).toEqual({ kind: 'ok', value: expected.answer })
      kinds.add(`${asked.kind} ${expected.answer.kind}`)
    }
    expect([...kinds].sort()).toEqual(['accept accepted', 'accept refused', 'prepare promised', 'prepare refused'])
  } finally {
    link.close()
    await group.stop()
  }
})

/** Clients that read and swap three keys until `end` is called. */
function race(recorder: HistoryRecorder, instances: RedisInstances, team: string) {
  const counts = { swapped: 0, changed: 0 }
  let isOver = false
  const clients = [0, 1, 2].map(async at => {
    const engine = redisStrong(instances)
    for (let n = 0; !isOver; n++) await readThenSwap(recorder, engine, `${team}${at}`, `key ${(n + at) % 3}`, counts)
    await engine.close()
  })
  return {
    /** Waits until a dozen more have swapped. */
    async goOn() {
      const before = counts.swapped
      await expect.poll(() => counts.swapped - before).toBeGreaterThanOrEqual(12)
    },
    /** Returns the number of swaps that lost to another writer. */
    async end() {
      isOver = true
      await Promise.all(clients)
      return counts.changed
    },
  }
}

let written = 0

async function readThenSwap(
  recorder: HistoryRecorder,
  engine: StrongEngine,
  who: string,
  key: string,
  counts: { swapped: number; changed: number },
): Promise<void> {
  const reading = recorder.invoke(who, { name: 'read', key })
  const read = await engine.read([key], deadline)
  if (read.kind !== 'ok') {
    recorder.failed(reading)
    return
  }
  const [{ value, revision } = { value: undefined, revision: '' }] = read.value
  const before = value === undefined ? null : Number(Buffer.from(value).toString())
  recorder.ok(reading, { output: before })
  const next = ++written
  const writing = recorder.invoke(who, { name: 'cas', key, input: [before, next] })
  const swap = await engine.compareAndSet([{ key, revision, value: Buffer.from(`${next}`) }], deadline)
  if (swap.kind === 'ok') {
    recorder.ok(writing, { output: swap.value.kind === 'swapped' })
    counts[swap.value.kind]++
  } else recorder[swap.kind](writing)
}
