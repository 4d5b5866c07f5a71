// `testRooms` throttles a client. Fake timers keep real time out of the app's clock.

import { randomBytes } from 'node:crypto'
import { eventual, lwwMap } from 'meldkit'
import { open, type Store } from 'meldkit/store'
import { type TestRooms, testRooms } from 'meldkit/testing'
import { describe, expect, test, vi } from 'vitest'
import { newThrottle } from '../../../src/rooms/testing/throttle'
import { testTime } from '../../../src/rooms/testing/time'
import { fakeTimers } from '../../rooms/testing/support'
import { slow } from '../../support/depth'

const schema = { files: eventual(lwwMap<Uint8Array>()) }
const speed = 4000

/** Writes a file that takes ten seconds at `speed`. */
const write = ({ files }: Store<typeof schema>) =>
  files.change(edit => edit.set(`file ${files.value.size}`, new Uint8Array(randomBytes(10 * speed))))

async function secondsToSettle(app: TestRooms<typeof schema>): Promise<number> {
  const startMs = app.clock.wallMs()
  await app.settle()
  return (app.clock.wallMs() - startMs) / 1000
}

describe('a throttled client', () => {
  test.each(['up', 'down'] as const)(
    'is slow in the direction %s, and settle waits for its bytes',
    slow,
    async direction => {
      fakeTimers()
      await using app = await testRooms(schema)
      const ann = await app.client('jazz')
      const bob = await app.client('jazz')
      await app.throttle(direction === 'up' ? ann : bob, { [direction]: speed })
      write(ann)
      await app.advance('5s')
      expect(bob.files.value.size).toBe(0)
      expect(await secondsToSettle(app)).toBeLessThan(7)
      expect(bob.files.value.size).toBe(1)
      write(bob)
      await app.advance('1s')
      expect(ann.files.value.size).toBe(2)
    },
  )

  test('has a slow first sync with the option, also with real timers', async () => {
    await using app = await testRooms(schema)
    write(await app.client('jazz'))
    const bob = await app.client('jazz', { throttle: { down: speed } })
    expect(bob.files.value.size).toBe(0)
    await app.settle()
    expect(bob.files.value.size).toBe(1)
  })

  test('stays slow after going offline, a reload and a restart, until the limit is removed', slow, async () => {
    fakeTimers()
    await using app = await testRooms(schema)
    const ann = await app.client('jazz', { throttle: { up: speed } })
    const bob = await app.client('jazz')
    write(ann)
    await app.advance('1s')
    await app.offline(ann)
    expect(await secondsToSettle(app)).toBe(0)
    await app.online(ann)
    const reloaded = await app.reload(ann)
    await app.restart()
    await app.advance('3s')
    expect(bob.files.value.size).toBe(0)
    await app.throttle(reloaded, {})
    expect(bob.files.value.size).toBe(1)
  })

  test('can be a store on a transport, whose awaited receipts need no settle', async () => {
    await using app = await testRooms(schema)
    const transport = app.transport('jazz')
    await app.throttle(transport, { up: 1000 * speed, down: Infinity })
    const page = await open(schema, { peers: [transport], clock: app.clock })
    expect(await write(page).reached('accepted')).toMatchObject({ kind: 'ok' })
    await page.close()
  })

  test.each([
    [4000, /such as \{ up: 4000.*Got /],
    [null, /or \{\} for no limit/],
    [{ upload: 1 }, /Got the option upload/],
    [{ up: 0 }, /as up, got 0.*app\.offline/],
    [{ down: -1 }, /as down, got -1/],
    [{ down: Number.NaN }, /got NaN/],
    [{ up: '50' }, /got '50'/],
  ])('cannot have the bandwidth %o', async (bandwidth, message) => {
    await using app = await testRooms(schema)
    await expect(app.throttle(app.transport('jazz'), bandwidth as never)).rejects.toThrow(message)
    await expect(app.client('jazz', { throttle: bandwidth as never })).rejects.toThrow(message)
    await expect(app.throttle(bandwidth as never, {})).rejects.toThrow('expected the latest store')
  })
})

test('a throttle applies a new speed to the rest of a frame, and loses no time between short frames', () => {
  fakeTimers()
  const time = testTime(() => {})
  const arrivals: number[] = []
  const throttle = newThrottle(time, () => arrivals.push(time.now()))
  throttle.setSpeed(1000)
  for (const length of [1000, 5, 5, 5, 5]) throttle.send(new Uint8Array(length))
  vi.advanceTimersByTime(400)
  throttle.setSpeed(10_000)
  vi.advanceTimersByTime(1000)
  time.stop()
  expect(arrivals).toEqual([460, 461, 461, 462, 462])
})
