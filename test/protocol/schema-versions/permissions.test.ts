// Permissions and limits apply to the fields that a store carries for other schema versions.

import fc from 'fast-check'
import {
  addWinsSet,
  causal,
  eventual,
  lwwRegister,
  orMap,
  pnCounter,
  quorum,
  register,
  strong,
  struct,
  weak,
} from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Permissions, StoreOptions } from 'meldkit/store'
import { expect, test } from 'vitest'
import { isHidden, ruleOf } from '../../../src/protocol/base/field-set'
import { slow } from '../../support/depth'
import { address } from './servers'
import { withVersions } from './support'

const Words = addWinsSet<string>()
const first = { chat: eventual(Words), cart: causal(Words) }
const second = { ...first, likes: eventual(Words), secrets: eventual(Words), wages: causal(Words) }
const reading = (...read: string[]): Permissions => ({ read, write: true })
const restricting = (permissions: Permissions): StoreOptions => ({
  authorize: (_, { name }) => name === 'admin' || permissions,
})

test.each(['before', 'after'])(
  'a read list with all fields of an old server hides newer fields (client connects %s they arrive)',
  slow,
  withVersions(async ({ start, pass }, when) => {
    const net = address()
    const all = { ...second, alarm: weak(lwwRegister('')) }
    const members = ['server']
    await start(first, 'server', { members, peers: [net.listen()], ...restricting(reading('chat', 'cart')) })
    const admin = await start(all, 'admin', { members, peers: [net.dial('admin')] })
    if (when === 'after') for (const name of ['ann', 'bob']) net.cut(name)
    const ann = await start(first, 'ann', { peers: [net.dial('ann')] })
    const bob = await start(all, 'bob', { peers: [net.dial('bob')] })
    ann.chat.change(chat => chat.add('early'))
    await pass(100)
    admin.transaction('eventual', ({ chat, secrets }) => [chat.add('public'), secrets.add('HIDDEN')])
    admin.wages.change(wages => wages.add('HIDDEN'))
    admin.alarm.change(alarm => alarm.set('HIDDEN'))
    await pass(100)
    // It stays in the server's log.
    admin.wages.change(wages => wages.remove('HIDDEN'))
    await pass(100)
    for (const name of ['ann', 'bob']) net.heal(name)
    await pass(100)
    ann.cart.change(cart => cart.add('late'))
    await pass(100)
    for (const { chat, cart } of [admin, ann, bob])
      expect([...chat.value, ...cart.value].sort()).toEqual(['early', 'late', 'public'])
    expect([...admin.secrets.value]).toEqual(['HIDDEN'])
    expect(net.received.ann).toContain('public')
    expect(`${net.received.ann}${net.received.bob}`).not.toContain('HIDDEN')
    expect([ann.status().schema.unknownBytes, ann.status().peers.server?.needsUpgrade]).toEqual([0, false])
  }),
)

test(
  'an old client keeps the unknown fields that it may read, and does not empty the rest',
  slow,
  withVersions(async ({ start, stop, pass }) => {
    const [net, storage] = [address(), memoryStorage()]
    const rules = restricting(reading('chat', 'cart', 'likes'))
    const server = await start(second, 'server', { peers: [net.listen()], ...rules })
    const bob = await start(second, 'bob', { peers: [net.dial('bob')] })
    server.transaction('eventual', ({ likes, secrets }) => [likes.add('tea'), secrets.add('HIDDEN')])
    server.wages.change(wages => wages.add('HIDDEN'))
    const ann = await start(first, 'ann', { storage, peers: [net.dial('ann')] })
    await pass(100)
    expect(net.received.ann).toContain('likes')
    expect(net.received.ann).not.toMatch(/HIDDEN|secrets|wages/)
    expect(() => server.import(ann.export())).toThrow('could not read some fields of another schema version')
    bob.import(ann.export())
    await stop(ann)

    // A peer without restrictions must not take her copy for the whole.
    const adminDisk = memoryStorage()
    const pair = [await start(first, 'ann', { storage }), await start(first, 'admin', { storage: adminDisk })]
    await pass(1000)
    await stop(...pair)
    const admin = await start(second, 'admin', { storage: adminDisk, peers: [net.dial('admin')] })
    await pass(1000)
    for (const { secrets, wages } of [admin, server]) expect([secrets.value.size, wages.value.size]).toEqual([1, 1])

    net.cut('ann')
    const upgraded = await start(second, 'ann', { storage, peers: [net.dial('ann')] })
    expect([...upgraded.likes.value, ...upgraded.secrets.value]).toEqual(['tea'])
    expect(() => upgraded.secrets.change(secrets => secrets.add('mine'))).toThrow('cannot read it')
    net.heal('ann')
    await pass(100)
    server.permit('ann', true)
    await pass(1000)
    expect(upgraded.export()).toEqual(server.export())
  }),
)

