// Partly loaded maps on lines that are slow or break.
// @module-tag slow
// @module-tag long

import { causal, lwwMap, lwwRegister, orMap, struct, text } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { contains } from '../../protocol/partial-sync/stories'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { slowWorld } from './rows-support'

const card = struct({ team: lwwRegister('red'), tick: lwwRegister(0), body: text() })
const schema = {
  cards: causal(orMap(card)),
  files: causal(lwwMap<{ team: string; bytes: Uint8Array }>()),
  tick: causal(lwwRegister(0)),
  images: causal(lwwMap<Uint8Array>()),
}
type Board = Store<typeof schema>

const rules = rulesOf<typeof schema, { team: string }>(schema, {
  cards: { read: ({ user, row }) => row.team === user.team },
  files: { read: ({ user, row }) => row.team === user.team },
})

async function boardOf(time: VirtualTime, count: number, length: number, hasRules = true) {
  const user = { team: 'red' }
  const w = await slowWorld(
    time,
    schema,
    hasRules ? { rules, authorize: () => ({ write: true, user: { ...user } }) } : {},
  )
  w.server.cards.change(cards => {
    for (let at = 0; at < count; at++) cards.at(`${at}`).body.insert(0, w.prose(length))
  })
  let ticks = 0
  /** Writes one number to a row and to another field, and edits a random row. */
  const edit = (image?: Uint8Array) =>
    w.server.transaction('causal', ({ cards, tick, images }) => {
      tick.set(++ticks)
      cards.at('0').tick.set(ticks)
      if (image) images.set(`${ticks}`, image)
      const { body } = cards.at(`${w.below(count)}`)
      if (ticks % 5 === 0) body.delete(0, 1)
      else body.insert(0, 'x')
    })
  const splits: number[] = []
  return {
    ...w,
    user,
    edit,
    /** Returns the bytes of a load on a fast line, while nothing changes. */
    async bytesOfLoad(): Promise<number> {
      const { store, line } = await w.client('fast', 1e8, { onDemand: ['cards'] })
      store.cards.rows({}).subscribe(() => {})
      await w.until(() => store.cards.value.size === count, 10)
      await time.wait(store.close())
      return line.received
    },
    watch(store: Board): void {
      const check = (): void => {
        if ((store.cards.value.get('0')?.tick ?? 0) !== store.tick.value) splits.push(store.tick.value)
      }
      store.tick.subscribe(check)
      store.cards.subscribe(check)
    },
    async expectEqual(store: Board): Promise<void> {
      await w.until(() => store.tick.value === ticks, 60)
      expect(new Map(store.cards.value)).toEqual(new Map(w.server.cards.value))
      expect(splits).toEqual([])
      await w.end()
    },
  }
}

interface Load {
  readonly name: string
  readonly count: number
  readonly length: number
  readonly speed: number
  readonly breakEveryMs?: number
  readonly start?: 'filter' | 'reset' | 'edge'
}

const breaking = { count: 300, length: 1000, speed: 10_000, breakEveryMs: 10_000 }
const loads: readonly Load[] = [
  { name: 'a slow line', count: 200, length: 1000, speed: 4000 },
  { name: 'a line that breaks', ...breaking },
  { name: 'one huge row', ...breaking, count: 1, length: 600_000 },
  { name: 'a later filter', ...breaking, start: 'filter' },
  { name: 'a reset', ...breaking, start: 'reset' },
  { name: 'an edge that loads on demand', ...breaking, start: 'edge' },
]

test.each(['after a break', 'without a break'])(
  'an edge that is behind %s does not take changes without their rows from a client',
  inVirtualTime(async (time: VirtualTime, when: string) => {
    const w = await boardOf(time, 2, 100, false)
    const edge = await w.client('edge', 4000, {
      peers: [w.listener('edge')],
      authorize: (_, { name }) => name === 'server' || { write: true },
    })
    const bob = await w.client('bob', 1e6, { to: 'edge' })
    await time.pass(5000)
    for (const { store } of [edge, bob]) w.watch(store)
    if (when === 'after a break') edge.line.cut()
    w.edit(w.noise(200_000))

    const asAnn = { storage: memoryStorage(), onDemand: ['cards'] }
    const direct = await w.client('ann', 1e8, asAnn)
    await w.until(() => direct.store.tick.value === 1, 5)
    await time.wait(direct.store.close())
    const { store } = await w.client('ann', 1e8, { ...asAnn, to: 'edge' })
    expect(await w.until(() => store.tick.value !== 1, 70)).toBe(Infinity)
    await w.expectEqual(bob.store)
  }),
)

