// The checks of a server and the previews of a client, with scripted peers.

import {
  causal,
  eventual,
  lwwMap,
  lwwRegister,
  orMap,
  pnCounter,
  presence,
  register,
  strong,
  struct,
  weak,
} from 'meldkit'
import { evolve, renamed } from 'meldkit/schema'
import { rulesOf } from 'meldkit/store'
import { describe, expect, type Mock, onTestFinished, test, vi } from 'vitest'
import { checkSinglyReason, type FilteredChange, incomingOf } from '../../src/protocol/base/change-filter'
import { shownOf } from '../../src/protocol/kernel/outbox-context'
import { privateMapRecord } from '../../src/runtime/access/private-maps'
import { decodeGrant, everything, type Grant, grantOf } from '../../src/runtime/connections/handshake'
import type { LinkedPeer } from '../../src/runtime/connections/link-options'
import { checkedGrant, serversOwn } from '../../src/store/guards/permissions'
import { migrated } from '../../src/store/guards/shown-change'
import { planOf } from '../../src/store/make-plan'
import { openWithParts } from '../../src/store/open'
import { RuledAccess } from '../../src/store/rules'
import type { AnyEdit } from '../protocol/outbox/stories'
import { microtasks } from '../runtime/microtasks'
import { errorNaming, naming } from '../support/naming'

const local = {
  likes: eventual(pnCounter()),
  issues: eventual(orMap(struct({ title: lwwRegister('') }))),
  comments: eventual(lwwMap<{ issue: string }>()),
}
const schema = {
  ...local,
  notes: causal(lwwMap<number>()),
  here: weak(presence<number>()),
  stock: strong(register(0), { group: 'goods' }),
  sold: strong(register(0), { group: 'goods' }),
  seats: strong(lwwMap<number>()),
}
const yes = () => true
const rulesFor = (rules: object) => rulesOf(schema, rules as never)
const text = (...facts: [string, ...string[]]) => expect.stringMatching(naming(...facts))
const changeOf = (more: object = {}) =>
  ({ of: 'eventual', from: 'bob', writers: ['bob'], data: ['likes'], value: {}, ...more }) as FilteredChange
const writer = grantOf({ write: true, user: 'bob' })

/** Returns a server whose only member is `max`. */
function server(options: object = {}, own: object = schema, node?: object) {
  const [onError, keep, names, unmet] = [vi.fn(), vi.fn(), new Set<string>(), new Set<string>()]
  const all = new Set<{ name: string }>()
  const to = (name: string) => [...all].findLast(link => link.name === name)
  const links = { all, to, peerOf: to }
  const peers = { links, names, members: () => ['max'], isUnmet: (name: string) => unmet.has(name) }
  const parts = { plan: planOf(own as never), options: { authorize: yes, ...options }, onError }
  const access = new RuledAccess(parts as never, peers as never, undefined, node as never)
  function join(name: string, given: Grant | undefined, more: object = {}) {
    const link = { name, given, life: 1, label: '', stage: 'open', level: 5, hasOutbox: true, connection: {}, ...more }
    const spied = { ...link, write: vi.fn(), close: vi.fn() }
    names.add(name)
    all.add(spied)
    access.follow(spied, true)
    return spied
  }
  function start(...maps: string[]) {
    const found = { records: new Map(), damaged: maps.map(map => privateMapRecord(map).key) }
    access.start({ found, keep } as never)
  }
  return { access, join, start, onError, keep, names, unmet }
}

