// The CASPaxos proposer of the Redis engine, on members in memory. test/system/servers runs the Lua acceptor.

import { majorities } from 'meldkit/quorum'
import { expect, test } from 'vitest'
import type { RedisLink } from '../../../src/adapters/engine/redis-link'
import {
  bytesOf,
  type MemberRequest,
  memberKeys,
  redisRegisters,
  sendToMember,
  stateOf,
} from '../../../src/adapters/engine/redis-register'
import { ok } from '../../../src/core/base/outcome'
import { ballotOf, noBallot } from '../../../src/quorum/protocols/acceptor'
import { inVirtualTime } from '../../support/virtual-time'

const deadline = { deadlineMs: 30_000 }
const entry = (revision: number, byte?: number) => ({
  key: 'x',
  revision: `${revision}`,
  value: byte === undefined ? undefined : Uint8Array.of(byte),
})

/** Three members with one key. They accept every ballot, which is right for a single proposer. */
function cluster() {
  const restarted = new Set<string>()
  function member(name: string): [string, RedisLink] {
    let accepted: unknown[] = ['', null]
    async function send(command: unknown[]) {
      const [kind, ballot, value] = command.slice(5 + memberKeys.length)
      if (restarted.has(name)) return ok(['stranger'])
      if (kind !== 'accept') return ok([kind === 'look' ? 'found' : 'promised', ...accepted])
      accepted = [ballot, value]
      return ok(['accepted'])
    }
    return [name, { read: send, write: send } as unknown as RedisLink]
  }
  const names = ['a', 'b', 'c']
  return { restarted, ...redisRegisters(new Map(names.map(member)), majorities(names)) }
}

test('a value is replaced or deleted only at its current revision', async () => {
  const { replace, read, peek } = cluster()
  expect(await peek('x', deadline)).toEqual(entry(0))
  expect(await replace(entry(0, 7), deadline)).toEqual(ok({ kind: 'swapped', entries: [entry(1, 7)] }))
  expect(await replace(entry(0, 8), deadline)).toEqual(ok({ kind: 'changed' }))
  expect(await read('x', deadline)).toEqual(ok(entry(1, 7)))
  await replace(entry(1), deadline)
  expect(await peek('x', deadline)).toEqual(entry(2))
})

test('peek needs a majority with one ballot, and a full read restores that', async () => {
  const { restarted, replace, read, peek } = cluster()
  restarted.add('a')
  await replace(entry(0, 7), deadline)
  restarted.add('b').delete('a')
  expect(await peek('x', deadline)).toBeUndefined()
  await read('x', deadline)
  expect(await peek('x', deadline)).toEqual(entry(1, 7))
})

test('without a majority, a write fails and names the restarted members', async () => {
  const { restarted, replace } = cluster()
  restarted.add('a').add('c')
  expect(await replace(entry(0, 7), { deadlineMs: 20 })).toEqual({
    kind: 'failed',
    reason: expect.stringMatching(/a is new.*c is new/),
  })
})

test.each([undefined, new Uint8Array(), Uint8Array.of(10, 7)])('the value %j survives its stored form', value => {
  const state = { value, version: 2, places: 3, dropped: 1, rows: [] }
  expect(stateOf(bytesOf(state))).toEqual(state)
})

test.each<[MemberRequest, string, string[], object]>([
  [{ kind: 'look' }, 'read', ['found', '2 a'], { kind: 'found', ballot: '2 a' }],
  [{ kind: 'look' }, 'read', ['other'], { kind: 'stranger' }],
  [{ kind: 'prepare', ballot: ballotOf(3, 'b') }, 'write', ['promised', ''], { kind: 'promised', accepted: noBallot }],
  [
    { kind: 'prepare', ballot: ballotOf(3, 'b') },
    'write',
    ['refused', '12 a b'],
    { kind: 'refused', ballot: ballotOf(12, 'a b') },
  ],
])('the request %j is a %s, and the reply %j is read', async (request, method, reply, answer) => {
  const link = { [method]: async () => ok(reply) } as unknown as RedisLink
  expect(await sendToMember(link, 'a', 'x', request, deadline)).toEqual(ok(answer))
})

/** Members that promise and accept everything, unless `fault` returns an outcome. `a` accepted `ballots`. */
function scripted(names: string[], fault: (name: string, kind: unknown) => object | undefined = () => undefined) {
  const [kinds, ballots, writes]: [unknown[], unknown[], Buffer[]] = [[], [], []]
  function member(name: string): [string, RedisLink] {
    async function send(command: unknown[]) {
      const [kind, ballot, value] = command.slice(5 + memberKeys.length)
      if (name === 'a') kinds.push(kind)
      if (name === 'a' && kind === 'accept') {
        ballots.push(ballot)
        writes.push(value as Buffer)
      }
      return fault(name, kind) ?? ok([{ look: 'found', prepare: 'promised', accept: 'accepted' }[`${kind}`], '', null])
    }
    return [name, { read: send, write: send } as unknown as RedisLink]
  }
  return { kinds, ballots, writes, ...redisRegisters(new Map(names.map(member)), majorities(names)) }
}

test('a later write needs no promise, and concurrent writes never share a ballot', async () => {
  const { replace, kinds, ballots } = scripted(['a', 'b', 'c'])
  for (const revision of [0, 1]) await replace(entry(revision, 7), deadline)
  expect(kinds).toEqual(['prepare', 'accept', 'accept'])
  await Promise.all([replace(entry(2, 8), deadline), replace(entry(2, 9), deadline)])
  expect(new Set(ballots).size).toBe(4)
})

test('the stored state does not grow with writes that follow each other', async () => {
  const { replace, writes } = scripted(['a', 'b', 'c'])
  for (const revision of [0, 1, 2]) await replace(entry(revision, 7), deadline)
  expect(writes[2]?.length).toBe(writes[1]?.length)
})

test('half of the members are no majority for peek', async () => {
  const { peek } = scripted(['a', 'b', 'c', 'd'], name => (name < 'c' ? ok(['stranger']) : undefined))
  expect(await peek('x', deadline)).toBeUndefined()
})

test(
  'a write is unknown if its accepts are, and names only the current problems',
  inVirtualTime(async ({ wait, holding }) => {
    const kind = 'unknown'
    const { replace, peek } = scripted(['a', 'b', 'c'], (_, request) => {
      if (request === 'look') return ok(['stranger'])
      return request === 'accept' ? { kind, reason: 'down' } : undefined
    })
    await peek('x', deadline)
    expect([await wait(replace(entry(0, 7), { deadlineMs: 5 })), holding()]).toEqual([
      { kind, reason: expect.not.stringContaining('is new') },
      [],
    ])
  }),
)
