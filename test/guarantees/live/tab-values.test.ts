// How tabs exchange the last values of strong and quorum fields, message by message.

import { describe, expect, test } from 'vitest'
import { dropLastValue, lastValueOf } from '../../../src/guarantees/live/last-values'
import { livePart } from '../../../src/guarantees/live/part'
import type { TabMessage } from '../../../src/guarantees/live/tab-messages'
import { expectsValue, watchedInTabs } from '../../../src/guarantees/live/tab-values'
import { appended, LogTail, logOf, withSnapshot } from '../../../src/guarantees/row-log/row-log'
import type { RegisterEntry } from '../../../src/guarantees/strong/register/register-value'
import { stepContext, takeSent } from '../steps'

const part = livePart([], {})

function tab(self: string, user?: string) {
  const [local, timers, denied] = [{ user }, { tab: false }, [] as string[]]
  const tabs = { siblings: new Map<string, { isHolder: boolean }>() }
  const contacts = new Map<string, object>()
  const more = { partial: { denied }, members: { members: [] }, parts: [], traffic: { local: () => local } }
  const context = stepContext({ ...part.initial! }, { self, tabs, outbox: { contacts, timers }, ...more })
  function step(work: () => void) {
    const before = { ...context }
    work()
    part.afterEvent!(context, before)
  }
  const request = (request: object) => step(() => part.request!(context, { request } as never))
  return {
    ...{ self, context, local, timers, denied, contacts, request },
    keep: (value: RegisterEntry, stamp: number, field = 'n') =>
      request({ kind: 'keep', field, data: { [field]: value }, stamp }),
    drop: (stamp: number) => step(() => dropLastValue(context, 'n', stamp)),
    watch: () => request({ kind: 'watch', key: 'n', field: 'n' }),
    value: (field = 'n') => lastValueOf(context, field)?.[field],
    receive: (from: string, message: object) =>
      step(() => part.message!(context, from, { to: 'live', ...message } as TabMessage)),
    meet: (peer: string, isHolder = false) =>
      step(() => Object.assign(context, { tabs: { siblings: new Map([[peer, { isHolder }]]) } })),
    sent: () => takeSent<TabMessage>(context),
    hasErased: () => context.effects.some(each => each.kind === 'persist' && !each.value && each.key === 'live/n'),
  }
}
type Tab = ReturnType<typeof tab>

/** Delivers messages until there are none. Returns all but the lists. */
function exchange(a: Tab, b: Tab) {
  const all: TabMessage[] = []
  for (let round = 0; round < 10; round++)
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const)
      for (const message of from.sent()) {
        all.push(message)
        to.receive(from.self, message)
      }
  expect([a.sent(), b.sent()]).toEqual([[], []])
  return all.filter(({ kind }) => kind !== 'list')
}

function pair(...users: [string | undefined, string | undefined] | []) {
  const [a, b] = [tab('a', users.length > 0 ? users[0] : 'ann'), tab('b', users.length > 0 ? users[1] : 'ann')]
  a.meet('b', true)
  b.meet('a')
  const sync = () => exchange(a, b)
  sync()
  return { a, b, sync }
}

const listed = (stamp: number, more = {}) => ({
  kind: 'list',
  user: 'ann',
  values: [{ field: 'n', stamp, isDeleted: false, isWatched: false, ...more }],
})
const answer = (stamp: number, entries?: object, user = 'ann') => ({ kind: 'value', user, field: 'n', stamp, entries })
const wants = (from: Tab) => from.sent().filter(({ kind }) => kind === 'want')

