// The logs, differences and records of strong maps, and how a member handles invalid messages.

import { DecodeError, decode, type Edit, lwwMap, operationId, struct, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { appended, extended, logOf, ownTail, type RowLog, tailSince } from '../../../../src/guarantees/row-log/row-log'
import {
  nothingSaved,
  readRegister,
  recordsByKey,
  writeRegister,
} from '../../../../src/guarantees/strong/consensus/vote-records'
import { valueIn, withChange } from '../../../../src/guarantees/strong/register/field-data'
import type { RegisterValue, StrongAcceptor } from '../../../../src/guarantees/strong/register/register-value'
import { diffOf, idsIn, withDiffs } from '../../../../src/guarantees/strong/register/state-diff'
import { attemptOnRows } from '../../../../src/guarantees/strong/rows/row-attempt'
import type { RowsAsk, StrongMessage } from '../../../../src/guarantees/strong/wire/messages'
import { ballotOf } from '../../../../src/quorum/protocols/acceptor'
import { applyOnce, type CasState, emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { decodeMessage, encodeMessage, type NodeEffect, node } from '../../../protocol/support/full-node'
import { slow } from '../../../support/depth'

type State = CasState<RegisterValue>

const Seats = lwwMap<string>()
const field = { name: 'seats', key: 'seats', type: Seats }
const sell = (data: RegisterValue, seat: string, by: string) =>
  withChange(field, data, (seats: Edit<typeof Seats>) => seats.set(seat, by))
const seatsIn = (data: RegisterValue = {}) => Object.fromEntries(valueIn(field, data) as Map<string, string>)
const shown = ({ value, ...rest }: State) => ({ ...rest, seats: seatsIn(value), sum: value?.sum })

function dice(seed: number) {
  let state = seed
  return (count: number) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * count)
  }
}

/** States that mostly follow each other. Some replace a branch that was never agreed on. */
function history(seed: number, length: number): State[] {
  const below = dice(seed)
  const states = [emptyCasState<RegisterValue>()]
  let branch = [...states]
  for (let number = 1; number <= length; number++) {
    if (below(8) === 0) branch = branch.slice(0, Math.max(1, branch.length - 1 - below(3)))
    const change = (data: RegisterValue = {}) => {
      const { sum: _, ...rest } = data
      const others = [{ ...data, sum: number }, rest, data]
      return { value: others[below(9)] ?? sell(data, `${below(90)}`, `buyer ${below(1e9)}`), result: number }
    }
    const next = applyOnce(branch.at(-1)!, change, {
      id: operationId(`w${below(12)}`, number),
      since: number,
      rowsMax: 8,
    })
    if (next.kind !== 'done') throw new Error(next.reason)
    branch.push(next.state)
    states.push(next.state)
  }
  return states
}

const name = { operation: operationId('ann', 1), attempt: 7, call: 1 }
const ballot = ballotOf(3, 'a')

test.each([1, 2, 3])('a difference leads from any state to any other, also as bytes (seed %i)', slow, seed => {
  const [states, below] = [history(seed, 150), dice(seed)]
  for (const [at, after] of states.entries()) {
    const before = states[below(2) === 0 ? Math.max(0, at - 1) : below(states.length)]!
    const message: StrongMessage = {
      to: 'strong',
      kind: 'short promise',
      key: 'seats',
      name,
      accepted: ballot,
      base: ballot,
      diff: diffOf(before, after),
    }
    const { diff } = decodeMessage(encodeMessage(message)) as typeof message
    expect(shown(withDiffs(before, [diff])!)).toEqual(shown(after))
    expect(shown(withDiffs(undefined, [diffOf(undefined, after, idsIn(before.value))], before.value)!)).toEqual(
      shown(after),
    )
  }
})

test('a tail extends only the version that it names', () => {
  const first = sell({}, 'A1', 'ann')
  const [one, other] = [sell(first, 'A2', 'bob'), sell(first, 'A2', 'cy')]
  const tail = tailSince(sell(one, 'A3', 'dee').seats as RowLog, [logOf(one.seats as RowLog).last.id])!
  expect(extended(other.seats as RowLog, tail)).toBeUndefined()
  expect(ownTail(extended(one.seats as RowLog, tail)!).patches).toHaveLength(3)
})

