// Runs each use case of docs/uses.md with many clients, on the engines that support it.

import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { uses } from '../../../examples/uses/index'
import { type EngineName, inEngine } from '../../../examples/uses/places'
import type { ServerGroup } from '../../../scripts/servers/group'
import { haveServers } from '../../../scripts/servers/programs'
import { startServers } from '../../../scripts/servers/start'

const engines: readonly EngineName[] = ['memcached', 'redis', 'nats', 'etcd', 'postgres']

describe.each(engines)('in %s', engine => {
  const isHere = haveServers(engine)
  let group: ServerGroup
  beforeAll(async () => {
    if (isHere) group = await startServers(engine)
  }, 60_000)
  afterAll(() => group?.stop())

  const fitting = Object.entries(uses).filter(([, use]) => (use.engines as readonly string[]).includes(engine))
  test.skipIf(!isHere).each(fitting)('%s', async (_, { run }) => {
    const place = inEngine(
      engine,
      group.nodes.map(({ address }) => address),
    )
    expect(await run(place, 4, 25)).toEqual([])
  })
})
