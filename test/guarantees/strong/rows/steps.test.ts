// Strong maps message by message: the retries of a client, and the rounds and row reservations of a member.

import { type Edit, lwwMap, operationId } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { livePart } from '../../../../src/guarantees/live/part'
import { appended, extended, isOvergrown, LogTail, type RowLog } from '../../../../src/guarantees/row-log/row-log'
import { valueIn, withChange, withShortLogs } from '../../../../src/guarantees/strong/register/field-data'
import type { RegisterValue } from '../../../../src/guarantees/strong/register/register-value'
import { attemptOnRows } from '../../../../src/guarantees/strong/rows/row-attempt'
import { rowsMember } from '../../../../src/guarantees/strong/selections/member'
import { selectionPart } from '../../../../src/guarantees/strong/selections/part'
import { selectionName } from '../../../../src/guarantees/strong/selections/selected-rows'
import type { RegisterChange, RowsAsk } from '../../../../src/guarantees/strong/wire/messages'
import { filterOf } from '../../../../src/protocol/selection/filter'
import { noBallot } from '../../../../src/quorum/protocols/acceptor'
import {
  endedWith,
  requestName,
  type ScriptedNode,
  type ScriptOptions,
  scriptedNode,
} from '../../../quorum/support/scripted-node'

const Seats = lwwMap<string>()
const field = { name: 'n', key: 'n', type: Seats }
const fields = [field]
const sold = (seat: string, buyer: string, data: RegisterValue = {}) =>
  withChange(field, data, (seats: Edit<typeof Seats>) => seats.set(seat, buyer))
const selling =
  (seat: string, buyer = 'kim'): RegisterChange =>
  (data, _, used) => {
    used?.keys.add(seat)
    return { data: sold(seat, buyer, data), result: null }
  }
const read = { kind: 'read', key: 'n', rows: { fields } }
const sell = { ...read, kind: 'update', change: selling('A1') }
const nodeOf = (self: string, members: string, more: ScriptOptions = {}) =>
  scriptedNode(self, members, { fields, ...more })

const traffic = { isBusy: () => true, isFull: () => false }
const rowA = filterOf('n', { prefix: 'A' })
const selecting = (self: string, members: string, more: ScriptOptions = {}) =>
  nodeOf(self, members, {
    ...more,
    code: all => ({
      ...all,
      parts: [...all.parts, livePart(['n'], {}) as never, selectionPart(fields, () => rowsMember)],
    }),
  })

