// The encoding of node messages: round trips, stable bytes and damaged input.

import { addWinsSet, DecodeError, emptyContext, operationId, struct, versionVector } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { decodeAcceptor, encodeAcceptor } from '../../../src/guarantees/strong/register/codec'
import { contentBytesMax, decodeNews, encodeNews } from '../../../src/guarantees/weak/codec'
import { membersOf } from '../../../src/protocol/base/members'
import { diceFrom, seed } from '../../lab/check/support/dice'
import { byDepth, slow } from '../../support/depth'
import type { NodeMessage } from '../support/full-node'
import { decodeMessage, encodeMessage } from '../support/full-node'
import { network } from '../support/pair'

const Tags = struct({ tags: addWinsSet<string>() })
const saved = versionVector({ 'ann#2': 3, 'bob#40': 7 })
const seen = {
  ids: saved.ids,
  values: [
    [1, 3],
    [1, 4, 6, 7],
  ],
}
const bytes = new Uint8Array([77, 1, 0, 255])
const name = { operation: operationId('till', 4), attempt: 2 ** 52 - 1, call: 3 }
const value = {
  value: { stock: 3, list: bytes },
  version: 4,
  places: 5,
  dropped: 1,
  rows: [{ writer: 'till', number: 4, result: { ok: [1, null] }, version: 4, place: 5 }],
}
const ballot = { counter: 9, proposer: 'ann 5 1' }

const slot = { writer: 'ann', stamp: 0xbffffffffffff, beat: 7, ageMs: 0, content: { x: 1, y: [null] } }
const weak = { to: 'weak', session: 2 ** 53 - 1, by: 6, number: 1, spare: [], need: [], news: [] } as const

const terms = { outline: 'lwwMap', read: 1, write: 'all' } as const

