// A client returns with unsent changes, after its server has compacted or changed its permissions.

import { change, compact, diff, type Edit, encode, merge, operationId, replica, text, versionOf, view } from 'meldkit'
import { expect, test } from 'vitest'
import { shownOf } from '../../../src/protocol/kernel/outbox-context'
import { slow } from '../../support/depth'
import { connections } from '../../system/nodes/support/connections'
import { pages } from '../../system/nodes/support/mixed-edits'
import { dice } from '../../system/nodes/support/reliable-run'
import { asClient, type NodeOptions } from '../support/full-node'

/** The server `one` with the client `ann`. */
function story(options: Partial<NodeOptions> = {}, hidden: string[] = []) {
  const net = connections({
    draw: dice(1),
    options: name => ({
      ...pages,
      strong: [],
      sync: { isReliable: true },
      compactMs: 5000,
      ...(name !== 'one' && { topology: asClient }),
      ...options,
    }),
    hidden: () => [...hidden],
  })
  let asked = 0
  const ask = (name: string, request: object, ms = 100) => {
    net.dispatch(name, { kind: 'request', operation: operationId('user', ++asked), request } as never)
    net.run(ms)
  }
  const replicaAt = (name: string) => shownOf(net.state(name), 'eventual')
  for (const name of ['one', 'ann']) net.start(name, ['one'])
  return {
    net,
    edit: (name: string, recipe: (page: Edit<typeof pages.eventual>) => unknown, ms?: number) =>
      ask(name, { kind: 'change', of: 'eventual', recipe }, ms),
    connect(client: string, server = 'one') {
      net.connect(client, server, 5)
      net.run(500)
    },
    /** Ends all connections, and lets the server compact. */
    part(ms = 11_000) {
      for (const wire of net.wires) net.end(wire)
      net.run(ms)
    },
    restart(name: string) {
      net.stop(name)
      net.start(name, ['one'])
    },
    shown: (name: string) => view(pages.eventual, replicaAt(name) as never),
  }
}

test('text typed offline into a range that the server has deleted and compacted stays', slow, () => {
  const { net, connect, edit, part, shown } = story({ compactDots: 1 })
  connect('ann')
  edit('one', page => page.note.insert(0, 'old words'))
  part(100)
  edit('one', page => page.note.clear(), 11_000)
  expect(net.notes.get('compacted')).toBe(1)
  edit('ann', page => page.note.insert(4, 'new'))
  connect('ann')
  expect([shown('one').note, shown('ann').note]).toEqual(['new', 'new'])
})

test('a character deleted by two replicas is compacted identically, also through a diff', () => {
  const Note = text()
  const [typed] = change(Note, replica(Note, 'one'), note => note.insert(0, 'a'))
  const [ann] = change(Note, replica(Note, 'ann', typed), note => note.delete(0, 1))
  const [deleted] = change(Note, typed, note => note.delete(0, 1))
  const [one] = compact(Note, deleted, versionOf(deleted.seen))
  expect(encode(Note, merge(Note, ann, diff(Note, one, ann)))).toEqual(encode(Note, merge(Note, one, ann)))
})

test('a client that may read one more field removes nothing from it', slow, () => {
  const hidden = ['tags']
  const { connect, edit, part, restart, shown } = story({}, hidden)
  edit('one', page => page.tags.add('kept'))
  connect('ann')
  edit('ann', page => page.likes.increment())
  part()
  edit('ann', page => page.likes.increment())
  restart('ann')
  hidden.pop()
  connect('ann')
  for (const name of ['one', 'ann']) expect([shown(name).likes, ...shown(name).tags]).toEqual([2, 'kept'])
})

test('a client with hidden fields sends what it saved before its first connection', () => {
  const { connect, edit, restart, shown } = story({}, ['tags'])
  for (const of of ['one', 'ann']) edit(of, page => page.likes.increment())
  restart('ann')
  connect('ann')
  expect([shown('one').likes, shown('ann').likes]).toEqual([2, 2])
})

test('a client repeats its handshake for a server that has changed between two connections', () => {
  const { net, connect, edit, shown } = story()
  connect('ann')
  net.dispatch('one', { kind: 'disconnected', peer: 'ann' })
  net.dispatch('one', { kind: 'connected', peer: 'ann', role: 'client' })
  edit('one', page => page.likes.increment())
  expect(shown('ann').likes).toBe(1)
})
