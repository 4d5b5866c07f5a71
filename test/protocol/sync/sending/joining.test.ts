// Empty clients share one encoded snapshot.

import { equal, type ListEdit, list, lwwMap, type TextEdit, text } from 'meldkit'
import { describe, expect, test } from 'vitest'
import type { Writer } from '../../../../src/codec/format'
import type { SyncState } from '../../../../src/protocol/sync/core/sync-state'
import { slow } from '../../../support/depth'
import { network } from '../support/by-hand'

const Rows = lwwMap<number>()

/** Returns a server with some rows, and a count of the rows encoded so far. */
function served(rows: number) {
  let encoded = 0
  const type: typeof Rows = {
    ...Rows,
    write(writer, state) {
      if ('done' in writer) encoded += state.size
      Rows.write(writer, state)
    },
  }
  const net = network(type, ['server'], 'arrival', { isReliable: true })
  const set = (from: number, upTo: number) =>
    net.change('server', edit => {
      for (let i = from; i < upTo; i++) edit.set(`row ${i}`, i)
    })
  for (let i = 0; i < 20; i++) set((i * rows) / 20, ((i + 1) * rows) / 20)
  encoded = 0
  const join = (name: string) => {
    net.start(name)
    net.step('server', { kind: 'connected', peer: name, role: 'client' })
    net.step(name, { kind: 'connected', peer: 'server', role: 'server' })
  }
  const joined = (names: readonly string[]) =>
    names.filter(name => equal(type, net.replica(name), net.replica('server'))).length
  const whole = () => (net.state('server') as SyncState<typeof Rows>).snapshot
  return { ...net, set, join, joined, whole, encoded: () => encoded }
}

const names = Array.from({ length: 50 }, (_, i) => `client-${i}`)

describe('50 clients that join', slow, () => {
  test('share one snapshot, which is released once they have it', () => {
    const server = served(1000)
    for (const name of names) server.join(name)
    server.run()
    expect(server.joined(names)).toBe(50)
    expect(server.encoded()).toBe(1000)
    expect(server.whole()).toBeDefined()
    server.pass(1100)
    expect(server.whole()).toBeUndefined()
  })

  test('share the snapshot during writes, and receive newer changes after it', () => {
    const server = served(1000)
    for (const [i, name] of names.entries()) {
      server.join(name)
      server.run()
      server.set(1000 + i, 1001 + i)
    }
    server.pass(1100)
    expect(server.joined(names)).toBe(50)
    expect(server.encoded()).toBeLessThan(3000)
  })

  test('get the same fragments of a large state', () => {
    const server = served(10_100)
    for (const name of names.slice(0, 5)) server.join(name)
    server.run()
    expect(server.joined(names.slice(0, 5))).toBe(5)
    expect(server.encoded()).toBeLessThan(11_000)
  })
})

describe('10 clients that join a long text or list', slow, () => {
  const longs = [
    { name: 'text', type: text(), make: (edit: TextEdit) => edit.insert(0, 'some words '.repeat(70_000)) },
    { name: 'list', type: list<number>(), make: (edit: ListEdit<number>) => edit.push(...Array(11_000).keys()) },
  ]

  test.each(longs)('share the fragments of a $name, as do connected clients', ({ type, make }) => {
    let encoded = 0
    const counting = {
      ...type,
      write(writer: Writer, state: never) {
        if ('done' in writer) encoded += counting.cutting?.size(state) ?? 0
        type.write(writer, state)
      },
    } as unknown as typeof Rows
    const net = network(counting, ['server'], 'arrival', { isReliable: true })
    const join = (name: string) => {
      net.start(name)
      net.step('server', { kind: 'connected', peer: name, role: 'client' })
      net.step(name, { kind: 'connected', peer: 'server', role: 'server' })
    }
    const isWith = (name: string) => equal(counting, net.replica(name), net.replica('server'))
    for (const name of names.slice(0, 5)) join(name)
    net.run()
    net.change('server', edit => make(edit as never))
    net.run()
    for (const name of names.slice(5, 10)) join(name)
    net.run()
    expect(names.slice(0, 10).every(isWith)).toBe(true)
    // Once for those that were there, and once for the newcomers.
    expect(encoded / counting.cutting!.size(net.replica('server').state)).toBeLessThan(2.5)
  })
})

test('the first change after clients have joined is one broadcast, which copies none of them', () => {
  const server = served(100)
  for (const name of names.slice(0, 5)) server.join(name)
  server.pass(1600)
  const { peers } = server.state('server')
  const sent = server.set(100, 101).filter(({ kind }) => kind === 'broadcast' || kind === 'send')
  expect(sent).toMatchObject([{ kind: 'broadcast', to: names.slice(0, 5) }])
  expect(server.state('server').peers).toBe(peers)
  server.run()
  expect(server.joined(names.slice(0, 5))).toBe(5)
})
