// The role that a store takes among its peers, and the links that follow from it.

import { view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import {
  contactOf,
  setContact,
  setDisk,
  setFollower,
  setOutbox,
  syncedOf,
} from '../../../src/protocol/kernel/outbox-context'
import { arrangeAll, meet } from '../../../src/protocol/outbox/arrange'
import { assumedHello } from '../../../src/protocol/outbox/client/roles'
import { startOver, updateDirect } from '../../../src/protocol/outbox/peers/direct-peers'
import type { Contact, OutboxState, Topology } from '../../../src/protocol/state/outbox-state'
import { paged } from '../../../src/protocol/state/pages'
import { changesFrom } from '../../../src/protocol/sync/core/queries'
import type { Hello } from '../../../src/protocol/wire/outbox-messages'
import { dots, first, none, of, openStep, second, type } from './open-step'

type Event = Partial<Contact['event']>

function store(topology: Partial<Topology> = {}) {
  const step = openStep('me', { topology })
  const { context, settings } = step
  const add = (peer: string, hello: Partial<Hello> | undefined, event: Event = {}, more: Partial<Contact> = {}) =>
    step.connect(peer, 'follower', {
      event: { kind: 'connected', peer, hasOutbox: true, ...event },
      hello: hello && { ...assumedHello('follower', false), ...hello },
      ...more,
    })
  const arrange = (name?: string) => {
    arrangeAll(context, settings, name)
    return context.outbox.role
  }
  return { ...step, add, arrange }
}
const withoutServer = () => store({ decides: false })
const authority = { role: 'authority', decides: true } as const
const dialed = { isDialed: true }

describe('a server', () => {
  test.each<[string, Partial<Hello> | undefined, Event, boolean]>([
    ['has dialed another', authority, dialed, true],
    ["may not read all of another's fields", authority, { denied: ['cells'] }, true],
    ['was dialed by another', authority, { denied: [] }, false],
    ['has dialed a peer of unknown role', undefined, dialed, false],
    ['has dialed one of its own edges', { decides: true, path: ['me'] }, dialed, false],
  ])('becomes an edge or not if it %s', (_, hello, event, isEdge) => {
    const step = store()
    step.add('peer', hello, event)
    expect(step.arrange('peer')).toBe(isEdge ? 'follower' : 'authority')
    expect(step.context.outbox).toMatchObject({ isEdge, expectsServer: isEdge, isServing: true })
  })

  test.each([{ isRemoved: true }, { members: { members: ['me'], epoch: 1 } }])('stays the authority with %j', more => {
    const step = store()
    Object.assign(step.context, more)
    step.add('peer', authority, dialed)
    expect(step.arrange('peer')).toBe('authority')
  })

  test('that becomes an edge restarts its clients, announces its role before it follows, and saves it', () => {
    const step = store()
    setDisk(step.context, of, { records: [{ number: 1, content: 7 }], isLedgerDirty: false })
    step.add('ann', {}, { role: 'client' }, { isSink: true })
    step.add('top', authority, dialed)
    step.arrange('top')
    const kindsTo = (name: string) => step.sent().flatMap(({ to, kind }) => (to === name ? kind : []))
    expect([kindsTo('ann'), kindsTo('top')]).toEqual([
      ['again', 'hello', 'hello'],
      ['hello', 'follow', 'hello'],
    ])
    expect(step.sent('hello').at(-1)).toMatchObject({ role: 'follower', decides: true, path: ['top'] })
    expect([contactOf(step.context, 'ann').isSink, step.follower().outbox.first]).toEqual([false, 7])
    expect(step.context.outbox[of].disk.isLedgerDirty).toBe(true)
  })

  test.each<[string, string, string[], number, number, string]>([
    ['has the lowest name of a cycle', 'x', ['a', 'me', 'y'], 1, 0, 'authority'],
    ['is in a cycle with a lower upstream', 'a', ['me'], 1, 0, 'follower'],
    ['is in a cycle with a lower name', 'x', ['me', 'a'], 1, 0, 'follower'],
    ['is in no cycle', 'x', ['y'], 1, 0, 'follower'],
    ['may still reach another server', 'x', ['me'], 2, 0, 'follower'],
    ['has waited for another server in vain', 'x', ['me'], 2, 1, 'authority'],
  ])('decides alone or not if it is an edge that %s', (_, upstream, path, dials, count, role) => {
    const step = store({ dials })
    step.add(upstream, authority, dialed)
    step.arrange(upstream)
    setContact(step.context, upstream, { hello: { ...assumedHello('follower', true), path } })
    setOutbox(step.context, { stall: { mark: '', count } })
    expect(step.arrange(upstream)).toBe(role)
  })
})

describe('a store that does not decide', () => {
  test.each<[string, (Partial<Hello> | undefined)[], Partial<OutboxState>, string]>([
    ['no peers', [], {}, 'follower'],
    ['another follower', [{}], {}, 'follower'],
    ['an equal', [{}, { role: 'equal' }], {}, 'equal'],
    ['an equal, while it expects a server', [{ role: 'equal' }], { expectsServer: true }, 'follower'],
    ['an equal that expects a server', [{ role: 'equal', expectsServer: true }], {}, 'follower'],
    ['an equal and a peer of unknown role', [undefined, { role: 'equal' }], {}, 'follower'],
    ['an equal and a server', [authority, { role: 'equal' }], {}, 'follower'],
    ['an equal and the client of a server', [{ path: ['top'] }, { role: 'equal' }], {}, 'follower'],
    ['an earlier release', [undefined, { role: 'earlier' }], {}, 'equal'],
    ['an earlier release, while it expects a server', [{ role: 'earlier' }], { expectsServer: true }, 'follower'],
  ])('keeps an outbox or not among %s', (_, hellos, state, role) => {
    const step = withoutServer()
    setOutbox(step.context, state)
    hellos.forEach((hello, at) => step.add(`${at}`, hello))
    expect(step.arrange(`${hellos.length - 1}`)).toBe(role)
  })

  test('stays an equal until it learns of a server', () => {
    const step = withoutServer()
    const roles = [{ role: 'equal' } as const, {}, undefined, { expectsServer: true }].map(hello => {
      step.add('peer', hello)
      return step.arrange('peer')
    })
    expect(roles).toEqual(['equal', 'equal', 'equal', 'follower'])
  })

  test.each<[string, Partial<Topology>, Partial<OutboxState>, Event, string]>([
    ['has no server', {}, {}, {}, 'authority'],
    ['is to dial a server', { dials: 1 }, {}, {}, 'follower'],
    ['has met a server', {}, { hasMetServer: true }, {}, 'follower'],
    ['has dialed a peer', {}, {}, dialed, 'follower'],
  ])('decides once it has a client, as the authority or as an edge, if it %s', (_, topology, state, event, role) => {
    const step = store({ decides: false, ...topology })
    setOutbox(step.context, state)
    setDisk(step.context, of, { isLedgerDirty: false })
    step.add('other', undefined, event)
    step.add('ann', undefined, { role: 'client' })
    expect(step.arrange('ann')).toBe(role)
    expect(step.context.outbox).toMatchObject({ decides: true, isEdge: role === 'follower' })
    if (role === 'follower') expect(step.context.outbox[of].disk.isLedgerDirty).toBe(true)
  })

  test.each([
    ['an equal', { role: 'equal' }, {}, none],
    ['the authority', {}, { role: 'client' }, dots(2)],
  ] as const)('keeps its pending changes as %s, which also makes its rejections final', (_, hello, event, voids) => {
    const step = withoutServer()
    const { context } = step
    const { id } = step.follower().shown
    step.enqueue(first, { ...second, isVoid: true })
    setDisk(context, of, { isLedgerDirty: false, records: [{ number: 1, content: 2 }] })
    step.add('peer', hello, event)
    step.arrange('peer')
    expect(syncedOf(context, of)).toMatchObject({ id, seen: dots(1, 2) })
    expect(view(type, syncedOf(context, of)).cells.get('a')).toBe(1)
    expect(context.outbox[of]).toMatchObject({ follower: undefined, ledger: { voids }, disk: { isLedgerDirty: true } })
  })

  test('that becomes an equal syncs with all equals, and offers the changes of its latest page one by one', () => {
    const step = withoutServer()
    step.enqueue(first, second)
    setFollower(step.context, of, { outbox: paged(type, step.follower().outbox) })
    for (const peer of ['one', 'two']) step.add(peer, { role: 'equal' })
    step.arrange('two')
    expect(['one', 'two'].map(peer => contactOf(step.context, peer).isDirect)).toEqual([true, true])
    expect(Array.from(changesFrom(step.context[of].sync, 1).changes, ({ delta }) => delta.seen)).toEqual([
      dots(1),
      dots(2),
    ])
  })

  test.each([true, false])('asks a new peer for its role with its first message (%s)', isAsking => {
    const step = withoutServer()
    step.add('peer', undefined)
    meet(step.context, step.settings, 'peer', isAsking)
    expect(step.sent('hello').map(hello => Reflect.get(hello, 'isAsking'))).toEqual(isAsking ? [true, false] : [false])
  })
})

describe('plain anti-entropy', () => {
  const syncs = ({ context }: ReturnType<typeof store>) => [
    contactOf(context, 'peer').isDirect,
    context[of].sync.peers.has('peer'),
  ]

  test('runs with a peer of an earlier release, starts over on request, and ends when that peer follows', () => {
    const step = store()
    const { context, settings } = step
    const handshakes = () => step.effects('send').length
    step.add('peer', { role: 'earlier' }, { hasOutbox: false })
    step.arrange('peer')
    const count = handshakes()
    step.arrange('peer')
    expect([syncs(step), handshakes()]).toEqual([[true, true], count])
    startOver(context, settings, 'peer')
    expect([syncs(step), handshakes()]).toEqual([[true, true], 2 * count])
    setContact(context, 'peer', { hello: assumedHello('follower', false) })
    updateDirect(context, settings, 'peer')
    expect(syncs(step)).toEqual([false, false])
  })

  test.each([
    ['an earlier release', { role: 'earlier' }, false, [], 1],
    ['a member', authority, true, ['peer'], 1],
    ['another server', authority, true, [], 0],
  ] as const)('does not start with %s that may not read all fields', (_, hello, hasOutbox, members, disconnects) => {
    const step = store()
    Object.assign(step.context, { members: { members, epoch: 1 } })
    step.add('peer', hello, { hasOutbox, hidden: ['cells'] })
    updateDirect(step.context, step.settings, 'peer')
    expect([syncs(step), step.effects('disconnect').length, step.sent()]).toEqual([[false, false], disconnects, []])
  })
})
