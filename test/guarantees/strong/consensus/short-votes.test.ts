// Members send only the patches of a log that the receiver lacks, and complete such messages on arrival.

import { lwwMap } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { isUnanswered } from '../../../../src/guarantees/membership/in-transit'
import { appended, LogTail, logAt, logOf, type RowLog } from '../../../../src/guarantees/row-log/row-log'
import { answerVoteRequest, isValidKey } from '../../../../src/guarantees/strong/consensus/acceptor'
import { adaptToEarlierReleases } from '../../../../src/guarantees/strong/consensus/earlier-releases'
import {
  completeMessage,
  type Of,
  promisesAfter,
  type State,
  shortenSent,
} from '../../../../src/guarantees/strong/consensus/short-votes'
import { encodedField, withChange } from '../../../../src/guarantees/strong/register/field-data'
import type { RegisterValue } from '../../../../src/guarantees/strong/register/register-value'
import { idsIn } from '../../../../src/guarantees/strong/register/state-diff'
import {
  type StrongContext,
  type StrongSettings,
  setStrong,
} from '../../../../src/guarantees/strong/state/strong-state'
import {
  answerMessage,
  type StrongAsk,
  type StrongMessage,
  stateIn,
  topicOf,
} from '../../../../src/guarantees/strong/wire/messages'
import { type Ballot, ballotOf, noBallot } from '../../../../src/quorum/protocols/acceptor'
import { emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { requestName, scriptedNode } from '../../../quorum/support/scripted-node'
import { stepContext, takeSent } from '../../steps'

const field = { name: 'n', label: 'n', key: 'n', type: lwwMap<number>() }
const settings = { keys: ['n'], fields: [field], operationsMax: 10 } as unknown as StrongSettings
const name = requestName('a')
const ballot = (counter: number) => ballotOf(counter, 'a')
const stateOf = (value: RegisterValue): State => ({ ...emptyCasState(), value })
const logs = [0, 1, 2].map(count =>
  appended(logOf(Uint8Array.of(9)), [Uint8Array.of(1), Uint8Array.of(2)].slice(0, count)),
)
const [first, second, third] = logs.map(n => stateOf({ n })) as [State, State, State]
const askOf = (ask: StrongAsk): Of<'ask'> => ({ to: 'strong', kind: 'ask', epoch: 1, key: 'n', name, ask })
const accept = (counter: number, value: State) =>
  askOf({ kind: 'accept', ballot: ballot(counter), value, next: ballot(counter + 1) })
const prepare = askOf({ kind: 'prepare', ballot: ballot(9) })
const patchesIn = (message: unknown) => ((message as Of<'short accept'>).diff.value!.n as LogTail).patches?.length

/** One of the members a, b and c, which has accepted a state. `old` is a peer of release 0.1. */
function member(self: string, value?: State, accepted = ballot(1), promised = accepted) {
  const line = { isBusy: false }
  const state = scriptedNode(self, 'abc', { peers: '' }).state()
  const peers = ['a', 'b', 'c', 'old'].map(peer => [peer, { event: { hasOutbox: peer !== 'old' } }] as const)
  const more = { outbox: { contacts: new Map(peers) }, traffic: { isBusy: () => line.isBusy }, saved: Infinity }
  const context = stepContext(state, more) as unknown as StrongContext
  if (value) setStrong(context, { acceptors: context.strong.acceptors.with('n', { promised, accepted, value }) })
  const sent = () => takeSent<StrongMessage>(context)
  return {
    ...{ context, line, sent },
    shorten(message: StrongMessage, to = 'b') {
      context.effects.push({ kind: 'send', to, message })
      adaptToEarlierReleases(context, settings)
      shortenSent(context, context)
      return sent()[0]!
    },
    complete: (message: StrongMessage, from = 'a') => completeMessage(context, settings, from, message),
    run: (more: object) => setStrong(context, { running: [{ key: 'n', attempt: name.attempt, ...more } as never] }),
  }
}

describe('an accept', () => {
  const short = () => member('a', second).shorten(accept(2, third))

  test('carries only the new patch, and is completed by a member with the same state', () => {
    expect([short().kind, patchesIn(short())]).toEqual(['short accept', 1])
    expect(member('b', second).complete(short())).toEqual(accept(2, third))
  })

  test('stays whole without a log, or from a client', () => {
    expect(member('a', first).shorten(accept(2, stateOf({ n: 1 }))).kind).toBe('ask')
    expect(member('x').shorten(accept(2, third)).kind).toBe('ask')
  })

  test.each([
    ['abc', 3, 2],
    ['ac', 4, 1],
    ['a', 1, 0],
  ])('after promises of %s builds on the ballot %i', (from, counter, patches) => {
    const { run, shorten } = member('a', third)
    const promises = [
      { from: 'a', accepted: ballot(2), value: first },
      { from: 'c', accepted: ballot(4), value: second },
      { from: 'b', accepted: ballot(3), value: first },
    ]
    run({ promises: promises.filter(each => from.includes(each.from)) })
    const sent = shorten(accept(5, stateOf({ n: appended(logs[2]!, [Uint8Array.of(3)]) })))
    expect([sent, patchesIn(sent)]).toMatchObject([{ base: ballot(counter) }, patches + 1])
  })

  test.each([
    ['has accepted it', ballot(2), ballot(2)],
    ['will refuse it', ballot(0), ballot(3)],
  ])('needs no base at a member that %s', (_, accepted, promised) => {
    const { complete, sent } = member('b', first, accepted, promised)
    expect([complete(short()), sent()]).toEqual([accept(2, first), []])
  })

  test('makes a member with another state name its versions', () => {
    const { complete, sent } = member('b', first, ballot(0))
    expect(complete(short())).toBeUndefined()
    expect(sent()).toMatchObject([{ peer: 'a', kind: 'lacks', ballot: ballot(2), ids: idsIn(first.value) }])
  })

  test('without a base, whose patches do not fit, makes the member request the whole log', () => {
    const { complete, sent } = member('b', stateOf({ n: logOf(Uint8Array.of(7)) }))
    complete({ ...(short() as Of<'short accept'>), base: noBallot })
    expect(sent()).toMatchObject([{ kind: 'lacks', ids: [] }])
  })

  test('is ignored from a client, and from another epoch', () => {
    const { complete, sent } = member('b', second)
    expect([complete(short(), 'x'), sent()]).toEqual([undefined, []])
    expect(complete({ ...(short() as Of<'short accept'>), epoch: 0 })).toBeUndefined()
    expect(sent()).toMatchObject([{ to: 'members', peer: 'a' }])
  })
})

describe('a promise', () => {
  function promise(value: State, accepted: Ballot, proposer = member('a', second)) {
    const acceptor = member('b', value, accepted)
    answerVoteRequest(acceptor.context, settings, 'a', acceptor.complete(proposer.shorten(prepare)) as Of<'ask'>)
    return acceptor.sent()[0]!
  }

  test.each([
    ['nothing of the same state', second, ballot(1), {}],
    ['the new patches of a later one', third, ballot(2), { n: new LogTail(logs[1]!.last.id, [Uint8Array.of(2)]) }],
  ])('carries %s', (_, value, accepted, entries) => {
    const short = promise(value, accepted) as Of<'short promise'>
    expect(short.diff.value).toEqual(entries)
    expect(member('a', second).complete(short, 'b')).toEqual(answerMessage(name, { kind: 'promised', accepted, value }))
    expect(member('a', second).complete(short, 'x')).toBeUndefined()
  })

  test('with an overlong log of an unknown type is used, while such an accept is answered with lacks', () => {
    const long = stateOf({ n: appended(logs[1]!, [new Uint8Array(5000)]) })
    expect(idsIn(stateIn(member('a', second).complete(promise(long, ballot(2)), 'b')!)?.value)).toEqual(
      idsIn(long.value),
    )
    const { complete, sent } = member('b', second)
    complete(member('a', second).shorten(accept(2, long)))
    expect(sent()).toMatchObject([{ kind: 'lacks' }])
  })

  test('is remembered once per member, and only for the current round', () => {
    const promises = [
      { from: 'a', call: 1 },
      { from: 'b', call: 2 },
      { from: 'c', call: 2 },
    ]
    const remembered = (call: number, kind = 'promised') =>
      promisesAfter(
        { promises, state: { round: { call: 2 } } } as never,
        { kind: 'answer', from: 'b', call, answer: { kind, accepted: noBallot } } as never,
      )
    expect(remembered(2)).toEqual([promises[2], { from: 'b', call: 2, accepted: noBallot }])
    expect([remembered(1), remembered(2, 'refused')]).toEqual([promises, promises])
  })
})

describe('a member that lacks the base of an accept', () => {
  const lacks = (counter: number, ids = idsIn(first.value)): Of<'lacks'> => ({
    to: 'strong',
    kind: 'lacks',
    key: 'n',
    name,
    ballot: ballot(counter),
    ids,
  })
  function proposer() {
    const a = member('a', third)
    const promised = { ballot: ballot(4), state: third }
    setStrong(a.context, { hints: a.context.strong.hints.with('n', { promised } as never) })
    return a
  }

  test('receives the state of a round that has ended, as the patches that it is missing', () => {
    const { complete, sent, context } = proposer()
    complete(lacks(3), 'b')
    const [short] = sent()
    expect([patchesIn(short), isUnanswered(context, 'b', topicOf('n'))]).toEqual([2, true])
    expect(member('b', first).complete(short!)).toEqual(accept(3, third))
  })

  test.each([
    ['accept', { ballot: ballot(6), name: { call: 5 }, epoch: 2 }],
    ['prepare', { ballot: ballot(3), name, epoch: 1 }],
  ])('receives the running round only in the phase accept: %s', (phase, message) => {
    const { complete, sent, run } = proposer()
    run({ id: name.operation, epoch: 2, state: { phase, ballot: ballot(6), value: third, round: { call: 5 } } })
    complete(lacks(3), 'b')
    expect(sent()).toMatchObject([message])
  })

  test.each([
    ['an earlier accept', lacks(3), lacks(2), false, 0],
    ['the same accept on an idle line', lacks(3), lacks(3), false, 1],
    ['the same accept during a transfer', lacks(3), lacks(3), true, 0],
    ['the whole log after its patches', lacks(3), lacks(3, []), true, 1],
    ['the whole log that is on its way', lacks(3, []), lacks(3, []), true, 0],
  ])('and then misses %s', (_, before, again, isBusy, count) => {
    const { complete, sent, line } = proposer()
    complete(before, 'b')
    sent()
    line.isBusy = isBusy
    complete(again, 'b')
    expect(sent()).toHaveLength(count)
  })

  test('receives nothing if it is a client, or if there was no round', () => {
    const [a, idle] = [proposer(), member('a', third)]
    a.complete(lacks(3), 'x')
    idle.complete(lacks(3), 'b')
    expect([a.sent(), idle.sent()]).toEqual([[], []])
  })
})

describe('a whole state', () => {
  const data = withChange(field, {}, (map: Map<string, number>) => map.set('a', 1))
  const [own, bytes] = [data.n as RowLog, encodedField(field, data, undefined)]
  const received = (n: RegisterValue[string], from: string) =>
    stateIn(member('b', stateOf(data)).complete(accept(2, stateOf({ ...data, n })), from)!)!.value!.n

  test('reaches release 0.1 as an encoded replica, or not at all if its type is unknown', () => {
    const { shorten } = member('a')
    expect(stateIn(shorten(accept(2, stateOf(data)), 'old'))?.value?.n).toEqual(bytes)
    expect(shorten(accept(2, stateOf({ other: own })), 'old')).toBeUndefined()
  })

  test('that returns unchanged keeps the log of this member', () => {
    expect(received(bytes, 'old')).toBe(own)
    expect(received(logAt(own.last.id, bytes), 'x')).toBe(own)
    expect([received(Uint8Array.of(1), 'old'), received(1, 'old')]).toEqual([Uint8Array.of(1), 1])
  })

  test('keeps the ids of its log only if it comes from a member', () => {
    const ids = ['a', 'x'].map(from => (received(logAt(7, bytes), from) as RowLog).last.id)
    expect(ids).toEqual([7, logOf(bytes).last.id])
  })
})

test('the key of a register has at most 256 well-formed characters, and no reserved start', () => {
  const keys = ['k'.repeat(256), 'k'.repeat(257), '\u0001k', '\ud800']
  expect(keys.map(isValidKey)).toEqual([true, false, false, false])
})
