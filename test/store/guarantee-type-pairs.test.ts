// Combinations of a guarantee and a type that would silently lose writes are refused, with an alternative.

import { boundedCounter, lwwMap, orMap, presence, quorum, register, strong, struct } from 'meldkit'
import { open } from 'meldkit/store'
import { expect, test } from 'vitest'

test.each([
  ['strong presence', strong(presence<string>()), 'Use weak(presence()), or strong(lwwMap())'],
  ['strong presence within a type', strong(orMap(struct({ here: presence<string>() }))), 'share one entry'],
  ['a quorum stock', quorum(boundedCounter()), 'Use strong(register(0))'],
  ['a quorum stock within a type', quorum(struct({ left: boundedCounter() })), 'Use strong(register(0))'],
])('%s is refused', async (_, data, message) => {
  await expect(open({ data })).rejects.toThrow(message)
})

test('the suggested alternatives and the reversed combinations are accepted', async () => {
  const schema = { a: strong(lwwMap()), b: strong(register(0)), c: strong(boundedCounter()), d: quorum(presence()) }
  const store = await open(schema)
  expect(await store.b.read()).toMatchObject({ kind: 'ok', value: 0 })
  await store.close()
})