describe('two tabs', () => {
  test('fetch each later value once, and list nothing twice', () => {
    const { a, b, sync } = pair()
    a.keep('old', 10)
    b.keep('new', 20)
    a.keep('other', 5, 'm')
    expect(sync()).toHaveLength(4)
    expect([a.value(), b.value(), b.value('m')]).toEqual(['new', 'new', 'other'])
    a.receive('b', answer(15, { n: 'late' }))
    a.request({ kind: 'watch', key: 'x', field: 'x' })
    expect([a.value(), a.sent()]).toEqual(['new', []])
  })

  test.each([
    ['ann', 'bob', undefined],
    ['ann', '', undefined],
    [undefined, 'bob', undefined],
    ['ann', undefined, 1],
    [undefined, '', 1],
  ])('of the users %j and %j pass on %j', (from, to, value) => {
    const { a, b, sync } = pair(from, to)
    a.keep(1, 10)
    sync()
    expect(b.value()).toBe(value)
  })

  test('of different users neither list, send nor accept a value', () => {
    const { a, b } = pair('ann', 'bob')
    a.keep(1, 10)
    a.receive('b', { kind: 'want', field: 'n', ids: [] })
    expect(a.sent()).toMatchObject([{ kind: 'value', entries: undefined }])
    b.receive('a', listed(10))
    b.receive('a', answer(10, { n: 1 }))
    expect([wants(b), b.value()]).toEqual([[], undefined])
  })

  test.each([
    ['ann', 1],
    ['bob', undefined],
  ])('delete a borrowed value unless the user turns out to be its own: %s', (user, value) => {
    const { a, b, sync } = pair('ann', undefined)
    a.keep(1, 10)
    sync()
    for (const each of [a, b]) {
      each.local.user = user
      each.watch()
    }
    expect([a.value(), b.value()]).toEqual([1, value])
  })

  test.each([
    ['deleted in both', 10, false, undefined],
    ['kept if the other tab has a later one', 30, false, 2],
    ['returned if the other tab has subscribers', 10, true, 1],
  ])('with a value that one deletes: it is %s', (_, stamp, isWatched, value) => {
    const { a, b, sync } = pair()
    a.keep(1, 10)
    if (isWatched) b.watch()
    sync()
    if (stamp > 10) b.keep(2, stamp)
    a.drop(10)
    sync()
    expect([a.value(), b.value()]).toEqual([value, value])
  })

  test('know the subscribers of each other while they are connected', () => {
    const { a, b, sync } = pair()
    a.keep(1, 10)
    a.keep(1, 10, 'm')
    a.watch()
    sync()
    expect([a, b].map(each => [...watchedInTabs(each.context)])).toEqual([['n'], ['n']])
    part.disconnected!(b.context, 'a', false)
    expect([...watchedInTabs(b.context)]).toEqual([])
  })
})