describe('the records of a register', () => {
  /** Returns the disk after each single write, and the states that may be read from it. */
  function* written(seed: number) {
    const disk = new Map<string, Uint8Array>()
    let [saved, before]: [typeof nothingSaved, StrongAcceptor | undefined] = [nothingSaved, undefined]
    const votes = history(seed, 120).flatMap((value, at) => (at % 3 === 0 ? [value, value] : [value]))
    for (const [at, value] of votes.entries()) {
      const after = { promised: ballotOf(at + 2, 'a'), accepted: ballotOf(at + 1, 'a'), value }
      const { changes, saved: next } = writeRegister('strong/', 'seats', saved, before?.value, after)
      for (const { key, value: bytes } of changes) {
        if (bytes === undefined) disk.delete(key)
        else disk.set(key, bytes)
        yield [disk, after] as const
      }
      ;[saved, before] = [next, after]
    }
  }
  const read = (disk: Map<string, Uint8Array>) => readRegister(recordsByKey('strong/', disk).get('seats')!).acceptor

  test('have the last vote after every write, also between a new whole record and its deletions', slow, () => {
    let most = 0
    for (const [disk, vote] of written(4)) {
      const { promised, accepted, value } = read(disk)
      expect([promised, accepted, shown(value!)]).toEqual([vote.promised, vote.accepted, shown(vote.value)])
      most = Math.max(most, disk.size)
    }
    expect(most).toBeGreaterThan(5)
    expect(most).toBeLessThan(30)
  })

  test('are damaged if one is missing that a later one builds on, or has changed', slow, () => {
    const [below, first, second] = [dice(5), 'strong/\u00011 seats', 'strong/\u00012 seats']
    let checked = 0
    for (const [disk, vote] of written(5)) {
      if (!disk.has(second) || readRegister(recordsByKey('strong/', disk).get('seats')!).saved.count < 2) continue
      const flipped = disk
        .get(second)!
        .map((byte, at, { length }) => (at === vote.accepted.counter % length ? byte ^ (1 + below(255)) : byte))
      for (const key of [first, 'strong/seats'])
        expect(() => read(new Map([...disk].filter(([other]) => other !== key)))).toThrow(DecodeError)
      expect(() => read(new Map(disk).set(second, flipped))).toThrow(DecodeError)
      checked++
    }
    expect(checked).toBeGreaterThan(20)
  })
})

/** A sole member whose writes are saved at once. */
function member() {
  const machine = node({ eventual: struct({}), causal: struct({}), strong: ['seats'], fields: [field] })({ id: 'a' })
  let state = machine.initial
  function take(event: object): StrongMessage[] {
    const step = machine.step(state, { wallMs: 1, monotonicMs: 1, random: 1, ...event } as never)
    state = step.state
    const effects: readonly NodeEffect[] = step.effects
    const token = effects.findLast(effect => effect.kind === 'persist')?.token
    const sent = effects.flatMap(effect =>
      effect.kind === 'send' && effect.message.to === 'strong' ? [effect.message] : [],
    )
    return token === undefined ? sent : [...sent, ...take({ kind: 'persisted', token })]
  }
  take({ kind: 'start', members: ['a'], epoch: 1, records: new Map(), damaged: [] })
  return {
    take,
    ask: (message: StrongMessage, from = 'ann') => take({ kind: 'message', from, message }),
    seats: () => seatsIn(state.strong.acceptors.get('seats')?.value?.value),
  }
}

function sale(writer: string, seat: string, since = 0): RowsAsk {
  const assumed = {
    fields: [field],
    whole: {},
    partial: undefined,
    scope: 'rows',
    salt: 7,
    versions: undefined,
  } as const
  const { uses, entries } = attemptOnRows((data, _, used) => {
    used?.keys.add(seat)
    return { data: sell(data, seat, writer), result: null }
  }, assumed)!
  const write = { entries, result: [seat], since, turnMs: 0 }
  return {
    to: 'strong',
    kind: 'rows ask',
    key: 'seats',
    name: { ...name, operation: operationId(writer, 1) },
    uses,
    write,
  }
}

