// Weak values on slow lines.
// @module-tag slow

import { eventual, lwwMap, presence, weak } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { slowWorld } from './rows-support'

const schema = {
  players: weak(presence<{ tick: number; state?: Uint8Array }>(), { expire: '10s' }),
  files: eventual(lwwMap<Uint8Array>()),
}

describe('weak values on a slow line', { tags: ['slow'] }, () => {
  test(
    'replace each other while they wait for the server',
    inVirtualTime(async time => {
      const w = await slowWorld(time, schema)
      const { store } = await w.client('ann', 4000)
      let tick = 0
      const move = () => store.players.change(me => me.set({ tick: ++tick, state: w.noise(1000) }))
      await w.until(() => false, 30, move)
      expect(tick - w.server.players.value.get('ann')!.tick).toBeLessThan(80)
      expect(await w.until(() => w.server.players.value.get('ann')?.tick === tick, 9)).toBeLessThan(4)
      await w.until(() => false, 5, move)
      void store.close()
      expect(await w.until(() => !w.server.players.value.has('ann'), 20)).toBeLessThan(5)
      await w.end()
    }),
  )

  test(
    'of many writers take turns, and do not delay a fast client',
    inVirtualTime(async time => {
      const w = await slowWorld(time, schema)
      const { store: slow } = await w.client('slow', 4000)
      const { store: fast } = await w.client('fast', 1e7)
      const writers: (typeof slow)[] = []
      for (let at = 0; at < 8; at++) writers.push((await w.client(`writer${at}`, 1e7)).store)
      let tick = 0
      const lagsOf = ({ players }: typeof slow) => [...players.value.values()].map(each => tick - each.tick)
      await w.until(
        () => false,
        10,
        () => {
          tick++
          for (const { players } of writers) players.change(me => me.set({ tick, state: w.noise(1000) }))
        },
      )
      expect(lagsOf(slow)).toHaveLength(8)
      expect(Math.max(...lagsOf(slow))).toBeLessThan(140)
      expect(Math.max(...lagsOf(fast))).toBeLessThan(4)
      void writers[0]!.close()
      await time.pass(7000)
      expect(lagsOf(slow)).toEqual([0, 0, 0, 0, 0, 0, 0])
      await w.end()
    }),
  )

  test.each(['a first sync', 'a load of rows', 'an upload'])(
    'show and stay during %s',
    inVirtualTime(async (time: VirtualTime, transfer: string) => {
      const w = await slowWorld(time, schema)
      const fill = ({ files }: typeof w.server): void => {
        for (let at = 0; at < 40; at++) files.change(all => all.set(`${at}`, w.noise(10_000)))
      }
      if (transfer !== 'an upload') fill(w.server)
      const { store } = await w.client('ann', 8000, { onDemand: transfer === 'a load of rows' ? ['files'] : [] })
      store.files.rows({}).subscribe(() => {})
      if (transfer === 'an upload') fill(store)
      store.players.change(me => me.set({ tick: 1 }))
      expect(await w.until(() => w.server.players.value.has('ann'), 60)).toBeLessThan(3)
      w.server.players.change(me => me.set({ tick: 1 }))
      expect(await w.until(() => store.players.value.has('server'), 60)).toBeLessThan(3)
      expect(await w.until(() => store.players.value.size + w.server.players.value.size < 4, 75)).toBe(Infinity)
      expect([store.files.value.size, w.server.files.value.size]).toEqual([40, 40])
      await w.end()
    }),
  )
})
