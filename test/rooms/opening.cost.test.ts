// Opening a room does no work that the server can do once. `handshake.test.ts` counts the frames.
// @module-tag slow

import { EventEmitter } from 'node:events'
import { eventual, lwwMap } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { expect, onTestFinished, test, vi } from 'vitest'
import { features } from '../../src/store/features'
import { stepsOfAsync } from '../support/steps'

async function start() {
  const server = await rooms({ rows: eventual(lwwMap<number>()) }, { server: new EventEmitter() })
  onTestFinished(() => server.close())
  return server
}

test('a server loads the code for its first client when it starts', async () => {
  const needed = ['rules', 'peers', 'epochs', 'sending', 'serving', 'deciding', 'rejections'] as const
  // Earlier tests in this process may have loaded it, so `isLoaded` would prove nothing.
  const loads = needed.map(name => vi.spyOn(features[name], 'load'))
  onTestFinished(() => void vi.restoreAllMocks())
  await start()
  expect(needed.filter((_, at) => loads[at]?.mock.calls.length === 0)).toEqual([])
})

test('a room opens in as many steps beside fifty rooms as beside five', async () => {
  const server = await start()
  let count = 0
  const openMore = async (more: number): Promise<void> => {
    for (let i = 0; i < more; i++) await server.open(`room${count++}`)
  }
  await openMore(5)
  const besideFew = await stepsOfAsync(() => openMore(5))
  await openMore(40)
  expect((await stepsOfAsync(() => openMore(5))) / besideFew).toBeLessThan(1.1)
})