test(
  'an old client follows a read list that changes only in unknown fields',
  withVersions(async ({ start, pass }) => {
    const net = address()
    const server = await start(second, 'server', { peers: [net.listen()], ...restricting(reading('chat', 'cart')) })
    server.transaction('eventual', ({ likes, secrets }) => [likes.add('tea'), secrets.add('HIDDEN')])
    const ann = await start(first, 'ann', { peers: [net.dial('ann')] })
    await pass(100)
    for (const more of [['likes'], ['secrets'], []]) {
      server.permit('ann', reading('chat', 'cart', ...more))
      ann.chat.change(chat => chat.add(more.join()))
      await pass(1000)
      expect(Object.keys(ann.status().schema.unknownFields)).toEqual(more)
    }
    expect([server.chat, server.likes, server.secrets].map(({ value }) => value.size)).toEqual([3, 1, 1])
  }),
)

test(
  'a read list that hides nothing leaves the client a whole copy',
  withVersions(async ({ start, stop, pass }) => {
    const net = address()
    const options = restricting(reading('chat', 'cart'))
    const server = await start(first, 'server', { peers: [net.listen()], ...options })
    server.chat.change(chat => chat.add('hello'))
    const ann = await start(first, 'ann', { peers: [net.dial('ann')] })
    await pass(100)
    expect(ann.export()).toEqual(server.export())
    await stop(server)
    const empty = await start(first, 'server', { peers: [net.listen()], ...options })
    await pass(100)
    expect([...empty.chat.value]).toEqual(['hello'])
  }),
)

test.each<[string, StoreOptions, string]>([
  ['a write list', restricting({ write: ['chat'] }), 'no permission to change likes'],
  ['canApply', { canApply: ({ data }) => !data.includes('likes') }, 'forbidden by canApply'],
  ['the limit of a field', { limits: { fieldBytesMax: 5000 } }, '"likes" would take'],
])(
  '%s rejects a change of an unknown field',
  slow,
  withVersions(async ({ start, pass }, _, options, reason) => {
    const net = address()
    const reasons: string[] = []
    const ann = await start(second, 'ann', { peers: [net.dial('ann')], onRejected: why => reasons.push(why.reason) })
    ann.likes.change(likes => likes.add('tea'.repeat(2000)))
    ann.chat.change(chat => chat.add('hello'))
    const server = await start(first, 'server', { peers: [net.listen()], ...options })
    await pass(3000)
    expect(reasons).toEqual([expect.stringContaining(reason)])
    expect([[...server.chat.value], server.status().schema.unknownBytes]).toEqual([['hello'], 0])
  }),
)

test.each([
  [500, { storeBytesMax: 50_000 }, 'storeBytesMax'],
  [2001, {}, 'at most 2000 fields'],
])(
  '%i small unknown fields exceed the limits %j',
  slow,
  withVersions(async ({ start }, count, limits, reason) => {
    const names = Array.from({ length: count }, (_, i) => `f${i}`)
    const wide = struct(Object.fromEntries(names.map(name => [name, pnCounter()])))
    const writer = await start({ wide: eventual(wide) }, 'new', { on: [] })
    writer.wide.change(fields => names.map(name => fields[name]?.increment()))
    const old = await start(first, 'old', { limits })
    expect(() => old.import(writer.export())).toThrow(reason)
  }),
)