describe('permissions', () => {
  const cursor = { of: 'weak', data: ['here'], before: () => 1 }

  test.each<[object, object, boolean, boolean?]>([
    [{ write: ['likes'] }, {}, true],
    [{ write: ['likes'] }, { data: ['likes', 'notes'] }, false],
    [{ write: ['likes'] }, { data: [] }, true],
    [{ strong: true }, { data: [] }, false],
    [{}, cursor, true],
    [{}, { ...cursor, of: 'eventual' }, false],
    [{}, { ...cursor, writers: ['cy'] }, false],
    [{}, { ...cursor, value: { here: 2 } }, false],
    [{}, { ...cursor, before() {} }, false],
    [{ members: true }, { of: 'members', data: [] }, true],
    [{ write: true, strong: true }, { of: 'members', data: [] }, false],
    [{ write: true }, { of: 'quorum' }, false],
    [{ strong: ['stock'] }, { of: 'strong', data: ['goods'] }, false],
    [{ strong: ['stock', 'sold'] }, { of: 'strong', data: ['goods'] }, true],
    [{ strong: ['seats'] }, { of: 'strong', data: [] }, false],
    [{ strong: ['seats'] }, { of: 'strong', data: [] }, true, true],
    [{ actions: true }, { of: 'strong', data: [] }, true, true],
    [{ actions: true }, { of: 'strong', data: ['seats'] }, false, true],
    [{ actions: true }, { data: [] }, false, true],
    [{ write: true }, { of: 'strong', data: [] }, false, true],
  ])('%j allow %j: %s', (permissions, change, isAllowed, isOfRights) => {
    const { access, join } = server()
    join('bob', grantOf(permissions))
    expect(access.changeFilter(changeOf(change), isOfRights)).toEqual(isAllowed ? undefined : text('no permission'))
  })

  test('of earlier connections apply until the node has met the newest, and revoked ones at once', () => {
    const { access, join, unmet } = server()
    const isAllowed = () => access.changeFilter(changeOf()) === undefined
    expect(isAllowed()).toBe(false)
    join('bob', grantOf({}))
    unmet.add('bob')
    join('bob', writer)
    const link = join('bob', writer)
    expect(isAllowed()).toBe(false)
    unmet.clear()
    expect(isAllowed()).toBe(true)
    access.follow({ ...link, given: grantOf({}) }, false)
    access.follow(link, false)
    unmet.add('bob')
    expect(isAllowed()).toBe(true)
    const links = { all: [link], open: new Map() } as never
    access.permit(links, 'bob', false)
    expect([isAllowed(), link.close.mock.calls.length]).toEqual([false, 1])
    expect(() => access.permit(links, 'cy', true)).toThrow(errorNaming('argument', 'cy'))
  })

  test('are remembered for connected peers, and for the last 1,000 that have left', () => {
    const { access, join } = server()
    join('bob', writer)
    for (let i = 1; i < 2000; i++) access.follow({ name: `${i}`, given: writer } as LinkedPeer, true)
    const isKnown = (from: string) => access.changeFilter(changeOf({ from })) === undefined
    expect(['bob', '999', '1000'].map(isKnown)).toEqual([true, false, true])
  })

  test.each<[string, unknown, unknown]>([
    ['bob', { user: 'bob' }, undefined],
    ['bob', { user: 'cy' }, text('another user')],
    ['gone', { user: 'cy' }, undefined],
    ['max', { members: true }, undefined],
    ['max', {}, text('member')],
    ['cy', 'full', 'full'],
    ['cy', { refuse: 'full' }, 'full'],
    ['cy', null, text('not authorized')],
  ])('for %s from the answer %j decide about its connection', async (name, answer, reason) => {
    const { access, join, names, onError } = server({ authorize: () => answer })
    for (const each of ['bob', 'gone']) join(each, writer)
    names.delete('gone')
    const link = { accept: vi.fn(), stop: vi.fn() }
    access.gate?.admit(link as never, { name } as never)
    await microtasks()
    expect([link.stop.mock.calls[0]?.[0], onError.mock.calls.length]).toEqual([reason, Number(answer === null)])
  })

  test.each<[unknown, object | [string, ...string[]]]>([
    [
      { read: ['likes', 'stock'], write: true, strong: true },
      { write: ['likes'], strong: ['stock'] },
    ],
    [
      { strong: ['seats'], actions: ['sell', 'buy', 'sell'] },
      { strong: ['seats'], actions: ['buy', 'sell'] },
    ],
    [
      { write: false, actions: true, history: false },
      { write: [], actions: true, history: false },
    ],
    [{ strong: ['stock'] }, ['stock', 'sold', 'group']],
    [{ read: ['likes'], write: ['notes'] }, ['notes', 'read']],
    [{ read: ['like'] }, ['like', 'likes']],
    [{ write: ['stock'] }, ['write', 'stock']],
    [{ strong: ['likes'] }, ['strong', 'likes']],
    [{ actions: ['steal'] }, ['actions', 'steal']],
    [{ write: 'likes' }, ['write', 'array']],
    [{ forward: 1 }, ['forward']],
    [{ read: false }, ['read', 'false']],
    [{ writes: true }, ['writes']],
    [new TypeError('secret'), ['the error TypeError.']],
  ])('%j give %j', (given, expected) => {
    const check = () => checkedGrant(given, 'permit got', planOf(schema), { byName: { buy: 1, sell: 1 } } as never)
    if (Array.isArray(expected)) expect(check).toThrow(errorNaming('argument', ...(expected as [string])))
    else expect(check()).toMatchObject(expected)
  })
})

