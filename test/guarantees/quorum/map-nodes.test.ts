// Scripted tests of quorum maps: late answers, earlier releases, and damaged messages and records.

import { type AnyCrdt, lwwMap, operationId, quorum, struct } from 'meldkit'
import { expect, test } from 'vitest'
import { champGet } from '../../../src/core/collections/champ'
import { decodeLog, encodeLog, type QuorumMessage, quorumCodec } from '../../../src/guarantees/quorum/codec'
import { status } from '../../../src/protocol/status'
import { lastShort } from '../../../src/protocol/wire/connection-codec'
import { diceFrom, seed } from '../../lab/check/support/dice'
import {
  connectionCodec,
  encodeMessage,
  type NodeEvent,
  type NodeMachine,
  type NodeRequest,
  node,
} from '../../protocol/support/full-node'
import { type Network, network, pairOf } from '../../protocol/support/pair'
import { byDepth, slow } from '../../support/depth'

const options = { eventual: struct({}), causal: struct({}), strong: [], quorum: { seats: quorum(lwwMap<number>()) } }
const all = ['ann', 'bob', 'cy']
const read: NodeRequest = { kind: 'quorum', key: 'seats' }
const sell = (...ids: string[]): NodeRequest => ({
  kind: 'quorum',
  key: 'seats',
  recipe: ((seats: Map<string, number>) => ids.map((id, i) => seats.set(id, i ** 3))) as never,
})
const old = Array.from({ length: 500 }, (_, i) => `old ${i}`)
const now = { wallMs: 5, monotonicMs: 5, random: 5 }

function filled(wrap?: (machine: NodeMachine) => NodeMachine): Network {
  const net = network(options, wrap)
  for (const name of [...all, 'reader']) net.start(name, all)
  net.ask('ann', sell(...old))
  return net
}

function sizeAt(net: Network, name: string): number | undefined {
  const outcome = net.ask(name, read)
  return outcome?.kind === 'ok' ? (outcome.value as { value: Map<string, number> }).value.size : undefined
}

const heldAt = (net: Network, name: string) => champGet(net.state(name).quorum.kept, 'seats')?.history.hash

test('a member that always answers last sends each change once', slow, () => {
  const net = filled()
  net.latencyMs.set(pairOf('reader', 'cy'), 20)
  for (let i = 0; i < 20; i++) {
    net.sent.length = 0
    net.ask('ann', sell(`new ${i}`))
    expect(sizeAt(net, 'reader')).toBe(old.length + i + 1)
    net.run(50)
  }
  const answers = net.sent.filter(
    ({ from, to, message }) => from === 'cy' && to === 'reader' && message.to === 'quorum',
  )
  expect(answers.map(({ message }) => encodeMessage(message).length < 200)).toEqual([true])
})

test('a member of an earlier release is read and repaired with whole copies', () => {
  const net = filled(machine => ({
    initial: machine.initial,
    step(state, event) {
      if (state.self !== 'cy' || event.kind !== 'message' || event.message.to !== 'quorum')
        return machine.step(state, event)
      return machine.step(state, { ...event, message: quorumCodec.forEarlier!(event.message as QuorumMessage, true)! })
    },
  }))
  net.cut.add('cy')
  net.ask('ann', sell('new'))
  net.cut.clear()
  net.cut.add('ann')
  expect(sizeAt(net, 'reader')).toBe(old.length + 1)
  expect(heldAt(net, 'cy')).toBe(heldAt(net, 'bob'))
})

test.each([
  ['4cafbd4', false],
  ['0ea9a66', true],
])('release %s receives a read without versions', (_, isShort) => {
  const name = { operation: operationId('app', 1), attempt: 1, call: 1 }
  const plain = { to: 'quorum', kind: 'read', name, epoch: 1, key: 'seats' } as const
  const codec = connectionCodec(isShort, lastShort())
  expect(codec.encode({ ...plain, known: [7] })).toEqual(encodeMessage(plain))
  expect(codec.encode({ ...plain, kind: 'repair', base: 7, copies: [] })).toEqual(encodeMessage(plain))
})

test('a repair of a version that a member never had is refused', () => {
  const net = filled()
  const name = { operation: operationId('app', 1), attempt: 1, call: 1 }
  for (const [base, kind] of [
    [7, 'refusal'],
    [heldAt(net, 'ann')!, 'stored'],
  ] as const) {
    const message = { to: 'quorum', kind: 'repair', name, epoch: 1, key: 'seats', base, copies: [] } as const
    net.dispatch('ann', { kind: 'message', from: 'bob', message })
    expect(net.sent.at(-1)?.message).toMatchObject({ kind })
  }
})

test('damaged changes never throw, and never reach a copy or a cache', () => {
  const net = filled()
  sizeAt(net, 'reader')
  net.cut.add('cy')
  const [before, behind] = [net.state('reader'), net.state('cy')]
  net.ask('ann', sell('new'))
  net.cut.clear()
  net.cut.add('ann')
  sizeAt(net, 'reader')
  const last = (kind: string, from: string) =>
    net.sent.findLast(
      each =>
        each.from === from && each.message.to === 'quorum' && 'kind' in each.message && each.message.kind === kind,
    )!.message as Extract<QuorumMessage, { copies: unknown }>
  const dice = diceFrom(seed)
  for (const [state, intact] of [
    [before, last('changes', 'bob')],
    [behind, last('repair', 'reader')],
  ] as const) {
    const machine = node<AnyCrdt, AnyCrdt>(options)({ id: state.self })
    const after = (copies: readonly Uint8Array[]) =>
      machine.step(state, { ...now, kind: 'message', from: 'bob', message: { ...intact, copies } } as NodeEvent).state
        .quorum
    expect(after(intact.copies)).not.toBe(state.quorum)
    for (let i = 0; i < byDepth(60, 300, 20_000); i++) {
      const damaged = intact.copies[0]!.slice()
      damaged[dice(damaged.length)]! ^= 1 + dice(255)
      expect(after([...intact.copies.slice(0, dice(2)), damaged])).toBe(state.quorum)
    }
  }
})

test('a damaged log never fails the start, but the member stops voting on it', slow, () => {
  const net = filled()
  net.ask('ann', sell('new'))
  const name = 'quorum/\u00010 seats'
  const record = net.disk('ann').get(name)!
  const dice = diceFrom(seed)
  for (let i = 0; i < byDepth(30, 300, 20_000); i++) {
    // Every other time the record's own checksum is right.
    const bytes = Uint8Array.from(i % 2 === 0 ? record : decodeLog(record)[0]!)
    bytes[dice(bytes.length)]! ^= 1 + dice(255)
    net.disk('ann').set(name, i % 2 === 0 ? bytes : encodeLog([bytes]))
    net.start('ann', all)
    const { damaged, kept } = status(net.state('ann'))
    expect([...damaged, ...kept]).toEqual(['quorum/seats'])
  }
})

test('the stored format of a log is stable', () => {
  const record = encodeLog([new Uint8Array([1, 2]), new Uint8Array([3])])
  expect(Buffer.from(record).toString('hex')).toMatchInlineSnapshot(`"b6459e5a03020201010203"`)
})

test('a field cannot have the name of a log record', () => {
  const fields = { '\u00010 seats': options.quorum.seats }
  expect(() => node({ ...options, quorum: fields })({ id: 'ann' })).toThrow(/Rename the field/)
})