describe('a client', () => {
  const answer = (verdict: object, place = 5) => ({ kind: 'rows answer', key: 'n', place, version: 1, verdict })
  const rows = { is: 'data', entries: {}, partial: ['n'], canPatch: true }
  const whole = { ...rows, entries: sold('B2', 'bob'), partial: [] }
  const done = answer({ is: 'done', result: null })
  const sent = (kim: ScriptedNode, to = 'a') => kim.lastTo<RowsAsk>(to)

  /** A client whose first write is in flight to `a`. */
  function writing(members = 'a', more: object = {}) {
    const kim = nodeOf('kim', members)
    expect([kim.request({ ...sell, ...more }), kim.respond('a', answer(rows))]).toEqual([['read > a'], ['write > a']])
    return kim
  }

  test.each([
    [9999, { since: 5, turnMs: 0 }],
    [10_000, undefined],
  ])('%i ms after an answer, starts with the write %j', (ms, write) => {
    const kim = writing()
    expect(sent(kim).write).toMatchObject({ since: 5, turnMs: 200 })
    expect([kim.respond('a', done), kim.timers.size]).toEqual([['ok'], 0])
    kim.wait(ms)
    kim.request(sell, 2)
    expect(sent(kim)).toMatchObject({ write })
  })

  test.each([
    [{ kind: 'refusal' }, 'failed', 'No member has this field'],
    [{ kind: 'denied', reason: 'Why.' }, 'failed', 'Why.'],
    [answer({ is: 'failed', reason: 'Why.' }), 'failed', 'Why.'],
    [answer({ is: 'open', reason: 'Why.' }), 'unknown', 'Why.'],
    [answer({ is: 'lost', reason: 'Why.' }), 'unknown', 'Why.'],
  ])('ends a write after %j as %s, and a resumed one as unknown', (message, kind, cause) => {
    const [kim, resumed] = [writing(), writing()]
    expect([kim.request(sell), resumed.request(sell, 1, true)]).toEqual([[], []])
    for (const each of [kim, resumed]) each.respond('a', message)
    expect([kim.outcome(), resumed.outcome()]).toMatchObject([endedWith(kind, cause), endedWith('unknown', cause)])
  })

  test.each([{ otherwise: 'queue' }, { deadlineAtMs: 200_000 }])(
    'with %j pauses after all members have failed',
    more => {
      const kim = writing('ab', more)
      expect(['a', 'b'].map(peer => kim.respond(peer, answer({ is: 'failed', reason: 'Why.' })))).toEqual([
        ['write > b'],
        [],
      ])
      expect(kim.wait(1600)).toEqual(['1600 write > a'])
    },
  )

  test('leaves a silent member, and keeps its position while that copy is unanswered', () => {
    const kim = writing('ab')
    kim.wait(1000)
    kim.respond('a', { kind: 'queued' })
    expect(kim.wait(1200)).toEqual(['1200 write > b'])
    expect(kim.respond('b', answer(rows, 9))).toEqual(['write > b'])
    expect(sent(kim, 'b').write?.since).toBe(5)
    expect([kim.respond('a', done), kim.respond('eve', done, sent(kim, 'b'))]).toEqual([[], []])
  })

  test('resends to its only member only if messages can be lost', () => {
    expect(writing().wait(20_000)).toEqual(['11200 refusal > a', '11200 unknown'])
    expect(writing('a', { otherwise: 'queue' }).wait(20_000)).toEqual([])
    const lossy = nodeOf('kim', 'a', { sync: {}, peers: '' })
    lossy.request(read)
    expect(lossy.wait(200)).toEqual(['200 read > a'])
  })

  test('changes its member only when it has none', () => {
    const kim = nodeOf('kim', 'ab', { peers: '' })
    expect([...kim.request(read), ...kim.wait(2000)]).toEqual([])
    expect([...kim.connect('b'), ...kim.wait(0)]).toEqual(['0 read > b'])
    expect([...kim.connect('a'), ...kim.wait(0)]).toEqual([])
    expect([...kim.disconnect('b'), ...kim.wait(0)]).toEqual(['0 read > a'])
    expect([...kim.disconnect('a'), ...kim.wait(9000)]).toEqual(['3000 failed'])
  })

  test('queues operations up to the limit, and starts the next after a cancellation', () => {
    const kim = nodeOf('kim', 'a', { operationsMax: 3 })
    expect([1, 2, 3, 4].map(number => kim.request(read, number, true))).toEqual([['read > a'], [], [], ['failed']])
    const first = sent(kim)
    expect([kim.cancel(2), sent(kim)]).toEqual(['failed', first])
    kim.cancel(1)
    expect(sent(kim).name.operation).toBe('kim/3')
  })

  test('switches to whole values when a member of an earlier release connects', () => {
    const kim = writing('ab')
    kim.request(sell, 2)
    kim.connect('b', { hasOutbox: false })
    expect(kim.wait(0)).toEqual(['0 proxy prepare > a'])
    expect([kim.cancel(2), kim.cancel(1), kim.timers.size]).toEqual(['failed', 'unknown', 0])
  })

  test('cancels the timer of a cancelled read, and withdraws only a write', () => {
    const [reader, writer] = [nodeOf('kim', 'a'), writing()]
    reader.request(read)
    expect([reader, writer].map(kim => [kim.cancel(), sent(kim).kind, kim.timers.size])).toEqual([
      ['failed', 'rows ask', 0],
      ['unknown', 'refusal', 0],
    ])
  })

  test('ignores the heartbeat and the refusal of a member that it has left', () => {
    const kim = writing('ab')
    expect(kim.wait(1300)).toEqual(['1200 write > b'])
    const timers = new Map(kim.timers)
    expect(['queued', 'refusal'].flatMap(kind => kim.respond('a', { kind }))).toEqual([])
    expect(kim.timers).toEqual(timers)
    expect(kim.respond('b', { kind: 'refusal' })).toEqual(['failed'])
  })

  describe('whose caller leaves during a transfer', () => {
    function abandoned() {
      const kim = writing('ab')
      const request = { kind: 'end', of: operationId('kim', 1) }
      expect(kim.deliver({ kind: 'request', operation: operationId('cancel', 1), request, traffic })).toEqual([])
      return kim
    }

    test('answers a retry with the late result, without a second upload', () => {
      const kim = abandoned()
      expect([kim.request(sell, 1, true), kim.respond('a', done), kim.timers.size]).toEqual([[], ['ok'], 0])
    })

    test.each([[answer(rows)], [{ kind: 'refusal' }]])('sends nothing more for it after %j', message => {
      const kim = abandoned()
      kim.request(read, 2)
      expect(kim.respond('a', message)).toEqual(['refusal > a', 'read > a'])
    })

    test('waits as long as the line is busy, and then gives up', () => {
      const kim = abandoned()
      for (const [timer, { detail }] of [...kim.timers])
        expect(kim.deliver({ kind: 'timer', timer, detail, traffic })).toEqual([])
      expect([kim.wait(60_000), kim.timers.size]).toEqual([[expect.stringContaining('refusal > a')], 0])
    })
  })

  test('sends a long patch only after a member has confirmed its rows', () => {
    const kim = writing()
    kim.respond('a', done)
    const long = Array.from({ length: 8000 }, (_, i) => Math.sin(i).toString(36)).join('')
    const lines = [kim.request({ ...sell, change: selling('B2', long) }, 2), kim.respond('a', answer(rows))]
    expect(lines).toEqual([['read > a'], ['write > a']])
  })

  test('resumes a write from the start of the history', () => {
    const kim = nodeOf('kim', 'a')
    expect([kim.request(sell, 1, true), kim.respond('a', answer(rows))]).toEqual([['write > a'], ['write > a']])
    expect(sent(kim).write?.since).toBe(0)
  })

  test('sends the whole field with its layout to a member that takes no patch', () => {
    const kim = writing()
    expect(Object.keys(sent(kim).write!.entries)).toEqual(['n'])
    kim.respond('a', answer({ ...whole, canPatch: false }))
    expect(sent(kim).uses).toMatchObject([{ keys: undefined, layout: 0 }])
    expect(Object.keys(sent(kim).write!.entries)).toEqual(['n', '\u0001type n'])
  })

  test('gives up after 100 conflicts', () => {
    const kim = writing('a', { change: (data: RegisterValue) => ({ data, result: null }) })
    let conflicts = 0
    while (kim.outcome() === undefined && conflicts++ < 200) kim.respond('a', answer(rows))
    expect([conflicts, kim.outcome()]).toMatchObject([100, endedWith('failed', 'came first')])
  })

  test.each([
    [0, 16],
    [750, 4],
    [3000, 3],
  ])('that needs another key after each %i ms fetches the whole map after %i answers', (ms, expected) => {
    const kim = nodeOf('kim', 'a')
    let answers = 0
    kim.request({ ...sell, change: (...args: Parameters<RegisterChange>) => selling(`${answers}`)(...args) })
    while (sent(kim).uses[0]!.keys && answers++ < 20) {
      kim.wait(ms)
      kim.respond('a', answer(rows))
    }
    expect([answers, sent(kim).write]).toEqual([expected, undefined])
  })

  test.each([
    ['a', whole, [], true],
    ['a', whole, ['n2'], false],
    ['eve', whole, [], false],
    ['a', { ...whole, partial: ['n'] }, [], false],
  ])(
    'caches only a whole late answer of a member, until it loses a permission (%#)',
    (from, verdict, denied, isKept) => {
      const kim = nodeOf('kim', 'a')
      kim.request(read)
      kim.cancel()
      kim.respond(from, answer(verdict), sent(kim))
      kim.connect('a', { denied })
      kim.request(read, 2)
      expect(sent(kim).uses[0]!.digest !== 0).toBe(isKept)
    },
  )
})

