// Each message of a connection round-trips, whatever preceded it. A damaged one is refused or decodes differently.

import { DecodeError, emptyContext, type SyncMessage, versionVector } from 'meldkit'
import { expect, test } from 'vitest'
import { lastShort } from '../../../src/protocol/wire/connection-codec'
import { byDepth, slow } from '../../support/depth'
import type { NodeMessage } from '../support/full-node'
import { connectionCodec } from '../support/full-node'

type Changes = Extract<SyncMessage, { kind: 'changes' }>

function dice(seed: number): (below: number) => number {
  let drawn = seed * 7919 + 13
  return below => {
    drawn = (drawn * 48_271) % 2_147_483_647
    return drawn % below
  }
}

const bytesOf = (draw: (below: number) => number, length: number) => Uint8Array.from({ length }, () => draw(256))

function drawMessage(draw: (below: number) => number): NodeMessage {
  const to = draw(2) === 0 ? 'eventual' : 'causal'
  const [session, other, from] = [5 + draw(2), 9 + draw(2), draw(4)]
  if (draw(3) === 0) {
    const saved = versionVector(draw(2) === 0 ? {} : { 'ann#2': 3 + draw(300) })
    return { to, sync: { kind: 'ack', session, by: other, upTo: draw(300), saved, epoch: saved.ids.length } }
  }
  if (draw(6) === 0)
    return {
      to,
      sync: { kind: 'hello', session, heard: other, seen: emptyContext(), saved: versionVector({}), epoch: 1 },
    }
  const bytes = bytesOf(draw, draw(12) === 0 ? 1100 : draw(9))
  const brief = { writer: `${['ann', 'bob'][draw(2)]}#2`, bytes: bytesOf(draw, draw(6)) } as unknown as Changes['brief']
  return {
    to,
    sync: {
      kind: 'changes',
      session,
      to: other,
      from,
      upTo: from + 1 + draw(3),
      bytes,
      isPatient: true,
      ...(draw(2) === 0 && { brief }),
    },
  }
}

/**
 * Returns the expected result. A compact change loses its full bytes. Long messages, and those to earlier releases,
 * lose the newer properties.
 */
function expectedOf({ to, sync }: Extract<NodeMessage, { sync: SyncMessage }>, came: NodeMessage): NodeMessage {
  if (sync.kind !== 'changes' || !('sync' in came) || came.sync.kind !== 'changes') return { to, sync }
  const { brief, isPatient, ...plain } = sync
  if (came.sync.isPatient !== true) return { to, sync: plain }
  return { to, sync: { ...plain, isPatient, ...(brief && { brief, bytes: new Uint8Array(0) }) } }
}

test.each([true, false])('messages round-trip in connection order (compressed: %s)', slow, isShort => {
  for (let seed = 1; seed <= byDepth(6, 200, 5000); seed++) {
    const draw = dice(seed)
    const last = lastShort()
    // Several connections of one node share what they send.
    const ends = [0, 1].map(() => [connectionCodec(isShort, last), connectionCodec(isShort, lastShort())] as const)
    for (let i = 0; i < 30; i++) {
      const message = drawMessage(draw) as Extract<NodeMessage, { sync: SyncMessage }>
      for (const [here, there] of ends) {
        const bytes =
          message.sync.kind === 'changes' && draw(2) === 0
            ? here.changes(message.to, message.sync, message.sync.to)
            : here.encode(message)
        const came = there.decode(bytes, {})
        expect(came).toEqual(expectedOf(message, came))
      }
    }
  }
})

test('delaying a long message after encoding does not affect later messages', () => {
  const [here, there] = [connectionCodec(true, lastShort()), connectionCodec(true, lastShort())]
  const message = (from: number, upTo: number, length: number): NodeMessage => ({
    to: 'eventual',
    sync: { kind: 'changes', session: 1, to: 2, from, upTo, bytes: new Uint8Array(length), isPatient: true },
  })
  there.decode(here.encode(message(0, 5, 3)), {})
  here.encode(message(5, 9, 300_000))
  expect(there.decode(here.encode(message(9, 10, 3)), {})).toEqual(message(9, 10, 3))
})

test('a peer of an earlier release gets a long fragment whole in place of its first part', () => {
  const whole = new Uint8Array(300).fill(7)
  const fragment = { session: 1, to: 2, upTo: 5, number: 0, isLast: true, head: new Uint8Array(3) }
  const sync = { ...fragment, kind: 'part', from: 0, size: whole.length, bytes: whole.subarray(0, 9), whole } as const
  const [old, here] = [false, true].map(isShort => connectionCodec(isShort, lastShort()))
  const came = old?.decode(old.encode({ to: 'causal', sync }), {})
  expect(came).toEqual({ to: 'causal', sync: { ...fragment, kind: 'fragment', bytes: whole } })
  expect(here?.encode({ to: 'causal', sync }).length).toBeLessThan(100)
})

test('truncated or altered bytes are refused, or decode to another message', () => {
  for (let seed = 1; seed <= byDepth(6, 100, 2000); seed++) {
    const draw = dice(seed)
    const here = connectionCodec(true, lastShort())
    const first = here.encode(drawMessage(draw))
    const bytes = here.encode(drawMessage(draw))
    for (let at = 0; at < Math.min(bytes.length, 60); at++) {
      const altered = bytes.slice()
      altered[at] = draw(256)
      for (const damaged of [bytes.subarray(0, at), altered]) {
        const there = connectionCodec(true, lastShort())
        there.decode(first, {})
        try {
          expect(there.decode(damaged, {})).toHaveProperty('to')
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError)
        }
      }
    }
  }
})