describe('rules and canApply', () => {
  test.each<[string, Grant, object, boolean]>([
    ['bob', everything, {}, false],
    ['bob', everything, { role: 'server' }, true],
    ['bob', writer, { role: 'server' }, false],
    ['max', everything, {}, true],
    ['bob', { ...writer, forward: true }, {}, true],
  ])('trust %s with %j and %j: %s', (from, given, more, isTrusted) => {
    const canApply = vi.fn((_: FilteredChange) => true)
    const { access, join } = server({ canApply, rules: rulesFor({ notes: () => 'No' }) })
    join(from, given, more)
    const reasons = ['likes', 'notes'].map(name => access.changeFilter(changeOf({ from, data: [name] })))
    expect(reasons).toEqual([undefined, isTrusted ? undefined : 'No'])
    access.changeFilter(changeOf({ from, writers: ['cy'] }))
    expect(canApply.mock.lastCall?.[0].writers).toEqual(isTrusted ? ['cy'] : ['cy', from])
  })

  test("apply neither to the server's own stores, nor to a check of rights", () => {
    const { access, join } = server({ canApply: () => false })
    const connection = {}
    serversOwn.add(connection)
    join('own', { ...writer }, { connection })
    join('all', everything, { connection })
    join('bob', { ...writer })
    const reasons = ['own', 'all', 'bob'].map(from => access.changeFilter(changeOf({ from })))
    expect(reasons).toEqual([undefined, text('canApply'), text('canApply')])
    expect(access.changeFilter(changeOf(), true)).toBeUndefined()
  })

  test('report a forbidden change of a server once for each kind of data that stalls', () => {
    const { access, join, onError } = server({ authorize: undefined, canApply: () => false })
    join('bob', undefined, { role: 'server' })
    access.changeFilter(changeOf({ from: 'tab', data: ['issues'] }))
    for (const of of ['weak', 'eventual', 'eventual', 'causal']) access.changeFilter(changeOf({ of }))
    expect(onError.mock.calls.map(String)).toEqual([text('likes', 'bob', 'eventual'), text('likes', 'bob', 'causal')])
  })

  test.each<[object, object, number, number]>([
    [{ canApply: yes }, schema, 5, 1],
    [{ rules: rulesFor({}) }, schema, 5, 1],
    [{ canApply: yes }, schema, 4, 0],
    [{ canApply: yes }, local, 5, 0],
    [{}, schema, 5, 0],
  ])('are announced only for strong data, to releases that know that (%#)', (options, own, level, count) => {
    expect(server(options, own).join('bob', writer, { level }).write.mock.calls).toEqual(Array(count).fill(['rules']))
  })

  test('see the names and values of the application after a migration', () => {
    const plan = planOf(evolve(local, { hearts: renamed('likes') }))
    const change = changeOf({ value: { likes: 2 }, before: (name: string) => name === 'likes' && 1 })
    const { data, value, before } = migrated(change, plan)
    expect([data, value.hearts, before?.('hearts')]).toEqual([['hearts'], 2, 1])
    expect(migrated({ ...change, of: 'members' }, plan).data).toEqual(['likes'])
  })
})