const messages: readonly NodeMessage[] = [
  { to: 'eventual', sync: { kind: 'hello', session: 5, heard: undefined, seen: emptyContext(), saved, epoch: 0 } },
  { to: 'causal', sync: { kind: 'hello', session: 2 ** 53 - 1, heard: 8, seen, saved, epoch: 3 } },
  { to: 'eventual', sync: { kind: 'changes', session: 5, to: 6, from: 2, upTo: 9, bytes } },
  { to: 'causal', sync: { kind: 'ack', session: 5, by: 6, upTo: 9, saved, epoch: 2 } },
  {
    to: 'eventual',
    sync: { kind: 'fragment', session: 5, to: 6, upTo: 9, number: 0, isLast: false, head: bytes, bytes },
  },
  {
    to: 'eventual',
    sync: { kind: 'fragment', session: 5, to: 6, upTo: 9, number: 1, isLast: true, head: undefined, bytes },
  },
  { to: 'eventual', sync: { kind: 'had', session: 5, by: 6, upTo: 9, count: 2 } },
  {
    to: 'causal',
    sync: {
      kind: 'part',
      session: 5,
      to: 6,
      upTo: 9,
      number: 0,
      isLast: true,
      head: bytes,
      from: 0,
      size: 300_000,
      bytes,
      whole: undefined,
    },
  },
  {
    to: 'eventual',
    sync: {
      kind: 'part',
      session: 5,
      to: 6,
      upTo: 9,
      number: 3,
      isLast: false,
      head: undefined,
      from: 70,
      size: 90,
      bytes,
      whole: undefined,
    },
  },
  { to: 'eventual', sync: { kind: 'had part', session: 5, by: 6, upTo: 9, number: 3, had: 131_072 } },
  { to: 'causal', sync: { kind: 'ask', session: 5, to: 6, begun: 9, round: 0, bytes } },
  { to: 'causal', sync: { kind: 'answer', session: 5, to: 6, begun: 9, round: 0, head: bytes, bytes } },
  {
    to: 'causal',
    sync: {
      kind: 'rejected',
      session: 5,
      by: 6,
      seen,
      again: emptyContext(),
      data: ['title', 'likes'],
      reason: 'closed',
      word: undefined,
      wallMs: undefined,
    },
  },
  {
    to: 'eventual',
    sync: {
      kind: 'rejected',
      session: 5,
      by: 6,
      seen,
      again: seen,
      data: [],
      reason: '',
      word: 'ann',
      wallMs: 1_800_000_000_000,
    },
  },
  { to: 'strong', kind: 'ask', epoch: 1, key: 'stock', name, ask: { kind: 'prepare', ballot } },
  { to: 'strong', kind: 'ask', epoch: 1, key: 'stock', name, ask: { kind: 'accept', ballot, value } },
  {
    to: 'strong',
    kind: 'ask',
    epoch: 1,
    key: 'stock',
    name,
    ask: { kind: 'accept', ballot, value: { ...value, value: undefined }, next: ballot },
  },
  { to: 'strong', kind: 'answer', name, answer: { kind: 'promised', accepted: ballot, value: undefined } },
  { to: 'strong', kind: 'answer', name, answer: { kind: 'promised', accepted: ballot, value } },
  { to: 'strong', kind: 'answer', name, answer: { kind: 'accepted' } },
  { to: 'strong', kind: 'answer', name, answer: { kind: 'refused', ballot } },
  { to: 'strong', kind: 'refusal', name },
  { to: 'strong', kind: 'proxy ask', epoch: 1, key: 'stock', name, ask: { kind: 'accept', ballot, value } },
  { to: 'strong', kind: 'proxy offer', name },
  { to: 'strong', kind: 'queued', name },
  { to: 'strong', kind: 'denied', name, reason: '"ann" rejected a change of "stock". It may only read.' },
  { to: 'quorum', kind: 'denied', name, reason: '' },
  { to: 'members', members: membersOf(4, ['ann', 'bob'], ['bob', 'cy'], ['dan']) },
  { to: 'members', members: membersOf(5, []) },
  { to: 'members', epoch: 7 },
  { to: 'quorum', kind: 'read', name, epoch: 3, key: 'votes' },
  { to: 'quorum', kind: 'write', name, epoch: 3, key: 'votes', copy: bytes },
  { to: 'quorum', kind: 'read', name, epoch: 3, key: 'seats', known: [0] },
  { to: 'quorum', kind: 'read', name, epoch: 3, key: 'seats', known: [7, 2 ** 52 - 1], terms },
  { to: 'quorum', kind: 'repair', name, epoch: 3, key: 'seats', base: 7, copies: [bytes, bytes] },
  { to: 'quorum', kind: 'repair', name, epoch: 3, key: 'seats', base: 7, copies: [], terms },
  { to: 'quorum', kind: 'changes', name, key: 'seats', hash: 2 ** 52 - 1, isWhole: false, copies: [bytes, bytes] },
  { to: 'quorum', kind: 'changes', name, key: 'seats', hash: 0, isWhole: true, copies: [] },
  { to: 'quorum', kind: 'found', name, copy: bytes },
  { to: 'quorum', kind: 'nothing', name },
  { to: 'quorum', kind: 'stored', name },
  { to: 'quorum', kind: 'refusal', name },
  { to: 'age', kind: 'ask', of: 'eventual', asker: 2 ** 53 - 1, number: 3 },
  { to: 'age', kind: 'answer', of: 'causal', asker: 5, number: 3, epoch: 2, has: seen },
  { to: 'age', kind: 'answer', of: 'eventual', asker: 5, number: 3, epoch: 0, has: emptyContext() },
  weak,
  { ...weak, timings: [{ name: 'where', expireMs: 2000, gatherMs: 50, repeatDelayMs: 166, isRepeated: true }] },
  {
    ...weak,
    spare: ['ann', 'bob'],
    need: ['cy'],
    news: [
      { datum: 'where', slots: [slot, { ...slot, writer: 'bob', content: undefined }] },
      { datum: 'slide', slots: [] },
    ],
  },
]

