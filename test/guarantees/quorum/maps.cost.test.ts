// A change of a quorum map costs the same in a small and a large one.
// @module-tag slow

import { change, encode, lwwMap, merge, replica } from 'meldkit'
import { expect, test } from 'vitest'
import { extended, historyOf } from '../../../src/guarantees/quorum/history'
import { byDepth } from '../../support/depth'
import { stepsOf, stepsOfAsync } from '../../support/steps'
import { inHall, members, type World } from './maps'

const sales = 20

async function costOfSale(world: World, field: 'seats' | 'exact', size: number) {
  for (const name of [...members, 'buyer', 'viewer']) await world.restore(name, new Map())
  await world.openMembers()
  const [buyer, viewer] = [await world.open('buyer'), await world.open('viewer')]
  world.hub.cut('buyer', 'viewer')
  await world.fill(buyer[field], size)
  viewer[field].subscribe(() => {})
  await world.pass(1100)
  let steps = 0
  const traffic = await world.trafficOf(async () => {
    steps = await stepsOfAsync(async () => {
      for (let i = 0; i < sales; i++) {
        // Every other sale replaces a row.
        await world.ok(buyer[field].change(seats => seats.set(i % 2 ? `old ${i}` : `new ${i}`, { by: 'ann' })))
        await world.pass(120)
      }
    })
  })
  expect(viewer[field].value.value?.size).toBe(size + sales / 2)
  await world.closeAll()
  return {
    steps: steps / sales,
    buyer: (traffic('buyer').sent + traffic('buyer').received) / sales / members.length,
    viewer: traffic('viewer').received / sales,
    disk: traffic('a').saved / sales,
  }
}

test.each(['seats', 'exact'] as const)(
  'a sale in %s costs a few hundred bytes, and the same steps in a much larger map',
  inHall(async (world, field: 'seats' | 'exact') => {
    const small = await costOfSale(world, field, 1000)
    const large = await costOfSale(world, field, byDepth(10_000, 100_000, 100_000))
    expect(large.steps / small.steps).toBeLessThan(1.2)
    expect(large.buyer).toBeLessThan(500)
    expect(large.viewer / members.length).toBeLessThan(230)
    expect(large.disk).toBeLessThan(400)
  }),
)

test('a change that arrives after the one that replaces it costs the same in a larger map', () => {
  const type = lwwMap<number>()
  const stepsAt = (size: number): number => {
    const [full] = change(type, replica(type, 'ann'), rows =>
      Array.from({ length: size }, (_, i) => rows.set(`${i}`, i)),
    )
    const [bob, first] = change(type, replica(type, 'bob', full), rows => [rows.set('1', 0), rows.set('new', 0)])
    const [, second] = change(type, replica(type, 'cy', bob), rows => rows.set('1', -1))
    const empty = historyOf(type).copy
    const [early, late] = [merge(type, empty, second as typeof empty), merge(type, empty, first as typeof empty)]
    let history = extended(type, historyOf(type, merge(type, empty, full as typeof empty)), early)
    const steps = stepsOf(() => {
      history = extended(type, history, late)
    })
    expect(encode(type, history.copy)).toEqual(encode(type, merge(type, bob, second)))
    return steps
  }
  expect(stepsAt(5000) / stepsAt(100)).toBeLessThan(1.5)
})
