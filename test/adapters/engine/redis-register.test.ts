// The CASPaxos proposer of the Redis engine, on members in memory. test/system/servers runs the Lua acceptor.

import { majorities } from 'meldkit/quorum'
import { expect, test } from 'vitest'
import type { RedisLink } from '../../../src/adapters/engine/redis-link'
import { memberKeys, redisRegisters } from '../../../src/adapters/engine/redis-register'
import { ok } from '../../../src/core/base/outcome'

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