describe('private maps', () => {
  const peerServer = { ...writer, forward: true }
  const listsIn = ({ write }: { write: Mock }) =>
    write.mock.calls.splice(0).flatMap(([kind, body]) => (kind === 'rules' ? [] : [decodeGrant(body)?.privateMaps]))

  test('that a server announces are saved, passed on to servers, and disconnect clients', () => {
    const { access, join, start, keep } = server({ rules: rulesFor({ notes: { read: yes } }) })
    start('causal/notes')
    const [equal, member] = [join('equal', peerServer), join('max', everything)]
    const old = join('old', peerServer, { hasOutbox: false })
    const [client, opening] = [join('bob', everything), join('cy', writer, { stage: 'welcome' })]
    join('di', writer, { received: { privateMaps: ['causal/claimed'] } })
    access.follow(equal, false)
    access.follow({ ...member, given: { ...everything } }, false)
    expect([equal, member, old, client].map(link => listsIn(link).length)).toEqual([1, 2, 0, 0])
    const privateMaps = ['causal/notes', 'causal/diary', 'causal/diary', 'eventual/issues']
    for (let i = 0; i < 2; i++) access.follow({ ...member, received: { ...everything, privateMaps } }, false)
    expect([listsIn(equal), keep.mock.calls]).toEqual([
      [['causal/notes', 'causal/diary']],
      [[privateMapRecord('causal/diary')]],
    ])
    expect([equal, client, opening].map(link => link.close.mock.calls.length)).toEqual([0, 1, 0])
  })

  test('without a rule become public when a client connects, with one warning for all rooms', () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    const rules = rulesFor({})
    for (const { access, join, start, keep } of [server({ rules }), server({ rules })]) {
      start('causal/notes', 'eventual/likes')
      join('equal', peerServer)
      expect(keep).not.toHaveBeenCalled()
      join('bob', writer)
      expect(access.privateMaps).toEqual(['eventual/likes'])
      expect(keep.mock.calls).toEqual([[{ key: privateMapRecord('causal/notes').key, value: undefined }]])
    }
    expect(warn.mock.calls).toEqual([[text('"notes"')]])
  })

  test('that the schema lacks are hidden from clients, who cannot change their rows', () => {
    const { access, join, start } = server({ rules: rulesFor({ notes: { read: yes }, here: { read: yes } }) })
    start('causal/diary', 'strong/safe', 'weak/mood', 'unknown')
    const rows = access.rowsOf(join('bob', everything))
    expect([[...rows!.rules.readers!.keys()], [...rows!.rules.weakRules!.keys()]]).toEqual([
      ['notes', 'diary'],
      ['mood', 'here'],
    ])
    expect([rows?.rules.readers?.get('diary')?.read?.('a', 1, undefined), rows?.hidden.at(-1)]).toEqual([false, 'safe'])
    expect(access.rowsOf(join('cy', writer))?.hidden).not.toEqual(rows?.hidden)
    expect(access.rowsOf(join('di', grantOf({ read: [] })))).toEqual({
      rules: { weakRules: expect.any(Map) },
      hidden: [],
    })
    expect(access.rowsOf(join('equal', peerServer))).toBeUndefined()
    const reasons = [
      { of: 'causal' },
      { of: 'strong', data: ['safe'] },
      { of: 'causal', stored: () => [] },
      { of: 'causal', from: 'equal' },
      { of: 'causal', data: ['other'] },
      { of: 'eventual' },
    ].map(more => access.changeFilter(changeOf({ data: ['diary'], ...more })))
    expect(reasons).toEqual([text('diary', 'private'), text('safe', 'private'), ...Array(4)])
  })
})

