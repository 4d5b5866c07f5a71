// How a store filters the changes of its peers, and how it reports rejections.

import { eventual, pnCounter, quorum, register, strong } from 'meldkit'
import type { IncomingChange, StoreOptions } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { isHidden, parseList } from '../../../src/protocol/base/field-set'
import { deniedBy, hiddenOf } from '../../../src/runtime/access/access'
import { decodeGrant, encodeGrant, everything, type Grant } from '../../../src/runtime/connections/handshake'
import type { LinkedPeer } from '../../../src/runtime/connections/link-options'
import { Refusals } from '../../../src/runtime/connections/refusals'
import { systemClock } from '../../../src/runtime/platform'
import { planOf } from '../../../src/store/make-plan'
import { RuledAccess } from '../../../src/store/rules'
import { hello, testEnd, testNode } from '../connections/wires'

const plan = planOf({
  cart: eventual(pnCounter()),
  likes: eventual(pnCounter()),
  stock: strong(register(1), { group: 'goods' }),
  sold: strong(register(1), { group: 'goods' }),
  votes: quorum(pnCounter()),
})
const nothing: Grant = { read: true, write: [], strong: [], members: false, forward: false }
const peer = (given: Grant | undefined, more: Partial<LinkedPeer> = {}): LinkedPeer => {
  return { name: 'bob', life: 1, label: 'ws', role: 'client', given, ...more }
}
const access = (
  options: StoreOptions = { authorize: () => true },
  isUnmet = () => false,
  onError = (_: unknown) => {},
) => {
  const peers = { members: () => ['server', 'second'], names: new Set(['bob']), isUnmet }
  const rules = new RuledAccess({ plan, options, clock: systemClock, onError }, peers)
  return { changeFilter: rules.changeFilter, follow: rules.follow.bind(rules) }
}
const change = (of: IncomingChange['of'], ...data: string[]): IncomingChange => {
  return { of, from: 'bob', writers: ['bob'], data, value: {} }
}
const every = [
  change('eventual', 'cart'),
  change('causal', 'notes'),
  change('weak', 'cursor'),
  change('strong', 'goods'),
  change('quorum', 'votes'),
  change('members'),
]

describe('the change filter', () => {
  test.each(every)('forbids a reader to change $of data', incoming => {
    const { follow, changeFilter } = access()
    follow(peer(nothing), true)
    expect(changeFilter?.(incoming)).toMatch(/^There is no permission to change /)
    follow(peer(everything), true)
    expect(changeFilter?.(incoming)).toBeUndefined()
  })

  test.each(every)('asks canApply about $of data, too', incoming => {
    const { follow, changeFilter } = access({ canApply: () => false })
    follow(peer(undefined), true)
    expect(changeFilter?.(incoming)).toContain('canApply')
  })

  test('reports a forbidden change from a server once per guarantee, since a server never undoes it', () => {
    const onError = vi.fn()
    const rules = access({ canApply: () => false }, undefined, onError)
    rules.follow(peer(undefined), true)
    rules.changeFilter?.(change('eventual', 'cart'))
    expect(onError).not.toHaveBeenCalled()
    rules.follow(peer(undefined, { role: 'server' }), true)
    for (const incoming of [...every, ...every]) rules.changeFilter?.(incoming)
    expect(onError.mock.calls.map(([error]) => String(error))).toEqual([
      expect.stringContaining('canApply forbids a change of cart from the server "bob"'),
      expect.stringContaining('notes'),
    ])
  })

  test('allows the fields that are named, and a group by all of its fields', () => {
    const { follow, changeFilter } = access()
    follow(peer({ ...nothing, write: ['cart'], strong: ['stock', 'sold'] }), true)
    expect(changeFilter?.(change('eventual', 'cart'))).toBeUndefined()
    expect(changeFilter?.(change('eventual', 'cart', 'likes'))).toContain('likes')
    expect(changeFilter?.(change('strong', 'goods'))).toBeUndefined()
    expect(changeFilter?.(change('strong', 'unknown'))).toContain('unknown')
    expect(changeFilter?.(change('strong'))).toBeDefined()
    expect(changeFilter?.(change('quorum', 'votes'))).toContain('votes')
  })

  test('does not apply the wider permissions of a new connection to queued changes of an earlier one', () => {
    let isWaiting = false
    const { follow, changeFilter } = access(undefined, () => isWaiting)
    follow(peer(nothing), true)
    follow(peer(everything), true)
    isWaiting = true
    expect(changeFilter?.(change('eventual', 'cart'))).toBeDefined()
    follow(peer({ ...everything }), true)
    expect(changeFilter?.(change('eventual', 'cart'))).toBeDefined()
    isWaiting = false
    expect(changeFilter?.(change('eventual', 'cart'))).toBeUndefined()
    // On the same connection, new permissions apply immediately.
    follow(peer(nothing), false)
    expect(changeFilter?.(change('eventual', 'cart'))).toBeDefined()
    follow(peer(everything), false)
    isWaiting = true
    expect(changeFilter?.(change('eventual', 'cart'))).toBeUndefined()
  })

  test('keeps the permissions of connected peers, however many other names connect', () => {
    const { follow, changeFilter } = access()
    follow(peer(everything), true)
    for (let i = 0; i < 5000; i++) follow(peer(everything, { name: `guest ${i}` }), true)
    expect(changeFilter?.(change('eventual', 'cart'))).toBeUndefined()
    expect(changeFilter?.({ ...change('eventual', 'cart'), from: 'guest 4999' })).toBeUndefined()
    expect(changeFilter?.({ ...change('eventual', 'cart'), from: 'guest 0' })).toBeDefined()
  })

  test('allows nothing to a peer that authorize has not accepted', () => {
    expect(access().changeFilter?.(change('eventual', 'cart'))).toBeDefined()
  })

  test('counts the sender among the writers, unless it is trusted', () => {
    const seen: (readonly string[])[] = []
    const { follow, changeFilter } = access({
      authorize: () => true,
      canApply: ({ writers }) => seen.push(writers) > 0,
    })
    const forwarded = (from: string) => changeFilter?.({ ...change('eventual', 'cart'), from, writers: ['admin'] })
    const cases: [LinkedPeer, readonly string[]][] = [
      [peer(everything), ['admin', 'bob']],
      [peer({ ...everything, forward: true }), ['admin']],
      [peer(everything, { role: 'server' }), ['admin']],
      [peer(everything, { name: 'second' }), ['admin']],
      [peer({ ...everything }, { name: 'second' }), ['admin', 'second']],
    ]
    for (const [from] of cases) {
      follow(from, true)
      forwarded(from.name)
    }
    expect(seen).toEqual(cases.map(([, writers]) => writers))
  })
})