describe('a tab', () => {
  test('expects a first value while it waits for other tabs, or for an answer', () => {
    const { b } = pair()
    const expects = () => expectsValue(b.context, 'n')
    expect([expects(), expectsValue(stepContext({}), 'n')]).toEqual([false, false])
    b.receive('a', listed(10))
    expect([expects(), expectsValue(b.context, 'm')]).toEqual([true, false])
    b.receive('a', { kind: 'list', user: 'ann', values: [] })
    expect(expects()).toBe(false)
    b.timers.tab = true
    expect(expects()).toBe(true)
    b.keep(1, 5)
    expect(expects()).toBe(false)
  })

  test('asks once, and again after an empty answer or a new handshake', () => {
    const { b } = pair()
    b.receive('a', listed(10))
    b.receive('a', listed(11))
    expect(wants(b)).toHaveLength(1)
    b.receive('a', answer(11))
    expect(wants(b)).toHaveLength(1)
    b.meet('a')
    expect(b.sent().map(({ kind }) => kind)).toEqual(['list', 'want'])
  })

  test('asks only once for a value that turns out to equal its own', () => {
    const { a, b, sync } = pair()
    a.keep(1, 20)
    b.keep(1, 10)
    expect(sync()).toHaveLength(2)
  })

  test.each<[string, (b: Tab) => unknown, object]>([
    ['is hidden from it', b => b.denied.push('n'), {}],
    ['is deleted', () => {}, { isDeleted: true }],
    ['is as old as its own', b => b.keep(1, 10), {}],
    ['it has deleted', b => [b.keep(1, 5), b.drop(10)], {}],
    ['a client lists', b => b.contacts.set('a', { event: { role: 'client' } }), {}],
  ])('does not ask for a value that %s', (_, prepare, more) => {
    const { b } = pair()
    prepare(b)
    b.receive('a', listed(10, more))
    expect(wants(b)).toEqual([])
  })

  test('that follows a field at the server asks only for its first value', () => {
    const counts = [false, true].map(hasValue => {
      const { b } = pair()
      b.context.live = new Map([['n', { fields: ['n'], peers: [], sources: ['server'], notices: 0 }]])
      if (hasValue) b.keep(1, 5)
      b.receive('a', listed(10))
      return wants(b).length
    })
    expect(counts).toEqual([1, 0])
  })

  test('ignores a store that is no sibling, but keeps a list that overtakes the handshake', () => {
    const { b } = pair()
    b.receive('c', listed(10, { isWatched: true }))
    b.receive('c', answer(10, { n: 1 }))
    b.receive('c', { kind: 'want', field: 'n', ids: [] })
    expect([b.value(), b.sent(), watchedInTabs(b.context).size]).toEqual([undefined, [], 0])
    b.meet('c')
    expect(wants(b)).toMatchObject([{ peer: 'c' }])
  })

  test('that closes sends the holder of the storage the values that it lacks', () => {
    const { a, b, sync } = pair()
    a.keep(1, 10, 'm')
    sync()
    for (const each of [a, b]) {
      each.keep(1, 10)
      each.sent()
      each.request({ kind: 'quit' })
    }
    expect([a.sent(), b.sent()]).toMatchObject([[answer(10, { n: 1 })], []])
  })

  test.each([
    ['ann', [undefined, 'inherited', 'own']],
    ['bob', ['own', 'own', 'own']],
  ])('inherits the later values and deletions of a node of %s', (user, values) => {
    const [old, next] = [tab('a', user), tab('a', 'ann')]
    for (const [field, stamp] of Object.entries({ n: 10, later: 20, earlier: 5 })) {
      old.keep('inherited', stamp, field)
      next.keep('own', 10, field)
    }
    old.drop(10)
    next.request({ kind: 'inherit', from: old.context })
    expect(['n', 'later', 'earlier'].map(field => next.value(field))).toEqual(values)
  })
})

describe('a map', () => {
  const first = appended(logOf(Uint8Array.of(1)), [Uint8Array.of(2)])
  const second = appended(first, [Uint8Array.of(3)])
  const long = appended(first, [new Uint8Array(5000)])

  test.each([
    ['as its new patches', first, second, true],
    ['as all patches since its snapshot', logOf(first.snapshot), second, true],
    ['whole after a compaction', first, withSnapshot(second, Uint8Array.of(9)), false],
    ['whole to replace a long log', long, appended(long, [Uint8Array.of(3)]), false],
  ])('travels %s', (_, old, next, isTail) => {
    const { a, b, sync } = pair()
    a.keep(old, 10)
    sync()
    a.keep(next, 20)
    const { entries } = sync().at(-1) as TabMessage<'value'>
    expect([entries?.n instanceof LogTail, b.value()]).toEqual([isTail, next])
  })

  test.each([
    ['patches', new LogTail(first.last.id, [Uint8Array.of(3)]), false],
    ['the same version', first, false],
    ['another version', second, true],
  ])('that arrives as %s erases the old records: %s', (_, n, isErased) => {
    const { b } = pair()
    b.keep(first, 10)
    b.receive('a', answer(20, { n }))
    expect(b.hasErased()).toBe(isErased)
  })

  test('is requested whole if its patches do not fit', () => {
    const { b } = pair()
    b.keep(first, 10)
    b.receive('a', answer(20, { n: new LogTail(7, []) }))
    expect([wants(b), b.value()]).toMatchObject([[{ field: 'n', ids: [] }], first])
  })
})
