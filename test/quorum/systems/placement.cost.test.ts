// A placement lookup takes few steps, even among a thousand members.
// @module-tag slow

import { type PlacementMember, placement, preferenceList, replicasOf } from 'meldkit'
import { expect, test } from 'vitest'
import { stepsOf } from '../../support/steps'

const members = Array.from({ length: 1000 }, (_, i): PlacementMember => ({ id: `node-${i}` }))

test.each([
  ['even weights', members],
  ['uneven weights', members.map((member, i) => ({ ...member, weight: 1 + i / 1000 }))],
  ['zones', members.map((member, i) => ({ ...member, zone: `zone-${i % 5}` }))],
])('%s', (_, all) => {
  const cluster = placement({ members: all, replicas: 3 })
  replicasOf(cluster, 'first')
  const steps = stepsOf(() => replicasOf(cluster, 'key'))
  // Making the placement checks and hashes each member once.
  expect(steps / stepsOf(() => placement({ members: all, replicas: 3 }))).toBeLessThan(1.25)
  // Only the whole list needs a sort.
  expect(steps / stepsOf(() => preferenceList(cluster, 'key'))).toBeLessThan(0.9)
})
