// The servers of a `quorumKv` as b8cbf21 left them, without a stored list of members.

import { readFileSync } from 'node:fs'
import { quorumKv } from 'meldkit/quorum'
import { expect, test } from 'vitest'
import { allKeys, emptiable, okValue, without } from '../quorum/support/kv'

const written = JSON.parse(readFileSync(new URL('./b8cbf21/tracker.json', import.meta.url), 'utf8'))

test('the servers refuse a shorter list, gain only the stored list, and can be listed and repaired', async () => {
  const { servers, empty, held } = emptiable()
  for (const [name, texts] of held)
    for (const [key, text] of Object.entries<string>(written.servers[name])) texts.set(key, text)

  expect(await quorumKv({ a: servers.a! }).get('kept')).toMatchObject({ reason: expect.stringContaining('changed') })
  expect(okValue(await allKeys(quorumKv(servers)))).toEqual(['kept'])
  const added = { '~members': 'meldkit-members-1 ["a","b","c"]' }
  for (const [name, texts] of held) expect(Object.fromEntries(texts)).toEqual({ ...written.servers[name], ...added })

  empty('a')
  expect(okValue(await quorumKv(servers).repair())).toEqual(['a'])
  expect(okValue(await quorumKv(without(servers, 'b')).get('kept'))).toEqual({ at: new Date(5), count: 1 })
})