describe('a member', () => {
  test('recognizes a repeated write after a thousand other buyers', slow, () => {
    const { ask, seats } = member()
    for (let i = 0; i < 1000; i++) ask(sale(`buyer ${i}`, `${i}`))
    expect(ask(sale('buyer 0', '0'))).toMatchObject([{ verdict: { is: 'done', result: ['0'] } }])
    expect(ask(sale('late', 'free'))).toMatchObject([{ verdict: { is: 'done' } }])
    expect(Object.keys(seats())).toHaveLength(1001)
  })

  test('applies no patch of a row that the client has not read', () => {
    const { ask, seats } = member()
    ask(sale('ann', 'A1'))
    const forged = { ...sale('eve', 'A1'), uses: sale('eve', 'A2').uses }
    expect(ask(forged)).toMatchObject([{ verdict: { is: 'data' } }])
    expect(ask({ ...forged, uses: [] })[0]).toMatchObject({ kind: 'denied' })
    const whole = { ...forged.write!, entries: { seats: sell({}, 'A1', 'eve').seats! } }
    expect(ask({ ...forged, write: whole })[0]).toMatchObject({ kind: 'denied' })
    expect(seats()).toEqual({ A1: 'ann' })
  })

  test('rejects a whole map that cannot be decoded', () => {
    const { ask, seats } = member()
    const broken = appended(sell({}, 'A1', 'eve').seats as RowLog, [Uint8Array.of(1, 2, 3)])
    const { write, ...rest } = sale('eve', 'A1')
    const uses = [{ name: 'seats', keys: undefined, digest: 0, layout: 0 }]
    const entries = { ...sell({}, 'A1', 'eve'), seats: broken }
    expect(ask({ ...rest, uses, write: { ...write!, entries } })[0]).toMatchObject({
      reason: expect.stringContaining('decoded'),
    })
    ask(sale('ann', 'A1'))
    expect(seats()).toEqual({ A1: 'ann' })
  })

  test('shows an earlier release one encoded map, and takes it back as unchanged', () => {
    const { ask, take, seats } = member()
    for (const seat of ['A1', 'A2']) ask(sale(seat, seat))
    take({ kind: 'connected', peer: 'old', hasOutbox: false })
    const old = { to: 'strong', kind: 'proxy ask', epoch: 1, key: 'seats' } as const
    const [promise] = ask({ ...old, name, ask: { kind: 'prepare', ballot } }, 'old')
    const state = (promise as unknown as { answer: { value: State } }).answer.value
    expect(Object.fromEntries(view(Seats, decode(Seats, state.value!.seats as Uint8Array)))).toEqual(seats())
    const next = applyOnce(state, data => ({ value: { ...data, sum: 1 }, result: null }), {
      id: name.operation,
      since: 9,
      rowsMax: 9,
    })
    const value = (next as { state: State }).state
    expect(ask({ ...old, name: { ...name, call: 2 }, ask: { kind: 'accept', ballot, value } }, 'old')).toMatchObject([
      { answer: { kind: 'accepted' } },
    ])
    const read = {
      ...sale('bob', 'x'),
      write: undefined,
      uses: [{ name: 'seats', keys: undefined, digest: 0, layout: 0 }],
    }
    expect(ask(read, 'bob')).toMatchObject([{ verdict: { entries: { seats: { count: 2 } } } }])
  })

  test('keeps a readable map whatever bytes arrive', slow, () => {
    const [{ ask, seats }, below] = [member(), dice(6)]
    const [, state] = history(7, 30).slice(-2) as [State, State]
    const about = { to: 'strong', key: 'seats', name, epoch: 1, ballot } as const
    const [answer] = ask({ ...sale('ann', 'A1'), write: undefined })
    const samples: StrongMessage[] = [
      answer!,
      { ...about, kind: 'short prepare', holds: { accepted: ballot, ids: idsIn(state.value) } },
      { ...about, kind: 'short accept', next: ballot, base: ballot, diff: diffOf(undefined, state) },
      { to: 'strong', kind: 'lacks', key: 'seats', name, ballot, ids: [1, 2] },
    ]
    for (const sample of samples)
      expect(encodeMessage(decodeMessage(encodeMessage(sample)))).toEqual(encodeMessage(sample))
    let decoded = 0
    for (let i = 0; i < 3000; i++) {
      const bytes = encodeMessage(samples[below(8)] ?? sale(`w${i}`, `${i}`)).slice()
      for (let flips = 1 + below(2); flips > 0; flips--) bytes[below(bytes.length)] = below(256)
      let message: StrongMessage
      try {
        message = decodeMessage(below(10) === 0 ? bytes.subarray(0, below(bytes.length)) : bytes) as StrongMessage
      } catch (error) {
        if (error instanceof DecodeError) continue
        throw error
      }
      if (message.to === 'strong') ask(message)
      decoded++
    }
    expect(decoded).toBeGreaterThan(500)
    expect(Object.entries(seats()).every(([seat, by]) => by === `w${seat}`)).toBe(true)
  })
})
