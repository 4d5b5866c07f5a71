// The tabs of one sign-in share a list of rooms, survive its loss, and take part in a sign-out.

import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { exclusively, finishSignOuts, noteLeaving, withTimeout } from '../../../src/rooms/client/erase'
import { signal } from '../../../src/rooms/scheduling'
import { errorNaming } from '../../support/naming'
import { finish, pass, tracked } from '../fake-time'
import { newDevice, quotaError } from './device'

const unsent = { count: 2, isOpen: false }
const signedOut = errorNaming('closed', 'signed out')

async function twoTabs() {
  const device = newDevice()
  const [a, b] = [await device.join(), await device.join()]
  await a.list('p:a', unsent)
  device.disk('rooms:ann:p:a')
  device.posted.length = 0
  return { ...device, a, b }
}

test('tabs join once under one name, and send each other only edits that change the list', async () => {
  const { a, b, posted, held } = await twoTabs()
  await b.list('p:a', unsent)
  expect([await a.tab.ready(), a.tab.device, b.tab.device]).toEqual([b.name, b.name, b.name])
  expect([b.shown(), posted, held.size, a.tab.isAway]).toEqual([{ 'p:a': unsent }, [], 2, false])
  expect([a.regrouped.mock.calls, a.relisted.mock.calls, b.relisted.mock.calls]).toEqual([[[true]], [], []])
  await b.list('p:b', unsent)
  expect([Object.keys(a.shown()), posted]).toEqual([['p:a', 'p:b'], ['listed']])
})

test('a page that is left releases its lock and channels, and catches up when it returns', async () => {
  const { a, b, held, channels } = await twoTabs()
  const open = channels.size
  await a.emit('hide')
  await a.emit('online')
  expect([a.tab.isAway, held.size, channels.size, b.regrouped.mock.lastCall]).toEqual([true, 1, open / 2, [false]])
  await b.list('p:b', unsent)
  await a.emit('show')
  expect([a.tab.isAway, held.size, Object.keys(a.shown())]).toEqual([false, 2, ['p:a', 'p:b']])
  expect(a.regrouped.mock.calls).toEqual([[true], [true]])
})

test('a page that is left while it joins keeps no lock', async () => {
  const { start, held, channels } = newDevice()
  const { tab, emit } = start()
  await Promise.all([tab.ready(), emit('hide')])
  expect([held.size, channels.size]).toEqual([0, 0])
})

test.each([
  ['closed', 'closed', 'client is closed'],
  ['closed', 'signedOut', 'signed out'],
  ['signedOut', 'closed', 'signed out'],
] as const)('a tab that is %s and then %s releases everything, and reports "%s"', async (first, second, reason) => {
  const { join, held, channels } = newDevice()
  const { tab, closeRooms, listeners, cleared } = await join()
  for (const why of [first, second]) await tab.end(why)
  await expect(tab.ready()).rejects.toThrow(errorNaming('closed', reason))
  expect([await tab.vote('x'), cleared.mock.calls]).toEqual([true, []])
  await pass()
  expect([closeRooms.mock.calls.length, listeners.size, held.size, channels.size]).toEqual([1, 0, 0, 0])
})

test('a tab that ends while it waits to join fails at once, and never creates the list', async () => {
  const { start, disks, channels } = newDevice()
  const [{ tab, host }, other] = [start(), signal()]
  void exclusively(host, () => other.promise)
  const joining = tracked(tab.ready())
  await tab.end('signedOut')
  await pass()
  expect(joining.state).toEqual(signedOut)
  other.resolve()
  await expect(tab.edit(() => {})).rejects.toThrow(signedOut)
  await pass()
  expect([disks.size, channels.size]).toEqual([0, 0])
})

test('a tab that closes while it reads the list keeps no lock, and starts no work', async () => {
  const { start, disk, held, channels } = newDevice()
  const { tab, regrouped } = start()
  disk('rooms:ann').hold()
  const joining = tracked(tab.ready())
  await pass()
  await tab.end('closed')
  disk('rooms:ann').release()
  await pass()
  expect([joining.state, regrouped.mock.calls]).toEqual([errorNaming('closed', 'closed'), []])
  expect([held.size, channels.size]).toEqual([0, 0])
})

