// A check of `purge` on three real servers, beside the released clients.

import { quorumKv } from 'meldkit/quorum'
import { expect } from 'vitest'
import { allKeys, okValue, upTo, wait, without } from '../../../quorum/support/kv'
import { releasedBuilds } from '../../../quorum/support/kv-builds'
import type { Servers } from '../../../quorum/support/purge-servers'
import { naming } from '../../../support/naming'

const grace = 200

/** Returns the keys of all servers, without those that a server always keeps. */
async function stored(servers: Servers): Promise<string[]> {
  const keys: string[] = []
  for (const { scanKeys } of Object.values(servers)) {
    const all = await allKeys({ list: async ({ cursor } = {}) => ({ kind: 'ok', value: await scanKeys('', cursor) }) })
    keys.push(...new Set(okValue(all)))
  }
  return keys.filter(key => !['~server', '~members', '~generation'].includes(key))
}

export async function purgesDeletedKeys(servers: Servers, emptyFirst: () => Promise<unknown>): Promise<void> {
  const builds = [quorumKv, ...(await releasedBuilds()).values()]
  const clients = builds.map(build => build<number>(servers, { deadline: '30s' }))
  const keys = ['~tilde', 'nul\0é', ...upTo(40).map(at => `session/${at}`)]
  const clientOf = (at: number) => clients[at % clients.length]!
  async function purge() {
    await wait(grace + 50)
    return quorumKv(servers).purge({ grace })
  }

  okValue(await quorumKv(servers).repair())
  okValue(await clientOf(0).put('kept', 1))
  await Promise.all(keys.map(async (key, at) => okValue(await clientOf(at).put(key, at))))
  // Server c misses the deletes.
  const deleters = builds.map(build => build(without(servers, 'c'), { deadline: '30s' }))
  await Promise.all(keys.map(async (key, at) => okValue(await deleters[at % deleters.length]!.delete(key))))
  await servers.b!.compareAndSet('~turn:kept', undefined, 'meldkit-turn-1')
  expect(okValue(await purge())).toEqual({ removed: 0, waiting: keys.length })

  await emptyFirst()
  expect(await purge()).toMatchObject({ kind: 'failed', reason: expect.stringMatching(naming('a:', 'repair')) })
  expect(okValue(await quorumKv(servers).repair())).toEqual(['a'])

  // A late answer to the repair can restart a key's grace, so the number of runs is not fixed.
  let removed = 0
  for (let runs = 0; runs < 10 && (await stored(servers)).length > 3; runs++) removed += okValue(await purge()).removed
  expect(await stored(servers)).toEqual(['kept', 'kept', 'kept'])
  expect(removed).toBe(keys.length)

  for (const [at, kv] of clients.entries()) {
    expect(okValue(await kv.get('kept'))).toBe(1)
    expect(okValue(await kv.update(keys[at]!, (count = 100) => count + 1))).toBe(101)
    expect(okValue(await clientOf(at + 1).get(keys[at]!))).toBe(101)
  }
}
