// The removal of deleted CASPaxos registers, with manually delivered messages and under faults.

import { type Outcome, operationId } from 'meldkit'
import { runSchedule, scheduleOf, simulate } from 'meldkit/simulate'
import { afterAll, describe, expect, test } from 'vitest'
import {
  type AcceptorsState,
  acceptors,
  type RegisterAnswer,
  type RegisterAsk,
} from '../../../src/quorum/protocols/acceptors'
import type { CasAnswer, CasOptions } from '../../../src/quorum/protocols/cas-operation'
import { casChange, casDelete, casPut, casRead } from '../../../src/quorum/protocols/cas-paxos'
import { casRemove } from '../../../src/quorum/protocols/cas-removal'
import type { CasChange } from '../../../src/quorum/protocols/cas-state'
import { type KeyedAsk, keyedOperation } from '../../../src/quorum/protocols/wrappers'
import { joint } from '../../../src/quorum/systems/standard'
import { byDepth, isLong, slow } from '../../support/depth'
import { removalMutants, removalSafe } from '../mutants/cas-removal'
import { type Played, play, table } from '../support/by-hand'
import { gapsOf, gapText } from '../support/gaps'
import { type RemovalClusterOptions, removalCluster } from '../support/removal-cluster'
import { counted } from '../support/systems'

const three = ['a', 'b', 'c']
type Ask = KeyedAsk<RegisterAsk<number>>
type Answer = RegisterAnswer<number>
type Any<Value> = Played<Ask, Answer, Value>
const add: CasChange<number, number> = (value = 0) => ({ value: value + 1, result: value + 1 })

/** Three replicas, and operations on the key `x`; each run is a proposer of its own. */
function shop(erasedRowsMax?: number) {
  const replicas = table(acceptors<number>(erasedRowsMax === undefined ? {} : { erasedRowsMax }), [...three, 'd', 'e'])
  let runs = 0
  const options = (more: Partial<CasOptions<number>> = {}) => {
    return { system: counted(three), proposer: `p${++runs}`, ...more }
  }
  const begin = {
    change: (id: string, number: number, change: CasChange<number, unknown>, more?: Partial<CasOptions<number>>) =>
      play<unknown, Ask, Answer, CasAnswer<number, unknown>>(
        keyedOperation(casChange(operationId(id, number), change, options(more)), 'x') as never,
      ),
    read: (more?: Partial<CasOptions<number>>) =>
      play<unknown, Ask, Answer, CasAnswer<number, unknown>>(
        keyedOperation(casRead(operationId('reader', ++runs), options(more)), 'x') as never,
      ),
    remove: (more?: Partial<CasOptions<number>>) =>
      play<unknown, Ask, Answer, boolean>(
        keyedOperation(casRemove(operationId('cleaner', 1), options(more)), 'x') as never,
      ),
  }
  const end = <Value>(played: Any<Value>, names: readonly string[] = three): Outcome<Value> => {
    for (let i = 0; i < 50 && played.outcome() === undefined; i++) {
      if (played.asks.length === 0) played.deliver({ kind: 'timer', timer: 'attempt' })
      played.reach(replicas, ...names)
    }
    return played.outcome()!
  }
  const registers = () => [...replicas.states.values()].map(({ registers }: AcceptorsState<number>) => registers.size)
  return { replicas, begin, end, registers }
}

/** A register that held the value 2, and was deleted at version 3. */
function deleted(erasedRowsMax?: number) {
  const made = shop(erasedRowsMax)
  const { begin, end } = made
  for (const number of [1, 2]) end(begin.change('alice', number, add))
  end(begin.change('bob', 1, casDelete()))
  return made
}

const resultOf = <Value>(outcome: Outcome<Value>) => (outcome.kind === 'ok' ? outcome.value : outcome.kind)

