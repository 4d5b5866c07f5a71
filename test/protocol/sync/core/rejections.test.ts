// A peer that rejects changes reports which ones, and all other syncing continues.

import {
  addWinsSet,
  change,
  type Delta,
  encode,
  lwwRegister,
  register,
  replica,
  type SyncOptions,
  stampMax,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { network } from '../support/by-hand'
import { inner } from '../support/checks'

const Tags = addWinsSet<string>()
type Rule = NonNullable<SyncOptions<typeof Tags>['judge']>
const noBad: Rule = (_, { before, after }) =>
  [...view(Tags, after)].some(tag => tag.startsWith('bad') && !view(Tags, before).has(tag))
    ? { reason: 'bad words', data: ['tags'] }
    : undefined

/** Only alice has a change filter. Bob writes. */
function trio(delivery: 'causal' | 'arrival', options: Partial<SyncOptions<typeof Tags>> = {}) {
  const rule: Rule = (from, ...change) => (from === 'bob' ? noBad(from, ...change) : undefined)
  const net = network(Tags, ['alice', 'bob'], delivery, { judge: rule, ...options })
  net.run()
  const rejected = (name: string) => net.effects(name).flatMap(effect => (effect.kind === 'rejected' ? [effect] : []))
  const add = (name: string, tag: string) => net.change(name, tags => tags.add(tag))
  const tags = (name: string) => [...view(Tags, net.replica(name))].sort()
  return { net, rejected, add, tags }
}

describe.each(['causal', 'arrival'] as const)('with delivery %s', delivery => {
  test('the sender isolates the rejected delta, and earlier ones are accepted', () => {
    const { net, rejected, add, tags } = trio(delivery)
    for (const tag of ['a', 'b', 'bad', 'c']) add('bob', tag)
    net.pass(500)
    expect(tags('alice')).toEqual(['a', 'b'])
    expect(rejected('bob')).toMatchObject([{ from: 'alice', reason: 'bad words', data: ['tags'], origin: 'made' }])
    expect(rejected('bob')[0]?.dots.values).toEqual([[3, 3]])
    expect(net.effects('alice').some(({ kind }) => kind === 'refused')).toBe(false)
    add('alice', 'd')
    net.pass(500)
    expect(tags('bob')).toContain('d')
  })

  test('no change after a rejected one is merged, in any order of arrival', () => {
    const { net, add, tags } = trio(delivery, { outboxMax: 4 })
    for (const tag of ['a', 'bad']) add('bob', tag)
    net.run()
    for (let i = 0; i < 20; i++) {
      add('bob', `${i}`)
      // The newest first.
      net.inFlight.reverse()
      net.pass(50)
    }
    net.pass(5000)
    expect(tags('alice')).toEqual(['a'])
  })

  test('nothing more is sent until a reconnect, which repeats the rejection', () => {
    const { net, rejected, add } = trio(delivery)
    add('bob', 'bad')
    net.pass(500)
    const sent = () => net.inFlight.length
    net.pass(20_000)
    expect(rejected('bob')).toHaveLength(1)
    expect(sent()).toBe(0)
    net.step('bob', { kind: 'connected', peer: 'alice' })
    net.pass(500)
    expect(rejected('bob')).toHaveLength(2)
  })

  test('a change that canApply forbids is refused', () => {
    const net = network(Tags, ['alice', 'bob'], delivery, { canApply: (_, from) => from !== 'bob' })
    net.run()
    net.change('bob', tags => tags.add('a'))
    net.pass(500)
    expect(net.effects('alice').some(({ kind }) => kind === 'refused')).toBe(true)
    expect(net.notes('alice')).not.toContain('change rejected')
  })
})

test('a timestamp that appears only inside the state is checked too', () => {
  const Title = register('')
  const net = network(Title, ['alice', 'bob'], 'causal', { clockAheadMs: 1000 })
  net.run()
  net.step('alice', { kind: 'connected', peer: 'bob', role: 'client' })
  net.run()
  const [, delta] = change(Title, replica(Title, 'eve'), title => title.set('for ever'))
  const [write] = delta.state as unknown as readonly [{ readonly stamp: number }]
  const forged = { ...delta, state: [{ ...write, stamp: stampMax }] } as unknown as Delta<typeof Title>
  const deliver = (bytes: Uint8Array) => {
    const [session, to] = [inner(net.state('bob')).session, inner(net.state('alice')).session]
    net.deliver({ from: 'bob', to: 'alice', message: { kind: 'changes', session, to, from: 0, upTo: 9, bytes } })
  }
  deliver(encode(Title, forged))
  expect(view(Title, net.replica('alice'))).toBe('')
  expect(net.notes('alice')).toContain('change rejected')
  deliver(encode(Title, delta))
  expect(view(Title, net.replica('alice'))).toBe('for ever')
})

test('a timestamp slightly after the local ones is always accepted', () => {
  const Title = lwwRegister('')
  const net = network(Title, ['alice', 'bob'], 'causal', { clockAheadMs: 1000 })
  net.run()
  net.step('alice', { kind: 'connected', peer: 'bob', role: 'client' })
  net.run()
  const set = (name: string, now: number) => {
    const [changed, delta] = change(Title, net.replica(name), title => title.set(`${now}`), { now })
    net.step(name, { kind: 'made', replica: changed, delta })
    net.pass(100)
  }
  set('alice', 5_000_000)
  set('bob', 1)
  expect(view(Title, net.replica('alice'))).toBe('1')
  set('bob', 9_000_000)
  expect(view(Title, net.replica('alice'))).toBe('1')
})