describe('a change of rows', () => {
  async function check(rules: object, more: object) {
    const { store, context } = await openWithParts(local, { replica: 'bob' })
    onTestFinished(() => store.close())
    const state = context.state()
    context.change('eventual', (edit: AnyEdit) => edit.issues.at('open').title.set('new'))
    const [before, after] = [shownOf(state, 'eventual'), shownOf(context.state(), 'eventual')]
    const change = { ...incomingOf('eventual', 'bob', context.plan.eventual, before, after), ...more }
    const { access, join, onError } = server({ rules: rulesOf(local, rules as never) }, local, { state })
    join('bob', writer)
    return { reason: access.changeFilter(change), onError }
  }

  test.each<[string, boolean, unknown]>([
    ['issues', true, checkSinglyReason],
    ['issues', false, text('failed')],
    ['likes', true, text('failed')],
  ])('whose rule reads %s and throws (joined: %s) is refused', async (field, isJoined, expected) => {
    const write = ({ value }: { value: AnyEdit }) => value[field].absent.title
    const reads = new Set<string>()
    const { reason, onError } = await check({ issues: { write } }, { checking: { isJoined, reads } })
    expect([reason, [...reads]]).toEqual([expected, [field]])
    expect(onError).toHaveBeenCalledTimes(Number(expected !== checkSinglyReason))
  })

  test.each([
    [1, undefined],
    [2, 'No'],
    [undefined, 'No'],
  ])('that a rule refuses is checked again with the earlier value %s', async (likes, expected) => {
    const write = ({ value }: { value: AnyEdit }) => value.likes.valueOf() === 1 || 'No'
    const earlier = () => changeOf({ before: () => likes })
    const { reason, onError } = await check({ issues: { write } }, { checking: { earlier } })
    expect([reason, onError.mock.calls]).toEqual([expected, []])
  })
})

describe('rulesOf', () => {
  test('lists the maps with rules', () => {
    const rules = rulesFor({ likes: yes, notes: { write: yes }, comments: { parent: { map: 'issues', by: 'issue' } } })
    expect([rules.rowMaps, [...rules.readers!.keys()]]).toEqual([['notes', 'comments', 'issues'], ['comments']])
    expect([...rules.byField!.values()]).toEqual([yes, [['write', yes]], [['parent', ['issues', 'issue']]]])
  })

  test.each([
    ['', text('forbids')],
    [1, text('forbids')],
    ['x'.repeat(501), 'x'.repeat(500)],
  ])('turns an answer that is not true into a short reason (%#)', (answer, reason) => {
    const { check } = rulesFor({ likes: () => answer, here: { write: () => answer } })
    expect(['likes', 'here'].map(field => check(field, {} as never))).toEqual([reason, reason])
  })

  test('calls a write rule for each changed row, but not for rows that a client may lack', () => {
    const write = vi.fn((_: { key: string; before: unknown; after: unknown }) => true)
    const { check } = rulesFor({ notes: { write }, here: { read: yes } })
    const rows = (given: object) => new Map(Object.entries(given))
    const change = { before: rows({ a: 1, b: 1, c: 1 }), after: rows({ a: 1, b: 2, d: 1 }), storedKeys: () => ['e'] }
    const seen = (isPartial: boolean) => {
      check('notes', { ...change, isPartial } as never)
      return write.mock.calls.splice(0).map(([{ key, before = '-', after = '-' }]) => `${key}${before}${after}`)
    }
    expect([seen(false), seen(true), check('here', {} as never)]).toEqual([
      ['b12', 'c1-', 'd-1'],
      ['b12', 'c1-'],
      undefined,
    ])
  })

  test('leaves a preview to the server until the user is known, and reports only broken rules', () => {
    const [rights, rejected] = [{ grant: undefined as Grant | undefined }, vi.fn()]
    const rules = rulesFor({ likes: ({ user }: { user: string }) => `Not ${user}`, notes: async () => true })
    const preview = rules.preview({ plan: planOf(schema), rights, options: {}, self: () => 'phone' }, rejected)
    const isReported = (field: string) => {
      try {
        return preview.check(field, yes, yes)
      } catch (error) {
        return preview.report(error)
      }
    }
    expect([isReported('likes'), isReported('notes')]).toEqual([undefined, false])
    rights.grant = writer
    expect([isReported('likes'), rejected.mock.calls]).toEqual([
      true,
      [[{ by: 'phone', data: ['likes'], reason: 'Not bob' }]],
    ])
  })
})
