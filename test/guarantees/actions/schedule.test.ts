// `followUpsOf`, with which a host sets an alarm. scripts/check/runtimes.mjs tests that on workerd.

import { followUpsOf, type StorageSession } from 'meldkit/store'
import { expect, test } from 'vitest'
import { A1, callsTo, holdMs, withShop } from './shop'

test(
  'the time of a follow-up is shown from before it is saved until its run is saved, also after a restart',
  withShop(async shop => {
    const disk = shop.storageOf('server')
    async function open(): Promise<StorageSession> {
      const session = (await disk.open()) as StorageSession
      const pause = () => new Promise(resolve => setTimeout(resolve, 1000))
      return { ...session, write: changes => pause().then(() => session.write(changes)) }
    }
    const start = () => shop.wait(shop.server({ storage: { label: 'slow', open } }))
    const first = await start()
    const times: unknown[] = []
    followUpsOf(first).subscribe(at => times.push(at))
    await shop.pass(10_000)
    const at = shop.clock.wallMs() + holdMs
    const holding = callsTo(first).hold(A1, { user: { id: 'ann' } })
    await shop.pass(500)
    expect(times).toEqual([at])
    await shop.wait(holding.then(first.close))

    const followUps = followUpsOf(await start())
    expect([(await followUps.settled()).kind, followUps.nextAt]).toEqual(['ok', at])
    shop.jumpMs = holdMs
    expect([(await shop.wait(followUps.settled({ deadline: 500 }))).kind, followUps.nextAt]).toEqual(['failed', at])
    expect([(await shop.wait(followUps.settled({ deadline: '5s' }))).kind, followUps.nextAt]).toEqual(['ok', undefined])
  }),
)

test(
  'followUpsOf refuses a client, and what is no store',
  withShop(async shop => {
    const client = await shop.client('ann')
    expect(() => followUpsOf(client)).toThrow('runs no actions')
    expect(() => followUpsOf(undefined as never)).toThrow('expected an open store')
  }),
)
