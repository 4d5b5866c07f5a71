// Which member compacts, and when.

import { struct, text } from 'meldkit'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { network } from '../support/pair'

const Page = struct({ note: text() })
const members = ['ann', 'bob']

/** Two members have saved a text and its deletion, three dots in all. Returns those that compact after 20 s. */
function compactors(compactDots: number, isReliable: boolean, isAnnAway = false) {
  const sync = { isReliable, heartbeatMs: 8000 }
  const net = network({ eventual: Page, causal: struct({}), strong: [], compactMs: 20_000, compactDots, sync })
  for (const name of members) net.start(name, members)
  net.meet('ann', 'bob')
  net.ask('bob', { kind: 'change', of: 'eventual', recipe: edit => Object(edit).note.insert(0, 'ab') })
  net.ask('bob', { kind: 'change', of: 'eventual', recipe: edit => Object(edit).note.delete(0, 2) })
  net.run(100)
  if (isAnnAway) {
    net.stop('ann')
    net.dispatch('bob', { kind: 'disconnected', peer: 'ann' })
  }
  net.run(20_000)
  return members.filter(name => net.disk(name).has('compacted/eventual'))
}

test.each([true, false])('the first reachable member compacts (reliable connections: %s)', slow, isReliable => {
  expect(compactors(3, isReliable)).toEqual(['ann'])
  expect(compactors(3, isReliable, true)).toEqual(['bob'])
})

test('no member compacts before enough changes are stable', () => {
  expect(compactors(4, true)).toEqual([])
})
