// The browser storage releases its lock, its database and its timers, however a session or a wait ends.

import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import type { StorageSession, WaitingForLock } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { fakeLocks } from '../../support/locks'
import { inVirtualTime } from '../../support/virtual-time'

async function held() {
  const step = () => vi.fn(async (..._: unknown[]) => {})
  const level = { open: step(), close: step(), batch: step(), iterator: () => ({ all: async () => [] }) }
  const locks = fakeLocks()
  const storage = indexedDbStorage('a', { locks, openLevel: () => level })
  return { level, locks, storage, session: (await storage.open()) as Required<StorageSession> }
}

const changes = [{ key: 'a', value: Uint8Array.of(1) }]

test.each(
  ['close', 'closeNow'].flatMap(how =>
    (['nothing', 'batch', 'close'] as const).map(failing => [how, failing] as const),
  ),
)(
  '%s writes durably, closes once and frees the lock when %s fails',
  inVirtualTime(async ({ pass }, how, failing) => {
    const { level, storage, session } = await held()
    if (failing !== 'nothing') level[failing].mockRejectedValueOnce(new Error('broken'))
    if (how === 'close') await Promise.allSettled([session.write(changes), session.close()])
    else session.closeNow(changes)
    await pass(0)
    expect(await storage.open()).toHaveProperty('records')
    await expect(session.write(changes)).rejects.toMatchObject({ code: 'closed' })
    session.closeNow(changes)
    await session.close()
    expect(level.batch.mock.calls).toMatchObject([[[{ key: 'a' }], { sync: true }]])
    expect(level.close).toHaveBeenCalledOnce()
  }),
)

test.each<[string, () => Promise<void>]>([
  ['hangs', () => new Promise(() => {})],
  ['has failed', () => Promise.reject(new Error('broken'))],
  ['is about to fail', () => new Promise((_, reject) => setTimeout(reject, 15))],
])(
  'a wait that is cancelled when opening %s leaves no lock, request or timer',
  inVirtualTime(async ({ pass, pending }, _, open) => {
    const { level, locks, storage, session } = await held()
    const request = vi.spyOn(locks, 'request')
    const waiting = (await storage.open(() => {})) as WaitingForLock
    level.open.mockImplementationOnce(open)
    await session.close()
    await pass(10)
    waiting.cancel()
    await pass(10)
    expect([pending(), request.mock.lastCall?.[1].signal?.aborted]).toEqual([[], true])
    expect(await storage.open()).toHaveProperty('records')
  }),
)

test(
  'cancelling a wait that has succeeded leaves the lock with the session',
  inVirtualTime(async ({ pass }) => {
    const { storage, session } = await held()
    const waiting = (await storage.open(() => {})) as WaitingForLock
    await session.close()
    await pass(0)
    waiting.cancel()
    await pass(0)
    await expect(storage.open()).rejects.toMatchObject({ code: 'locked' })
  }),
)