describe('a load of rows', { tags: ['slow'] }, () => {
  test.each(loads)(
    'finishes while the rows change, with $name',
    inVirtualTime(async (time: VirtualTime, { count, length, speed, breakEveryMs, start }: Load) => {
      const w = await boardOf(time, count, length, start !== 'edge')
      const bytes = await w.bytesOfLoad()
      const onDemand = start === 'filter' || start === 'edge' ? ['cards'] : []
      if (start === 'reset') w.user.team = 'blue'
      if (start === 'edge') await w.client('edge', 1e6, { onDemand, peers: [w.listener('edge')] })
      const { store, line } = await w.client('ann', speed, {
        breakEveryMs,
        onDemand,
        to: start === 'edge' ? start : 'server',
      })
      store.cards.rows(start === 'filter' ? { keys: ['0'] } : {}).subscribe(() => {})
      if (start === 'filter' || start === 'reset') await time.wait(store.synced())
      if (start === 'filter') store.cards.rows({}).subscribe(() => {})
      w.user.team = 'red'
      if (start === 'reset') line.cut()
      w.watch(store)
      const seconds = await w.until(() => store.cards.value.size === count, (2 * bytes) / speed, w.edit)
      expect(seconds).toBeLessThan((1.3 * bytes) / speed)
      expect(line.received).toBeLessThan(1.2 * bytes)
      await w.until(() => false, 10, w.edit)
      expect(w.server.tick.value - store.tick.value).toBeLessThan(100)
      await w.expectEqual(store)
    }),
  )

  test(
    'finishes while the client writes',
    inVirtualTime(async time => {
      const w = await boardOf(time, 600, 1000)
      const bytes = await w.bytesOfLoad()
      const { store, line } = await w.client('ann', 8000, { breakEveryMs: 30_000 })
      await w.until(
        () => store.cards.value.size === 600,
        200,
        () => {
          if (w.below(20) === 0) store.cards.change(cards => cards.at('7').body.insert(0, 'y'))
        },
      )
      expect(line.received).toBeLessThan(1.2 * bytes)
      w.edit()
      await time.pass(5000)
      await w.expectEqual(store)
    }),
  )

  test(
    'shows whole transactions if their other fields are long',
    inVirtualTime(async time => {
      const w = await boardOf(time, 2, 10)
      const { store } = await w.client('ann', 100_000)
      await time.wait(store.synced())
      w.watch(store)
      await w.until(
        () => false,
        1,
        () => w.edit(w.noise(100_000)),
      )
      await w.expectEqual(store)
    }),
  )

  test.each([2, 100])(
    'shows whole transactions if %i rows and long other fields are interrupted',
    inVirtualTime(async (time: VirtualTime, count: number) => {
      const w = await boardOf(time, count, 1000)
      for (let at = 0; at < 10; at++) w.edit(w.noise(20_000))
      const { store } = await w.client('ann', 20_000, { breakEveryMs: 6000 })
      w.watch(store)
      expect(await w.until(() => store.tick.value > 0, 40, w.edit)).toBeLessThan(25)
      await w.expectEqual(store)
    }),
  )

  test.each(['user', 'rows', 'rows and back'])(
    'reveals nothing unreadable after a change of the %s',
    inVirtualTime(async (time: VirtualTime, change: string) => {
      const w = await boardOf(time, 0, 0)
      const files = Array.from({ length: 400 }, (_, at) =>
        Uint8Array.from([...w.noise(1000), ...Buffer.from(at % 2 ? 'public' : 'secret')]),
      )
      const assign = (team: string) =>
        w.server.files.change(all => {
          for (const [at, bytes] of files.entries())
            if (at % 2 === 0 || !w.server.files.value.has(`${at}`)) all.set(`${at}`, { team, bytes })
        })
      assign('red')
      const { store, line } = await w.client('ann', 10_000)
      const sizes = new Set<number>([0])
      store.files.subscribe(({ size }) => sizes.add(size))
      await time.pass(10_000)
      line.cut()
      const frames: Uint8Array[] = []
      line.onFrame = frame => frames.push(frame.slice())
      if (change === 'user') w.user.team = 'blue'
      else assign('blue')
      await time.pass(change === 'rows and back' ? 10_000 : 30_000)
      expect(['public', 'secret'].map(word => contains(frames, word))).toEqual([change !== 'user', false])
      if (change === 'rows and back') {
        line.cut()
        assign('red')
        await time.pass(40_000)
      }
      expect([...sizes]).toEqual({ user: [0], rows: [0, 200], 'rows and back': [0, 400] }[change])
      await w.end()
    }),
  )

  test(
    'is not repeated when the server compacts the history of a row',
    inVirtualTime(async time => {
      const w = await boardOf(time, 1, 100_000)
      const { store, line } = await w.client('ann', 1e6)
      await w.until(() => false, 1, w.edit)
      line.received = 0
      await time.pass(200_000)
      expect(line.received).toBeLessThan(5000)
      await w.expectEqual(store)
    }),
  )

  test(
    'starts over after a break of more than five minutes',
    inVirtualTime(async time => {
      const w = await boardOf(time, 300, 1000)
      const { store, line } = await w.client('ann', 10_000)
      await time.pass(10_000)
      line.bytesPerSecond = 0.01
      line.cut()
      w.edit()
      await time.pass(400_000)
      line.bytesPerSecond = 1e6
      line.cut()
      await w.expectEqual(store)
    }),
  )
})
