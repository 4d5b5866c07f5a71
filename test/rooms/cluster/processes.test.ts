// A process tracks the owners of rooms from the notices of its cluster, which may be outdated.

import { expect, test } from 'vitest'
import { owners } from '../../../src/rooms/cluster/processes'
import { manualClock } from '../client/clock'

function ownedBy(key: string) {
  const { clock, pass } = manualClock()
  const known = owners(clock)
  known.receive({ kind: 'owns', room: 'a', key }, false)
  return { known, pass }
}

test('a late notice or failure of an earlier claim leaves the current owner', () => {
  const { known } = ownedBy('new')
  known.receive({ kind: 'closed', room: 'a', key: 'old', revision: 0 }, false)
  known.failed('a', 'old', 'unreachable')
  expect([known.keyOf('a'), known.failureOf('a', 'new')]).toEqual(['new', undefined])
  known.failed('a', 'new', 'unreachable')
  expect([known.failureOf('a', 'new'), known.failureOf('a', 'old')]).toEqual(['unreachable', undefined])
})

test('a closed room has no owner, and keeps its highest revision', () => {
  const { known } = ownedBy('key')
  for (const revision of [7, 3]) known.receive({ kind: 'closed', room: 'a', key: 'key', revision }, false)
  expect([known.keyOf('a'), known.revisionOf('a'), known.revisionOf('b')]).toEqual([undefined, 7, 0])
})

test.each(['claims it', 'times out'])('a room is reserved for the process that wants it until that %s', async end => {
  const { known, pass } = ownedBy('old')
  const want = { kind: 'want', room: 'a', key: 'old', isUnreachable: false } as const
  known.receive(want, true)
  expect(known.handedOver('a')).toBeUndefined()
  known.receive(want, false)
  const handedOver = known.handedOver('a')
  if (end === 'claims it') known.receive({ kind: 'owns', room: 'a', key: 'new' }, false)
  else pass(5000)
  await expect(handedOver).resolves.toBeUndefined()
  expect(known.handedOver('a')).toBeUndefined()
})
