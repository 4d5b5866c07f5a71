// A call costs the same steps and bytes in a small and a large shop, and many calls share a storage write.
// @module-tag slow

import { operationId } from 'meldkit'
import { action, actionsOf, callsOf, type Storage, type StoreOptions } from 'meldkit/store'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { byDepth } from '../../support/depth'
import { stepsOfAsync } from '../../support/steps'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { holdMs, inShop, schema, type User, actions as usual } from './shop'

const actions = actionsOf<typeof schema, User>(schema)({
  ...usual.byName,
  fill: action(z.number(), ({ now, edit, later }, count) => {
    for (let i = 0; i < count; i++) {
      edit.seats.set(`old ${i}`, { by: 'bob', until: 0 })
      edit.cart.set(`old ${i}`, 1)
      later({ action: 'restock', at: now + holdMs + i })
    }
  }),
})

const sales = 10

/** The shop has `size` seats, rows and follow-ups, and a tenth as many callers. */
const costsIn = (time: VirtualTime, size: number) =>
  inShop(time, 1, async shop => {
    await actions.code.load()
    const counts = { buyer: 0, viewer: 0, disk: 0, writes: 0 }
    const counted = (name: 'buyer' | 'viewer'): StoreOptions => ({
      observer: {
        transferred(_, bytes) {
          counts[name] += bytes
        },
      },
    })
    const storage: Storage = {
      label: 'counted',
      open: async () => ({
        ...{ records: new Map(), damaged: [], close: async () => {} },
        async write(changes) {
          counts.writes++
          for (const { key, value } of changes) counts.disk += key.length + (value?.length ?? 0)
        },
      }),
    }
    const own = callsOf<typeof actions>(await shop.server({ actions, storage }))
    const callerOf = (i: number) => operationId(`c${i}.${shop.clock.wallMs().toString(36)}`, 1)
    const others = Array.from({ length: size / 10 }, (_, i) => own.who(undefined, { operation: callerOf(i) }))
    await shop.wait(Promise.all([own.fill(size), ...others]))
    const [buyer, viewer] = [await shop.client('ann', counted('buyer')), await shop.client('bob', counted('viewer'))]
    const calls = callsOf<typeof actions>(buyer)
    viewer.seats.subscribe(() => {})
    async function sell(seat: string): Promise<void> {
      await shop.wait(Promise.all([calls.buy({ seat }), calls.hold({ seat: `${seat} held` })]))
      await shop.pass(50)
      expect(viewer.seats.value.value?.has(seat)).toBe(true)
    }
    await shop.pass(500)
    await sell('first')
    Object.assign(counts, { buyer: 0, viewer: 0, disk: 0 })
    const steps = await stepsOfAsync(async () => {
      for (let i = 0; i < sales; i++) await sell(`A${i}`)
    })
    const bytes = { ...counts }
    counts.writes = 0
    await shop.wait(
      Promise.all(Array.from({ length: 200 }, (_, i) => own.buy({ seat: `B${i}` }, { user: { id: 'cat' } }))),
    )
    return { ...bytes, steps, writes: counts.writes }
  })

test(
  'a sale and a hold together stay within the bytes of one sale, and cost no more steps in a large shop',
  inVirtualTime(async time => {
    const [small, large] = [await costsIn(time, 100), await costsIn(time, byDepth(2000, 100_000, 100_000))]
    expect(large.steps / small.steps).toBeLessThan(1.5)
    expect(large.buyer / sales).toBeLessThan(2000)
    expect(large.viewer / sales).toBeLessThan(500)
    expect(large.disk / sales).toBeLessThan(2000)
    expect(large.writes, 'the writes of 200 calls').toBeLessThan(5)
  }),
)