describe('a deleted register is removed', () => {
  test('in three round trips to all members, and leaves nothing but the floor', () => {
    const { begin, end, registers, replicas } = deleted()
    const removal = begin.remove({ hint: { counter: 9 } })
    expect(end(removal)).toMatchObject({ kind: 'ok', value: true })
    expect([removal.count(), removal.notes.at(-1)]).toEqual([9, 'tombstone erased'])
    expect(registers()).toEqual([0, 0, 0, 0, 0])
    expect(replicas.states.get('a')!.floor).toMatchObject({ version: 3, places: 3, dropped: 0 })
  })

  test('idempotently', () => {
    const { begin, end, registers } = deleted()
    for (let i = 0; i < 3; i++) expect(resultOf(end(begin.remove()))).toBe(true)
    expect(registers()).toEqual([0, 0, 0, 0, 0])
  })

  test('and continues its version when it is recreated', () => {
    const { begin, end } = deleted()
    end(begin.remove())
    expect(resultOf(end(begin.read()))).toMatchObject({ result: undefined, version: 3 })
    expect(resultOf(end(begin.change('carol', 1, casPut(7))))).toMatchObject({ result: null, version: 4, place: 4 })
  })

  test('but not while it has a value', () => {
    const { begin, end } = shop()
    end(begin.change('alice', 1, add))
    const removal = begin.remove()
    expect(resultOf(end(removal))).toBe(false)
    expect(removal.notes).toContain('removal met a value')
    expect(resultOf(end(begin.read()))).toMatchObject({ result: 1 })
  })

  test('nor when it got one meanwhile', () => {
    const { begin, end, replicas } = deleted()
    const removal = begin.remove({ hint: { counter: 9 } })
    for (let i = 0; i < 2; i++) removal.reach(replicas, ...three)
    // All have accepted the tombstone. One member erases it, and a write arrives before the rest do.
    const rest = removal.asks.splice(1)
    removal.reach(replicas, 'a')
    end(begin.change('carol', 1, casPut(7)))
    removal.asks.push(...rest)
    expect(resultOf(end(removal))).toBe(false)
    expect(removal.notes).toContain('removal met a newer value')
    expect(resultOf(end(begin.read({}), ['a', 'b']))).toMatchObject({ result: 7 })
  })
})

describe('an unfinished removal', () => {
  test('fails without an effect while a member is down', () => {
    const { begin, end, registers } = deleted()
    expect(end(begin.remove(), ['a', 'b'])).toMatchObject({ kind: 'failed' })
    expect(registers()).toEqual([1, 1, 1, 0, 0])
    expect(resultOf(end(begin.read()))).toMatchObject({ result: undefined, version: 3 })
    expect(resultOf(end(begin.remove()))).toBe(true)
  })

  test.each([['aborted'], ['cut off'], ['out of patience']])('is unknown once some were asked to erase: %s', how => {
    const { begin, end, registers, replicas } = deleted()
    const removal = begin.remove({ hint: { counter: 9 } })
    for (let i = 0; i < 2; i++) removal.reach(replicas, ...three)
    removal.reach(replicas, 'a')
    if (how === 'aborted') removal.deliver({ kind: 'abort' })
    else if (how === 'cut off') removal.deliver({ kind: 'failure', from: 'b', call: 3, isCertain: true })
    else end(removal, [])
    expect(removal.outcome()).toMatchObject({ kind: 'unknown', operation: 'cleaner/1', by: ['a'] })
    expect(registers()).toEqual([0, 1, 1, 0, 0])
    // Every quorum returns the same state.
    for (const names of [
      ['a', 'b'],
      ['b', 'c'],
      ['a', 'c'],
    ]) {
      expect(resultOf(end(begin.read(), names))).toMatchObject({ result: undefined, version: 3, place: 3 })
    }
    expect(resultOf(end(begin.remove()))).toBe(true)
    expect(registers()).toEqual([0, 0, 0, 0, 0])
  })

  test('ignores unrelated events', () => {
    const { begin, replicas } = deleted()
    const removal = begin.remove({ hint: { counter: 9 } })
    const erased = { kind: 'answer', from: 'a', call: 1, answer: { kind: 'erased' } } as const
    removal.deliver(erased)
    for (let i = 0; i < 2; i++) removal.reach(replicas, ...three)
    removal.deliver({ kind: 'begin' })
    removal.deliver({ kind: 'timer', timer: 'another' })
    removal.deliver({ kind: 'failure', from: 'a', call: 2, isCertain: false })
    for (let i = 0; i < 3; i++) removal.deliver({ ...erased, call: 3 })
    expect(removal.outcome()).toBeUndefined()
    for (const from of ['b', 'c']) removal.deliver({ ...erased, from, call: 3 })
    expect(removal.outcome()?.kind).toBe('ok')
    const before = removal.count()
    removal.deliver({ kind: 'timer', timer: 'attempt' })
    expect(removal.count()).toBe(before)
  })
})

