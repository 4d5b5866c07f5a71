// Scripted tests of quorum data: damage, newer schemas, invalid copies, resumed writes and the limits of the guarantee.

import {
  type AnyCrdt,
  addWinsSet,
  change,
  openStruct,
  operationId,
  pnCounter,
  quorum,
  register,
  replica,
  struct,
} from 'meldkit'
import { checkRegister } from 'meldkit/check'
import { simulate } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { copiesOf } from '../../../src/guarantees/quorum/copy'
import { membersOf } from '../../../src/protocol/base/members'
import { status } from '../../../src/protocol/status'
import { diceFrom, seed } from '../../lab/check/support/dice'
import type { NodeEffect, NodeEvent, NodeMessage, NodeRequest } from '../../protocol/support/full-node'
import { encodeMessage, node } from '../../protocol/support/full-node'
import { network } from '../../protocol/support/pair'
import { byDepth, slow } from '../../support/depth'
import { quorumCluster } from '../../system/nodes/support/quorum-cluster'

const Nothing = struct({})
const Old = openStruct({ tags: addWinsSet<string>() })
const New = openStruct({ tags: addWinsSet<string>(), likes: pnCounter() })
const all = ['ann', 'bob', 'cy']

const optionsOf = (board: Parameters<typeof quorum>[0] = New) => ({
  eventual: Nothing,
  causal: Nothing,
  strong: [],
  quorum: { door: quorum(register('shut')), votes: quorum(pnCounter()), board: quorum(board) },
})
const read = (key: string): NodeRequest => ({ kind: 'quorum', key })
const write = (value: string): NodeRequest => ({
  kind: 'quorum',
  key: 'door',
  recipe: ((edit: { set(value: string): void }) => edit.set(value)) as never,
})
const vote: NodeRequest = {
  kind: 'quorum',
  key: 'votes',
  recipe: ((edit: { increment(): void }) => edit.increment()) as never,
}
const like: NodeRequest = {
  kind: 'quorum',
  key: 'board',
  recipe: ((edit: { likes: { increment(): void } }) => edit.likes.increment()) as never,
}

function three() {
  const net = network(optionsOf())
  for (const name of all) net.start(name, all)
  net.run(10)
  return net
}

describe('a change that is resumed', () => {
  test('repeats its original write, so a later write stays', () => {
    const net = three()
    for (const name of ['bob', 'cy']) net.cut.add(name)
    expect(net.ask('ann', write('open'), { id: 'app' })).toBeUndefined()
    net.run(300)
    net.cut.clear()
    net.run(300)
    // The first attempt has come through, and another has written since.
    expect(net.ask('bob', write('locked'))).toMatchObject({ kind: 'ok' })
    const again = { kind: 'request', operation: operationId('app', 1), request: write('open'), isRetry: true } as const
    expect(net.dispatch('ann', again)).toMatchObject({ kind: 'ok', value: { value: 'open' } })
    expect(net.ask('cy', read('door'))).toMatchObject({ value: { value: 'locked' } })
  })

  test('is unknown elsewhere, unless it is the newest write of its register', () => {
    const net = three()
    expect(net.ask('ann', vote, { id: 'app' })).toMatchObject({ kind: 'ok' })
    expect(net.ask('ann', write('open'), { id: 'app' })).toMatchObject({ kind: 'ok' })
    const again = (number: number, request: NodeRequest) =>
      net.dispatch('bob', { kind: 'request', operation: operationId('app', number), request, isRetry: true })
    expect(again(1, vote)).toMatchObject({ kind: 'unknown', operation: 'app/1' })
    expect(again(2, write('open'))).toMatchObject({ kind: 'ok', value: { value: 'open' } })
    expect(net.ask('cy', read('votes'))).toMatchObject({ value: { value: 1 } })
  })
})

test('a running operation reports that its member was removed', () => {
  const net = three()
  net.cut.add('cy')
  net.ask('cy', write('open'), { id: 'app' })
  net.dispatch('cy', {
    kind: 'message',
    from: 'ann',
    message: { to: 'members', members: membersOf(3, ['ann', 'bob'], undefined, ['cy']) },
  })
  expect(net.reply('app')).toMatchObject({ kind: 'failed', reason: expect.stringContaining('with a new replica name') })
})

describe('copies on disk', () => {
  test('that are damaged are reported, and the node stops voting on them', () => {
    const net = three()
    for (let i = 0; i < 3; i++) net.ask('ann', vote)
    net.run(10)
    net.stop('cy')
    const record = net.disk('cy').get('quorum/votes') as Uint8Array
    record[record.length - 1]! ^= 1
    net.start('cy', all)
    expect(status(net.state('cy')).damaged).toEqual(['quorum/votes'])
    expect(net.ask('cy', read('votes'))).toMatchObject({ kind: 'ok', value: { value: 3 }, refused: ['cy'] })
    net.cut.add('bob')
    net.ask('ann', read('votes'), { id: 'alone' })
    net.run(5000)
    expect(net.reply('alone')).toMatchObject({ kind: 'failed' })
  })

  test('of a newer schema stay unchanged, and load after an upgrade', () => {
    const net = network(optionsOf())
    net.start('ann', ['ann'])
    expect(net.ask('ann', like)).toMatchObject({ kind: 'ok' })
    net.run(10)
    const record = net.disk('ann').get('quorum/board')
    const older = network(optionsOf(Old))
    older.start('ann', ['ann'])
    older.stop('ann')
    older.disk('ann').set('quorum/board', record as Uint8Array)
    older.start('ann', ['ann'])
    expect(status(older.state('ann')).kept).toEqual(['quorum/board'])
    expect(older.ask('ann', read('board'))).toMatchObject({ kind: 'failed' })
    expect(older.disk('ann').get('quorum/board')).toEqual(record)
  })

  test('of another type stop the start', () => {
    const net = network(optionsOf())
    net.start('ann', ['ann'])
    net.ask('ann', like)
    net.run(10)
    const other = network(optionsOf(pnCounter()))
    other.start('ann', ['ann'])
    other.stop('ann')
    other.disk('ann').set('quorum/board', net.disk('ann').get('quorum/board') as Uint8Array)
    expect(() => other.start('ann', ['ann'])).toThrow(/quorum\/board on disk is of another type/)
  })
})

