// `quorumKv` with a changed list of servers, on its own data and on data that has no stored list.

import { type QuorumKvOptions, quorumKv } from 'meldkit/quorum'
import { describe, expect, test } from 'vitest'
import { decodeMembers, encodeMembers } from '../../../src/quorum/kv/server-records'
import { slow } from '../../support/depth'
import { naming } from '../../support/naming'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { delayed, emptiable, okValue, routed, seeded, upTo, without } from '../support/kv'

const changed = { kind: 'failed', reason: expect.stringMatching(naming('backends', 'changed')) }

interface Setup extends QuorumKvOptions {
  readonly down?: string
  readonly oneWayMs?: (server: string) => number
}

/** Five servers. An upper-case letter in a list is another name for the same server. */
function machines(time: VirtualTime) {
  const { servers, empty, held } = emptiable(5)
  function client(list: string, { down = '', oneWayMs = () => 1, ...options }: Setup = {}) {
    const backends = Object.fromEntries([...list].map(name => [name, servers[name.toLowerCase()]!]))
    return quorumKv(routed(without(backends, down), delayed(oneWayMs)), { now: time.now, ...options })
  }
  async function done<Result>(call: Promise<Result>): Promise<Result> {
    const result = await time.wait(call)
    await time.pass(3000)
    return result
  }
  /** Leaves the records that earlier releases wrote. */
  function dropLists(): void {
    for (const texts of held.values()) texts.delete('~members')
  }
  return { client, done, empty, held, dropLists }
}

describe.each(['stored', 'not stored'])('with a list that is %s', kind => {
  async function used(time: VirtualTime, list: string) {
    const all = machines(time)
    okValue(await all.done(all.client(list).repair()))
    okValue(await all.done(all.client(list, { down: list.slice(0, (list.length - 1) >> 1) }).put('k', 'kept')))
    if (kind === 'not stored') all.dropLists()
    return all
  }

  test.each(['a abc', 'a ab', 'a Abc', 'ab abcde', 'abc a', 'abcde abc', 'abc ade', 'abc ABCde'])(
    'every call is refused and writes nothing: %s',
    slow,
    inVirtualTime(async (time, lists) => {
      const [before = '', after = ''] = lists.split(' ')
      const { client, done, held } = await used(time, before)
      const stored = structuredClone(held)
      const kv = client(after, { oneWayMs: server => (before.includes(server.toLowerCase()) ? 400 : 1) })
      for (const call of [() => kv.get('k'), () => kv.put('k', 'wrong'), () => kv.list(), () => kv.repair()])
        expect(await done<unknown>(call())).toMatchObject(changed)
      expect(held).toEqual(stored)
      expect(okValue(await done(client(before).get('k')))).toBe('kept')
    }),
  )

  test.each(['abc abcde', 'abc abcd', 'abc ab', 'abcd abc', 'ab abc'])(
    'a small change is refused or harmless: %s',
    slow,
    inVirtualTime(async (time, lists) => {
      const [before = '', after = ''] = lists.split(' ')
      const { client, done } = await used(time, before)
      const kv = client(after, { oneWayMs: server => ('bc'.includes(server) ? 50 : 1) })
      const outcome = await done(kv.update('k', text => `${text}!`))
      expect(outcome).toMatchObject(kind === 'stored' ? changed : { value: 'kept!' })
      expect(okValue(await done(client(before).get('k')))).toBe(kind === 'stored' ? 'kept' : 'kept!')
      expect(await done(client(after).get('k'))).toMatchObject(changed)
    }),
  )

  test.each(['cab', 'ABC', 'aBc', 'adc'])(
    'reordered, renamed and replaced servers work: %s',
    slow,
    inVirtualTime(async (time, list) => {
      const { client, done } = await used(time, 'abc')
      expect(okValue(await done(client(list).repair()))).toEqual(list === 'adc' ? ['d'] : [])
      expect(okValue(await done(client(list, { down: 'cC' }).get('k')))).toBe('kept')
    }),
  )

  test(
    'a change is noticed when the only old server returns',
    inVirtualTime(async time => {
      const { client, done } = await used(time, 'a')
      await done(client('abc', { down: 'a' }).get('k'))
      const kv = client('abc', { oneWayMs: server => (server === 'a' ? 300 : 1) })
      expect(await done(kv.get('k'))).toMatchObject(changed)
      expect(okValue(await done(client('a').get('k')))).toBe('kept')
    }),
  )

  test(
    'an emptied server that another list has taken is left out',
    inVirtualTime(async time => {
      const { client, done, empty } = await used(time, 'abc')
      empty('a')
      await done(client('a').put('k', 'theirs'))
      const errors = { a: { message: expect.stringContaining('another list') } }
      expect(await done(client('abc').get('k'))).toMatchObject({ value: 'kept', errors })
      expect(okValue(await done(client('a').get('k')))).toBe('theirs')
    }),
  )
})

describe('data without a stored list', () => {
  test(
    'is served without a server that was never reached, until a repair adds it',
    inVirtualTime(async time => {
      const { client, done, dropLists } = machines(time)
      await done(client('abc', { down: 'c' }).put('k', 'kept'))
      dropLists()
      const errors = { c: { message: expect.stringContaining('call repair') } }
      expect(await done(client('abc').get('k'))).toMatchObject({ value: 'kept', errors })
      expect(okValue(await done(client('abc').repair()))).toEqual(['c'])
      expect(okValue(await done(client('abc', { down: 'a' }).get('k')))).toBe('kept')
    }),
  )

  test.each([['abd'], ['abd', 'aed'], ['ABC'], ['Abc'], ['ABc']])(
    'opens after servers were replaced or renamed: %s',
    inVirtualTime(async (time, ...lists) => {
      const { client, done, dropLists } = machines(time)
      await done(client('abc').put('k', 'kept'))
      for (const list of lists) okValue(await done(client(list).repair()))
      dropLists()
      const last = lists.at(-1)!
      if (last === 'ABc') {
        expect(await done(client(last).get('k'))).toMatchObject({ reason: expect.stringContaining('formerNames') })
        okValue(await done(client(last, { formerNames: ['a', 'b'] }).get('k')))
      }
      expect(okValue(await done(client(last).get('k')))).toBe('kept')
    }),
  )
})

test.each(['a', 'abcde', 'cba'])(
  'of two first clients with the lists abc and %s, one list wins',
  slow,
  inVirtualTime(async (time, other) => {
    for (const seed of upTo(8)) {
      const { client, done } = machines(time)
      const random = seeded(seed)
      const puts = ['abc', other].map(list => client(list, { random, oneWayMs: () => random() * 20 }).put(list, 1))
      const kinds = (await done(Promise.all(puts))).map(outcome => outcome.kind)
      expect(kinds.sort(), `seed ${seed}`).toEqual([other === 'cba' ? 'ok' : 'failed', 'ok'])
    }
  }),
)

test('a stored list keeps its format, and with random damage is either valid or refused as foreign', () => {
  const text = 'meldkit-members-1 ["a","b"]'
  expect([encodeMembers(['b', 'a']), decodeMembers(text)]).toEqual([text, ['a', 'b']])
  const random = seeded(1)
  const below = (bound: number) => Math.floor(random() * bound)
  for (const _ of upTo(300)) {
    const at = below(text.length)
    let found: string
    try {
      const names = decodeMembers(text.slice(0, at) + '[]",1{'.charAt(below(8)) + text.slice(at + below(4)))
      found = String(names.every(name => typeof name === 'string'))
    } catch (error) {
      found = String(error)
    }
    expect(found).toMatch(/^true$|did not write/)
  }
})
