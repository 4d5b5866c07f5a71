// Appends that share a statement, on a pool whose answers the test gives.

import { EventEmitter } from 'node:events'
import { type PostgresPool, postgresRelay } from 'meldkit/engine/postgres'
import { expect, onTestFinished, test } from 'vitest'
import { fakeClock, pass } from '../../rooms/fake-time'
import { slow } from '../../support/depth'

interface Sent {
  /** `one`, `many` or `quietly`. */
  readonly kind: string
  readonly answer: (rows: readonly object[]) => Promise<unknown>
  readonly fail: (code?: string) => Promise<unknown>
}

function newRelay() {
  fakeClock()
  const sent: Sent[] = []
  const query = ({ name = '' }) =>
    new Promise((resolve, reject) => {
      const kind = /^meldkit_append_([a-z]+)/.exec(name)?.[1]
      if (kind === undefined) return resolve({ rows: [{ there: true }] })
      sent.push({
        kind,
        answer: rows => pass(void resolve({ rows })),
        fail: code => pass(void reject(Object.assign(new Error('Failed.'), code && { code, severity: 'ERROR' }))),
      })
    })
  const connect = async () => Object.assign(new EventEmitter(), { query, release() {} })
  const relay = postgresRelay(Object.assign(new EventEmitter(), { connect }) as unknown as PostgresPool)
  onTestFinished(() => relay.close())
  const outcomes: Record<string, string> = {}
  async function publish(stream: string, deadlineMs = 5000, length = 1) {
    const after = { position: '7', start: Uint8Array.of(1) }
    void relay
      .publish(stream, new Uint8Array(length), { deadlineMs, isQuiet: true, after })
      .then(({ kind, isNext }) => {
        outcomes[stream] = isNext ? 'next' : kind
      })
    await pass()
  }
  return { relay, sent, outcomes, publish, kinds: () => sent.map(({ kind }) => kind) }
}

/** The streams `a` and `b` share the second statement. */
async function shared(firstDeadlineMs?: number) {
  const made = newRelay()
  await made.publish('first')
  await made.publish('a', firstDeadlineMs)
  await made.publish('b')
  await made.sent[0]!.answer([{ i: 1 }])
  expect([made.kinds(), made.outcomes]).toEqual([['one', 'many'], { first: 'next' }])
  return made
}

test('an append that the statement skips is repeated alone', async () => {
  const { sent, kinds, outcomes } = await shared()
  await sent[1]!.answer([{ i: 2 }])
  expect([kinds().slice(2), outcomes]).toEqual([['quietly'], { first: 'next', b: 'next' }])
  await sent[2]!.answer([{ position: '9' }])
  expect(outcomes.a).toBe('ok')
})

test('after a rollback, each append has its own outcome', async () => {
  const { sent, outcomes } = await shared()
  await sent[1]!.fail('23514')
  await sent[2]!.fail('23514')
  await sent[3]!.answer([{ position: '8' }])
  expect(outcomes).toMatchObject({ a: 'failed', b: 'ok' })
})

test('after a lost connection, all are unknown, none is repeated, and their streams share no statement', async () => {
  const { sent, kinds, outcomes, publish } = await shared()
  await sent[1]!.fail()
  expect([sent.length, outcomes]).toMatchObject([2, { a: 'unknown', b: 'unknown' }])
  for (const stream of ['c', 'a', 'b']) await publish(stream)
  expect(kinds().slice(2)).toEqual(['one', 'one', 'one'])
})

test('an early deadline ends only its own append', async () => {
  const { sent, outcomes } = await shared(100)
  await pass(1000)
  expect(outcomes).toEqual({ first: 'next', a: 'unknown' })
  await sent[1]!.answer([{ i: 1 }, { i: 2 }])
  expect(outcomes).toMatchObject({ a: 'unknown', b: 'next' })
})

test('an append whose deadline passes while it waits has failed, and is never sent', async () => {
  const { sent, outcomes, publish } = newRelay()
  await publish('first')
  await publish('a', 5)
  await pass(1000)
  expect([sent.length, outcomes]).toEqual([1, { a: 'failed' }])
})

test('a statement without an answer holds up the next only briefly, and ends at its deadline', async () => {
  const { kinds, outcomes, publish } = newRelay()
  for (const stream of ['first', 'a', 'b']) await publish(stream)
  await pass(20)
  expect(kinds()).toEqual(['one', 'many'])
  await pass(5000)
  expect(outcomes).toEqual({ first: 'unknown', a: 'unknown', b: 'unknown' })
})

test('a large message, a second one of a stream, and a full queue do not wait', slow, async () => {
  const { kinds, publish } = newRelay()
  for (const stream of ['first', 'a', 'a']) await publish(stream)
  await publish('large', 5000, 20_000)
  await Promise.all(Array.from({ length: 255 }, (_, n) => publish(`stream ${n}`)))
  expect(kinds()).toEqual(['one', 'one', 'one', 'many'])
})

test('closing ends the appends that wait', async () => {
  const { relay, outcomes, publish } = newRelay()
  for (const stream of ['first', 'a']) await publish(stream)
  await relay.close()
  await pass()
  expect(outcomes).toEqual({ first: 'unknown', a: 'failed' })
})
