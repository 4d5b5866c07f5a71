// CASPaxos step by step: the outcome and effect of an operation for each order of messages.

import { type Outcome, operationId } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { type AcceptorState, acceptor } from '../../../src/quorum/protocols/acceptor'
import type { CasAnswer, CasOptions } from '../../../src/quorum/protocols/cas-operation'
import { casChange, casRead } from '../../../src/quorum/protocols/cas-paxos'
import { type CasChange, type CasState, emptyCasState } from '../../../src/quorum/protocols/cas-state'
import { fencedOperation, fencedReplica } from '../../../src/quorum/protocols/wrappers'
import { pairOf, type QuorumSystem } from '../../../src/quorum/systems/quorums'
import { joint } from '../../../src/quorum/systems/standard'
import { play, table } from '../support/by-hand'
import { counted } from '../support/systems'

const three = ['a', 'b', 'c']
const acceptors = (names = three) => table(acceptor<CasState<number>>(), names)
const write =
  (next: number): CasChange<number, null> =>
  () => ({ value: next, result: null })
const add: CasChange<number, number> = (value = 0) => ({ value: value + 1, result: value + 1 })

const runs = (prefix: string) => {
  let count = 0
  return (options: Partial<CasOptions<number>> = {}): CasOptions<number> => ({
    system: counted(three),
    proposer: `${prefix}#${++count}`,
    ...options,
  })
}
const answerOf = <Result>(outcome: Outcome<CasAnswer<number, Result>> | undefined) => {
  if (outcome?.kind !== 'ok') throw new Error(outcome?.kind ?? 'not done')
  return outcome.value
}
/** Runs an operation against the reachable replicas. */
function done<Result>(
  change: CasChange<number, Result> | 'read',
  id: string,
  number: number,
  replicas: ReturnType<typeof acceptors>,
  options: CasOptions<number>,
  names: readonly string[] = three,
) {
  const named = operationId(id, number)
  const played = play(
    change === 'read' ? casRead<number>(named, options) : casChange<number, unknown>(named, change, options),
  )
  for (let i = 0; i < 9 && played.outcome() === undefined; i++) {
    if (played.asks.length === 0) played.deliver({ kind: 'timer', timer: 'attempt' })
    played.reach(replicas, ...names)
  }
  return played
}
const lost = (replica: AcceptorState<CasState<number>>) => ({ ...replica, promised: replica.accepted })

describe('round trips', () => {
  test("a change takes two, or one with the previous operation's promise", () => {
    const replicas = acceptors()
    const run = runs('a')
    const first = done(add, 'alice', 1, replicas, run())
    expect(first.count()).toBe(6)
    const { hint, place } = answerOf(first.outcome())
    expect(place).toBe(1)
    const second = done(add, 'alice', 2, replicas, run({ hint }))
    expect(second.count()).toBe(3)
    expect(second.notes).toEqual(['one round trip'])
    expect(answerOf(second.outcome())).toMatchObject({ result: 2, version: 2 })
  })

  test('an outdated promise is dropped, which costs one round trip', () => {
    const replicas = acceptors()
    const run = runs('a')
    const { hint } = answerOf(done(add, 'alice', 1, replicas, run()).outcome())
    done(add, 'bob', 1, replicas, runs('b')())
    const second = done(add, 'alice', 2, replicas, run({ hint }))
    expect(second.notes).toContain('promise dropped')
    expect(second.count()).toBe(9)
    expect(answerOf(second.outcome()).result).toBe(3)
  })
})