describe('every message', slow, () => {
  test.each(messages.map(message => [JSON.stringify(message).slice(0, 60), message] as const))('%s', (_, message) => {
    const encoded = encodeMessage(message)
    const read = decodeMessage(encoded)
    expect(read).toEqual(message)
    expect(encodeMessage(read)).toEqual(encoded)
    for (let end = 0; end < encoded.length; end++) {
      expect(() => decodeMessage(encoded.subarray(0, end))).toThrow(DecodeError)
    }
    expect(() => decodeMessage(new Uint8Array([...encoded, 0]))).toThrow(DecodeError)
  })
})

test('a damaged message decodes to another one or throws DecodeError', () => {
  const dice = diceFrom(seed)
  for (const message of messages) {
    const encoded = encodeMessage(message)
    for (let i = 0; i < byDepth(20, 100, 20_000); i++) {
      const damaged = encoded.slice()
      for (let flips = 0; flips < 1 + dice(3); flips++) damaged[dice(damaged.length)] = dice(256)
      try {
        decodeMessage(damaged)
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError)
      }
    }
  }
})

test('an acknowledgement takes at most 20 bytes besides its vector', () => {
  const ack = { kind: 'ack', session: 2 ** 53 - 1, by: 2 ** 53 - 1, upTo: 5, epoch: 1 } as const
  expect(encodeMessage({ to: 'causal', sync: { ...ack, saved: versionVector({}) } }).length).toBeLessThanOrEqual(22)
})

test('the encoding of weak data is stable and small', () => {
  const message: NodeMessage = {
    ...weak,
    session: 5,
    news: [{ datum: 'where', slots: [{ ...slot, stamp: 1, content: [3, 4] }] }],
  }
  expect(Buffer.from(encodeMessage(message)).toString('hex')).toBe(
    '0733050601000013018577686572650183616e6e01070007021314',
  )
  const content = 'x'.repeat(contentBytesMax - 3)
  const large = (text: string) => encodeNews([{ datum: 'where', slots: [{ ...slot, content: text }] }])
  expect(decodeNews(large(content))).toHaveLength(1)
  expect(() => decodeNews(large(`${content}x`))).toThrow(/at most 4096 bytes/)
  expect(() => decodeNews(encodeNews([{ datum: 'where', slots: [{ ...slot, stamp: 2 ** 52 }] }]))).toThrow(/stamp/)
})

test('a message kind of a newer release is distinguished from damage', () => {
  const bytes = encodeMessage({ to: 'members', epoch: 7 })
  expect(() => decodeMessage(bytes.with(1, 63))).toThrow(expect.objectContaining({ code: 'upgrade' }))
})

test('a larger message than the limit is refused before it is read', () => {
  expect(() => decodeMessage(new Uint8Array(100), { sizeMax: 99 })).toThrow(/at most 99 bytes/)
})

test('a record of an acceptor with a flipped bit is refused', () => {
  const record = encodeAcceptor({ promised: ballot, accepted: ballot, value })
  expect(decodeAcceptor(record)).toEqual({ promised: ballot, accepted: ballot, value })
  for (let i = 0; i < record.length * 8; i++) {
    const damaged = record.slice()
    damaged[i >> 3] = (damaged[i >> 3] as number) ^ (1 << (i & 7))
    expect(() => decodeAcceptor(damaged)).toThrow(DecodeError)
  }
})

test('messages between nodes have a canonical encoding', slow, () => {
  const net = network({ eventual: Tags, causal: Tags, strong: ['stock'] })
  for (const each of ['ann', 'bob', 'cy']) net.start(each, ['ann', 'bob', 'cy'])
  net.ask('ann', {
    kind: 'change',
    of: 'eventual',
    recipe: edit => (edit as { tags: { add(tag: string): void } }).tags.add('tea'),
  })
  net.ask('bob', { kind: 'update', key: 'stock', change: () => ({ data: { stock: 1 }, result: null }) })
  net.run(3000)
  expect(net.sent.length).toBeGreaterThan(20)
  for (const { message } of net.sent) {
    const encoded = encodeMessage(message)
    expect(encodeMessage(decodeMessage(encoded))).toEqual(encoded)
  }
})