describe('a proposal from before the removal', () => {
  test('is refused, whether it is a late accept or uses a cached promise', () => {
    const { begin, end, replicas } = shop()
    const late = begin.change('alice', 1, casPut(7))
    late.reach(replicas, ...three)
    const { hint } = resultOf(end(begin.change('bob', 1, add))) as CasAnswer<number, number>
    end(begin.change('bob', 2, casDelete()))
    end(begin.remove())
    late.reach(replicas, ...three)
    expect(resultOf(end(begin.read()))).toMatchObject({ result: undefined })
    const cached = begin.change('dave', 1, add, { hint })
    expect(resultOf(end(cached))).toMatchObject({ result: 1, version: 3 })
    expect(cached.notes).toContain('promise dropped')
  })

  test('keeps a promise that it received after the tombstone', () => {
    const { begin, end, replicas } = deleted()
    const removal = begin.remove({ hint: { counter: 9 } })
    for (let i = 0; i < 2; i++) removal.reach(replicas, ...three)
    // It finds the tombstone, and receives promises for a high ballot.
    const slow = begin.change('carol', 1, add, { hint: { counter: 30 } })
    slow.reach(replicas, 'a', 'b')
    removal.reach(replicas, ...three)
    expect(resultOf(end(begin.change('dave', 1, add, { hint: { counter: 20 } })))).toMatchObject({ result: 1 })
    expect(resultOf(end(slow))).toMatchObject({ result: 2 })
  })
})

describe('an operation is done once', () => {
  const again = { isResumed: true }
  test('also when its register was erased: its row is kept', () => {
    const { begin, end } = deleted()
    end(begin.remove())
    const resumed = begin.change('alice', 2, add, again)
    expect(resultOf(end(resumed))).toMatchObject({ result: 2, version: 2 })
    expect(resumed.notes).toContain('resume recognised')
    expect(end(begin.change('alice', 1, add, again)).kind).toBe('unknown')
    expect(resultOf(end(begin.read()))).toMatchObject({ result: undefined, version: 3 })
    expect(resultOf(end(begin.change('erin', 1, add, again)))).toMatchObject({ result: 1 })
  })

  test.each([
    ['b', 'a'],
    ['a', 'b'],
  ])('also with a floor loaded from disk and a member that never erased anything: %s, %s', (...order) => {
    const { begin, end, replicas } = deleted()
    end(begin.remove())
    // Like a new member whose transfer skipped erased keys. Each quorum still has a member with the floor.
    replicas.states.set('b', structuredClone(acceptors<number>().initial))
    const again = begin.change('bob', 1, casPut(9), { isResumed: true, hint: { counter: 9 } })
    for (let i = 0; i < 2; i++) {
      again.asks.sort((x, y) => order.indexOf(x.to) - order.indexOf(y.to))
      again.reach(replicas, ...order)
    }
    expect(resultOf(end(again))).toMatchObject({ result: true, version: 3 })
  })

  test('or is unknown, when too many have been erased since', () => {
    const { begin, end } = deleted(1)
    end(begin.remove())
    expect(end(begin.change('alice', 2, add, again)).kind).toBe('unknown')
    const { place } = resultOf(end(begin.read())) as CasAnswer<number, unknown>
    expect(resultOf(end(begin.change('erin', 1, add, { ...again, since: place })))).toMatchObject({ result: 1 })
  })

  test('and the rows of one key do not affect another', () => {
    const { begin, end, replicas } = deleted()
    end(begin.remove())
    const options = { system: counted(three), proposer: 'other', isResumed: true }
    const other = play(keyedOperation(casChange(operationId('alice', 1), add, options) as never, 'y')) as Any<unknown>
    expect(resultOf(end(other))).toMatchObject({ result: 1 })
    expect(replicas.states.get('a')!.floor.rows.map(({ key, writer }) => [key, writer])).toEqual([
      ['x', 'alice'],
      ['x', 'bob'],
    ])
  })
})