describe('an operation without a quorum', () => {
  test('is `failed` before any accept was sent, and `unknown` afterwards', () => {
    const replicas = acceptors()
    const early = play(casChange(operationId('alice', 1), add, runs('a')()))
    early.reach(replicas, 'a')
    early.deliver({ kind: 'abort' })
    expect(early.outcome()).toMatchObject({ kind: 'failed', by: ['a'] })
    const late = play(casChange(operationId('alice', 1), add, runs('b')({ hint: { counter: 9 } })))
    late.reach(replicas, 'a', 'b')
    late.deliver({ kind: 'abort' })
    expect(late.outcome()).toMatchObject({ kind: 'unknown', operation: 'alice/1' })
  })

  test('has not failed if it may have been tried elsewhere, unless it is a read', () => {
    const change = play(casChange(operationId('alice', 1), add, runs('a')({ isResumed: true })))
    change.deliver({ kind: 'abort' })
    expect(change.outcome()?.kind).toBe('unknown')
    const read = play(casRead(operationId('alice', 2), runs('a')({ isResumed: true })))
    read.deliver({ kind: 'abort' })
    expect(read.outcome()?.kind).toBe('failed')
  })

  test('ends at once when too few can be reached', () => {
    const change = play(casChange(operationId('alice', 1), add, runs('a')()))
    change.deliver({ kind: 'failure', from: 'a', call: 1, isCertain: true })
    expect(change.outcome()).toBeUndefined()
    change.deliver({ kind: 'failure', from: 'b', call: 1, isCertain: true })
    expect(change.outcome()).toMatchObject({ kind: 'failed', refused: ['a', 'b'] })
  })

  test.each(['failure last', 'failure first'])('continues when one acceptor refuses and another fails: %s', order => {
    const replicas = acceptors()
    done(add, 'bob', 1, replicas, runs('z')())
    const change = play(casChange(operationId('alice', 1), add, runs('a')()))
    const fail = () => change.deliver({ kind: 'failure', from: 'c', call: 1, isCertain: true })
    if (order === 'failure first') fail()
    change.reach(replicas, 'a')
    if (order === 'failure last') fail()
    expect(change.outcome()).toBeUndefined()
    // It retries at once or after a short backoff, without waiting for the timeout.
    expect(change.asks.length > 0 || change.waits.at(-1)! <= 10).toBe(true)
    change.deliver({ kind: 'timer', timer: 'attempt' })
    for (let i = 0; i < 2; i++) change.reach(replicas, 'a', 'b')
    expect(answerOf(change.outcome()).result).toBe(2)
  })

  test('ends after `attemptsMax` attempts', () => {
    const change = play(casChange(operationId('alice', 1), add, runs('a')({ attemptsMax: 3 })))
    for (let i = 0; i < 3; i++) change.deliver({ kind: 'timer', timer: 'attempt' })
    expect(change.outcome()).toMatchObject({ kind: 'failed', reason: 'No agreement in 3 attempts.' })
    expect(change.asks.map(({ ask }) => ask.ballot.counter)).toEqual([1, 1, 1, 2, 2, 2, 3, 3, 3])
  })

  test('resends the same ballot to silent acceptors', () => {
    const replicas = acceptors()
    const change = play(casChange(operationId('alice', 1), add, runs('a')()))
    change.reach(replicas, 'a', 'b')
    change.reach(replicas, 'a')
    change.deliver({ kind: 'timer', timer: 'attempt' })
    expect(change.asks.map(({ to, ask }) => [to, ask.kind, ask.ballot.counter])).toEqual([
      ['b', 'accept', 1],
      ['c', 'accept', 1],
    ])
    change.reach(replicas, 'c')
    expect(answerOf(change.outcome()).result).toBe(1)
  })

  test('has no effect if its function throws', () => {
    const replicas = acceptors()
    const change = done(
      () => {
        throw new Error('no stock')
      },
      'alice',
      1,
      replicas,
      runs('a')(),
    )
    expect(change.outcome()).toMatchObject({ kind: 'failed', reason: 'The change threw: Error: no stock' })
    expect(answerOf(done('read', 'alice', 2, replicas, runs('b')()).outcome()).version).toBe(0)
  })
})

