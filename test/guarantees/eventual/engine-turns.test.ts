// Servers on a relay engine take turns to decide about the same change.

import fc from 'fast-check'
import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { emptyContext, rangeContext } from '../../../src/clocks/causal-context'
import {
  mustWait,
  noTurns,
  withOldHold,
  withOwnTurn,
  withoutUsed,
  withTurn,
} from '../../../src/guarantees/eventual/engine-turns'
import { story, variants } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'

const dotsOf = (writer: string) => ({ eventual: rangeContext(writer as never, 1, 1), causal: emptyContext() })

function dueTimes(...holds: (readonly [sender: string, writer: string, nowMs: number])[]): number[] {
  let turns = noTurns
  return holds.map(([sender, writer, nowMs]) => {
    const [next, dueMs] = withTurn(turns, sender, dotsOf(writer), nowMs)
    turns = next
    return dueMs
  })
}

describe('turns', () => {
  test('three servers with the same change decide 2 s apart', () => {
    expect(dueTimes(['a', 'ann', 0], ['b', 'ann', 10], ['c', 'ann', 20])).toEqual([2000, 4000, 6000])
  })

  test('a reservation that has ended, or is for other changes, delays no server', () => {
    expect(dueTimes(['a', 'ann', 0], ['b', 'bob', 10], ['b', 'ann', 5000])).toEqual([2000, 2010, 7000])
  })

  test('the reservations of one server end in order, because each includes the earlier ones', () => {
    expect(dueTimes(['a', 'ann', 0], ['b', 'ann', 10], ['b', 'bob', 20])).toEqual([2000, 4000, 4000])
  })

  test('a reservation of unknown age delays the same change for 4 s', () => {
    const turns = withOldHold(noTurns, dotsOf('ann'), 0)
    const waits = (writer: string, nowMs: number) => mustWait(turns, dotsOf(writer), nowMs)
    expect([waits('ann', 3999), waits('ann', 4000), waits('bob', 0)]).toEqual([true, false, false])
  })

  test('an unused turn stays valid for its changes, until another server asks or a minute has passed', () => {
    const ann = dotsOf('ann')
    const first = withOwnTurn(noTurns, 'a', ann, 0)
    const dueAt = (nowMs: number, turns = first, dots = ann) =>
      withOwnTurn(withoutUsed(turns, dotsOf('eve'), nowMs), 'a', dots, nowMs).ownMs
    expect([dueAt(500), dueAt(9000), dueAt(70_000)]).toEqual([2000, 9000, 72_000])
    expect(dueAt(9000, first, dotsOf('bob'))).toBe(11_000)
    expect(dueAt(9000, withTurn(first, 'b', ann, 100)[0])).toBe(11_000)
    expect(dueAt(9000, withOldHold(first, ann, 100))).toBe(11_000)
  })

  test('two servers never decide about the same change within 2 s', slow, () => {
    const hold = fc.tuple(fc.nat(2), fc.constantFrom('ann', 'bob'), fc.nat(3000))
    const property = fc.property(fc.array(hold, { maxLength: 20, size: 'max' }), holds => {
      let [views, nowMs] = [[noTurns, noTurns, noTurns], 0]
      const decisions = holds.map(([server, writer, afterMs]) => {
        nowMs += afterMs
        const read = [`${server}`, dotsOf(writer), nowMs] as const
        views = views.map((turns, at) => (at === server ? withOwnTurn(turns, ...read) : withTurn(turns, ...read)[0]))
        return { server, writer, atMs: views[server]!.ownMs }
      })
      return decisions.every(a =>
        decisions.every(b => a.server === b.server || a.writer !== b.writer || Math.abs(a.atMs - b.atMs) >= 2000),
      )
    })
    fc.assert(property, { numRuns: 500 })
  })
})

test(
  'a new server decides about a change that a crashed one had reserved',
  story(true, async w => {
    const [, , schema] = variants[0]!
    const stream = w.relay()
    const serve = () => w.serve(schema, { relay: stream.line(), authorize: () => ({ write: ['tags'] }) })
    const crashing = await serve()
    const client = await w.open(schema, { peers: [w.at.line()] })
    const receipt = client.total.change(total => total.increment())
    await w.pass(1000)
    w.crash(crashing)
    await serve()
    await w.pass(4000)
    expect(w.rejections).toEqual([])
    expect(await w.reached(receipt)).toBe('failed')
  }),
)

test.each([
  [1, 1000],
  [2, 1000],
  [2, 4000],
  [3, 1500],
])(
  'a client of %i servers gets a rejection although its connections last %i ms',
  slow,
  story(true, async (w, servers: number, breakMs: number) => {
    const [, , schema] = variants[0]!
    const stream = w.relay()
    const rules = rulesOf(schema, { total: () => 'Closed' })
    const addresses = Array.from({ length: servers }, () => w.address())
    for (const [at, address] of addresses.entries()) {
      const options = { replica: `server${at}`, disk: w.disk(), relay: stream.line(), peers: [address] }
      await w.open(schema, { ...options, rules, authorize: () => ({ write: true }) })
    }
    const lines = addresses.map(address => address.line())
    for (const line of lines) {
      line.capacity = { up: 16_000, down: 16_000, hiddenBytes: 0, breakMs }
      line.cut()
    }
    const client = await w.open(schema, { peers: lines })
    for (const line of lines) {
      line.heal()
      await w.pass(500)
    }
    await w.pass(breakMs - 1000)
    client.total.change(total => total.increment())
    client.tags.change(tags => tags.add('allowed'))
    await w.pass(30_000)
    expect([w.rejections.length, client.status().server.pending, client.tags.value.size]).toEqual([1, 0, 1])
  }),
)