describe('a list', () => {
  test('that cannot be opened fails the tab, which keeps no channel and can try again', async () => {
    const { start, broken, channels } = newDevice()
    const { tab } = start()
    broken.set('rooms:ann', new Error('broken'))
    await expect(tab.ready()).rejects.toThrow('broken')
    expect(channels.size).toBe(0)
    broken.clear()
    expect(await tab.ready()).toBe(tab.device)
  })

  test.each(['created', 'written'])('that cannot be %s on a full disk is shared once there is space', async step => {
    const { join, broken, disk } = newDevice()
    if (step === 'created') broken.set('rooms:ann', quotaError)
    else disk('rooms:ann').failWith(quotaError)
    const [a, b] = [await join(), await join()]
    await expect(a.list('p:a', unsent)).rejects.toBe(quotaError)
    expect([a.tab.device, a.relisted.mock.calls]).toEqual([undefined, [[]]])
    broken.clear()
    disk('rooms:ann').failWith(undefined)
    await a.list('p:a', unsent)
    expect([a.tab.device, b.tab.device, await b.tab.ready()]).toEqual([a.name, a.name, a.name])
    expect(b.shown()).toEqual({ 'p:a': unsent })
  })

  test('that was evicted is written again with all its rooms, and the other tabs are notified', async () => {
    const { a, b, disks, stored } = await twoTabs()
    await a.list('p:saved', { count: 0, isOpen: false })
    const before = a.tab.snapshot
    disks.clear()
    await a.list('p:b', unsent)
    expect(await stored()).toEqual({
      'p:a': { count: 0, isOpen: true },
      'p:saved': { count: 0, isOpen: false },
      'p:b': unsent,
    })
    expect([a.relisted.mock.calls, b.relisted.mock.calls]).toEqual([[[before]], [[]]])
    expect([a.tab.device, b.shown()]).toEqual([a.name, a.shown()])
    expect(Object.keys(b.shown())).toEqual(['p:a', 'p:b'])
  })

  test('that was evicted from a full disk shows no lost changes as unsent, and returns later', async () => {
    const { a, b, disks, disk, stored } = await twoTabs()
    disks.clear()
    disk('rooms:ann').failWith(quotaError)
    await expect(a.list('p:b', unsent)).rejects.toBe(quotaError)
    await pass()
    expect([a.shown(), b.shown(), a.tab.device, b.tab.device]).toEqual([{}, {}, undefined, undefined])
    disk('rooms:ann').failWith(undefined)
    await a.list('p:b', unsent)
    expect([(await stored())['p:a'], b.tab.device]).toEqual([{ count: 0, isOpen: true }, a.name])
  })

  test('with a damaged head keeps its device and counts, also for a tab that was away', async () => {
    const { a, b, disk } = await twoTabs()
    await a.emit('hide')
    disk('rooms:ann').damage('head')
    await a.emit('show')
    await a.list('p:b', unsent)
    expect([a.tab.device, a.relisted.mock.calls]).toEqual([a.name, []])
    expect(b.shown()).toEqual({ 'p:a': unsent, 'p:b': unsent })
  })

  test('that vanished while the tab was away counts as a sign-out', async () => {
    const { a, disks } = await twoTabs()
    await a.emit('hide')
    disks.clear()
    await a.emit('show')
    await expect(a.list('p:b', unsent)).rejects.toThrow(signedOut)
    expect([a.missedEnd.mock.calls.length, a.closeRooms.mock.calls.length, disks.size]).toEqual([1, 1, 0])
  })
})

