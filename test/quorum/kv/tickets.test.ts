// The tickets with which `quorumKv` clients take turns on a contended key.

import { type KvBackend, memoryBackend, quorumKv } from 'meldkit'
import { expect, test } from 'vitest'
import { inVirtualTime } from '../../support/virtual-time'

const released = 'meldkit-turn-1'
const options = { now: () => 1000, random: () => 0.5, newId: () => 'm', deadline: 40 }

/** A server with a ticket for the key `k`. While `isContended`, only the ticket's holder `m` can write that key. */
async function serverWith(ticket: string | undefined, isContended = false) {
  const { get, compareAndSet } = memoryBackend()
  if (ticket !== undefined) await compareAndSet('~turn:k', undefined, ticket)
  const written: string[] = []
  const a: KvBackend = {
    get,
    async compareAndSet(key, expected, next) {
      if (key === '~turn:k') written.push(next)
      return !(key === 'k' && isContended && written.length === 0) && compareAndSet(key, expected, next)
    },
  }
  return { kv: quorumKv({ a }, options), written }
}

const ownTurn = [`${released} 1000 1116 m`, released]

test.each([
  ['has expired', '0 1000 z', 'ok', []],
  ['is about to expire', '0 1001 z', 'failed', []],
  ['has the longest valid lifetime', '0 4000 z', 'failed', []],
  ['comes from a wrong clock', '0 4001 z', 'ok', []],
  ['is its own', '0 2000 m', 'ok', []],
  ['is for a later call', '1001 2000 a', 'ok', ownTurn],
  ['wins the tie', '1000 2000 a', 'failed', []],
  ['loses the tie', '1000 2000 z', 'ok', ownTurn],
])(
  'a write meets a ticket that %s',
  inVirtualTime(async (time, _, ticket, kind, expected) => {
    const { kv, written } = await serverWith(`${released} ${ticket}`)
    const outcome = await time.wait(kv.put('k', 1))
    await time.pass(1)
    expect([outcome.kind, written]).toEqual([kind, expected])
    if (outcome.kind === 'failed') expect(outcome.reason).toContain('Other clients')
    expect((await time.wait(kv.get('k'))).kind).toBe('ok')
  }),
)

test.each([
  [undefined, ownTurn],
  [released, ownTurn],
  ['foreign data', []],
])(
  'a client that keeps losing overwrites %j with %j',
  inVirtualTime(async (time, ticket, expected) => {
    const { kv, written } = await serverWith(ticket, true)
    await time.wait(kv.put('k', 1))
    await time.pass(1)
    expect(written).toEqual(expected)
  }),
)
