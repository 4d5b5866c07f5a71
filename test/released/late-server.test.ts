// A store without peers keeps its last 10,000 changes apart, so that a later server can reject one of them alone.

import { expect, test } from 'vitest'
import { deleting, filling } from '../protocol/storage/support/bloat'
import { slow } from '../support/depth'
import { current, lastRelease } from '../support/last-release'
import { inWorld } from '../support/world/world'

test.each([
  ['release 0.3', lastRelease],
  ['this release', async () => current],
])('in %s, a deletion that a later server rejects leaves the rows and the other changes', slow, async (_, load) => {
  const release = await load()
  const schema = { rows: release.eventual(release.lwwMap<string>()) }
  await inWorld({}, async w => {
    const [at, disk] = [w.address(), w.disk()]
    const alone = await w.open(schema, { release, disk })
    for (const recipe of [filling(0, 10), deleting(1, 10), filling(20, 21)]) {
      alone.rows.change(recipe)
      await w.pass(2000)
    }
    w.crash(alone)
    const server = await w.open(schema, {
      ...{ release, replica: 'server', peers: [at] },
      canApply: ({ value }) => (value.rows as ReadonlyMap<string, string>).has('row 1'),
    })
    const device = await w.open(schema, { release, disk, peers: [at.line()] })
    await w.pass(5000)
    expect([server.rows.value.size, device.rows.value.size]).toEqual([11, 11])
  })
})