test('a field is hidden if either end cannot read it, and denied if the peer decides the permissions', () => {
  const reads = (...read: string[]) => ({ ...nothing, read })
  const server = { role: 'server' } as const
  const equal = { role: undefined }
  const cases: [LinkedPeer, readonly string[], readonly string[] | undefined][] = [
    [peer(everything), [], undefined],
    [peer(reads('cart', 'likes', 'votes')), ['stock', 'sold'], undefined],
    [peer(reads('cart', 'likes'), { ...server, received: everything }), ['stock', 'sold', 'votes'], []],
    [
      peer(undefined, { ...server, received: reads('cart', 'votes') }),
      ['likes', 'stock', 'sold'],
      ['likes', 'stock', 'sold'],
    ],
    [peer(undefined, equal), [], undefined],
    [peer(undefined, { ...equal, received: everything }), [], []],
  ]
  for (const [linked, hidden, denied] of cases) {
    const lists = [hiddenOf(linked, plan), deniedBy(linked, plan)]
    expect(lists.map(list => list && parseList(list).names)).toEqual([hidden, denied])
    expect(lists.map(list => list && isHidden(list, 'unknown'))).toEqual([
      hidden.length > 0,
      denied && denied.length > 0,
    ])
  }
})

test('permissions round-trip, and invalid bytes are refused', () => {
  for (const grant of [undefined, everything, { ...nothing, write: ['cart', 'ü'] }])
    expect(decodeGrant(encodeGrant(grant))).toEqual(grant)
  for (const wrong of [true, 1, 'x', [], { read: true, write: [1], strong: [] }])
    expect(() => decodeGrant(encodeGrant(wrong as never))).toThrow('Cannot decode')
})

test('a new connection closes an older one with the same name and different permissions', async () => {
  let answer: object = {}
  const node = testNode(hello('server'), { authorize: () => answer })
  const enter = async () => {
    const client = testNode(hello('bob'))
    const ends = [testEnd(node, 'client', true), testEnd(client, 'server', false)] as const
    for (let i = 0; i < 5; i++) {
      for (const frame of ends[0].sent.splice(0)) ends[1].handlers.frame(frame)
      for (const frame of ends[1].sent.splice(0)) ends[0].handlers.frame(frame)
      await Promise.resolve()
    }
    return ends[0]
  }
  const [first, same] = [await enter(), await enter()]
  expect([first.closed, same.closed]).toEqual([undefined, undefined])
  answer = { write: true }
  const newest = await enter()
  expect([first.closed, same.closed, newest.closed]).toEqual([
    'a newer connection has other permissions',
    'a newer connection has other permissions',
    undefined,
  ])
  expect(node.links.peers()).toMatchObject([{ name: 'bob', given: { write: true } }])
})

describe('a rejected change', () => {
  const rejection = { by: 'server', data: ['cart'], reason: 'no\nway' } as const
  const refusals = (options: StoreOptions, onError = (_: unknown) => {}) =>
    new Refusals({ clock: systemClock, options, onError, changed() {} })
  const warnings = () => {
    const log = vi
      .spyOn(console, 'warn')
      .mockReset()
      .mockImplementation(() => {})
    onTestFinished(() => log.mockRestore())
    return log
  }

  test('is passed to onRejected', () => {
    const [onRejected, onError, log] = [vi.fn(), vi.fn(), warnings()]
    refusals({ onRejected }, onError).rejected(rejection)
    expect(onRejected).toHaveBeenCalledWith({ by: 'server', data: ['cart'], reason: 'no\\nway' })
    onRejected.mockImplementation(() => {
      throw new Error('a bug')
    })
    refusals({ onRejected }, onError).rejected(rejection)
    expect(onError).toHaveBeenCalledWith(new Error('a bug'))
    expect(log).not.toHaveBeenCalled()
  })

  test('is logged without it, once for each reason', () => {
    const [log, all] = [warnings(), refusals({})]
    for (const reason of ['no', 'no', 'never']) all.rejected({ ...rejection, reason })
    expect(log.mock.calls.map(([text]) => text)).toEqual([
      expect.stringMatching(/"server" rejected a change of cart.*: no\. /),
      expect.stringContaining('never'),
    ])
  })
})