describe('asked to sign out, a tab', () => {
  test('marks its open rooms, and pauses without its lock until the attempt is decided', async () => {
    const { a, b, held, stored } = await twoTabs()
    await b.list('p:b', { count: 1, isOpen: true })
    b.cleared.mockReturnValue(['p:a', 'p:b'])
    const decided = signal()
    void exclusively(a.host, () => decided.promise)
    a.tab.post({ kind: 'ask', attempt: 'x' })
    await pass()
    expect([b.tab.pausedFor, held.size]).toEqual(['x', 1])
    expect([await b.tab.vote('y'), b.drained.mock.calls.length]).toEqual([true, 1])
    expect(await stored()).toEqual({ 'p:a': unsent, 'p:b': { count: 0, isOpen: true, clearedFor: 'y' } })
    decided.resolve()
    await pass()
    expect([b.tab.pausedFor, held.size, b.regrouped.mock.calls.length]).toEqual([undefined, 2, 2])
  })

  test('with unsaved work refuses, which ends that attempt in all tabs', async () => {
    const { a, b, held } = await twoTabs()
    const refused = vi.fn()
    a.tab.onRefused = b.tab.onRefused = refused
    a.cleared.mockReturnValue(undefined)
    expect(await finish(a.tab.vote('x'))).toBe(false)
    expect([await b.tab.vote('x'), b.drained.mock.lastCall![0](), b.cleared.mock.calls]).toEqual([false, true, []])
    expect([refused.mock.calls, held.size, await b.tab.vote('y')]).toEqual([[['x'], ['x']], 2, true])
  })
})

describe('a sign-out', () => {
  /** Leaves a decided sign-out with one room, as after a crash. */
  async function abandon({ join, disk }: ReturnType<typeof newDevice>, user: string) {
    const { tab, host, list, name } = await join(user)
    await list('p:a', unsent)
    disk(`rooms:${user}:p:a`)
    await noteLeaving(host)
    await tab.edit(draft => (draft.isSignedOut = true))
    await tab.end('signedOut')
    return name
  }

  test.each([true, false])('is finished by another tab, unless the data is reported as erased: %s', async isErased => {
    const { a, b, disks, channels } = await twoTabs()
    const removeItem = vi.fn()
    vi.stubGlobal('sessionStorage', { removeItem })
    onTestFinished(() => void vi.unstubAllGlobals())
    await exclusively(a.host, async () => {
      for (const kind of ['signedOut', isErased ? 'erased' : 'signedOut'] as const) a.tab.post({ kind })
      await a.tab.end('signedOut')
    })
    await pass()
    expect([b.tab.ending, b.missedEnd.mock.calls, removeItem.mock.calls.length]).toEqual(['signedOut', [], 1])
    expect([disks.size, channels.size]).toEqual([isErased ? 2 : 0, 0])
  })

  test('is finished by the next sign-in of its user, which gets a new name and leaves other users alone', async () => {
    const device = newDevice()
    const [old] = [await abandon(device, 'ann'), await abandon(device, 'bob')]
    const next = await device.join()
    expect([next.name === old, next.tab.device, next.shown()]).toEqual([false, next.name, {}])
    expect([...device.disks.keys()].sort()).toEqual(['rooms-leaving', 'rooms:ann', 'rooms:bob', 'rooms:bob:p:a'])
    device.posted.length = 0
    await noteLeaving(next.host)
    await finishSignOuts(next.host, 'all')
    expect([[...device.disks.keys()], device.posted]).toEqual([['rooms:ann'], ['signedOut', 'erased']])
  })

  test('tolerates a full disk only if it may have stored nothing', async () => {
    const { page, broken } = newDevice()
    const { host } = page()
    await noteLeaving(host)
    broken.set('rooms:ann', quotaError)
    await expect(finishSignOuts(host, 'all')).rejects.toBe(quotaError)
    await expect(finishSignOuts(host, 'own', 'device')).rejects.toBe(quotaError)
    broken.set('rooms-leaving', quotaError)
    await finishSignOuts(host, 'own')
    broken.set('rooms:ann', new Error('broken'))
    await expect(finishSignOuts(host, 'own')).rejects.toThrow('broken')
  })

  test('keeps the process alive while it waits, and aborts the work after its timeout', async () => {
    const { page, clock } = newDevice()
    const { host } = page()
    expect([await withTimeout(host, 'Busy', async () => 1), vi.getTimerCount()]).toEqual([1, 0])
    const work = vi.fn((_: AbortSignal) => new Promise(() => {}))
    const waiting = withTimeout(host, 'Busy', work)
    expect(clock.holding()).toBe(1)
    await expect(finish(waiting)).rejects.toThrow('Busy')
    expect(work.mock.calls[0]![0].aborted).toBe(true)
  })
})
