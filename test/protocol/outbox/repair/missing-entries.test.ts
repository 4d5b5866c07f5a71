// A server has accepted a change and lost it. Only its dots were returned, in the repair of another client. Then its
// author reconnects, who has never received the confirmation.

import { describe, expect, test } from 'vitest'
import { shownOf } from '../../../../src/protocol/kernel/outbox-context'
import { diceFrom } from '../../../lab/check/support/dice'
import { slow } from '../../../support/depth'
import { createWorld, Doc, of, server } from '../../../system/stories/world'

/** Ann has two pending changes. The first is missing at the server, and forbidden by now. */
function afterRefusedRepair() {
  const reports: string[] = []
  const world = createWorld((name, _, effects) => {
    if (name === 'ann') reports.push(...effects.map(({ kind }) => kind).filter(kind => /rejected|warning/.test(kind)))
  })
  world.rules.isLocked = false
  for (const name of [server, 'ann', 'bob']) world.start(name)
  for (const client of ['ann', 'bob']) world.connect(client)
  world.settle()

  world.stalled.add(server)
  world.change('ann', ({ locked }) => locked.set('lost', 'ann'))
  world.deliver('ann', server)
  world.disconnect('ann')
  world.change('ann', ({ cells }) => cells.set('later', 'ann'))
  world.settle()

  world.start(server)
  world.stalled.clear()
  world.rules.isLocked = true
  world.connect('bob')
  world.settle()
  return { world, reports, viewOf: (name: string) => Doc.view(shownOf(world.hosts.get(name)!.state, of).state) }
}

test('the author sees the change all the time while the server takes it back', () => {
  const { world, viewOf } = afterRefusedRepair()
  world.change('bob', ({ cells }) => cells.set('other', 'bob'))
  world.settle()
  world.rules.isLocked = false
  world.connect('ann')
  const values = new Set<string | undefined>()
  world.settle(500, () => {
    values.add(viewOf('ann').locked.get('lost'))
    return false
  })
  expect([...values]).toEqual(['ann'])
  expect(viewOf(server).locked.get('lost')).toBe('ann')
})

describe('the author keeps a later change if the lost one is dropped during a long download', slow, () => {
  test.each([
    ['of a field that she may read', []],
    // Her ledger then does not list the change as missing.
    ['of a field that is hidden from her by now', ['locked']],
  ])('%s', (_, hidden) => {
    const { world, reports, viewOf } = afterRefusedRepair()
    const dice = diceFrom(1)
    const noise = Array.from({ length: 250_000 }, () => dice(2 ** 30).toString(36)).join('')
    world.change('bob', ({ cells }) => cells.set('long', noise))
    world.settle()
    world.connect('ann', server, hidden)
    world.settle()
    for (const name of [server, 'ann']) expect(viewOf(name).cells.get('later')).toBe('ann')
    expect(viewOf('ann').locked.has('lost')).toBe(false)
    expect(reports).toEqual(['warning'])
  })
})
