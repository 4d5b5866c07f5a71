// A change of a quorum map costs the same in a small and a large one.

import { expect, test } from 'vitest'
import { byDepth } from '../support/depth'
import { stepsOfAsync } from '../support/steps'
import { inHall, members, type World } from './quorum-maps'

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