describe('a member', () => {
  /** A client buys a seat, which it assumes to be as in `whole`. */
  function buy(a: ScriptedNode, buyer: string, seat: string, { turnMs = 0, whole = {}, more = {} } = {}) {
    const assumed = { fields, whole, partial: undefined, scope: 'rows', salt: 7, versions: undefined } as const
    const { uses, entries } = attemptOnRows(selling(seat, buyer), assumed)!
    const write = { entries, result: null, since: 0, turnMs }
    return a.receive(buyer, {
      to: 'strong',
      kind: 'rows ask',
      key: 'n',
      name: requestName(buyer),
      uses,
      write,
      ...more,
    })
  }
  const dataIn = (node: ScriptedNode) => node.state().strong.acceptors.get('n')!.value!.value!
  const promised = { kind: 'answer', answer: { kind: 'promised', accepted: noBallot, value: undefined } }
  const accepted = { kind: 'answer', answer: { kind: 'accepted' } }
  const toClients = (lines: readonly string[]) => lines.filter(line => !/> [bc]$/.test(line))

  /** Bob has lost seat A1 to Ann, and has reserved it for his retry. Cy waits for it. */
  function reserved() {
    const a = nodeOf('a', 'a')
    expect([buy(a, 'ann', 'A1'), buy(a, 'bob', 'A1', { turnMs: 1000 }), buy(a, 'cy', 'A1')]).toEqual([
      ['done > ann'],
      ['data > bob'],
      [],
    ])
    return a
  }

  test('holds back only the writes of a reserved row, until its holder has written', () => {
    const a = reserved()
    expect([buy(a, 'dan', 'B2'), buy(a, 'fay', 'A1', { more: { write: undefined } })]).toEqual([
      ['done > dan'],
      ['data > fay'],
    ])
    expect(buy(a, 'bob', 'A1', { whole: dataIn(a) })).toEqual(['done > bob', 'data > cy'])
  })

  test('ends a reservation when it expires, is withdrawn, or its holder leaves', () => {
    const [expiring, a] = [reserved(), reserved()]
    expect(expiring.wait(1500).filter(line => line !== '1000 queued > cy')).toEqual([
      '500 queued > cy',
      '1000 data > cy',
    ])
    expect(expiring.timers.size).toBe(0)
    const withdraw = (attempt: number) =>
      a.receive('bob', { to: 'strong', kind: 'refusal', name: requestName('bob', 1, attempt) })
    expect([withdraw(8), withdraw(7)]).toEqual([[], ['data > cy']])
    expect(['ann', 'bob'].map(reserved().disconnect)).toEqual([[], ['data > cy']])
    expect(['cy', 'bob'].map(reserved().disconnect)).toEqual([[], []])
  })

  test('holds back a write of the whole map for any reserved row, but not one of another field', () => {
    const a = reserved()
    const using = (name: string) => ({ more: { uses: [{ name, keys: undefined, digest: 0, layout: 0 }] } })
    expect(buy(a, 'dan', 'B2', using('n'))).toEqual([])
    expect(buy(a, 'fay', 'B2', using('m'))).not.toEqual([])
  })

  test('keeps a reservation beyond its time while its rows travel', () => {
    const a = reserved()
    a.wait(999)
    const [timer, { detail }] = [...a.timers][0]!
    const check = (more?: object) => a.deliver({ kind: 'timer', timer, detail, monotonicMs: a.nowMs() + 1, ...more })
    expect(check({ traffic })).not.toContain('data > cy')
    expect(check()).toContain('data > cy')
  })

  test('refuses a waiting write as overloaded shortly before its deadline, and sends two heartbeats a second', () => {
    const a = nodeOf('a', 'a')
    buy(a, 'ann', 'A1')
    a.wait(1000)
    buy(a, 'bob', 'A1', { turnMs: 1000, more: { leftMs: 900 } })
    buy(a, 'cy', 'A1', { more: { leftMs: 900 } })
    const lines = a.wait(899).map(line => line.replace(/^\d+ /, ''))
    expect(lines.filter(line => line !== 'queued > cy')).toEqual(['denied > cy', 'refusal > cy'])
    expect(lines.length).toBeLessThan(5)
    expect(a.wait(2000)).toEqual([])
  })

  test.each(['before', 'during'])('denies a field that is hidden %s the round', when => {
    const a = nodeOf('a', 'abc')
    const hide = () => a.connect('eve', { hidden: ['secret'] })
    const ask = () =>
      buy(a, 'eve', '', { more: { write: undefined, uses: [{ name: 'secret', digest: 0, layout: 0 }] } })
    const lines =
      when === 'before' ? [hide(), ask()] : [ask(), hide(), ...[promised, accepted].map(each => a.respond('b', each))]
    expect(toClients(lines.flat())).toEqual(['denied > eve', 'refusal > eve'])
    expect(lines.flat().some(line => line.endsWith('> b'))).toBe(when === 'during')
  })

  test('reports a write as lost once its writer has made a later one', () => {
    const a = nodeOf('a', 'a')
    buy(a, 'ann', 'A1', { more: { name: { ...requestName('ann'), operation: operationId('ann', 2) } } })
    expect(buy(a, 'ann', 'B2')).toEqual(['lost > ann'])
  })

  test('reserves nothing for a read-only client', () => {
    const a = nodeOf('a', 'a', { changeFilter: ({ from }) => (from === 'eve' ? 'Read only.' : undefined) })
    buy(a, 'ann', 'A1')
    buy(a, 'eve', 'A1', { turnMs: 1000 })
    expect([buy(a, 'cy', 'A1'), buy(a, 'eve', 'B2')]).toEqual([['data > cy'], ['denied > eve', 'refusal > eve']])
  })

  test('batches the requests that arrive during a round, and reserves a row for one loser at a time', () => {
    const a = nodeOf('a', 'abc')
    for (const buyer of ['ann', 'ann', 'bob', 'cy', 'bob']) buy(a, buyer, 'A1', { turnMs: 1000 })
    buy(a, 'dan', 'B2')
    const lines = [promised, accepted, accepted].map(answer => toClients(a.respond('b', answer)))
    expect(lines).toEqual([[], ['done > ann'], ['data > bob', 'done > dan']])
    a.disconnect('bob')
    expect(a.respond('b', accepted)).toEqual(['data > cy'])
  })

  test.each([
    ['before', [], 'failed'],
    ['after', [promised], 'open'],
  ])('reports a round that fails %s its accept', (_, answers, verdict) => {
    const a = nodeOf('a', 'abc', { peers: '' })
    for (const buyer of ['ann', 'bob']) buy(a, buyer, 'A1')
    for (const answer of answers) a.respond('b', answer)
    expect(toClients(a.wait(3000))).toEqual([`2400 ${verdict} > ann`, '2400 failed > bob'])
    expect(a.timers.size).toBe(0)
  })

  test('sends heartbeats until its round has timed out twice', () => {
    const a = nodeOf('a', 'abc', { peers: '' })
    a.connect('b', { roundTripMs: 300 })
    buy(a, 'ann', 'A1')
    expect(toClients(a.wait(3000))).toEqual(['500 queued > ann', '1000 queued > ann'])
  })

  test('refuses unknown keys and layout entries, and everything without a vote', () => {
    for (const more of [{ key: 'other' }, { uses: [{ name: '\u0001type n' }] }])
      expect(buy(nodeOf('a', 'a'), 'ann', 'A1', { more })).toEqual(['refusal > ann'])
    expect(buy(nodeOf('kim', 'a'), 'ann', 'A1')).toEqual(['refusal > ann'])
  })

  test.each([true, false])('updates a member that missed an accept (the round has ended: %s)', hasEnded => {
    const [a, c] = [nodeOf('a', 'abc'), nodeOf('c', 'abc')]
    buy(a, 'ann', 'A1')
    for (const answer of [promised, accepted]) a.respond('b', answer)
    expect(buy(a, 'bob', 'B2')).toEqual(['short accept > b', 'short accept > c'])
    if (hasEnded) a.respond('b', accepted)
    const missed = a.lastTo('c')
    expect([c.receive('eve', missed), c.receive('a', missed)]).toEqual([[], ['lacks > a']])
    expect(['eve', 'c'].map(from => a.receive(from, c.lastTo('a')))).toEqual([[], ['short accept > c']])
    expect(c.receive('a', a.lastTo('c'))).toEqual(['accepted > a'])
    expect(a.receive('c', c.lastTo('a'))).toEqual(hasEnded ? [] : ['done > bob'])
    expect(c.receive('a', missed)).toEqual(['accepted > a'])
    expect(Object.fromEntries(valueIn(field, dataIn(c)) as Map<string, string>)).toEqual({ A1: 'ann', B2: 'bob' })
    const { promised: ballot, accepted: last } = a.state().strong.acceptors.get('n')!
    expect(c.state().strong.acceptors.get('n')).toMatchObject({ promised: ballot, accepted: last })
  })

  describe('with read rules and filters', () => {
    const readers = new Map([['n', { field: 'n', read: (_: string, buyer: unknown) => buyer === 'eve' }]])
    const denial = ['denied > eve', 'refusal > eve']
    const watch = { to: 'live', kind: 'watch', key: 'n' }
    const fetch = (a: ScriptedNode, name = 'n') =>
      buy(a, 'eve', '', { more: { write: undefined, uses: [{ name, digest: 0, layout: 0 }] } })

    function serving(members = 'a') {
      const a = selecting('a', members)
      for (const client of ['ann', 'bob', 'eve']) a.connect(client)
      return a
    }

    test('notifies a watcher only of its own rows once a rule applies', () => {
      const a = serving()
      a.receive('eve', watch)
      a.deliver({ kind: 'disconnected', peer: 'eve', isRenewed: true })
      expect(a.connect('eve', { readers })).toContain('renewed > eve')
      expect([fetch(a), buy(a, 'ann', 'A1')]).toEqual([['data > eve'], ['done > ann']])
      expect(buy(a, 'eve', 'A1')).toEqual(denial)
      expect(buy(a, 'eve', 'B2')).toEqual(['changed > eve', 'done > eve'])
      expect(a.connect('eve', { readers })).toEqual(['ruled > eve', 'changed > eve'])
      a.disconnect('eve')
      expect(a.state()).toHaveProperty('selected.size', 0)
    })

    test('serves a filter only while it is watched', () => {
      const a = serving()
      const send = (kind: string, { id } = rowA) => a.receive('eve', { to: 'strong rows', kind, names: [id] })
      expect([send('watch', filterOf('other', { prefix: 'A' })), send('watch')]).toEqual([[], ['changed > eve']])
      expect(fetch(a, selectionName(rowA))).toEqual(['data > eve'])
      expect([buy(a, 'ann', 'B1'), buy(a, 'bob', 'A1')]).toEqual([['done > ann'], ['changed > eve', 'done > bob']])
      expect(send('unwatch')).toEqual([])
      for (const [name, cause] of [
        [selectionName(rowA), 'too many filters'],
        ['other\u0001rows 1', 'differently'],
      ] as const) {
        expect(fetch(a, name)).toEqual([...denial, 'failed > eve'])
        expect(a.lastTo('eve')).toMatchObject({ verdict: { reason: expect.stringContaining(cause) } })
      }
    })

    test('confirms the subscription of a restricted client, and is silent after its end', () => {
      const a = serving()
      a.connect('eve', { readers })
      expect(a.receive('eve', watch)).toEqual(['changed > eve'])
      fetch(a)
      expect([a.receive('eve', { ...watch, kind: 'unwatch' }), buy(a, 'eve', 'A1')]).toEqual([[], ['done > eve']])
    })

    test.each([
      ['b', true, true, ['accept > b', 'accept > c']],
      ['b', true, false, []],
      ['b', false, true, []],
      ['ann', true, true, []],
    ])('after a notice of %s (a client watches: %s, has read: %s) sends %j', (from, isWatching, hasRead, expected) => {
      const a = serving('abc')
      a.connect('eve', { readers })
      if (isWatching) a.receive('eve', watch)
      if (hasRead) {
        fetch(a)
        for (const answer of [promised, accepted]) a.respond('b', answer)
      }
      expect(a.receive(from, { ...watch, kind: 'changed' })).toEqual(expected)
    })

    test('notifies the watchers of filters when a member leaves, but not when a client does', () => {
      const a = serving('abc')
      a.receive('eve', { to: 'strong rows', kind: 'watch', names: [rowA.id] })
      expect(['ann', 'b'].map(a.disconnect)).toEqual([[], ['changed > eve']])
    })

    test.each([
      ['eve', 'eve:1', ['secret'], ['secret']],
      ['eve', 'ann:1', ['secret'], { digest: [0, 0] }],
      ['eve', 'ann:1', [], []],
      ['eve', 'ann:1', null, null],
      ['bob', 'ann:1', ['secret'], ['secret']],
    ])('answers %s, who repeats an operation of %s with the result %j, with %j', (from, writer, result, expected) => {
      const a = serving()
      a.connect('eve', { readers })
      const write = { entries: {}, result, since: 0, turnMs: 0 }
      const more = { name: requestName(writer), uses: [], write }
      buy(a, 'ann', '', { more })
      buy(a, from, '', { more: { ...more, write: { ...write, result: ['secret'] } } })
      expect(a.lastTo(from)).toHaveProperty('verdict.result', expected)
    })

    test('resumes a large answer after a break with the same bytes, and later sends only patches', () => {
      const a = serving()
      const long = Array.from({ length: 2500 }, (_, i) => Math.sin(i).toString(36)).join('')
      const connect = () =>
        a.connect('eve', { level: 6, view: 'eve', readers: new Map([['n', { field: 'n', read: () => true }]]) })
      function entry(digest = 0) {
        buy(a, 'eve', '', { more: { write: undefined, uses: [{ name: 'n', digest, layout: 0 }] } })
        const { verdict } = a.lastTo<{ verdict: { entries: RegisterValue } }>('eve')
        return verdict.entries
      }
      a.request({ ...sell, change: selling('A1', long) })
      connect()
      const first = entry()
      a.disconnect('eve')
      buy(a, 'ann', 'B2')
      connect()
      const resumed = entry()
      const log = resumed.n as RowLog
      expect(log.snapshot).toBe(first.n)
      expect([...(valueIn(field, resumed) as Map<string, string>).keys()].sort()).toEqual(['A1', 'B2'])
      expect(entry(log.last.id)).toEqual({ n: new LogTail(log.last.id, []) })
    })

    test('applies no write of a client that has left', () => {
      expect(buy(serving(), 'dan', 'A1')).toEqual(['failed > dan'])
    })

    test.each([
      [{ readers }, 'denied > eve'],
      [{}, 'promised > eve'],
    ])('withholds a whole state only if a rule began during its round (%#)', (permissions, expected) => {
      const a = serving('abc')
      buy(a, 'ann', 'A1')
      for (const answer of [promised, accepted]) a.respond('b', answer)
      const ask = { kind: 'prepare', ballot: noBallot }
      a.receive('eve', { to: 'strong', kind: 'proxy ask', epoch: 1, key: 'n', name: requestName('eve'), ask })
      a.connect('eve', permissions)
      expect(a.respond('b', accepted)).toEqual([expected])
    })
  })
})