describe('an operation is done once', () => {
  test('when it is resumed after a minority accepted it and another proposer adopted it', () => {
    const replicas = acceptors()
    const first = play(casChange(operationId('alice', 1), add, runs('a')()))
    first.reach(replicas, 'a', 'b')
    first.reach(replicas, 'a')
    first.deliver({ kind: 'abort' })
    expect(first.outcome()?.kind).toBe('unknown')
    expect(answerOf(done(add, 'bob', 1, replicas, runs('b')(), ['a', 'b']).outcome()).result).toBe(2)
    const again = done(add, 'alice', 1, replicas, runs('c')({ isResumed: true }))
    expect(again.notes).toContain('resume recognised')
    expect(answerOf(again.outcome())).toMatchObject({ result: 1, version: 1 })
    expect(answerOf(done('read', 'carol', 1, replicas, runs('d')()).outcome()).result).toBe(2)
  })

  test("when a slow proposer runs it after the writer's next operation", () => {
    const replicas = acceptors()
    done(add, 'alice', 1, replicas, runs('a')())
    done(add, 'alice', 2, replicas, runs('b')())
    const slow = done(add, 'alice', 1, replicas, runs('c')({ isResumed: true }))
    expect(slow.outcome()?.kind).toBe('unknown')
    expect(answerOf(done('read', 'carol', 1, replicas, runs('d')()).outcome()).result).toBe(2)
  })

  test('also if it was declined, and would now succeed', () => {
    const replicas = acceptors()
    const take: CasChange<number, boolean> = (value = 0) => ({ value: Math.max(0, value - 1), result: value > 0 })
    expect(answerOf(done(take, 'alice', 1, replicas, runs('a')()).outcome()).result).toBe(false)
    done(write(5), 'bob', 1, replicas, runs('b')())
    expect(answerOf(done(take, 'alice', 1, replicas, runs('c')({ isResumed: true })).outcome()).result).toBe(false)
    expect(answerOf(done('read', 'carol', 1, replicas, runs('d')()).outcome()).result).toBe(5)
  })

  test('or not at all, when the register remembers fewer writers than have come since', () => {
    const replicas = acceptors()
    const few = { rowsMax: 2 }
    const { place } = answerOf(done(add, 'alice', 1, replicas, runs('a')(few)).outcome())
    for (const name of ['bob', 'carol', 'dave']) done(add, name, 1, replicas, runs(name)(few))
    const again = done(add, 'alice', 1, replicas, runs('b')({ ...few, isResumed: true }))
    // Advice to resume with a later `since` would apply the operation twice.
    expect(again.outcome()).toMatchObject({
      kind: 'unknown',
      reason: expect.stringMatching(/Read the value to find out\.$/),
    })
    expect(again.notes).toContain('operation forgotten')
    // It succeeds if `since` shows that its row cannot have been dropped.
    const { place: now } = answerOf(done('read', 'alice', 2, replicas, runs('c')(few)).outcome())
    const resumed = { ...few, isResumed: true }
    expect(done(add, 'erin', 1, replicas, runs('d')({ ...resumed, since: place })).outcome()?.kind).toBe('unknown')
    expect(answerOf(done(add, 'erin', 1, replicas, runs('e')({ ...resumed, since: now })).outcome()).result).toBe(5)
  })

  test('but twice if its first run continues while it is resumed elsewhere, and its row is dropped', () => {
    const sum = (isEnded: boolean) => {
      const replicas = acceptors()
      const few = { rowsMax: 2 }
      const first = play(casChange(operationId('alice', 1), add, runs('a')(few)))
      if (isEnded) first.deliver({ kind: 'abort' })
      done(add, 'alice', 1, replicas, runs('b')({ ...few, isResumed: true }))
      for (const name of ['bob', 'carol', 'dave']) done(add, name, 1, replicas, runs(name)(few))
      for (let i = 0; i < 9 && first.outcome() === undefined; i++) {
        first.deliver({ kind: 'timer', timer: 'attempt' })
        first.reach(replicas, ...three)
      }
      return answerOf(done('read', 'erin', 1, replicas, runs('e')(few)).outcome()).result
    }
    expect([true, false].map(sum)).toEqual([4, 5])
  })

  test('and its own row stays, however few are kept', () => {
    const replicas = acceptors()
    const none = { rowsMax: 0 }
    for (const name of ['alice', 'bob']) done(add, name, 1, replicas, runs(name)(none))
    expect(answerOf(done(add, 'bob', 1, replicas, runs('b')({ ...none, isResumed: true })).outcome()).result).toBe(2)
  })

  test('a first run needs no row, and distinguishes its own attempts from other operations', () => {
    const replicas = acceptors()
    const few = { rowsMax: 1 }
    done(add, 'bob', 1, replicas, runs('b')(few))
    done(add, 'carol', 1, replicas, runs('c')(few))
    const slow = play(casChange(operationId('alice', 1), add, runs('a')({ ...few, hint: { counter: 20 } })))
    slow.reach(replicas, 'a', 'b')
    slow.reach(replicas, 'a', 'b')
    expect(answerOf(slow.outcome()).result).toBe(3)
    // One acceptor accepts it, another proposer adopts it, and its row is dropped.
    const unlucky = play(casChange(operationId('alice', 2), add, runs('d')({ ...few, hint: { counter: 30 } })))
    unlucky.reach(replicas, 'a', 'b')
    unlucky.reach(replicas, 'a')
    for (const name of ['dave', 'erin']) done(add, name, 1, replicas, runs(name)(few), ['a', 'b'])
    for (let i = 0; i < 6 && unlucky.outcome() === undefined; i++) {
      unlucky.deliver({ kind: 'timer', timer: 'attempt' })
      unlucky.reach(replicas, 'a', 'b')
    }
    expect(unlucky.outcome()?.kind).toBe('unknown')
    expect(answerOf(done('read', 'carol', 2, replicas, runs('e')()).outcome()).result).toBe(6)
  })
})

