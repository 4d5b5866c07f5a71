// Timestamps too far in the future are not accepted, but their author keeps the edit.

import { encode, hlcParts, register, type Stamp, stampMax, struct, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { clockAt, rightClock, stampTime, steadyMs } from '../../../src/protocol/base/steady-clock'
import { shownOf } from '../../../src/protocol/kernel/outbox-context'
import { slow } from '../../support/depth'
import { asClient } from '../support/full-node'
import { type Network, network } from '../support/pair'

const Note = struct({ title: register(''), other: register('') })
const hourMs = 3_600_000
const yearMs = 365 * 24 * hourMs
const nowMs = 1_800_000_000_000
const endMs = Math.floor(stampMax / 1024)
const options = {
  eventual: Note,
  causal: Note,
  strong: [],
  sync: { isReliable: true, clockAheadMs: 300_000 },
}
const client = { ...options, topology: asClient } as never
/** The options of a store that knows of no server. */
const peer = { ...options, topology: { decides: false } } as never

type Field = 'title' | 'other'
const set = (net: Network, name: string, text: string, field: Field = 'title') => {
  const now = Math.floor(net.nowMs() + (net.skewMs.get(name) ?? 0))
  const recipe = (edit: { [Name in Field]: { set(text: string): void } }) => edit[field].set(text)
  return net.ask(name, { kind: 'change', of: 'eventual', recipe: recipe as never, now })
}
const shown = (net: Network, name: string) => view(Note, shownOf(net.state(name), 'eventual') as never)
const stampMs = (net: Network, name: string) => hlcParts(net.state(name).eventual.sync.replica.stamp as Stamp).wallMs
const isEqual = (net: Network, ...names: readonly string[]) =>
  new Set(names.map(name => Buffer.from(encode(Note, shownOf(net.state(name), 'eventual') as never)).toString('hex')))
    .size === 1

const corrections = (net: Network) =>
  net.sent.filter(({ message }) => message.to === 'outbox' && message.body.kind === 'clock').length

function clocks(skews: Readonly<Record<string, number>>): Network {
  const net = network(options)
  for (const [name, skewMs] of Object.entries(skews)) net.skewMs.set(name, skewMs)
  for (const name of Object.keys(skews))
    net.start(name, [], name === 'server' ? undefined : 'server' in skews ? client : peer)
  return net
}

describe('a client', () => {
  test.each([hourMs, yearMs, endMs - nowMs - hourMs, endMs - nowMs + yearMs])(
    'whose clock is %d ms ahead keeps its edits',
    slow,
    aheadMs => {
      const net = clocks({ server: nowMs, ann: nowMs + aheadMs, bob: nowMs })
      net.connect('ann', 'server')
      net.connect('bob', 'server')
      set(net, 'server', 'first')
      net.run(1000)
      set(net, 'ann', 'ann')
      net.run(3000)
      expect(shown(net, 'server').title).toBe('ann')
      const before = corrections(net)
      expect(before).toBeGreaterThan(0)
      set(net, 'ann', 'again')
      net.run(3000)
      expect(corrections(net)).toBe(before)
      set(net, 'bob', 'bob')
      net.run(3000)
      for (const name of ['server', 'ann', 'bob']) expect(shown(net, name).title).toBe('bob')
      expect(isEqual(net, 'server', 'ann', 'bob')).toBe(true)
      expect(stampMs(net, 'server') - nowMs).toBeLessThan(hourMs)
      expect(net.rejections).toEqual([])
    },
  )

  test('with its clock in 2074 also delivers the changes from before a restart', () => {
    const net = clocks({ server: nowMs, ann: endMs - hourMs })
    set(net, 'ann', 'ann')
    set(net, 'ann', 'offline', 'other')
    net.run(100)
    net.stop('ann')
    net.start('ann', [], client)
    net.connect('ann', 'server')
    net.run(5000)
    expect(shown(net, 'server')).toEqual({ title: 'ann', other: 'offline' })
    expect(isEqual(net, 'server', 'ann')).toBe(true)
    expect(stampMs(net, 'server') - nowMs).toBeLessThan(hourMs)
  })

  test('never checks the clock of its server', () => {
    const net = clocks({ server: nowMs + yearMs, ann: nowMs })
    set(net, 'server', 'from the future')
    net.connect('ann', 'server')
    net.run(1000)
    set(net, 'server', 'and again')
    net.run(1000)
    expect(shown(net, 'ann').title).toBe('and again')
    // It can write, although its stamps are now a year ahead of its clock.
    set(net, 'ann', 'ann')
    net.run(1000)
    expect(shown(net, 'server').title).toBe('ann')
  })

  test('that has seen a stamp from the future is not locked out', slow, () => {
    const net = clocks({ server: nowMs + yearMs, ann: nowMs, bob: nowMs })
    set(net, 'server', 'from the future')
    for (const name of ['ann', 'bob']) net.connect(name, 'server')
    net.run(1000)
    net.skewMs.set('server', nowMs)
    net.run(12_000)
    for (let i = 0; i < 20; i++) {
      set(net, i % 2 === 0 ? 'ann' : 'bob', `${i}`)
      net.run(200)
    }
    expect(shown(net, 'server').title).toBe('19')
    expect(isEqual(net, 'server', 'ann', 'bob')).toBe(true)
  })
})

test('a new equal peer with its clock in 1970 receives the existing data and can write', () => {
  const net = clocks({ ann: nowMs, bob: 0 })
  set(net, 'ann', 'ann')
  net.meet('ann', 'bob')
  net.run(3000)
  expect(shown(net, 'bob').title).toBe('ann')
  set(net, 'bob', 'bob')
  net.run(3000)
  expect(shown(net, 'ann').title).toBe('bob')
})

test('an equal peer with its clock in 2074 does not stop its peers from writing', slow, () => {
  const net = clocks({ ann: nowMs, bob: endMs - 1 })
  set(net, 'bob', 'bob')
  net.meet('ann', 'bob')
  net.run(3000)
  expect(shown(net, 'ann').title).toBe('bob')
  expect(stampMs(net, 'ann') - nowMs).toBeLessThan(hourMs)
  for (let i = 0; i < 2000; i++) set(net, 'ann', `${i}`)
  net.run(3000)
  expect(shown(net, 'bob').title).toBe('1999')
})

test('a server whose clock has just jumped lowers a stamp to the time before the jump', () => {
  const net = clocks({ server: nowMs, ann: endMs - hourMs })
  set(net, 'server', 'first')
  net.connect('ann', 'server')
  net.run(500)
  net.skewMs.set('server', endMs - hourMs)
  set(net, 'ann', 'ann')
  net.run(2000)
  expect(shown(net, 'server').title).toBe('ann')
  expect(stampMs(net, 'server') - nowMs).toBeLessThan(hourMs)
  // No client corrects its clock from a server clock that may be wrong.
  expect(corrections(net)).toBe(0)
  // Its changes meanwhile use the time before the jump.
  set(net, 'server', 'meanwhile', 'other')
  expect(stampMs(net, 'server') - nowMs).toBeLessThan(hourMs)
  net.skewMs.set('server', nowMs)
  net.run(10_000)
  expect(shown(net, 'server')).toEqual({ title: 'ann', other: 'meanwhile' })
  expect(isEqual(net, 'server', 'ann')).toBe(true)
})

describe('clock correction', () => {
  const at = (monotonicMs: number, aheadMs: number) => ({ monotonicMs, wallMs: monotonicMs + aheadMs, random: 0 })

  test('ignores a sleep, and accepts a jump after a while', () => {
    expect(clockAt(rightClock, nowMs, at(5, nowMs + 8 * hourMs))).toBe(rightClock)
    const jumped = clockAt(rightClock, nowMs, at(5, nowMs + yearMs))
    expect(steadyMs(jumped, at(6, nowMs + yearMs))).toBe(nowMs + 6)
    expect(clockAt(jumped, nowMs + yearMs, at(7, nowMs)).jump).toBeUndefined()
    expect(clockAt(jumped, nowMs + yearMs, at(20_000, nowMs + yearMs)).jump).toBeUndefined()
  })

  test('drops the offset reported by peers when the clock is set', () => {
    const fast = { ...rightClock, fastMs: hourMs }
    expect(stampTime(fast, at(0, nowMs), nowMs)).toBe(nowMs - hourMs)
    expect(clockAt(fast, nowMs, at(5, nowMs))).toBe(fast)
    expect(clockAt(fast, nowMs, at(5, nowMs - hourMs)).fastMs).toBe(0)
  })
})