describe('saved rows without a subscriber', () => {
  function saving(peers: string) {
    const kim = selecting('kim', 'a', { peers })
    const name = selectionName(rowA)
    kim.request({ kind: 'keep', field: name, data: { [name]: sold('A1', 'kim').n } })
    return { kim, isSaved: () => [...kim.disk.keys()].some(key => key.endsWith(name)) }
  }

  test('are dropped after 30 s with a connection, and never without', () => {
    const { kim, isSaved } = saving('')
    kim.wait(60_000)
    kim.connect('a')
    kim.wait(29_999)
    expect(isSaved()).toBe(true)
    kim.wait(1)
    expect(isSaved()).toBe(false)
  })

  test.each([
    ['a', 'n', false],
    ['a', 'other', true],
    ['eve', 'n', true],
  ])('after %s announces a read rule on %s, are kept: %s', (from, name, isKept) => {
    const { kim, isSaved } = saving('a')
    kim.receive(from, { to: 'strong rows', kind: 'ruled', names: [name] })
    expect(isSaved()).toBe(isKept)
  })
})

test('a long log is compacted with its type, and without it dropped at twice the limit', () => {
  const data = sold('A1', Array.from({ length: 60 }, (_, i) => i ** 3).join())
  let log = data.n as RowLog
  for (const times of [1, 2]) {
    while (!isOvergrown(log, times)) log = appended(log, [log.last.bytes])
    const long = { ...data, n: log }
    const short = withShortLogs(fields, long, undefined)?.n as RowLog
    expect([isOvergrown(short), short.last.id]).toEqual([false, log.last.id])
    // The newest patch may be refused, so it can still be undone.
    expect(extended(short, new LogTail(log.last.parent!.id, []))?.last.id).toBe(log.last.parent!.id)
    expect(withShortLogs([], long, undefined)).toBe(times === 1 ? long : undefined)
  }
})

