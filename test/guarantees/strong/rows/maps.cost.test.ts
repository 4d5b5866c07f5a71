// The work of a sale does not grow with the map, or with the other strong fields.
// @module-tag slow

import { count, lwwMap, register, strong } from 'meldkit'
import { rulesOf, type StrongRegisterHandle } from 'meldkit/store'
import { expect, test } from 'vitest'
import { stepsOfAsync } from '../../../support/steps'
import { inHall, members, type World } from '../../quorum/maps'

async function stepsOfSales(world: World, names: readonly string[], size: number): Promise<number> {
  const others = Object.fromEntries(Array.from({ length: size / 200 }, (_, i) => [`other ${i}`, strong(register(0))]))
  const schema = { seats: strong(lwwMap<{ by: string }>()), ...others }
  const rules = rulesOf(schema, { seats: ({ before, after }) => after.size >= before.size })
  const at = (name: string) => `${name} ${size}`
  const options = { members: names.map(at) }
  const servers = []
  for (const name of names)
    servers.push(await world.openWith(schema, at(name), { ...options, rules, authorize: () => true }))
  world.hub.cut(at('ann'), at('bob'))
  const [ann, bob] = [
    await world.openWith(schema, at('ann'), options),
    await world.openWith(schema, at('bob'), options),
  ]
  const [server] = servers
  for (const name of Object.keys(others))
    await world.ok((server![name as never] as StrongRegisterHandle<number>).update(() => 1))
  await world.ok(
    server!.seats.change(seats => Array.from({ length: size }, (_, i) => seats.set(`old ${i}`, { by: '' })).length),
  )
  const sold = count((seat: { by: string }) => seat.by === 'ann')
  bob.seats.subscribe(({ value }) => value && sold(value))
  const sell = async (from: number) => {
    for (let i = from; i < from + 5; i++) {
      await world.sell(ann.seats as never, `${i}`)
      await world.pass(100)
    }
  }
  await world.pass(1500)
  await sell(0)
  const steps = await stepsOfAsync(() => sell(5))
  expect(sold(bob.seats.value.value!)).toBe(10)
  await world.closeAll()
  return steps
}

test.each([[['a']], [members]])(
  'ten times the seats cost a sale at most a third more, with the members %j',
  inHall(async (world, names) => {
    const [small, large] = [await stepsOfSales(world, names, 1000), await stepsOfSales(world, names, 10_000)]
    expect(large / small).toBeLessThan(4 / 3)
  }),
)
