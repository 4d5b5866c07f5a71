// A peer that has missed more than one message holds receives it in several.
// @module-tag slow

import { addWinsSet, causal, eventual } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { until } from './support'

const schema = { items: eventual(addWinsSet<string>()), log: causal(addWinsSet<string>()) }
const count = 100
const long = (i: number) => `${i}${'x'.repeat(3000)}`

test.each(['was cut off', 'comes later', 'comes after a restart'])('a peer that %s', async how => {
  const hub = inProcessHub()
  const storage = memoryStorage()
  const start = (replica: string) =>
    open(schema, {
      ...{ replica, peers: [hub.transport(replica)] },
      ...(replica === 'a' ? { storage } : {}),
      sync: { windowBytes: 50_000, retryMs: 50 },
      connections: { messageBytesMax: 100_000 },
    })
  let a = await start('a')
  let b = how === 'was cut off' ? await start('b') : undefined
  if (b !== undefined) {
    await b.synced({ deadline: '30s' })
    hub.cut('a', 'b')
    await until(() => a.status().peers.b?.isConnected !== true)
  }
  for (let i = 0; i < count; i++) {
    a.items.change(edit => edit.add(long(i)))
    a.log.change(edit => edit.add(long(i)))
  }
  if (how === 'comes after a restart') {
    await a.close()
    a = await start('a')
  }
  hub.heal('a', 'b')
  b ??= await start('b')
  await until(() => b?.items.value.size === count && b?.log.value.size === count)
  // Not toEqual, which takes a second for so many bytes.
  expect(Buffer.compare(b.export(), a.export())).toBe(0)
  await Promise.all([a.close(), b.close()])
})
