// Servers on a relay engine take turns to decide about the same change.

import { describe, expect, test } from 'vitest'
import { emptyContext, rangeContext } from '../../src/clocks/causal-context'
import { mustWait, type Turns, withOldHold, withTurn } from '../../src/guarantees/eventual/engine-notices'
import { story, variants } from './stories'

const dotsOf = (writer: string) => ({ eventual: rangeContext(writer as never, 1, 1), causal: emptyContext() })

function dueTimes(...holds: (readonly [sender: string, writer: string, nowMs: number])[]): number[] {
  let turns: Turns = { open: [] }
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
    const turns = withOldHold({ open: [] }, dotsOf('ann'), 0)
    const waits = (writer: string, nowMs: number) => mustWait(turns, dotsOf(writer), nowMs)
    expect([waits('ann', 3999), waits('ann', 4000), waits('bob', 0)]).toEqual([true, false, false])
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
