// A map that changes everywhere while its download is interrupted.
// @module-tag slow

import { expect, test } from 'vitest'
import { inVirtualTime } from '../../support/virtual-time'
import { type maps, slowGroup } from './calls-support'

test.each([
  ['quorumMap', 'new', 0.6],
  ['ruledMap', 'new', 0.6],
  ['ruledMap', 'hidden', 1.2],
] as const)(
  'a %s with %s rows continues after a break',
  inVirtualTime(async (time, name: (typeof maps)[number], value: string, copiesMax: number) => {
    const { client, server, hub, fill, frames, copies, closeAll } = await slowGroup(time)
    await fill(name)
    server[name].subscribe(() => {})
    client[name].subscribe(() => {})
    await time.pass(10_000)
    hub.cut('kim', 'a')
    const changed = [...server[name].value.value!].filter(([key]) => key.endsWith('7'))
    for (const [key] of changed) await time.wait<unknown>(server[name].change(map => map.set(key, value)))
    frames.length = 0
    hub.heal('kim', 'a')
    await time.pass(25_000)
    const readable = [...server[name].value.value!].filter(([, row]) => row !== 'hidden')
    expect(new Map(client[name].value.value)).toEqual(new Map(readable))
    expect(copies()).toBeLessThan(copiesMax)
    const sent = Buffer.concat(frames)
    if (value === 'hidden') expect(changed.filter(([, row]) => sent.includes(row))).toEqual([])
    await closeAll()
  }),
)