test('a removal in the joint epoch transfers the floor to new members', () => {
  const { begin, end, replicas } = deleted()
  end(begin.remove())
  const next = ['c', 'd', 'e']
  end(begin.remove({ system: joint(counted(three), counted(next)) }), [...three, 'd', 'e'])
  const system = counted(next)
  expect(replicas.states.get('d')!.floor).toMatchObject({ version: 3, places: 3 })
  expect(resultOf(end(begin.read({ system }), ['d', 'e']))).toMatchObject({ result: undefined, version: 3 })
  expect(resultOf(end(begin.change('alice', 2, add, { system, isResumed: true }), ['d', 'e']))).toMatchObject({
    result: 2,
  })
})

const scenarios: Readonly<Record<string, RemovalClusterOptions>> = {
  'two registers on three nodes': {},
  'two registers on five nodes': { nodes: 5 },
  'phase 1 on two of five and phase 2 on four': { nodes: 5, sizes: [2, 4] },
  'one register, crowded': { clients: 5, operations: 20, durationMs: 600, keys: ['x'] },
}

describe('is linearizable, does everything once, and ends when faults stop', () => {
  test.each(Object.keys(scenarios))('%s', slow, name => {
    const report = simulate(removalCluster(name, scenarios[name]), { seeds: byDepth(10, 50, 4000) })
    expect(report.failure?.run.problem?.text).toBeUndefined()
    expect(report.undecided).toBe(0)
    const usual = [
      'tombstone erased',
      'erase again',
      'removal met a value',
      'removal met a newer value',
      'resume recognised',
    ]
    expect(usual.filter(note => report.notes[note] === undefined)).toEqual([])
  })

  test('reports `unknown` instead of applying an operation twice, if few rows are kept', slow, () => {
    const scenario = removalCluster('one row', { keys: ['x'], clients: 4, parts: { erasedRowsMax: 1 }, timeoutMs: 150 })
    let forgotten = 0
    for (let seed = 1; seed <= byDepth(6, 30, 2000); seed++) {
      const { problem, notes } = runSchedule(scenario, scheduleOf(scenario, seed))
      if (problem?.kind === 'check') expect(problem.text).toBeUndefined()
      forgotten += notes['operation forgotten'] ?? 0
    }
    expect(forgotten).toBeGreaterThan(0)
  })
})

describe('a mutant is caught', () => {
  const rows: string[] = []
  afterAll(() => console.info(`schedules to detection:\n${rows.join('\n')}`))
  test.each(removalMutants.filter(({ isRare }) => isLong || isRare !== true))('$name', { tags: ['slow'] }, mutant => {
    const { name, within } = mutant
    const gaps = gapsOf(removalCluster(name, mutant), byDepth(1, 1, 8), isLong ? within * 8 : within)
    rows.push(`${gapText(gaps)} ${name}`)
    expect(gaps.found).toBeGreaterThan(0)
  })
})

test.each(removalSafe)('harmless: $name', slow, about => {
  expect(gapsOf(removalCluster(about.name, about), 1, byDepth(10, 50, 5000)).found).toBe(0)
})