describe('duplicate and late messages', () => {
  test('an answer counts once, and only for its call', () => {
    const replicas = acceptors()
    const change = play(casChange(operationId('alice', 1), add, runs('a')()))
    const promised = { kind: 'promised', accepted: { counter: 0, proposer: '' }, value: undefined } as const
    const response = { kind: 'answer', from: 'a', call: 1, answer: promised } as const
    for (let i = 0; i < 3; i++) change.deliver(response)
    change.deliver({ ...response, from: 'nobody' })
    change.deliver({ ...response, from: 'b', call: 2 })
    expect(change.count()).toBe(3)
    change.reach(replicas, 'b')
    expect(change.count()).toBe(6)
  })

  test('a refusal of a doubled prepare is no conflict', () => {
    const change = play(casChange(operationId('alice', 1), add, runs('a')()))
    const { ask } = change.asks[0]!
    for (const from of three)
      change.deliver({ kind: 'answer', from, call: 1, answer: { kind: 'refused', ballot: ask.ballot } })
    expect(change.notes).toEqual([])
    expect(change.count()).toBe(3)
  })

  test('a ballot that was promised with an acceptance is not prepared', () => {
    const replicas = acceptors()
    const change = play(casChange(operationId('alice', 1), add, runs('a')()))
    change.reach(replicas, 'a', 'b')
    for (const name of ['b', 'c']) replicas.ask(name, { kind: 'prepare', ballot: { counter: 1, proposer: 'z' } })
    change.reach(replicas, ...three)
    expect(replicas.states.get('a')?.promised).toEqual({ counter: 2, proposer: 'a#1' })
    expect(change.asks.map(({ ask }) => ask.ballot.counter)).toEqual([3, 3, 3])
    change.reach(replicas, ...three)
    change.reach(replicas, ...three)
    expect(answerOf(change.outcome()).result).toBe(1)
  })

  test('a duplicate accept succeeds, even after a later promise', () => {
    const replicas = acceptors()
    const value = emptyCasState<number>()
    const ballot = { counter: 1, proposer: 'a' }
    replicas.ask('a', { kind: 'accept', ballot, value })
    replicas.ask('a', { kind: 'prepare', ballot: { counter: 2, proposer: 'b' } })
    const before = replicas.states.get('a')
    expect(replicas.ask('a', { kind: 'accept', ballot, value }).kind).toBe('accepted')
    expect(replicas.states.get('a')).toBe(before)
  })
})