describe('hostile copies', () => {
  const machine = node<AnyCrdt, AnyCrdt>(optionsOf(Old))({ id: 'ann' })
  const now = { wallMs: 5, monotonicMs: 5, random: 5 }
  const start = { kind: 'start', members: all, epoch: 1, records: new Map(), damaged: [] } as const
  const { state } = machine.step(machine.initial, { ...now, ...start } as NodeEvent)
  const name = { operation: operationId('app', 1), attempt: 1, call: 1 }
  const effectsOf = (key: string, copy: Uint8Array): readonly NodeEffect[] => {
    const message: NodeMessage = { to: 'quorum', kind: 'write', name, epoch: 1, key, copy }
    return machine.step(state, { ...now, kind: 'message', from: 'bob', message } as NodeEvent).effects
  }
  const kinds = (effects: readonly NodeEffect[]) => effects.map(({ kind }) => kind)

  test('end the connection that they come from, and store nothing', () => {
    const [ada] = change(Old, replica(Old, 'ada'), ({ tags }) => tags.add('tea'))
    const copies = copiesOf(Old)
    const bytes = copies.encode(ada)
    expect(kinds(effectsOf('board', bytes))).toContain('persist')
    const dice = diceFrom(seed)
    for (let i = 0; i < byDepth(60, 300, 20_000); i++) {
      const damaged = bytes.slice()
      damaged[dice(damaged.length)]! ^= 1 + dice(255)
      const effects = kinds(effectsOf('board', damaged))
      expect(effects).not.toContain('persist')
      // A flipped fingerprint, version or length may be that of a newer program.
      expect(effects.at(-1)).toBe('send')
    }
    expect(kinds(effectsOf('door', new Uint8Array([1, 2, 3])))).toContain('disconnect')
    expect(kinds(effectsOf('nowhere', bytes))).toEqual(['send'])
  })

  test('that fork the stored history are refused', () => {
    const fork = (tag: string) => copiesOf(Old).encode(change(Old, replica(Old, 'ada'), ({ tags }) => tags.add(tag))[0])
    const message = (copy: Uint8Array) => ({ to: 'quorum', kind: 'write', name, epoch: 1, key: 'board', copy }) as const
    const first = machine.step(state, { ...now, kind: 'message', from: 'bob', message: message(fork('tea')) })
    const second = machine.step(first.state, { ...now, kind: 'message', from: 'bob', message: message(fork('gin')) })
    expect(kinds(second.effects)).toContain('disconnect')
    expect(second.state.quorum.replica).toBe(first.state.quorum.replica)
  })

  test('a copy of a newer schema is refused, and the connection stays', () => {
    const [ada] = change(New, replica(New, 'ada'), ({ likes }) => likes.increment())
    expect(kinds(effectsOf('board', copiesOf(New).encode(ada)))).toEqual(['note', 'send'])
  })
})

test('the stored format of copies is stable', () => {
  const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')
  const door = { version: { seq: 300, writer: 'till:7/4' }, value: { is: ['open', 1.5, null] } }
  const [votes] = change(pnCounter(), replica(pnCounter(), 'till#7'), edit => edit.increment(5))
  const copy = copiesOf(register('')).encode(door)
  const name = { operation: operationId('till:7', 4), attempt: 9, call: 2 }
  const goldens = {
    door: hex(copy),
    votes: hex(copiesOf(pnCounter()).encode(votes)),
    message: hex(encodeMessage({ to: 'quorum', kind: 'write', name, epoch: 3, key: 'door', copy })),
  }
  expect(goldens).toEqual({
    door: '21ac028874696c6c3a372f3408011269730703846f70656e053ff800000000000000',
    message:
      '1436018874696c6c3a372f3409020384646f6f722221ac028874696c6c3a' +
      '372f3408011269730703846f70656e053ff800000000000000',
    votes: '4d013b26c74d827c7ca60001000674696c6c23370201000101f5eac6bcf654010101011500',
  })
  expect(copiesOf(register('')).decode(Buffer.from(goldens.door, 'hex'))).toEqual(door)
})

test('quorum data is not linearizable: an unfinished write can be read and then disappear', slow, () => {
  const about = { kinds: ['register'], declared: { read: 1, write: 'all' }, coreNodes: 3 } as const
  const scenario = quorumCluster('one and all', { ...about, check: history => checkRegister(history) })
  const { failure } = simulate(scenario, { from: 1, seeds: 2000 })
  expect(failure?.problem.verdict).toMatchObject({ kind: 'violation', anomaly: 'new-old inversion' })
  // Shrunk to a write and its reads.
  expect(failure?.run.history.length).toBeLessThanOrEqual(4)
})
