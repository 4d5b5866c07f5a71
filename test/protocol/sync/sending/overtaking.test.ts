// Small changes overtake a change that is too long for one message, even if connections break.

import { equal, list, lwwMap, lwwRegister, openStruct, text, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { network } from '../support/by-hand'

const Page = openStruct({ note: text(), steps: list<number>(), rows: lwwMap(), photo: lwwRegister('') })
const words = 'some words '.repeat(60_000)
const photo = 'a photo '.repeat(140_000)

type What = 'note' | 'steps' | 'rows' | 'photo' | 'entry'

/** A client that has written a long text, a long list or many entries, and then a small entry. */
function written(what: What, delivery: 'arrival' | 'causal', from: 'client' | 'server') {
  const net = network(Page, ['server'], delivery, { isReliable: true })
  net.start('client')
  const connect = () => {
    net.step('server', { kind: 'connected', peer: 'client', role: 'client' })
    net.step('client', { kind: 'connected', peer: 'server', role: 'server' })
  }
  connect()
  net.run()
  net.change(from, edit => edit.rows.set('first', 1))
  net.pass(2000)
  net.change(from, edit => {
    if (what === 'note') edit.note.insert(0, words)
    if (what === 'steps') edit.steps.push(...Array(11_000).keys())
    if (what === 'rows') for (let i = 0; i < 11_000; i++) edit.rows.set(`row ${i}`, i)
    if (what === 'photo') edit.photo.set(photo)
    if (what === 'entry') edit.rows.set('photo', { photo })
  })
  net.advance(5)
  net.change(from, edit => edit.rows.set('small', 1))
  net.advance(5)
  return { ...net, connect, to: from === 'client' ? 'server' : 'client' }
}

test('only the first chunk carries the causal context, which is long with many writers', () => {
  const net = written('photo', 'arrival', 'server')
  const heads: boolean[] = []
  for (let envelope = net.inFlight.shift(); envelope !== undefined; envelope = net.inFlight.shift()) {
    if (envelope.message.kind === 'part') heads.push(envelope.message.head !== undefined)
    net.deliver(envelope)
  }
  expect(heads.length).toBeGreaterThan(4)
  expect(heads.filter(hasHead => hasHead)).toEqual([true])
})

const cases = [
  { what: 'note', from: 'client' },
  { what: 'note', from: 'server' },
  { what: 'steps', from: 'server' },
  { what: 'rows', from: 'client' },
  { what: 'photo', from: 'client' },
  { what: 'entry', from: 'server' },
] as const

describe.each(cases)('a long change of $what at the $from', slow, ({ what, from }) => {
  test('does not hold up a small one', () => {
    const net = written(what, 'arrival', from)
    const has = () => view(Page, net.replica(net.to)).rows.has('small')
    let chunks = 0
    while (net.inFlight.length > 0 && !has()) {
      const envelope = net.inFlight.shift() as (typeof net.inFlight)[0]
      if (envelope.message.kind === 'fragment' || envelope.message.kind === 'part') chunks++
      net.deliver(envelope)
    }
    expect(has()).toBe(true)
    expect(chunks).toBeLessThan(4)
    expect(view(Page, net.replica(net.to)).note).toBe('')
    net.pass(2000)
    expect(equal(Page, net.replica('client'), net.replica('server'))).toBe(true)
  })

  test('arrives before later changes in causal data', () => {
    const net = written(what, 'causal', from)
    const before = net.replica(net.to)
    for (let envelope = net.inFlight.shift(); envelope !== undefined; envelope = net.inFlight.shift()) {
      net.deliver(envelope)
      const { rows, note, steps, photo: shown } = view(Page, net.replica(net.to))
      const isThere = rows.has('photo') || note.length + steps.length + rows.size + shown.length > 10_000
      expect(isThere || !rows.has('small')).toBe(true)
    }
    net.pass(2000)
    expect(net.replica(net.to)).not.toBe(before)
    expect(equal(Page, net.replica('client'), net.replica('server'))).toBe(true)
  })

  test('is resent after a broken connection', () => {
    const net = written(what, 'arrival', from)
    for (let i = 0; i < 5; i++) net.deliver(net.inFlight.shift() as (typeof net.inFlight)[0])
    net.inFlight.length = 0
    net.step('server', { kind: 'disconnected', peer: 'client' })
    net.step('client', { kind: 'disconnected', peer: 'server' })
    net.connect()
    net.pass(2000)
    expect(equal(Page, net.replica('client'), net.replica('server'))).toBe(true)
  })
})
