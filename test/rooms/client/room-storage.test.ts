// The storage of a room keeps the room's record in the list up to date, and waits for space on a full disk.

import type { StorageSession, WaitingForLock } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import type { Unsent } from '../../../src/rooms/client/room-list'
import { emptyRoom, roomStorage } from '../../../src/rooms/client/room-storage'
import { pass } from '../fake-time'
import { newDevice, quotaError } from './device'

const name = 'rooms:ann:p:a'
const changes = [{ key: 'x', value: Uint8Array.of(1) }]

async function newRoom() {
  const device = newDevice()
  const own = await device.join()
  const unsentIn = vi.fn((): Unsent | undefined => ({ count: 3 }))
  const [onObstacle, whenFree] = [vi.fn(), vi.fn<(session: StorageSession) => void>()]
  const create = () => roomStorage(own.host, own.tab, 'p:a', { unsentIn, onObstacle, mayWait: () => true })
  const storage = create()
  return {
    ...{ ...device, ...own, storage, create, unsentIn, onObstacle, whenFree },
    open: () => storage.open() as Promise<StorageSession>,
    wait: () => storage.open(whenFree) as Promise<WaitingForLock>,
    listed: async () => (await device.stored())['p:a'],
    lock: () => device.disk(name).open() as Promise<StorageSession>,
  }
}

test('a room is marked as open while it is held, and gets its count when it closes', async () => {
  const { storage, open, listed, lock } = await newRoom()
  expect(storage.isRecorded()).toBe(false)
  const session = await open()
  await session.write(changes)
  expect([await listed(), session.closeNow]).toEqual([{ count: 0, isOpen: true }, undefined])
  await storage.report()
  expect(await listed()).toEqual({ count: 3, isOpen: true })
  await session.close()
  await storage.report()
  expect([await listed(), storage.isRecorded()]).toEqual([{ count: 3, isOpen: false }, true])
  const again = await open()
  expect([await listed(), storage.isRecorded()]).toEqual([{ count: 3, isOpen: true }, false])
  await again.close()
  expect((await lock()).records.has('x')).toBe(true)
})

test('a session that no store has loaded leaves the record as it was', async () => {
  const { storage, open, listed, unsentIn } = await newRoom()
  unsentIn.mockReturnValue(undefined)
  const session = await open()
  await storage.report()
  await session.close()
  expect([await listed(), storage.isRecorded()]).toEqual([{ count: 0, isOpen: false }, false])
})

test('the consent to a sign-out ends with a new holder or a new change', async () => {
  const { storage, open, list, listed, unsentIn } = await newRoom()
  const cleared = { count: 0, isOpen: true, clearedFor: 'x' }
  await list('p:a', cleared)
  await open()
  expect(await listed()).toEqual({ count: 0, isOpen: true })
  await list('p:a', cleared)
  unsentIn.mockReturnValueOnce({ count: 0 })
  await storage.report()
  expect(await listed()).toEqual(cleared)
  await storage.report()
  expect(await listed()).toEqual({ count: 3, isOpen: true })
})

test.each([name, 'rooms:ann'])('a room stays marked as open after a write to %s has failed', async failing => {
  const { storage, open, disk, listed } = await newRoom()
  const session = await open()
  disk(failing).failWith(quotaError)
  if (failing === name) await expect(session.write(changes)).rejects.toBe(quotaError)
  await session.close()
  expect([await listed(), storage.isRecorded()]).toEqual([{ count: 0, isOpen: true }, false])
})

test.each([true, false])('a room is written only if it could be marked as open: %s', async isMarked => {
  const { host, storage, open, list, disk, listed } = await newRoom()
  const [closeNow, write] = [vi.fn(), vi.fn(async () => {})]
  const inner = { records: new Map(), damaged: [], write, closeNow, async close() {} }
  vi.spyOn(host.storage(name), 'open').mockResolvedValue(inner)
  await list('p:a', { count: 1, isOpen: false })
  disk('rooms:ann').failWith(isMarked ? undefined : quotaError)
  const session = await open()
  disk('rooms:ann').failWith(undefined)
  if (!isMarked) await storage.report()
  expect(await session.write(changes).catch(error => error)).toBe(isMarked ? undefined : quotaError)
  session.closeNow!(changes)
  await session.close()
  expect([write.mock.calls.length, closeNow.mock.calls]).toEqual(isMarked ? [1, [[changes]]] : [0, [[[]]]])
  expect(await listed()).toEqual({ count: 1, isOpen: isMarked })
})

