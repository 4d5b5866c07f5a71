// The store's logic for engines, against stubs.

import { expect, test } from 'vitest'
import { operationId } from '../../src/core/base/outcome'
import { assembly, cut, decodeChunk } from '../../src/guarantees/eventual/engine-chunks'
import { bytesOfRegister, changed, registerOf, runUpdate } from '../../src/guarantees/strong/engine/operation'
import { copyReader } from '../../src/guarantees/strong/engine/read-replicas'
import { ok, unknown } from '../../src/index'
import { withBlobs } from '../../src/protocol/wire/blobs'
import type { EngineCopies } from '../../src/runtime/engine-adapter'
import { systemClock } from '../../src/runtime/platform'
import { Waiters } from '../../src/runtime/waiters'
import { slow } from '../support/depth'

type Change = Parameters<typeof runUpdate>[1]
type Register = ReturnType<typeof registerOf>

test(
  'an update whose answer was lost applies once, even after the register has forgotten its writer',
  slow,
  async () => {
    const increment: Change = data => ({ data: { n: Number(data.n ?? 0) + 1 }, result: [] })
    const placeOf = () => 0
    let revision = 0
    const stored = (value?: Uint8Array): Register => registerOf({ key: 'k', value, revision: `${revision++}` })
    let register = stored()
    const others = (count: number) => {
      for (let i = 0; i < count; i++) {
        const since = [register.state.places]
        const [next] = changed([register], { id: operationId(`writer-${i}`, 1), make: increment, since, placeOf })
        if (next?.kind === 'done') register = stored(bytesOfRegister(next.state, 1e6))
      }
    }
    const operation = {
      id: operationId('me', 1),
      isRetry: false,
      since: undefined,
      isOpen: false,
      isOver: false,
      problem: '',
    }
    const outcome = await runUpdate(operation, increment, {
      placeOf,
      bytesMax: () => 1e6,
      remembered: () => undefined,
      read: async () => [register],
      async write([write]) {
        const isFirst = revision === 1
        register = stored(write!.value)
        if (!isFirst) return ok({ kind: 'swapped', entries: [register.entry] })
        others(200)
        return unknown(operation.id, 'The connection broke.')
      },
      pause: async () => {},
      random: () => 0,
    })
    expect([outcome.kind, register.state.value]).toEqual(['unknown', { n: 201 }])
  },
)

test('a copy that is read with a token also has what this store has seen', async () => {
  const reads: (readonly string[])[] = []
  const copies: EngineCopies = {
    position: async () => ok('ours'),
    async read(_, since) {
      reads.push(since)
      return ok({ entries: [{ key: 'k', value: undefined, revision: '0' }], position: 'next' })
    },
  }
  const reader = copyReader({ copies, waiters: new Waiters(systemClock), nameOf: key => key })
  reader.moved()
  await reader.read('k', { token: 'theirs' })
  expect(reads).toEqual([['ours', 'theirs']])
})

test.each(['complete', 'abandoned'])('snapshots carry the chunks of a long message until it is %s', how => {
  const { take, write } = assembly()
  const [first, second] = cut('ann', 1, new Uint8Array(2000), 1512).map(decodeChunk)
  const empty = withBlobs(write)
  take(first!)
  expect(withBlobs(write)).not.toEqual(empty)
  if (how === 'complete') take(second!)
  else for (let number = 1; number <= 10_001; number++) take({ ...first!, from: 'bob', number, count: 1 })
  expect(withBlobs(write)).toEqual(empty)
})
