// @module-tag slow

import { causal, eventual, lwwMap } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { StoreOptions, Transport } from 'meldkit/store'
import { expect, test } from 'vitest'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import { inVirtualTime } from '../../support/virtual-time'

const schema = { notes: eventual(lwwMap<string>()), posts: causal(lwwMap<string>()) }

const kinds: [name: string, changes: number, options: StoreOptions][] = [
  ['devices with few changes', 100, {}],
  ['devices with many changes', 1100, {}],
  ['members', 100, { members: ['desk', 'phone'] }],
  ['equal servers', 100, { authorize: () => true }],
]

for (const [name, changes, options] of kinds)
  test(
    `${name} exchange only their differences after a restart`,
    { tags: ['slow'] },
    inVirtualTime(async time => {
      await preload()
      const { hub, random, openStore, errors } = virtualGroup(time)
      // Loading code takes real time, so a first store loads it while virtual time stands still.
      await openStore(schema, { ...options, replica: 'desk' })
      const disks = { desk: memoryStorage(), phone: memoryStorage() }
      let bytes = 0
      let count = 0
      const counted = (transport: Transport): Transport => ({
        ...transport,
        start: host =>
          transport.start({
            ...host,
            connected: connection =>
              host.connected({
                ...connection,
                send(frame) {
                  bytes += frame.length
                  connection.send(frame)
                },
              }),
          }),
      })
      const start = (replica: keyof typeof disks) =>
        time.wait(
          openStore(schema, { ...options, replica, storage: disks[replica], peers: [counted(hub.transport(replica))] }),
        )

      async function session(added: number, isApart = false): Promise<number> {
        bytes = 0
        if (isApart) hub.cut('desk', 'phone')
        const stores = [await start('desk'), await start('phone')]
        for (const end = count + added; count < end; count++) {
          const { notes, posts } = stores[count % 2]!
          const value = Array.from({ length: 20 }, random).join()
          for (const field of [notes, posts]) field.change(all => all.set(`k${count}`, value))
        }
        await time.pass(3000)
        for (const { notes, posts } of isApart ? [] : stores)
          expect([notes.value.size, posts.value.size]).toEqual([count, count])
        await time.wait(Promise.all(stores.map(store => store.close())))
        hub.heal('desk', 'phone')
        return bytes
      }

      const first = await session(changes)
      expect(await session(0), 'equal').toBeLessThan(first / 10)
      expect(await session(2), 'changed after the restart').toBeLessThan(first / 4)
      await session(2, true)
      expect(await session(0), 'changed before the restart').toBeLessThan(first / 4)
      expect(errors).toEqual([])
    }),
  )