test.each(['pending', 'stored'])(
  'an old client replays unknown fields after a rejection (%s changes)',
  withVersions(async ({ start, stop, pass }, kind) => {
    const [net, storage] = [address(), memoryStorage()]
    const [Old, New] = [struct({ title: lwwRegister('') }), struct({ title: lwwRegister(''), amount: lwwRegister(1) })]
    const before = { ...first, items: eventual(orMap(Old)), top: eventual(Old) }
    const after = { ...second, items: eventual(orMap(New)), top: eventual(New), visits: eventual(pnCounter()) }
    const canApply: StoreOptions['canApply'] = ({ data }) => !data.includes('chat')
    const server = await start(after, 'server', { peers: [net.listen()], canApply })
    server.transaction('eventual', ({ items, visits }) => [items.at('tea').amount.set(2), visits.increment()])
    const newer = await start(after, 'ann', { on: [], ...(kind === 'stored' && { storage }) })
    if (kind === 'stored') newer.chat.change(chat => chat.add('forbidden'))
    newer.transaction('eventual', edit => [
      edit.items.at('milk').amount.set(3),
      edit.top.amount.set(4),
      edit.visits.increment(5),
    ])
    await stop(newer)
    const ann = await start(before, 'ann', { storage, peers: [net.dial('ann')], onRejected() {} })
    if (kind === 'pending') {
      await pass(100)
      ann.chat.change(chat => chat.add('forbidden'))
      ann.offer(newer.export())
    }
    await pass(5000)
    const { items, top, visits, chat } = server.value
    expect([items.get('tea')?.amount, items.get('milk')?.amount, top.amount, visits, chat.size]).toEqual([
      2, 3, 4, 6, 0,
    ])
    expect(ann.export()).toEqual(server.export())
  }),
)

test('a rule hides all other names, and a malformed one hides none', () => {
  fc.assert(
    fc.property(fc.array(fc.string()), fc.json(), fc.nat(), (names, json, cut) => {
      const rule = ruleOf('read', names)
      expect([...names, '\n'].filter(name => isHidden([rule], name))).toEqual(['\n'])
      expect(isHidden([rule.slice(0, cut % rule.length), `\u0001${json}`], '\n')).toBe(false)
    }),
    { seed: 1 },
  )
})

const inDesk = strong(register(''), { group: 'desk' })

test.each([
  ['strong field', strong(register('')), ['admin', 'server']],
  ['quorum field', quorum(register('')), ['admin', 'server']],
  ['field of a group that it serves', inDesk, ['server']],
  ['field of a group that it forwards', inDesk, ['admin', 'server']],
])(
  'an old member hides an unknown %s from a client with a read list, and refuses its writes',
  slow,
  withVersions(async ({ start, pass, wait }, _, safe, members) => {
    const net = address()
    const old = { ...first, motto: inDesk, fee: quorum(register(0)) }
    const all = { ...old, safe }
    await start(old, 'server', { members, peers: [net.listen()], ...restricting({ read: ['motto'], strong: true }) })
    const admin = await start(all, 'admin', { members, peers: [net.dial('admin')] })
    const ann = await start(old, 'ann', { members, peers: [net.dial('ann')] })
    const bob = await start(all, 'bob', { members, peers: [net.dial('bob')] })
    await pass(100)
    const write = (field: object, word: string) => wait(Object(field).update?.(() => word) ?? Object(field).write(word))
    expect(await write(ann.motto, 'public')).toMatchObject({ kind: 'ok' })
    expect(await write(bob.safe, 'early')).toMatchObject({ kind: 'failed' })
    expect(await write(admin.safe, 'HIDDEN')).toMatchObject({ kind: 'ok' })
    expect(await wait<unknown>(bob.safe.read())).toMatchObject({ kind: 'failed' })
    expect(await write(bob.safe, 'late')).toMatchObject({ kind: 'failed' })
    // A group is read as one.
    const outcome =
      safe === inDesk ? { kind: 'failed', reason: expect.stringContaining('may not read') } : { kind: 'ok' }
    const outcomes = [await write(ann.motto, 'again'), await wait(ann.motto.read())]
    expect(await wait<unknown>(admin.safe.read())).toMatchObject({ value: 'HIDDEN' })
    expect(net.received['']).toContain('HIDDEN')
    expect(`${net.received.ann}${net.received.bob}`).not.toContain('HIDDEN')
    expect(outcomes).toMatchObject([outcome, outcome])
  }),
)

test(
  'a read list does not hide the members',
  withVersions(async ({ start, pass, wait }) => {
    const [net, schema] = [address(), { ...first, motto: inDesk }]
    const rules = restricting({ read: ['chat', 'cart', 'motto'], members: true })
    await start(schema, 'server', { members: ['server'], peers: [net.listen()], ...rules })
    const ann = await start(schema, 'ann', { members: ['server'], peers: [net.dial('ann')] })
    await pass(100)
    expect(await wait(ann.members.add(['ann']))).toMatchObject({ kind: 'ok' })
  }),
)