test.each(['never', 'while waiting', 'while marking'])('a wait for another tab is cancelled %s', async when => {
  const { lock, wait, whenFree, listed, disk, unsentIn } = await newRoom()
  unsentIn.mockReturnValue(undefined)
  const other = await lock()
  const waiting = await wait()
  expect([waiting.kind, await listed()]).toEqual(['waiting', { count: 0, isOpen: false }])
  if (when === 'while waiting') waiting.cancel()
  void other.close()
  if (when === 'while waiting')
    await (
      await disk(name)
        .open()
        .then(session => session as StorageSession)
    ).close()
  if (when === 'while marking') waiting.cancel()
  await pass()
  const isTaken = when === 'never'
  expect([whenFree.mock.calls.length, await listed()]).toEqual([Number(isTaken), { count: 0, isOpen: isTaken }])
  if (!isTaken) await lock()
})

describe('on a full disk', () => {
  test('a store waits for its storage with growing pauses, and gets it once', async () => {
    const { host, storage, broken, wait, whenFree, clock } = await newRoom()
    const attempts = vi.spyOn(host.storage(name), 'open')
    broken.set(name, quotaError)
    expect([(await wait()).kind, storage.obstacle()]).toEqual(['waiting', quotaError.message])
    await pass(1499)
    expect([attempts.mock.calls.length, clock.holding(), vi.getTimerCount()]).toEqual([4, 0, 1])
    broken.clear()
    await pass(1)
    expect([whenFree.mock.calls.length, storage.obstacle(), vi.getTimerCount()]).toEqual([1, undefined, 0])
  })

  test('a room that cannot be listed gets no storage', async () => {
    const { disk, disks, wait } = await newRoom()
    disk('rooms:ann').failWith(new Error('broken'))
    expect([(await wait()).kind, disks.has(name)]).toEqual(['waiting', false])
  })

  test('nobody waits for another failure, without a callback, or in a closed tab', async () => {
    const { tab, broken, wait, open } = await newRoom()
    broken.set(name, new Error('broken'))
    await expect(wait()).rejects.toThrow('broken')
    broken.set(name, quotaError)
    await expect(open()).rejects.toBe(quotaError)
    tab.ending = 'closed'
    await expect(wait()).rejects.toBe(quotaError)
  })

  test('a store goes on to wait for the tab that has created the storage first', async () => {
    const { storage, broken, wait, lock, onObstacle, whenFree } = await newRoom()
    broken.set(name, quotaError)
    const [waiting, other] = [await wait(), await lock()]
    broken.clear()
    await pass(100)
    expect([onObstacle.mock.calls.length, storage.obstacle()]).toEqual([1, undefined])
    waiting.cancel()
    await other.close()
    await pass()
    expect(whenFree).not.toHaveBeenCalled()
  })

  test.each(['is paused', 'fails', 'succeeds', 'finds a holder'])('a wait ends while its retry %s', async how => {
    const { broken, wait, lock, onObstacle, whenFree } = await newRoom()
    broken.set(name, quotaError)
    const waiting = await wait()
    const other = how === 'finds a holder' ? await lock() : undefined
    if (how !== 'fails') broken.clear()
    if (how !== 'is paused') vi.advanceTimersByTime(100)
    waiting.cancel()
    await pass()
    await other?.close()
    await lock()
    expect([whenFree.mock.calls, onObstacle.mock.calls, vi.getTimerCount()]).toEqual([[], [], 0])
  })
})

test.each([true, false])('an emptied room shows nothing as unsent (the list can be written: %s)', async isWritable => {
  const { host, tab, open, disk, shown, lock } = await newRoom()
  const session = await open()
  await session.write(changes)
  await session.close()
  disk('rooms:ann').failWith(isWritable ? undefined : quotaError)
  await emptyRoom(host, tab, 'p:a')
  expect([shown(), (await lock()).records.size]).toEqual([{}, 0])
})

test('emptying a room ends a count that only this tab knew', async () => {
  const { host, tab, shown, listed } = await newRoom()
  tab.list.assume('p:a', { count: 1, isOpen: false })
  await emptyRoom(host, tab, 'p:a')
  expect([shown(), await listed()]).toEqual([{}, { count: 0, isOpen: false }])
})