test('an acceptor that forgets its promise lets two proposers win', () => {
  const results = [false, true].map(forgets => {
    const replicas = acceptors()
    const alice = play(casChange(operationId('alice', 1), add, runs('a')()))
    alice.reach(replicas, 'a', 'b')
    const bob = play(casChange(operationId('bob', 1), add, runs('b')({ hint: { counter: 1 } })))
    bob.reach(replicas, 'b', 'c')
    if (forgets) replicas.states.set('b', lost(replicas.states.get('b')!))
    alice.reach(replicas, 'a', 'b')
    bob.reach(replicas, 'b', 'c')
    return [alice.outcome()?.kind, bob.outcome()?.kind]
  })
  expect(results).toEqual([
    [undefined, 'ok'],
    ['ok', 'ok'],
  ])
})

describe('changing members through a joint epoch', () => {
  const next = ['c', 'd', 'e']
  const both = [...three, 'd', 'e']
  const fencedRun = (id: string, epoch: number, system: QuorumSystem, names: readonly string[], replicas: Fenced) => {
    const options = runs(id)({ system, hint: { counter: epoch * 10 } })
    const read = play(fencedOperation(casRead<number>(operationId(id, 1), options), epoch))
    for (let i = 0; i < 3; i++) read.reach(replicas, ...names)
    return read
  }
  const replicasOf = () => table(fencedReplica(acceptor<CasState<number>>()), both)
  type Fenced = ReturnType<typeof replicasOf>
  const joined = joint(counted(three), counted(next))

  test('a read transfers the value, and earlier epochs are refused', () => {
    const replicas = replicasOf()
    const write7 = casChange(operationId('alice', 1), write(7), runs('a')())
    const first = play(fencedOperation(write7, 1))
    for (let i = 0; i < 2; i++) first.reach(replicas, 'a', 'b')
    expect(first.outcome()?.kind).toBe('ok')
    const passed = fencedRun('bob', 2, joined, ['a', 'b', 'd', 'e'], replicas)
    expect(answerOf(passed.outcome()).result).toBe(7)
    expect(answerOf(fencedRun('carol', 3, counted(next), ['d', 'e'], replicas).outcome()).result).toBe(7)
    expect(fencedRun('dave', 1, counted(three), three, replicas).outcome()).toMatchObject({
      kind: 'failed',
      refused: ['a', 'b'],
    })
  })

  test('a joint quorum is a quorum of both', () => {
    const replicas = replicasOf()
    expect(fencedRun('bob', 2, joined, ['a', 'b', 'c'], replicas).outcome()).toBeUndefined()
    expect(fencedRun('carol', 2, joined, ['a', 'c', 'd'], replicas).outcome()?.kind).toBe('ok')
  })
})

describe('changing members one at a time', () => {
  const four = [...three, 'd']
  const five = [...four, 'e']
  /** From three to four: writes go to the four before reads do. */
  const growing = pairOf(counted(three).reads, counted(four).writes)

  function grown(isPassed: boolean) {
    const replicas = acceptors(five)
    // Only a and b have it.
    done(write(7), 'alice', 1, replicas, runs('a')(), ['a', 'b'])
    if (isPassed) done('read', 'alice', 2, replicas, runs('b')({ system: growing }), four)
    const system = counted(five)
    return answerOf(done('read', 'alice', 3, replicas, runs('c')({ system }), ['c', 'd', 'e']).outcome()).result
  }

  test('keeps the value if every register is read in between', () => {
    expect(grown(true)).toBe(7)
  })

  test('loses the value without that read', () => {
    expect(grown(false)).toBeUndefined()
  })
})

test('a deleted register is empty, keeps its version, and can be made again', () => {
  const replicas = acceptors()
  done(write(7), 'alice', 1, replicas, runs('a')())
  const remove: CasChange<number, null> = () => ({ value: undefined, result: null })
  expect(answerOf(done(remove, 'alice', 2, replicas, runs('b')()).outcome()).version).toBe(2)
  const read = answerOf(done('read', 'alice', 3, replicas, runs('c')()).outcome())
  expect(read).toMatchObject({ result: undefined, version: 2 })
  expect(answerOf(done(add, 'alice', 4, replicas, runs('d')()).outcome())).toMatchObject({ result: 1, version: 3 })
})