describe('the cache of a client', () => {
  const answer = (entries: object, partial: string[] = []) => ({
    ...{ kind: 'rows answer', key: 'n', place: 5, version: 1 },
    verdict: { is: 'data', entries, partial, canPatch: true },
  })
  const usesAt = (kim: ScriptedNode) => kim.lastTo<RowsAsk>('a').uses

  test('names the version of its last read, and reads again if an answer extends another', () => {
    const kim = nodeOf('kim', 'a')
    const data = sold('B2', 'bob')
    const { id } = (data.n as RowLog).last
    const digests = [data, { n: new LogTail(id, []) }, { n: new LogTail(id + 1, []) }].map((entries, at) => {
      kim.request(read, at + 1)
      return [usesAt(kim)[0]!.digest, ...kim.respond('a', answer(entries))]
    })
    expect(digests).toEqual([
      [0, 'ok'],
      [id, 'ok'],
      [id, 'read > a'],
    ])
    expect([usesAt(kim)[0]!.digest, kim.outcome()]).toMatchObject([0, { value: { data, place: 5 }, by: ['a'] }])
  })

  test('keeps the rows of its last write, so that the next one need not fetch them', () => {
    const [kim, a] = [nodeOf('kim', 'a'), nodeOf('a', 'a')]
    const exchange = () => a.receive('kim', kim.lastTo('a')) && kim.receive('a', a.lastTo('kim'))
    a.request({ ...sell, change: selling('A1', 'ann') })
    expect([kim.request(sell), exchange(), exchange()]).toEqual([['read > a'], ['write > a'], ['ok']])
    expect([kim.request({ ...sell, change: selling('A1', 'lea') }, 2), exchange()]).toEqual([['write > a'], ['ok']])
  })
})
