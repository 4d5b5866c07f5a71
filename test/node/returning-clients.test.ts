// A client returns with unsent changes, after its server has retired writers, compacted, or been replaced.

import { change, compact, diff, type Edit, encode, merge, operationId, replica, text, versionOf, view } from 'meldkit'
import { expect, test } from 'vitest'
import { joinsOf } from '../../src/node/replicated/deferred-merge'
import { editionOf } from '../../src/node/replicated/edition'
import { connections } from './support/connections'
import type { NodeOptions } from './support/full-node'
import { dice } from './support/reliable-run'
import { pages } from './support/retiring-edits'

/** The server `one` with the client `ann`. */
function story(options: Partial<NodeOptions> = {}, hidden: string[] = []) {
  const net = connections({
    draw: dice(1),
    options: () => ({ ...pages, strong: [], sync: { isReliable: true }, retireMs: 0, retireMin: 1, compactMs: 5000, ...options }), // biome-ignore format: one line
    hidden: () => [...hidden],
  })
  let asked = 0
  const ask = (name: string, request: object, ms = 100) => {
    net.happen(name, { kind: 'request', operation: operationId('user', ++asked), request } as never)
    net.run(ms)
  }
  const replicaAt = (name: string) => net.state(name).eventual.sync.replica
  for (const name of ['one', 'ann']) net.start(name, ['one'])
  return {
    net,
    ask,
    edit: (name: string, recipe: (page: Edit<typeof pages.eventual>) => unknown, ms?: number) =>
      ask(name, { kind: 'change', of: 'eventual', recipe }, ms),
    connect(client: string, server = 'one') {
      net.connect(client, server, 5)
      net.run(500)
    },
    /** Ends all connections, and lets the server compact and retire. */
    part(ms = 11_000) {
      for (const wire of net.wires) net.end(wire)
      net.run(ms)
    },
    restart(name: string) {
      net.stop(name)
      net.start(name, ['one'])
    },
    shown: (name: string) => view(pages.eventual, replicaAt(name) as never),
    hasRetired: (name: string) => editionOf(replicaAt(name).seen) !== '',
  }
}

test('a like that is given and taken back offline does not count', () => {
  const { connect, edit, part, shown, hasRetired } = story()
  connect('ann')
  edit('ann', page => page.likes.increment(5))
  part()
  expect(hasRetired('one')).toBe(true)
  edit('ann', page => page.likes.increment())
  edit('ann', page => page.likes.decrement())
  connect('ann')
  expect([shown('one').likes, shown('ann').likes]).toEqual([5, 5])
})

test('text typed offline into a range that the server has deleted and compacted stays', () => {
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

test('a letter that two have deleted is compacted alike, also by a difference', () => {
  const Note = text()
  const [typed] = change(Note, replica(Note, 'one'), note => note.insert(0, 'a'))
  const [ann] = change(Note, replica(Note, 'ann', typed), note => note.delete(0, 1))
  const [deleted] = change(Note, typed, note => note.delete(0, 1))
  const [one] = compact(Note, deleted, versionOf(deleted.seen))
  expect(encode(Note, merge(Note, ann, diff(Note, one, ann)))).toEqual(encode(Note, merge(Note, one, ann)))
})

test('a client follows a server that has replaced the one which retired its writer', () => {
  const { net, ask, connect, edit, part, shown, hasRetired } = story()
  connect('ann')
  edit('ann', page => [page.likes.increment(5), page.tags.add('old')])
  part(100)
  edit('one', page => page.tags.remove('old'), 11_000)
  net.start('two', ['one'])
  connect('two')
  expect(hasRetired('two')).toBe(true)
  ask('one', { kind: 'members', add: ['two'], remove: ['one'] }, 3000)
  expect(net.state('two').members.members).toEqual(['two'])
  net.stop('one')
  edit('ann', page => [page.likes.increment(), page.tags.add('new')])
  connect('ann', 'two')
  for (const name of ['two', 'ann']) expect([shown(name).likes, ...shown(name).tags]).toEqual([6, 'new'])
})

test.each(['ann', 'tab'])('a tab takes over the storage, and only %s has followed the server', follower => {
  const { net, ask, connect, edit, part, restart, shown } = story()
  net.start('tab', ['one'])
  for (const name of ['ann', 'tab']) connect(name)
  edit('ann', page => page.likes.increment(100))
  part()
  connect(follower)
  part(100)
  edit('ann', page => page.likes.increment(10))
  edit('tab', page => page.likes.increment(1))
  restart('ann')
  for (const request of joinsOf(net.state('tab'))) ask('ann', request)
  net.stop('tab')
  restart('ann')
  connect('ann')
  expect(net.run(60_000)).toBe(false)
  expect([shown('one').likes, shown('ann').likes]).toEqual([111, 111])
  restart('ann')
  expect(net.state('ann').eventual.retired.aside).toEqual([])
})

test.each([1, 1000])('a client that may read one more field removes nothing from it, with retireMin %i', retireMin => {
  const hidden = ['tags']
  const { connect, edit, part, restart, shown } = story({ retireMin }, hidden)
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
  net.happen('one', { kind: 'disconnected', peer: 'ann' })
  net.happen('one', { kind: 'connected', peer: 'ann', role: 'client' })
  edit('one', page => page.likes.increment())
  expect(shown('ann').likes).toBe(1)
})
